import { createPublicKey, X509Certificate } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import {
  createCertificate,
  DAY_MS,
  EXPIRES_SOON_MS,
  generatePrivateKey,
  privateKeyPem,
} from '../../lib/net/index.ts';
import type { TlsFiles } from './tls-files.ts';

/**
 * Returns the files of a self-signed certificate for clients or peers, named as in etcd: clients that know this
 * certificate still trust the daemon after a restart. They are created if there are none, or if the certificate expires
 * soon. Fails with `usage` if they can't be written.
 */
export async function selfSignedCertificate(
  kind: 'client' | 'peer',
  dataDirectory: string,
  hosts: readonly string[],
  validityYears: number,
  clock: Clock,
): Promise<TlsFiles> {
  const directory = join(dataDirectory, 'fixtures', kind);
  const flag = kind === 'client' ? '--auto-tls' : '--peer-auto-tls';
  const files = {
    certFile: join(directory, 'cert.pem'),
    keyFile: join(directory, 'key.pem'),
    selfSigned: true,
  };
  const now = clock.wallMs();
  if (await isUsable(files.certFile, flag, now)) return files;
  const key = generatePrivateKey();
  const certificate = await createCertificate({
    subject: 'confetd',
    issuer: 'confetd',
    publicKey: createPublicKey(key),
    signer: key,
    // Clients' clocks may be slow.
    validFromMs: now - DAY_MS,
    validToMs: now + validityYears * 365 * DAY_MS,
    hosts: [...new Set(hosts)],
  });
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await writeFile(files.keyFile, privateKeyPem(key), { mode: 0o600, flush: true });
    // The certificate is renamed into place last: if it exists, both files are complete.
    await writeFile(`${files.certFile}.tmp`, certificate, { flush: true });
    await rename(`${files.certFile}.tmp`, files.certFile);
  } catch (error) {
    throw new ConfetdError('usage', `${flag} can't write its certificate: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return files;
}

async function isUsable(path: string, flag: string, nowMs: number): Promise<boolean> {
  try {
    return Date.parse(new X509Certificate(await readFile(path)).validTo) > nowMs + EXPIRES_SOON_MS;
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return false;
    throw new ConfetdError('usage', `${flag} can't read ${path}: ${messageOf(error)}`, { cause: error });
  }
}
