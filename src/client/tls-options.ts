import { createSecureContext } from 'node:tls';
import { ConfetdError, messageOf } from '../lib/index.js';
import { certificateIn, certificateWithKey, type PemFile } from '../lib/node/index.js';

/** Contents of PEM files. */
export interface TlsOptions {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** Accepts any certificate; for tests only. */
  readonly skipVerify?: boolean;
  /** The name that the server's certificate must have, if it isn't the host that is connected to. */
  readonly serverName?: string;
  /** The flags for certificate and CA, with their files if there are any, for messages. */
  readonly names?: { readonly cert: string; readonly ca: string };
}

export interface TlsInputs {
  readonly cert: PemFile | undefined;
  readonly key: PemFile | undefined;
  readonly ca: PemFile | undefined;
  readonly skipVerify: boolean | undefined;
}

/** Checks the files for TLS connections. `flags` are the names of the flags that set them. Fails with `usage`. */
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
    // Without files there is nothing to check, and it would take 10 ms.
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
