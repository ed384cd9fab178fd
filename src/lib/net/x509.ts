import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import type { Extension } from '@peculiar/x509';

export interface CertificateOptions {
  /** The common names of the subject and the issuer. */
  readonly subject: string;
  readonly issuer: string;
  /** The subject's public key, and the issuer's private key; both on the curve P-256. */
  readonly publicKey: KeyObject;
  readonly signer: KeyObject;
  /** The serial number in hexadecimal, unique for each issuer; random by default. */
  readonly serial?: string;
  readonly validFromMs: number;
  readonly validToMs: number;
  /** Host names and IP addresses. */
  readonly hosts?: readonly string[];
  /** The extended key usages; unrestricted by default. */
  readonly usages?: readonly ('server' | 'client')[];
  /** Whether it is the certificate of a CA; false by default. */
  readonly ca?: boolean;
}

const CURVE = { name: 'ECDSA', namedCurve: 'P-256' } as const;

/** Creates an X.509 certificate in PEM format, which Node can't do by itself. */
export async function createCertificate(options: CertificateOptions): Promise<string> {
  // Loaded only when needed, because it takes a tenth of a second. The library needs the polyfill.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const { subtle } = crypto;
  const verifier = (key: KeyObject) =>
    subtle.importKey('spki', key.export({ type: 'spki', format: 'der' }), CURVE, true, ['verify']);
  const publicKey = await verifier(options.publicKey);
  const issuerKey = await verifier(createPublicKey(options.signer));
  const signingKey = await subtle.importKey(
    'pkcs8',
    options.signer.export({ type: 'pkcs8', format: 'der' }),
    CURVE,
    false,
    ['sign'],
  );
  const { hosts = [], usages = [], ca = false } = options;
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const extensions: Extension[] = [
    new x509.BasicConstraintsExtension(ca, undefined, true),
    // Some clients, such as Python's, reject certificates without these identifiers.
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
    await x509.AuthorityKeyIdentifierExtension.create(issuerKey),
    new x509.KeyUsagesExtension(ca ? keyCertSign | cRLSign : digitalSignature, true),
  ];
  const purposes = usages.map((usage) => (usage === 'server' ? serverAuth : clientAuth));
  if (purposes.length > 0) extensions.push(new x509.ExtendedKeyUsageExtension(purposes));
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const);
  if (names.length > 0) extensions.push(new x509.SubjectAlternativeNameExtension(names));
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [options.subject] }],
    issuer: [{ CN: [options.issuer] }],
    serialNumber: options.serial ?? randomSerial(),
    notBefore: new Date(options.validFromMs),
    notAfter: new Date(options.validToMs),
    publicKey,
    signingKey,
    signingAlgorithm: { ...CURVE, hash: 'SHA-256' },
    extensions,
  });
  return `${certificate.toString('pem')}\n`;
}

/** 16 bytes; the first one makes the number positive. */
function randomSerial(): string {
  return `01${randomBytes(15).toString('hex')}`;
}

/** Generates a private key on the curve P-256. */
export function generatePrivateKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;
}

/** Encodes a private key as PKCS #8 in PEM format. */
export function privateKeyPem(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}
