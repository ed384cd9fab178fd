import { createSecureContext } from 'node:tls';
import { ConfetdError, messageOf } from '../lib/index.ts';
import { certificateIn, certificateWithKey, type PemFile } from '../lib/net/index.ts';

/** TLS settings of a client. The buffers hold the contents of PEM files. */
export interface TlsOptions {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** Accepts any certificate; for tests only. */
  readonly skipVerify?: boolean;
  /** The name that the server's certificate must have, if it isn't the host that is connected to. */
  readonly serverName?: string;
  /** How error messages refer to the certificate and the CA, such as `--cacert ca.crt`. */
  readonly names?: { readonly cert: string; readonly ca: string };
}

export interface TlsInputs {
  readonly cert: PemFile | undefined;
  readonly key: PemFile | undefined;
  readonly ca: PemFile | undefined;
  readonly skipVerify: boolean | undefined;
}

/**
 * Validates PEM files and builds the options from them. `flags` are the names of the flags that set the files.
 * @throws `usage` if a file is malformed, or if the key doesn't match the certificate.
 */
export function tlsOptions(
  { cert, key, ca, skipVerify }: TlsInputs,
  flags: { readonly cert: string; readonly ca: string },
): TlsOptions {
  if (cert !== undefined && key !== undefined) certificateWithKey(cert, key);
  if (ca !== undefined) certificateIn(ca);
  const pem = {
    ...(cert === undefined ? {} : { cert: cert.pem }),
    ...(key === undefined ? {} : { key: key.pem }),
    ...(ca === undefined ? {} : { ca: ca.pem }),
  };
  try {
    // Without files there is nothing to check, and creating the context takes 10 ms.
    if (Object.keys(pem).length > 0) createSecureContext(pem);
  } catch (error) {
    const names = [cert, key, ca].flatMap((file) => (file === undefined ? [] : [file.name])).join(', ');
    throw new ConfetdError('usage', `${names} can't be used: ${messageOf(error)}`, { cause: error });
  }
  return {
    ...pem,
    ...(skipVerify === undefined ? {} : { skipVerify }),
    names: { cert: cert?.name ?? `--${flags.cert}`, ca: ca?.name ?? `--${flags.ca}` },
  };
}
