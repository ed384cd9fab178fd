import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { readSmallFile } from '../../lib/fs/index.ts';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import {
  bundleValidity,
  certificateIn,
  certificateWithKey,
  chainValidity,
  type DailyCheckDeps,
  loadReloadableTls,
  type PemFile,
  readCertificates,
  repeatDaily,
  type Validity,
  warnAboutValidity,
} from '../../lib/net/index.ts';
import { parseRevocationList, type RevokedSerials } from './revocation.ts';

/** The TLS flags; an empty string means that a flag isn't set. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  /**
   * Whether this process generates the certificate at startup, and regenerates it at startup if it expires soon.
   */
  readonly selfSigned?: boolean;
  readonly trustedCaFile?: string;
  /** Clients must present a certificate signed by the trusted CA. */
  readonly clientCertAuth?: boolean;
  /** Revoked client certificates. */
  readonly crlFile?: string;
  readonly allowed?: AllowedNames;
  readonly protocol?: TlsProtocol;
}

/** Restricts client certificates to those with one of these names. If both lists are empty, there is no restriction. */
export interface AllowedNames {
  readonly commonNames: readonly string[];
  /** Host names and IP addresses in subjectAltName. */
  readonly hosts: readonly string[];
}

/** TLS versions and cipher suites, as Node.js names them. */
export type TlsProtocol = Pick<SecureContextOptions, 'minVersion' | 'maxVersion' | 'ciphers'>;

/** The validated contents of the {@link TlsFiles}, for listeners and for this member's own connections. */
export interface ListenerTls {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca?: Buffer;
  readonly clientCertAuth: boolean;
  readonly revoked?: RevokedSerials;
  readonly allowed?: AllowedNames;
  readonly protocol?: TlsProtocol;
}

interface LoadedTls extends ListenerTls {
  readonly certValidity: Validity;
  /** Set if there is a `ca`. */
  readonly caValidity?: Validity;
}

/** Returns the latest contents that could be used. */
export interface RenewableTls {
  (): Promise<LoadedTls>;
  /** Why the files that the last call has found can't be used; undefined if they can. */
  failure(): string | undefined;
}

