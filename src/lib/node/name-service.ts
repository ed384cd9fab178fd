import { getSystemErrorName, promisify } from 'node:util';
import koffi from 'koffi';
import { systemError } from '../errors.js';

/** An account as the host's name service (NSS) knows it, which may ask LDAP or the like. */
export interface Account {
  readonly name: string;
  /** The IDs of its primary and supplementary groups. */
  readonly groups: readonly number[];
}

/** Sizes of the buffer for the strings of an entry. A group's entry lists all of its members. */
const BUFFER_BYTES = [4 * 1024, 256 * 1024, 16 * 1024 * 1024];
/** NGROUPS_MAX of Linux. */
const MAX_GROUPS = 65_536;
/** More than struct passwd and struct group need. Both begin with pointers to the name and the password, then the IDs. */
const ENTRY_BYTES = 128;
const IDS_OFFSET = 2 * koffi.sizeof('void *');

const libc = koffi.load(null);
/** The function runs in the thread pool, because a name service may take seconds. */
const inThreadPool = (prototype: string): ((...args: unknown[]) => Promise<number>) =>
  promisify(libc.func(prototype).async) as (...args: unknown[]) => Promise<number>;
const getpwuid = inThreadPool('int getpwuid_r(uint32_t, void *, void *, size_t, void *)');
const getgrnam = inThreadPool('int getgrnam_r(const char *, void *, void *, size_t, void *)');
const getgrouplist = inThreadPool('int getgrouplist(const char *, uint32_t, void *, void *)');

/** Undefined if no account has this ID. Rejects if the name service fails. Only for Linux. */
export async function findAccount(uid: number): Promise<Account | undefined> {
  const found = await findEntry(getpwuid, uid);
  if (found === undefined) return undefined;
  const name: string = koffi.decode(found.entry, 'const char *');
  const primary: number = koffi.decode(found.entry, IDS_OFFSET + 4, 'uint32_t');
  const [groups, count] = [new Uint32Array(MAX_GROUPS), Int32Array.of(MAX_GROUPS)];
  await getgrouplist(name, primary, groups, count);
  return { name, groups: [...groups.subarray(0, count[0])] };
}

/** The ID of a group; undefined if none has this name. Rejects if the name service fails. Only for Linux. */
export async function findGroup(name: string): Promise<number | undefined> {
  const found = await findEntry(getgrnam, name);
  return found && koffi.decode(found.entry, IDS_OFFSET, 'uint32_t');
}

/** The pointers in `entry` lead into `strings`. */
async function findEntry(
  get: typeof getpwuid,
  key: number | string,
): Promise<{ readonly entry: Buffer; readonly strings: Buffer } | undefined> {
  let errno = 0;
  for (const bytes of BUFFER_BYTES) {
    const [entry, strings, result] = [Buffer.alloc(ENTRY_BYTES), Buffer.alloc(bytes), BigUint64Array.of(0n)];
    errno = await get(key, entry, strings, bytes, result);
    if (errno === 0) return result[0] === 0n ? undefined : { entry, strings };
    if (errno !== koffi.os.errno.ERANGE) break;
  }
  throw systemError(getSystemErrorName(-errno), `the name service can't look up ${key}`);
}
