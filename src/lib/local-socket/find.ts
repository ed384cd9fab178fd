import { lstat, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describeUser, isTrusted } from '../fs/writers.ts';
import {
  DIRECTORY_NAME,
  type Environment,
  isExclusive,
  runtimeRoots,
  untrustedWriter,
} from './directories.ts';
import { connectionError } from './probe.ts';

const SOCKET_NAME = /^[\w-]+\.sock$/;
/** What daemons create. Other names in /tmp, such as confetd-demo, are people's working directories. */
const OWN_DIRECTORY_NAME = /^confetd-\d+(?:\.\w+)?$/;
/** Any account can create sockets, so only this many of its directories, and of the sockets in each, are examined. */
const MAX_UNTRUSTED = 16;

/** The socket of a daemon on this host. */
export interface LocalSocket {
  readonly path: string;
  /** Returns the account of the daemon, such as `user confetd`. */
  readonly owner: () => string;
  /** False if any account could have started the daemon. */
  readonly isTrusted: boolean;
  /** Whether this account may not connect. It is then unknown whether the daemon still runs. */
  readonly isDenied: boolean;
}

interface SocketDirectory {
  readonly path: string;
  readonly uid: number;
  readonly isTrusted: boolean;
}

/** Lists the sockets, except for those that killed daemons have left. Sends nothing to them, and never rejects. */
export async function findLocalSockets(env: Environment): Promise<readonly LocalSocket[]> {
  const found = await socketDirectories(env);
  const directories = [
    ...found.filter((directory) => directory.isTrusted),
    ...found.filter((directory) => !directory.isTrusted).slice(0, MAX_UNTRUSTED),
  ];
  return (await Array.fromAsync(directories, (directory) => socketsIn(directory))).flat();
}

export async function socketDirectories(env: Environment): Promise<readonly SocketDirectory[]> {
  return (await Promise.all(runtimeRoots(env).map((root) => directoriesIn(root).catch(() => [])))).flat();
}

async function directoriesIn(root: string): Promise<readonly SocketDirectory[]> {
  const isSafe = untrustedWriter(root) === undefined;
  // Only root can have given an account a directory in /run.
  const isAssigned = isExclusive(await stat(root));
  // A container belongs to the account of its first process.
  const firstUid = (await stat('/proc/1').catch(() => undefined))?.uid;
  const pattern = isAssigned ? DIRECTORY_NAME : OWN_DIRECTORY_NAME;
  const directories: SocketDirectory[] = [];
  for (const name of (await readdir(root)).filter((entry) => pattern.test(entry))) {
    const path = join(root, name);
    const stats = await lstat(path).catch(() => undefined);
    if (stats === undefined || !isExclusive(stats)) continue;
    const { uid } = stats;
    directories.push({ path, uid, isTrusted: isSafe && (isAssigned || isTrusted(uid) || uid === firstUid) });
  }
  return directories;
}

async function socketsIn(directory: SocketDirectory): Promise<readonly LocalSocket[]> {
  const entries = (await readdir(directory.path, { withFileTypes: true }).catch(() => []))
    .filter((entry) => entry.isSocket() && SOCKET_NAME.test(entry.name))
    .slice(0, directory.isTrusted ? undefined : MAX_UNTRUSTED);
  const owner = () => describeUser(directory.uid);
  const sockets: LocalSocket[] = [];
  for (const { name } of entries) {
    const path = join(directory.path, name);
    const code = await connectionError({ path });
    if (code === 'ECONNREFUSED' || code === 'ENOENT') continue;
    sockets.push({ path, owner, isTrusted: directory.isTrusted, isDenied: code === 'EACCES' });
  }
  return sockets;
}
