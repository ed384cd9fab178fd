// A service with other mounts, or another root, may not find confetd's file at the file's path.

import { mkdirSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { startAnsweringProxy } from './answering-proxy.ts';
import { HAPROXY, NGINX, type ProxyKind } from './proxies.ts';

/**
 * A proxy whose main file is rendered in etc/, and which runs in a mount namespace of its own. `mounts` is a script that
 * prepares the namespace, with an empty directory view/. The proxy then reads its main file from `readsFrom`.
 */
function inNamespace(kind: ProxyKind, mounts: string, readsFrom = 'etc'): ProxyKind {
  return {
    ...kind,
    file: `etc/${kind.file}`,
    service: (directory) => kind.service(directory).replace(`/${kind.file}`, `/etc/${kind.file}`),
    start(directory) {
      for (const name of ['run', 'view']) mkdirSync(`${directory}/${name}`);
      const config = `${directory}/${readsFrom}/${kind.file}`;
      const args =
        kind.name === 'nginx'
          ? `-p ${directory} -c ${config} -g 'daemon off;'`
          : `-W -S ${directory}/master.sock -p ${directory}/haproxy.pid -f ${config}`;
      const script = `${mounts}; exec ${peer(kind.name)} ${args}`;
      return new Child('unshare', ['--mount', 'sh', '-ec', script], { cwd: directory });
    },
  };
}

for (const kind of [NGINX, HAPROXY]) {
  describe.skipIf(!CAN_ISOLATE || peer(kind.name) === undefined)(`${kind.name} in a container`, () => {
    // As with `docker run -v FILE:FILE`. A mount on the file itself wouldn't do: Linux removes that at a rename.
    const withFileMounted = inNamespace(
      kind,
      `touch view/${kind.file}; mount --bind etc/${kind.file} view/${kind.file}; mount --rbind view etc`,
    );

    test('keeps a mounted file that confetd replaces, so the change fails and names in_place', async () => {
      const proxy = await startAnsweringProxy(withFileMounted);
      expect(await proxy.change()).toMatchObject({ code: 1, stderr: expect.stringContaining('in_place') });
      expect((await proxy.status()).state).not.toBe('up_to_date');
      expect(await proxy.answers()).toEqual(['old']);
      await proxy.daemon.restart();
      await proxy.daemon.confetctl('wait', '--local');
      expect(JSON.stringify(await proxy.status())).not.toContain('NotIncluded');
    });

    test('gets the change of a mounted file with in_place', async () => {
      const proxy = await startAnsweringProxy(withFileMounted, { settings: 'in_place = true' });
      expect(await proxy.change('--strict')).toMatchObject({ code: 0 });
      expect(await proxy.answers()).toEqual(['new']);
    });

    test('gets the change of a file whose directory is mounted at another path', async () => {
      const mounts = 'mount --bind etc view; mount -t tmpfs none etc';
      const proxy = await startAnsweringProxy(inNamespace(kind, mounts, 'view'));
      expect(await proxy.change()).toMatchObject({ code: 0 });
      expect(await proxy.answers()).toEqual(['new']);
    });
  });
}

test.skipIf(process.getuid?.() !== 0 || peer('haproxy') === undefined)(
  "HAProxy gets a change although its workers' chroot has another file at that path",
  async () => {
    const haproxy = await startAnsweringProxy(HAPROXY, {
      more: (directory) => `global\n    chroot ${directory}/jail`,
      files: (directory) => ({ [`jail${directory}/haproxy.cfg`]: 'another file' }),
    });
    expect(await haproxy.change('--strict')).toMatchObject({ code: 0 });
    expect(await haproxy.answers()).toEqual(['new']);
  },
);
