import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { Mutex } from '../concurrency.ts';
import { systemError } from '../errors.ts';
import { type CFunction, group, type Lookup, libc, passwd, type Struct } from './libc.ts';

/** An account as the host's name service (NSS) knows it, which may ask LDAP or the like. */
export interface Account {
  readonly name: string;
  /** The ID of its primary group. */
  readonly gid: number;
  readonly home: string;
  /** The IDs of its primary and supplementary groups. */
  readonly groups: readonly number[];
}

/** Sizes of the buffer for the strings of an entry. A group's entry lists all of its members. */
const BUFFER_BYTES = [4 * 1024, 256 * 1024, 16 * 1024 * 1024];
/** NGROUPS_MAX of Linux. */
const MAX_GROUPS = 65_536;

/**
 * One lookup at a time, in the thread pool: a name service may take seconds, and one that hangs must not take all threads
 * of the pool, which also syncs the WAL.
 */
const lookups = new Mutex();

/** Undefined if no account has this ID. Rejects if the name service fails. Only for Linux. */
export async function findAccount(uid: number): Promise<Account | undefined> {
  const found = await findEntry(libc.getpwuid_r, passwd, uid);
  if (found === undefined) return undefined;
  const { pw_name: name, pw_gid: gid, pw_dir: home } = found;
  const [groups, count] = [new Uint32Array(MAX_GROUPS), Int32Array.of(MAX_GROUPS)];
  await lookups.run(() => libc.getgrouplist.async(name, gid, groups, count));
  return { name, gid, home, groups: [...groups.subarray(0, count[0])] };
}

/** The name of an account, or its ID if the name can't be found. */
export async function accountName(uid: number): Promise<string> {
  return (await findEntry(libc.getpwuid_r, passwd, uid).catch(() => undefined))?.pw_name ?? String(uid);
}

/** The ID of a user; undefined if none has this name. Rejects if the name service fails. */
export async function findUser(name: string): Promise<number | undefined> {
  return (await findEntry(libc.getpwnam_r, passwd, name))?.pw_uid;
}

/** The ID of a group; undefined if none has this name. Rejects if the name service fails. */
export async function findGroup(name: string): Promise<number | undefined> {
  return (await findEntry(libc.getgrnam_r, group, name))?.gr_gid;
}

/** The name of a user; undefined if it can't be found. Blocks the thread, so it is only for error messages. */
export function userName(uid: number): string | undefined {
  return findEntrySync(libc.getpwuid_r, passwd, uid)?.pw_name;
}

/** The name of a group; undefined if it can't be found. Blocks the thread, so it is only for error messages. */
export function groupName(gid: number): string | undefined {
  return findEntrySync(libc.getgrgid_r, group, gid)?.gr_name;
}

async function findEntry<Key extends number | string, T>(
  lookup: CFunction<Lookup<Key>>,
  struct: Struct<T>,
  key: Key,
): Promise<T | undefined> {
  // libc would look up only the part before the NUL.
  if (typeof key === 'string' && key.includes('\0')) return undefined;
  let errno = 0;
  for (const bytes of BUFFER_BYTES) {
    const { entry, strings, result } = allocate(struct, bytes);
    errno = await lookups.run(() => lookup.async(key, entry, strings, bytes, result));
    if (errno === 0) return result[0] === 0n ? undefined : struct.decode(entry);
    if (errno !== constants.errno.ERANGE) break;
  }
  throw systemError(getSystemErrorName(-errno), `the name service can't look up ${key}`);
}

function findEntrySync<T>(lookup: CFunction<Lookup<number>>, struct: Struct<T>, id: number): T | undefined {
  try {
    for (const bytes of BUFFER_BYTES) {
      const { entry, strings, result } = allocate(struct, bytes);
      const errno = lookup(id, entry, strings, bytes, result);
      if (errno !== constants.errno.ERANGE) return result[0] === 0n ? undefined : struct.decode(entry);
    }
  } catch {
    // If libc can't be loaded, that must not replace the error that the caller is describing.
  }
  return undefined;
}

/**
 * Memory for the output of a lookup. The pointers in `entry` lead into `strings`, so both are one allocation, which lives
 * as long as either. They are valid only if `result` isn't null.
 */
function allocate<T>({ type }: Struct<T>, stringBytes: number) {
  const entry = Buffer.alloc(type.size + stringBytes);
  return { entry, strings: entry.subarray(type.size), result: BigUint64Array.of(0n) };
}
