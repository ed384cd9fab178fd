import { createPublicKey, generateKeyPairSync, type KeyObject, webcrypto } from 'node:crypto';
import {
  type CertificateOptions,
  createCertificate,
  generatePrivateKey,
  privateKeyPem,
} from '../../src/lib/net/x509.ts';

export interface Issued {
  readonly name: string;
  readonly privateKey: KeyObject;
  /** In PEM format. */
  readonly crt: string;
  readonly key: string;
}

interface IssueOptions
  extends Partial<Pick<CertificateOptions, 'validFromMs' | 'validToMs' | 'hosts' | 'ca' | 'serial'>> {
  /** By default, it is self-signed, and has a new key. */
  readonly by?: Issued;
  readonly privateKey?: KeyObject;
}

/** By default, the certificate is valid from 2020 to 2049. */
export async function issue(name: string, options: IssueOptions = {}): Promise<Issued> {
  const { by, privateKey = generatePrivateKey(), ...rest } = options;
  const crt = await createCertificate({
    subject: name,
    issuer: by?.name ?? name,
    publicKey: createPublicKey(privateKey),
    signer: by?.privateKey ?? privateKey,
    validFromMs: Date.UTC(2020, 0, 1),
    validToMs: Date.UTC(2049, 11, 31),
    ...rest,
  });
  return { name, privateKey, crt, key: privateKeyPem(privateKey) };
}

/** A key of another type than those of {@link issue}. */
export function rsaKey(): string {
  return privateKeyPem(generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey);
}

export function encryptedKey({ privateKey }: Issued): string {
  return privateKey
    .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' })
    .toString();
}

/** An empty revocation list in PEM format. By default, it is valid from 2020 to 2049. */
export async function revocationList(
  { name, privateKey }: Issued,
  { validFromMs = Date.UTC(2020, 0, 1), validToMs = Date.UTC(2049, 11, 31) } = {},
): Promise<string> {
  // `issue` has loaded the polyfill that this library needs.
  const { PemConverter, X509CrlGenerator } = await import('@peculiar/x509');
  const curve = { name: 'ECDSA', namedCurve: 'P-256' };
  const key = privateKey.export({ type: 'pkcs8', format: 'der' });
  const list = await X509CrlGenerator.create({
    issuer: [{ CN: [name] }],
    thisUpdate: new Date(validFromMs),
    nextUpdate: new Date(validToMs),
    signingKey: await webcrypto.subtle.importKey('pkcs8', key, curve, false, ['sign']),
    signingAlgorithm: { ...curve, hash: 'SHA-256' },
  });
  return `${PemConverter.encode(list.rawData, 'X509 CRL')}\n`;
}
