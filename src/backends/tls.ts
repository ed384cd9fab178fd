import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { type TlsOptions, tlsOptions } from '../client/index.ts';
import { readSmallFile } from '../lib/fs/index.ts';
import { ConfetdError, messageOf } from '../lib/index.ts';
import type { Clock, Log } from '../lib/io/index.ts';
import { hostCaOption, loadReloadableTls, type PemFile, serverName } from '../lib/net/index.ts';

/**
 * The files given by `--client-cert`, `--client-key` and `--client-ca-keys`. Plain data, because it is sent to the
 * renderer's thread.
 */
export interface TlsFiles {
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly caFile?: string;
  /** CA certificates as PEM text; used if there is no `caFile`. */
  readonly caText?: string;
  /** A directory of files with CA certificates; used if there is neither `caFile` nor `caText`. */
  readonly caDirectory?: string;
  /** The name that the server's certificate must have, if it isn't the node's host name. */
  readonly serverName?: string;
  /** The environment variables that were used instead of flags, for messages. */
  readonly variables?: Partial<TlsFlagNames>;
  /** Whether to accept any server certificate. */
  readonly skipVerify?: boolean;
}

/**
 * Returns the current TLS settings. Called before each connection, because certificates may be renewed while this
 * process runs.
 */
export type TlsProvider = () => Promise<TlsOptions>;

/** The names of the flags that specify the files, for messages. */
export interface TlsFlagNames {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

const SOURCE_FLAGS: TlsFlagNames = { cert: 'client-cert', key: 'client-key', ca: 'client-ca-keys' };

/**
 * Reads the files. The provider reads them again when they have changed.
 * @throws `usage` if they can't be used.
 */
export async function openTls(
  files: TlsFiles,
  deps: { readonly clock: Clock; readonly log: Log },
  names = SOURCE_FLAGS,
): Promise<TlsProvider> {
  const paths = [files.certFile, files.keyFile, files.caFile ?? files.caDirectory].filter(
    (path) => path !== undefined,
  );
  return await loadReloadableTls(paths, { ...deps, read: () => readTls(files, names) });
}

/** Converts the options for Node.js's TLS and HTTPS modules. Without a CA, the host's CAs are trusted. */
export function nodeTlsOptions(options: TlsOptions = {}) {
  const { skipVerify = false, serverName: name, ...pem } = options;
  const identity = name !== undefined && {
    servername: serverName(name),
    checkServerIdentity: (_host: string, certificate: PeerCertificate) =>
      checkServerIdentity(name, certificate),
  };
  return {
    ...pem,
    ...hostCaOption(options),
    ...identity,
    ...(skipVerify ? { rejectUnauthorized: false } : {}),
  };
}

async function readTls(files: TlsFiles, flags: TlsFlagNames): Promise<TlsOptions> {
  const { certFile, keyFile, caFile, caText, caDirectory, skipVerify, variables } = files;
  const setting = (file: keyof TlsFlagNames): string => variables?.[file] ?? `--${flags[file]}`;
  const cert = await readPem(setting('cert'), certFile);
  const key = await readPem(setting('key'), keyFile);
  const ca =
    (await readPem(setting('ca'), caFile)) ??
    (caText === undefined ? undefined : { name: setting('ca'), pem: Buffer.from(caText) }) ??
    (await readPem(setting('ca'), caDirectory, readDirectory));
  const options = tlsOptions({ cert, key, ca, skipVerify }, flags);
  return files.serverName === undefined ? options : { ...options, serverName: files.serverName };
}

async function readPem(
  setting: string,
  path: string | undefined,
  read: (path: string) => Promise<Buffer> = readSmallFile,
): Promise<PemFile | undefined> {
  if (path === undefined) return undefined;
  try {
    return { name: `${setting} ${path}`, pem: await read(path) };
  } catch (error) {
    throw new ConfetdError('usage', `${setting} ${path} can't be read: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

/** Concatenates the files in a directory and its subdirectories. */
async function readDirectory(directory: string): Promise<Buffer> {
  const parts: Buffer[] = [];
  for (const name of await readdir(directory, { recursive: true })) {
    const path = join(directory, name);
    if ((await stat(path)).isFile()) parts.push(await readSmallFile(path), Buffer.from('\n'));
  }
  return Buffer.concat(parts);
}
