import { readFile } from 'node:fs/promises';
import { ConfetdError, messageOf } from '../base/errors.js';
import type { TlsOptions } from '../client/tls-options.js';
import { tlsOptions } from '../client/tls-options.js';
import type { Clock } from '../io/clock.js';
import type { Log } from '../io/log.js';
import type { PemFile } from '../io/node/pem.js';
import { followTlsFiles } from '../io/node/renewable-tls.js';

/**
 * The files given by `--client-cert`, `--client-key` and `--client-ca-keys`. Plain data, because it is sent to the
 * renderer's thread.
 */
export interface TlsFiles {
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly caFile?: string;
  /** Whether to accept any server certificate. */
  readonly skipVerify?: boolean;
}

/** Called before each connection, because certificates may be renewed while this process runs. */
export type LatestTls = () => Promise<TlsOptions>;

/** The flags that the files were given by, for messages. */
export interface TlsFlagNames {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

const SOURCE_FLAGS: TlsFlagNames = { cert: 'client-cert', key: 'client-key', ca: 'client-ca-keys' };

/** Reads the files, and reads them again when they have changed. Fails with `usage` if they can't be used. */
export async function openTls(
  files: TlsFiles,
  ports: { readonly clock: Clock; readonly log: Log },
  names = SOURCE_FLAGS,
): Promise<LatestTls> {
  const paths = [files.certFile, files.keyFile, files.caFile].filter((path) => path !== undefined);
  return await followTlsFiles(paths, { ...ports, read: () => readTls(files, names) });
}

/** Converts the options for Node.js's TLS and HTTPS modules. */
export function nodeTlsOptions({ skipVerify = false, ...pem }: TlsOptions) {
  return { ...pem, ...(skipVerify ? { rejectUnauthorized: false } : {}) };
}

async function readTls(
  { certFile, keyFile, caFile, skipVerify }: TlsFiles,
  flags: TlsFlagNames,
): Promise<TlsOptions> {
  const cert = await read(flags.cert, certFile);
  const key = await read(flags.key, keyFile);
  const ca = await read(flags.ca, caFile);
  return tlsOptions({ cert, key, ca, skipVerify }, flags);
}

async function read(flag: string, path: string | undefined): Promise<PemFile | undefined> {
  if (path === undefined) return undefined;
  try {
    return { name: `--${flag} ${path}`, pem: await readFile(path) };
  } catch (error) {
    throw new ConfetdError('usage', `--${flag} ${path} can't be read: ${messageOf(error)}`, { cause: error });
  }
}
