// A certificate is compared with the names that its site serves. curl shows what clients make of it.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { type Issued, issue } from '../../support/certificates.ts';
import { claimPort, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, keyPairFiles, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';

const authority = await issue('authority', { ca: true });
const pemOf = ({ crt, key }: Issued): string => crt + key;
const pemFor = async (...hosts: string[]): Promise<string> =>
  pemOf(await issue('site', { hosts, by: authority }));
const [shop, wider, other] = [
  await pemFor('shop.test', 'unused.test'),
  await pemFor('shop.test', 'www.test'),
  await pemFor('other.test'),
];
const LOST = 'a new certificate lacks a name that its site serves';

/** The site has the names in the key /names, and the certificate in /pem. */
async function start(kind: ProxyKind) {
  const port = await claimPort();
  const isNginx = kind === NGINX;
  const names = (directory: string, text: string): string =>
    isNginx ? `server_name ${text};\n` : `${directory}/site.pem ${text}\n`;
  const proxy = await startManagedProxy(kind, {
    sites: (plain, directory) =>
      isNginx
        ? `ssl_certificate site.pem; ssl_certificate_key site.pem;
server { listen 127.0.0.1:${plain}; listen 127.0.0.1:${port} ssl; include names.list; return 200; }`
        : `frontend f\n  bind 127.0.0.1:${plain}\n  bind 127.0.0.1:${port} ssl crt-list ${directory}/names.list\n  http-request return status 200`,
    files: (directory, service) => ({
      'ca.pem': authority.crt,
      'site.pem': shop,
      'names.list': names(directory, 'shop.test'),
      ...resourceFiles(
        directory,
        'site.pem',
        `{{getv "/pem" ${JSON.stringify(shop)} | raw}}`,
        ['/pem'],
        `mode = "0600"\nservice = ${service}`,
      ),
      ...resourceFiles(
        directory,
        'names.list',
        names(directory, '{{getv "/names" "shop.test" | raw}}'),
        ['/names'],
        `service = ${service}`,
      ),
    }),
  });
  const run = async (...args: string[]) => {
    const { code, stdout, stderr } = await proxy.daemon.confetctl(...args);
    return { code, output: stdout + stderr };
  };
  const isAccepted = (host: string): Promise<boolean> =>
    promisify(execFile)('curl', [
      ...['-sS', '--noproxy', '*', '--cacert', `${proxy.directory}/ca.pem`],
      ...['--resolve', `${host}:${port}:127.0.0.1`, `https://${host}:${port}/`],
    ]).then(
      () => true,
      () => false,
    );
  return { run, isAccepted };
}

const failure = (text: string) => ({ code: 1, output: expect.stringContaining(text) });
const SILENT = { code: 0, output: expect.not.stringMatching(/certificate (?:lacks|isn't)/) };

describe.each([NGINX, HAPROXY])('$name', (kind) => {
  test.skipIf(peer(kind.name) === undefined)('lost and new names count until they are covered', async () => {
    const { run, isAccepted } = await start(kind);
    expect(await run('put', '--check', '--wait', '--', '/pem', other)).toEqual(failure(LOST));
    expect(await isAccepted('shop.test')).toBe(true);

    // The repetition of a change fails too.
    for (const pem of [other, other, await pemFor('third.test')])
      expect(await run('put', '--wait', '--check=false', '--', '/pem', pem)).toEqual(failure(LOST));
    expect(await isAccepted('shop.test')).toBe(false);
    expect(await run('wait')).toEqual(failure(LOST));
    expect(await run('put', '--wait', '--strict', '--', '/pem', shop)).toEqual(SILENT);
    expect(await run('status')).toEqual(SILENT);

    const lacking = 'a site has a name that its certificate lacks';
    expect(await run('put', '--check', '--strict', '/names', 'shop.test www.test')).toEqual(failure(lacking));
    expect(await run('put', '--wait', '/names', 'shop.test www.test')).toEqual({
      ...failure(lacking),
      code: 0,
    });
    expect(await isAccepted('www.test')).toBe(false);
    // This certificate lacks a name of the previous one, but no site serves that.
    expect(await run('put', '--wait', '--strict', '--', '/pem', wider)).toEqual(SILENT);
    expect(await run('wait', '--strict')).toEqual(SILENT);
    expect(await run('status')).toEqual(SILENT);
    expect(await isAccepted('www.test')).toBe(true);
  });
});

test.skipIf(peer('nginx') === undefined)(
  'a one-shot writes the certificate, and fails until the name is back',
  async () => {
    const cwd = scratch();
    const site = NGINX.tlsSite(await claimPort(), 'site').replace('return', 'server_name shop.test; return');
    writeFiles(cwd, {
      'run/.keep': '',
      'nginx.conf': NGINX.config(site),
      ...keyPairFiles(cwd, 'site', '/tls', NGINX.service(cwd)),
    });
    const render = async (host: string) => {
      const { crt, key } = await issue('site', { hosts: [host] });
      const { code, stderr } = await runConfetd(
        ['env', '--onetime', '--confdir', cwd, '--state-dir', 'state'],
        {
          cwd,
          env: { TLS_CRT: crt, TLS_KEY: key },
        },
      );
      expect(readFileSync(`${cwd}/site`, 'utf8'), stderr).toContain(crt);
      return { code, output: stderr };
    };
    expect(await render('shop.test')).toEqual(SILENT);
    for (const host of ['other.test', 'third.test']) expect(await render(host)).toEqual(failure(LOST));
    expect(await render('shop.test')).toEqual(SILENT);
  },
);
