import { get } from 'node:https';
import { describe, expect, test } from 'vitest';
import { issue, revocationList } from '../../support/certificates.ts';
import { claimPort } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

const authority = await issue('authority', { ca: true });
const otherAuthority = await issue('other authority', { ca: true });
const [server, client] = [await issue('server'), await issue('client', { by: authority })];
const valid = await revocationList(authority);
const expired = await revocationList(authority, { validToMs: Date.UTC(2021, 0, 1) });
const early = await revocationList(authority, { validFromMs: Date.UTC(2049, 0, 1) });
const ofOther = await revocationList(otherAuthority);

/** A plain site, and one at `tlsPort` that requires a client's certificate. */
const SITES = {
  nginx: (port: number, directory: string, tlsPort: number) => `server { listen 127.0.0.1:${port}; }
    server { listen 127.0.0.1:${tlsPort} ssl; ssl_certificate site.pem; ssl_certificate_key site.pem;
      ssl_verify_client on; ssl_client_certificate ca.pem; ssl_crl ${directory}/crl.pem; return 200; }`,
  haproxy: (port: number, directory: string, tlsPort: number) => `frontend web
    bind 127.0.0.1:${port}
    bind 127.0.0.1:${tlsPort} ssl crt ${directory}/site.pem verify required ca-file ${directory}/ca.pem crl-file ${directory}/crl.pem
    http-request return status 200`,
};

function isAdmitted(port: number): Promise<boolean> {
  const tls = { cert: client.crt, key: client.key, rejectUnauthorized: false };
  return new Promise((resolve) =>
    get({ host: '127.0.0.1', port, agent: false, ...tls }, (response) =>
      resolve(response.resume().statusCode === 200),
    ).on('error', () => resolve(false)),
  );
}

for (const kind of [NGINX, HAPROXY])
  describe.skipIf(peer(kind.name) === undefined)(kind.name, () => {
    test('keeps a valid revocation list instead of one that locks out its clients', async () => {
      const tlsPort = await claimPort();
      const { daemon } = await startManagedProxy(kind, {
        sites: (port, directory) => SITES[kind.name](port, directory, tlsPort),
        files: (directory, service) => ({
          'site.pem': server.crt + server.key,
          'ca.pem': authority.crt,
          'crl.pem': valid,
          ...resourceFiles(directory, 'crl.pem', '{{getv "/crl"}}', ['/crl'], `service = ${service}`),
        }),
      });
      const put = (list: string) =>
        daemon.confetctl('put', '--wait', '--check=false', '--strict', '--', '/crl', list);
      expect(await put(ofOther + expired + valid)).toMatchObject({ code: 0 });
      expect(await isAdmitted(tlsPort)).toBe(true);

      for (const list of [early, ofOther + expired]) {
        expect(await put(list)).toMatchObject({ code: 1, stderr: expect.stringContaining('revocation') });
        expect(await isAdmitted(tlsPort)).toBe(true);
      }

      await daemon.confetctl('accept', 'crl.pem');
      await daemon.confetctl('wait', '--local');
      expect(await isAdmitted(tlsPort)).toBe(false);
      // No valid list is left to keep, so the file is written.
      expect(await put(expired)).toMatchObject({ code: 1, stderr: expect.stringContaining('warning') });
    });
  });