export interface TlsDeps {
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Reads the files of `--cert-file` and related flags, or with `prefix` 'peer-' those of `--peer-cert-file`. Returns
 * undefined if none is set. Fails with `usage`, naming the file and the flag. Warns if a certificate isn't valid today.
 */
export async function loadTls(
  files: TlsFiles,
  prefix: '' | 'peer-',
  deps: TlsDeps,
): Promise<LoadedTls | undefined> {
  const { certFile, keyFile, trustedCaFile = '', clientCertAuth = false, crlFile = '' } = files;
  const [certFlag, keyFlag] = [`--${prefix}cert-file`, `--${prefix}key-file`];
  const [caFlag, authFlag] = [`--${prefix}trusted-ca-file`, `--${prefix}client-cert-auth`];
  const crlFlag = `--${prefix || 'client-'}crl-file`;
  if (clientCertAuth && trustedCaFile === '') {
    throw new ConfetdError(
      'usage',
      `${authFlag} needs ${caFlag}: the CA certificates to verify clients with`,
    );
  }
  const restriction = crlFile === '' ? allowedFlag(files.allowed, prefix) : crlFlag;
  if (restriction !== undefined && !clientCertAuth) {
    throw new ConfetdError(
      'usage',
      `${restriction} needs ${caFlag}: without it, clients need no certificate`,
    );
  }
  if (certFile === '' && keyFile === '') {
    if (trustedCaFile === '') return undefined;
    throw new ConfetdError(
      'usage',
      `${caFlag} needs ${certFlag} and ${keyFlag}: the member's own certificate`,
    );
  }
  if (certFile === '' || keyFile === '') {
    const [given, missing] = certFile === '' ? [keyFlag, certFlag] : [certFlag, keyFlag];
    throw new ConfetdError('usage', `${given} needs ${missing}: certificate and key belong together`);
  }
  const cert = await read(certFile, certFlag);
  const key = await read(keyFile, keyFlag);
  certificateWithKey(cert, key);
  checkUsable(cert, key);
  const ca = trustedCaFile === '' ? undefined : await read(trustedCaFile, caFlag);
  if (ca !== undefined) certificateIn(ca);
  const { allowed, protocol } = files;
  const chain = await readCertificates(cert.pem, deps.clock);
  const bundle = ca && (await readCertificates(ca.pem, deps.clock));
  const tls: LoadedTls = {
    cert: cert.pem,
    key: key.pem,
    certValidity: chainValidity(chain),
    clientCertAuth,
    ...(ca === undefined ? {} : { ca: ca.pem }),
    ...(bundle === undefined ? {} : { caValidity: bundleValidity(bundle, chain) }),
    ...(crlFile === '' ? {} : { revoked: await readRevoked(crlFile, crlFlag, deps.clock) }),
    ...(allowed === undefined ? {} : { allowed }),
    ...(protocol === undefined ? {} : { protocol }),
  };
  warnAboutCertificates(tls, files, prefix, deps);
  return tls;
}

function allowedFlag(allowed: AllowedNames | undefined, prefix: '' | 'peer-'): string | undefined {
  if (allowed === undefined) return undefined;
  const flag = `--${prefix || 'client-'}cert-allowed-`;
  if (allowed.commonNames.length > 0) return `${flag}cn`;
  return allowed.hosts.length > 0 ? `${flag}hostname` : undefined;
}

async function readRevoked(file: string, flag: string, clock: Clock): Promise<RevokedSerials> {
  const { name, pem } = await read(file, flag);
  try {
    return await parseRevocationList(pem, clock);
  } catch (error) {
    throw new ConfetdError(
      'usage',
      `${name} can't be used: ${messageOf(error)}: expected a CRL in PEM or DER format`,
      { cause: error },
    );
  }
}

async function read(file: string, flag: string): Promise<PemFile> {
  try {
    return { name: `${flag} ${file}`, pem: await readSmallFile(file) };
  } catch (error) {
    const reason = systemCode(error) === 'ENOENT' ? 'no such file' : messageOf(error);
    throw new ConfetdError('usage', `${flag} ${file}: ${reason}`, { cause: error });
  }
}

/** Rejects files that parse but that OpenSSL won't use, such as keys that are too short. */
function checkUsable(cert: PemFile, key: PemFile): void {
  try {
    createSecureContext({ cert: cert.pem, key: key.pem });
  } catch (error) {
    throw new ConfetdError('usage', `${cert.name} can't be used: ${messageOf(error)}`, { cause: error });
  }
}

function warnAboutCertificates(
  { certValidity, caValidity }: LoadedTls,
  { certFile, trustedCaFile = '', selfSigned = false }: TlsFiles,
  prefix: '' | 'peer-',
  deps: TlsDeps,
): void {
  const wording = selfSigned
    ? {
        name: `the certificate of --${prefix}auto-tls`,
        remedy: 'restart confetd, which then generates a new one',
      }
    : { name: `--${prefix}cert-file ${certFile}` };
  warnAboutValidity({ validity: certValidity, file: certFile, ...wording }, deps);
  if (caValidity === undefined) return;
  const name = `--${prefix}trusted-ca-file ${trustedCaFile}`;
  warnAboutValidity({ validity: caValidity, file: trustedCaFile, name }, deps);
}

/**
 * Like {@link loadTls}, for files that may be renewed while this process runs: resolves with a function that returns
 * the latest contents. It warns once a day of a certificate that has expired, or will soon.
 */
export async function renewableTls(
  files: TlsFiles,
  prefix: '' | 'peer-',
  deps: DailyCheckDeps,
): Promise<RenewableTls | undefined> {
  const { certFile, keyFile, trustedCaFile = '', crlFile = '' } = files;
  const paths = [certFile, keyFile, trustedCaFile, crlFile].filter((path) => path !== '');
  // Even without files, this reports the flags that would need one.
  if (paths.length === 0) {
    await loadTls(files, prefix, deps);
    return undefined;
  }
  let failure: string | undefined;
  const read = async (): Promise<LoadedTls> => {
    try {
      // Undefined only if no file is configured.
      const tls = (await loadTls(files, prefix, deps)) as LoadedTls;
      failure = undefined;
      return tls;
    } catch (error) {
      failure = messageOf(error);
      throw error;
    }
  };
  const latest = await loadReloadableTls(paths, { ...deps, read });
  void repeatDaily(async () => warnAboutCertificates(await latest(), files, prefix, deps), deps);
  return Object.assign(latest, { failure: () => failure });
}

/** The certificates that the listeners use, each with the flag that names it. `expiresMs` is a Unix time. */
export async function lookAtListeners(clients: RenewableTls | undefined, peers: RenewableTls | undefined) {
  const look = async (prefix: string, latest: RenewableTls | undefined) => {
    if (latest === undefined) return [];
    const { certValidity, caValidity } = await latest();
    const own = { flag: `${prefix}cert-file`, expiresMs: certValidity.validToMs, failure: latest.failure() };
    if (caValidity === undefined) return [own];
    return [own, { flag: `${prefix}trusted-ca-file`, expiresMs: caValidity.validToMs }];
  };
  return (await Promise.all([look('--', clients), look('--peer-', peers)])).flat();
}
