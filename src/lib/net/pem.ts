import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { attempt } from '../attempt.ts';
import { ConfetdError } from '../errors.ts';

/** The contents of a PEM file. `name`, such as `--cert-file /etc/a.crt`, begins the messages about it. */
export interface PemFile {
  readonly name: string;
  readonly pem: Buffer;
}

/**
 * Parses the first certificate of a file. Fails with `usage`. A truncated file is rejected: OpenSSL would silently ignore
 * its last certificate.
 */
export function certificateIn({ name, pem }: PemFile): X509Certificate {
  const text = pem.toString('latin1');
  if (text.split('-----BEGIN ').length !== text.split('-----END ').length)
    throw new ConfetdError('usage', `${name} is truncated: its last certificate has no end`);
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new ConfetdError('usage', `${name} contains no certificate in PEM format`, { cause: error });
  }
}

/** Checks that a certificate and a key belong together, and returns the certificate. Fails with `usage`. */
export function certificateWithKey(cert: PemFile, key: PemFile): X509Certificate {
  const certificate = certificateIn(cert);
  if (!certificate.checkPrivateKey(keyIn(key)))
    throw new ConfetdError('usage', `${key.name} is not the key of ${cert.name}`);
  return certificate;
}

function keyIn({ name, pem }: PemFile): KeyObject {
  if (/-----BEGIN ENCRYPTED |Proc-Type: 4,ENCRYPTED/.test(pem.toString('latin1'))) {
    throw new ConfetdError(
      'usage',
      `${name} is protected by a passphrase, which can't be entered: remove it with \`openssl pkey -in OLD -out NEW\``,
    );
  }
  try {
    return createPrivateKey(pem);
  } catch (error) {
    throw new ConfetdError('usage', `${name} contains no private key in PEM format`, { cause: error });
  }
}

/** The names in subjectAltName. Node.js throws if they are malformed. */
export function alternativeNames(certificate: X509Certificate): string | undefined {
  return attempt(() => certificate.subjectAltName);
}
