import { generateKeyPairSync } from 'node:crypto';
import { createCertificate } from '../../../src/lib/net/x509.ts';
import { type BadChange, type Change, numbers, type ScenarioFile, siteName } from './scenario.ts';

const DAY_MS = 86_400_000;

const keyOf = (site: number): string => `/certs/${siteName(site)}`;
const fileOf = (site: number): string => `certs/${siteName(site)}.pem`;

/** A self-signed certificate with a new key. */
async function issue(site: number, serial: number): Promise<{ crt: string; key: string }> {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const crt = await createCertificate({
    subject: siteName(site),
    issuer: siteName(site),
    hosts: [siteName(site)],
    publicKey,
    signer: privateKey,
    serial: serial.toString(16).padStart(8, '0'),
    validFromMs: Date.now() - DAY_MS,
    validToMs: Date.now() + 90 * DAY_MS,
  });
  return { crt, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/** The keys of the first `sites` sites, each with a new certificate and its key. */
export function certificateKeys(sites: number, serial = 1): Promise<(readonly [string, string])[]> {
  return Promise.all(
    numbers(sites).map(async (site) => {
      const { crt, key } = await issue(site, serial);
      return [keyOf(site), `${crt}${key}`] as const;
    }),
  );
}

export function certificateFiles(sites: number): readonly ScenarioFile[] {
  return numbers(sites).map((site) => ({
    name: fileOf(site),
    keys: [keyOf(site)],
    text: (syntax) => syntax.value(keyOf(site)),
  }));
}

/** Renews the certificates of the first `sites` sites in one transaction. */
export async function renewal(sites: number, step: number): Promise<Change> {
  const serial = step + 2;
  return {
    writes: await certificateKeys(sites, serial),
    async served(client) {
      let atMs = 0;
      for (const site of numbers(sites)) atMs = await client.untilCertificate(siteName(site), serial);
      return atMs;
    },
  };
}

export function wrongKey(site: number): BadChange {
  return {
    name: 'a certificate with a wrong key',
    file: fileOf(site),
    key: keyOf(site),
    value: async () => `${(await issue(site, 2)).crt}${(await issue(site, 2)).key}`,
  };
}
