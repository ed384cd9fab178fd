// HAProxy gives a host name to the first certificate of a listener that has it, and says nothing about the others.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { claimPort, runConfetd } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, resourceFiles } from './proxies.ts';

async function pem(name: string, host: string): Promise<string> {
  const { crt, key } = await issue(name, { hosts: [host] });
  return `${crt}\n${key}\n`;
}

function rsaPem(host: string): string {
  const args = `req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=b -addext subjectAltName=DNS:${host}`;
  return execFileSync('openssl', args.split(' '), { encoding: 'utf8', stdio: 'pipe' });
}

/** certs/a.pem is for shop.test, and unmanaged. certs/b.pem is the value of /pem. `@` stands for the directory. */
async function start(bind: string, list = '') {
  const port = await claimPort();
  const [a, b] = [await pem('a', 'shop.test'), await pem('b', 'other.test')];
  const haproxy = await startManagedProxy(HAPROXY, {
    sites: (plain, directory) => `frontend f
    bind 127.0.0.1:${plain}
    bind 127.0.0.1:${port} ssl ${bind.replaceAll('@', directory)}
    http-request return status 200`,
    files: (directory, service) => ({
      'certs/a.pem': a,
      'certs/b.pem': b,
      list: list.replaceAll('@', directory),
      ...resourceFiles(
        directory,
        'certs/b.pem',
        `{{getv "/pem" ${JSON.stringify(b)}}}`,
        ['/pem'],
        `service = ${service}\nmode = "0644"\nsensitive = false`,
      ),
    }),
  });
  const put = (text: string) => haproxy.daemon.confetctl('put', '--wait', '--strict', '--', '/pem', text);
  const served = async (): Promise<unknown> => {
    const socket = connect({ port, host: '127.0.0.1', servername: 'shop.test', rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return CN;
  };
  return { haproxy, put, served };
}

// Only root sees what is said about a file with a private key.
const WARNING = process.getuid?.() === 0 ? /shop\.test.*certs\/a\.pem/s : /another\s+certificate/;

describe.skipIf(peer('haproxy') === undefined)('a second certificate for a host name of HAProxy', () => {
  test.each([
    ['crt @/certs/', '', 'a'],
    ['crt @/certs/a.pem crt @/certs/b.pem', '', 'a'],
    ['crt @/certs/b.pem crt @/certs/a.pem', '', 'b'],
    ['crt-list @/list', '@/certs/a.pem\n@/certs/b.pem [alpn h2]\n', 'a'],
    ['crt-list @/list crt @/certs/b.pem', '@/certs/a.pem old.test\n', 'b'],
  ])('is a warning if clients get the other one: %s %j', async (bind, list, winner) => {
    const { put, served } = await start(bind, list);
    const { code, stderr } = await put(await pem('b', 'shop.test'));
    expect(await served()).toBe(winner);
    expect([code, WARNING.test(stderr)], stderr).toEqual(winner === 'b' ? [0, false] : [1, true]);
  });

  test.each([
    ['on another listener', 'crt @/certs/a.pem\n    bind @/tls.sock ssl crt @/certs/b.pem', 'shop.test'],
    ['by a wildcard', 'crt @/certs/', '*.test'],
  ])('is no warning if it has the name %s', async (_how, bind, host) => {
    const { put } = await start(bind);
    expect(await put(await pem('b', host))).toMatchObject({ code: 0 });
  });

  test('is no warning with another kind of key, and the warning ends with its cause', async () => {
    const { haproxy, put } = await start('crt @/certs/');
    const { daemon, directory } = haproxy;
    expect(await put(await pem('b', 'shop.test'))).toMatchObject({ code: 1 });
    expect(await put(rsaPem('shop.test'))).toMatchObject({ code: 0, stderr: '' });
    expect(await put(await pem('b', 'shop.test'))).toMatchObject({ code: 1 });
    rmSync(join(directory, 'certs/a.pem'));
    await haproxy.reloadByHand();
    await haproxy.until(async () =>
      expect((await daemon.confetctl('wait', '--local', '--strict')).code).toBe(0),
    );
  });

  test('fails a strict one-shot run, also if the file is unchanged', async () => {
    const { haproxy, put } = await start('crt @/certs/');
    const PEM = await pem('b', 'shop.test');
    await put(PEM);
    await haproxy.daemon.stop();
    const { code, stderr } = await runConfetd(
      ['env', '--onetime', '--strict', '--confdir', haproxy.directory],
      { env: { PEM } },
    );
    expect([code, stderr]).toEqual([1, expect.stringMatching(/b\.pem.*shop\.test.*certs\/a\.pem/)]);
  });
});
