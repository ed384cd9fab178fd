// Imitates Alpine: a root with musl's loader and BusyBox, and without glibc or util-linux.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ENTRYPOINT_GUIDE, shownFile } from '../../e2e/how-to/entrypoint-page.ts';
import { Reader } from '../../e2e/how-to/reader.ts';
import { BUILD_TIMEOUT_MS, succeed } from '../../support/builds.ts';
import { writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { portable } from './portable.ts';

const MUSL = '/lib/ld-musl-x86_64.so.1';

async function alpine(): Promise<string> {
  const root = await portable('amd64');
  // So it replaces no file of the system.
  expect([readdirSync(root), readdirSync(join(root, 'usr'))]).toEqual([['usr'], ['local']]);
  writeFiles(root, {
    'etc/passwd': 'root:x:0:0::/:/bin/sh\nweb:x:100:101::/:/bin/sh\n',
    'etc/hosts': '127.0.0.1 localhost\n',
  });
  const script = `cd "$0"; mkdir bin lib dev proc; mkdir -m 1777 tmp; cp ${MUSL} lib; cp /bin/busybox bin
    chroot . /bin/busybox --install -s /bin`;
  await succeed('sh', ['-ec', script, root]);
  return root;
}

/** Runs a script in /app, in a container of its own, and returns its standard output. */
async function sh(root: string, script: string): Promise<string> {
  const setup = `mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; ip link set lo up
    exec chroot "$0" /bin/env -i PATH=/usr/local/bin:/bin sh -ec "cd /app; $1"`;
  const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child'];
  return succeed('unshare', [...namespaces, 'sh', '-ec', setup, root, script]);
}

describe('the portable executable on musl, with BusyBox', { timeout: BUILD_TIMEOUT_MS }, () => {
  test('the entrypoint of the guide gives valid JSON from a password with quotes', async () => {
    const [root, reader] = [await alpine(), await Reader.open(ENTRYPOINT_GUIDE)];
    await succeed('cp', ['-r', reader.directory, join(root, 'app')]);
    expect(await sh(root, reader.block('json'))).toBe(shownFile(reader, 'json output'));
  });

  test('a member checks as the user of HAProxy, and verifies its reload', async () => {
    const root = await alpine();
    // Debian's HAProxy, with its libraries. Without ld.so.cache, its loader finds them only in the default directories.
    const copy = `cp "$1" "$0/bin"; set -- $(ldd "$1" | grep -o "/[^ ]*")
      cp -L --parents "$@" "$0"; cp -L "$@" "$0/lib"`;
    await succeed('sh', ['-ec', copy, root, peer('haproxy') ?? '']);
    writeFiles(root, {
      'app/conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "/app/haproxy.cfg"\nmode = "0644"\nkeys = ["/a"]
        service = { name = "haproxy", config = "/app/haproxy.cfg", pid_file = "/tmp/pid", socket = "/tmp/sock" }\n`,
      'app/templates/a.tmpl': `frontend a\n mode http\n timeout client 9s\n bind :8080
        http-request return content-type text/plain {{getv "/a" "string first"}}\n`,
      'app/secret': 'secret',
    });
    const output = await sh(
      root,
      `chmod 755 . ..; chmod 600 secret; confetd env --onetime --confdir .
      su web -c '/bin/haproxy -W -D -S /tmp/sock -p /tmp/pid -f /app/haproxy.cfg'
      confetd --confdir . --data-dir /data >&2 &
      confetctl endpoint health --dial-timeout 60s --command-timeout 60s >&2
      confetctl put --wait /a 'string second'
      wget -qO- 127.0.0.1:8080; echo
      confetctl put --wait /a 'file /app/secret' 2>&1 || echo refused`,
    );
    // An unverified reload would have a warning after its time, and root could have opened the file.
    expect(output).toMatch(
      /rev 2 +[\d.]+ m?s {2}reloaded\nsecond\n.*check failed.*error opening file.*refused\n$/s,
    );
  });
});
