import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { claimPort } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX } from './proxies.ts';

test.skipIf(peer('nginx') === undefined)(
  'each site of a for_each is probed by its name, in the Host header and in the TLS handshake',
  async () => {
    const port = await claimPort();
    const { crt, key } = await issue('site', { hosts: ['a.test', 'b.test'] });
    const { daemon, directory } = await startManagedProxy(NGINX, {
      sites: (plain) => `server { listen 127.0.0.1:${plain}; return 200; }
ssl_certificate site.crt; ssl_certificate_key site.key;
server { listen 127.0.0.1:${port} ssl; return 200; } include *.site;`,
      files(cwd, service) {
        return {
          'site.crt': crt,
          'site.key': key,
          'templates/site.hbs': `server { listen 127.0.0.1:${port} ssl; server_name {{@name}}.test;
if ($ssl_server_name != $host) { return 421; } return {{getv @item}}; }`,
          'conf.d/site.toml': `[template]
src = "site.hbs"
dest = "${cwd}/{{name}}.site"
for_each = "/sites/*"
service = ${service}
probe = { http = "https://127.0.0.1:${port}/", host = "{{name}}.test", timeout = "1s" }`,
        };
      },
    });
    const strictly = (...args: string[]) => daemon.confetctl(...args, '--wait', '--strict');
    const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

    expect(await strictly('put', '/sites/a', '200')).toMatchObject({ code: 0 });
    expect(await strictly('put', '/sites/b', '502')).toMatchObject(failure('b.test'));
    expect(existsSync(`${directory}/b.site`)).toBe(false);
    expect(await strictly('put', '/sites/b', '301 /shop')).toMatchObject(failure('status = 301'));
    expect(existsSync(`${directory}/b.site`)).toBe(true);
    expect(await strictly('del', '/sites/b')).toMatchObject({ code: 0 });
  },
);
