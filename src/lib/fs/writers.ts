import type { Stats } from 'node:fs';
import { groupName, userName } from '../linux/name-service.ts';
import { hasAcl } from '../linux/xattr.ts';

// Finds the untrusted accounts that can replace a directory entry. Only root and this process's user are trusted.

/** A directory that a path leads through. */
export interface Directory {
  /** Absolute, without links. */
  readonly path: string;
  /** A path that keeps referring to this directory, even if other accounts rename it or its ancestors. */
  readonly handle: string;
  readonly stats: Stats;
  /** Undefined for the root directory. */
  readonly parent: Directory | undefined;
  /** The untrusted accounts that could have replaced this directory or one of its ancestors. */
  readonly writers: readonly Writer[];
}

/** An untrusted account, or set of accounts, that may write to a directory. */
export type Writer = { readonly directory: string } & (
  | { readonly type: 'user'; readonly uid: number }
  /** Its group, or the accounts in its ACL: the mode has the same bits for both. */
  | { readonly type: 'group'; readonly gid: number }
  | { readonly type: 'everybody' }
);

const GROUP_WRITE = 0o020;
const OTHER_WRITE = 0o002;
const STICKY = 0o1000;

export function isTrusted(uid: number): boolean {
  return uid === 0 || uid === process.geteuid?.();
}

/**
 * The untrusted accounts that could have created or renamed an entry. Omit `entry` for one that this process creates.
 */
export function writersOf(directory: Directory, entry?: Stats): readonly Writer[] {
  const { path, stats } = directory;
  const writers = [...directory.writers];
  if (!isTrusted(stats.uid)) writers.push({ type: 'user', uid: stats.uid, directory: path });
  const isShared = (stats.mode & (GROUP_WRITE | OTHER_WRITE)) !== 0;
  // The owner of a link has created it, perhaps while the directory was still writable for that account.
  if (entry !== undefined && !isTrusted(entry.uid) && (isShared || entry.isSymbolicLink()))
    writers.unshift({ type: 'user', uid: entry.uid, directory: path });
  // The sticky bit protects an entry from all but its owner. A hard link has the owner of its file, whoever created the
  // link.
  const isProtected = (stats.mode & STICKY) !== 0 && !(entry !== undefined && isHardLinked(entry));
  if (!isShared || isProtected) return writers;
  if ((stats.mode & OTHER_WRITE) !== 0) writers.push({ type: 'everybody', directory: path });
  else if (!hasPrivateGroup(directory)) writers.push({ type: 'group', gid: stats.gid, directory: path });
  return writers;
}

/** An untrusted account that can change a file in place. Its `directory` is the file's path. */
export function writerOfFile(path: string, { uid, gid, mode }: Stats): Writer | undefined {
  if (!isTrusted(uid)) return { type: 'user', uid, directory: path };
  if ((mode & OTHER_WRITE) !== 0) return { type: 'everybody', directory: path };
  const isShared = (mode & GROUP_WRITE) !== 0 && (gid !== uid || hasAcl(path));
  return isShared ? { type: 'group', gid, directory: path } : undefined;
}

/**
 * Whether an untrusted account may have pre-created the file in a directory like /tmp (Linux's fs.protected_regular).
 */
export function mayBePlanted({ stats }: Directory, { uid }: Stats): boolean {
  const isPublic = (stats.mode & STICKY) !== 0 && (stats.mode & OTHER_WRITE) !== 0;
  return isPublic && !isTrusted(uid) && uid !== stats.uid;
}

/** Whether the accounts of `writer` are among those of `writers`. */
export function isAmong(writer: Writer, writers: readonly Writer[]): boolean {
  return writers.some(
    (other) =>
      other.type === 'everybody' ||
      (other.type === 'user' && writer.type === 'user' && other.uid === writer.uid) ||
      (other.type === 'group' && writer.type === 'group' && other.gid === writer.gid),
  );
}

export function isHardLinked(stats: Stats): boolean {
  return stats.nlink > 1 && !stats.isDirectory();
}

/** With the umask 002, which many systems give their users, each directory is writable for the user's own group. */
function hasPrivateGroup({ stats: { uid, gid }, handle }: Directory): boolean {
  const isOwn = gid === uid || (uid === process.geteuid?.() && uid !== 0 && gid === process.getegid?.());
  return isOwn && !hasAcl(`${handle}/.`);
}

/** Such as `user www-data`, for messages. */
export function describeWriter(writer: Writer): string {
  switch (writer.type) {
    case 'user':
      return describeUser(writer.uid);
    case 'group':
      return `group ${groupName(writer.gid) ?? writer.gid} or an account in the ACL of ${writer.directory}`;
    case 'everybody':
      return 'any user';
  }
}

export function describeUser(uid: number): string {
  return `user ${userName(uid) ?? uid}`;
}
