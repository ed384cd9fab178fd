import { constants } from 'node:os';
import { getSystemErrorName, promisify } from 'node:util';
import { Mutex } from '../concurrency.js';
import { systemError } from '../errors.js';
import { loadPackage } from '../package.js';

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
/** More than struct passwd and struct group need. Both begin with pointers to the name and the password, then the IDs. */
const ENTRY_BYTES = 128;

type Lookup = 'getpwuid' | 'getpwnam' | 'getgrgid' | 'getgrnam';

/** The output of a lookup. The pointers in `entry` lead into `strings`, and `result` is null if nothing was found. */
interface Buffers {
  readonly entry: Buffer;
  readonly strings: Buffer;
  readonly result: BigUint64Array;
}

/** Undefined if no account has this ID. Rejects if the name service fails. Only for Linux. */
export async function findAccount(uid: number): Promise<Account | undefined> {
  const found = await findEntry('getpwuid', uid);
  if (found === undefined) return undefined;
  const name = decodeName(found);
  const [groups, count] = [new Uint32Array(MAX_GROUPS), Int32Array.of(MAX_GROUPS)];
  await callAsync(libc().getgrouplist, name, decodeId(found, 1), groups, count);
  return {
    name,
    gid: decodeId(found, 1),
    home: decodeHome(found),
    groups: [...groups.subarray(0, count[0])],
  };
}

/** The ID of a user; undefined if none has this name. Rejects if the name service fails. */
export async function findUser(name: string): Promise<number | undefined> {
  const found = await findEntry('getpwnam', name);
  return found && decodeId(found, 0);
}

/** The ID of a group; undefined if none has this name. Rejects if the name service fails. */
export async function findGroup(name: string): Promise<number | undefined> {
  const found = await findEntry('getgrnam', name);
  return found && decodeId(found, 0);
}

/** The name of a user; undefined if it can't be found. Blocks the thread, so it is only for error messages. */
export function userName(uid: number): string | undefined {
  return findNameSync('getpwuid', uid);
}

/** The name of a group; undefined if it can't be found. Blocks the thread, so it is only for error messages. */
export function groupName(gid: number): string | undefined {
  return findNameSync('getgrgid', gid);
}

async function findEntry(lookup: Lookup, key: number | string): Promise<Buffers | undefined> {
  // libc would look up only the part before the NUL.
  if (typeof key === 'string' && key.includes('\0')) return undefined;
  let errno = 0;
  for (const bytes of BUFFER_BYTES) {
    const buffers = allocate(bytes);
    errno = await callAsync(libc()[lookup], key, buffers.entry, buffers.strings, bytes, buffers.result);
    if (errno === 0) return buffers.result[0] === 0n ? undefined : buffers;
    if (errno !== constants.errno.ERANGE) break;
  }
  throw systemError(getSystemErrorName(-errno), `the name service can't look up ${key}`);
}

function findNameSync(lookup: Lookup, id: number): string | undefined {
  try {
    for (const bytes of BUFFER_BYTES) {
      const buffers = allocate(bytes);
      const errno: number = libc()[lookup](id, buffers.entry, buffers.strings, bytes, buffers.result);
      if (errno !== constants.errno.ERANGE) return buffers.result[0] === 0n ? undefined : decodeName(buffers);
    }
  } catch {
    // If libc can't be loaded, that must not replace the error that the caller is describing.
  }
  return undefined;
}

function allocate(stringBytes: number): Buffers {
  return {
    entry: Buffer.alloc(ENTRY_BYTES),
    strings: Buffer.alloc(stringBytes),
    result: BigUint64Array.of(0n),
  };
}

function decodeName({ entry }: Buffers): string {
  return libc().koffi.decode(entry, 'const char *');
}

/** In struct passwd of Linux, the two IDs are followed by pointers to the comment and the home directory. */
function decodeHome({ entry }: Buffers): string {
  const { koffi } = libc();
  return koffi.decode(entry, 3 * koffi.sizeof('void *') + 8, 'const char *');
}

/** ID 0 is that of the user or group itself; ID 1 is a user's primary group. */
function decodeId({ entry }: Buffers, index: 0 | 1): number {
  const { koffi } = libc();
  return koffi.decode(entry, 2 * koffi.sizeof('void *') + 4 * index, 'uint32_t');
}

/** One lookup at a time: a name service that hangs must not take all threads of the pool, which also syncs the WAL. */
const lookups = new Mutex();

/** Runs the function in the thread pool, because a name service may take seconds. */
function callAsync(func: ReturnType<typeof load>[Lookup], ...args: unknown[]): Promise<number> {
  return lookups.run(() => (promisify(func.async) as (...args: unknown[]) => Promise<number>)(...args));
}

let loaded: ReturnType<typeof load> | undefined;

/** Loaded on first use, because most runs resolve no name. */
function libc(): ReturnType<typeof load> {
  loaded ??= load();
  return loaded;
}

function load() {
  const koffi = loadPackage('koffi');
  const library = koffi.load(null);
  return {
    koffi,
    getpwuid: library.func('int getpwuid_r(uint32_t, void *, void *, size_t, void *)'),
    getpwnam: library.func('int getpwnam_r(const char *, void *, void *, size_t, void *)'),
    getgrgid: library.func('int getgrgid_r(uint32_t, void *, void *, size_t, void *)'),
    getgrnam: library.func('int getgrnam_r(const char *, void *, void *, size_t, void *)'),
    getgrouplist: library.func('int getgrouplist(const char *, uint32_t, void *, void *)'),
  };
}
