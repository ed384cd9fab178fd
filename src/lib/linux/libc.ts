/**
 * The functions of the C library that Node.js lacks, and their structures. No other module loads koffi, and this one does
 * so only for the first call, so importing it costs nothing. Each function has a manual page, and the callers have the
 * constants. A wrong declaration here corrupts memory: test/unit/lib/linux/libc.test.ts compares the structures with the C headers.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { getSystemErrorName } from 'node:util';
import type { LibraryHandle, TypeObject } from 'koffi';
import { systemError } from '../errors.ts';
import { isExecutable, PACKAGE_ROOT } from '../package.ts';

type Koffi = typeof import('koffi');
/** Memory that a function reads or writes. It must be as large as the function expects. */
type Memory = NodeJS.TypedArray;
/** The C type of each member of a structure, in order, and optionally before it its alignment in bytes. */
type Members = Record<string, string | TypeObject | [number, string]>;
export type Lookup<Key> = [key: Key, entry: Memory, strings: Memory, bytes: number, result: BigUint64Array];

/** The functions throw only if koffi can't be loaded, or if this system lacks them. Most return -1 on failure. */
export const libc = {
  // Files
  close: declare<[number]>('int close(int fd)'),
  fcntl: declare<[number, number] | [number, number, 'int', number] | [number, number, 'void *', Memory]>(
    'int fcntl(int fd, int command, ...)',
  ),
  flock: declare<[number, number]>('int flock(int fd, int operation)'),
  inotify_add_watch: declare<[number, string, number]>(
    'int inotify_add_watch(int fd, const char *path, uint32_t mask)',
  ),
  inotify_init1: declare<[number]>('int inotify_init1(int flags)'),
  lockf: declare<[number, number, number]>('int lockf(int fd, int command, long bytes)'),
  memfd_create: declare<[string, number]>('int memfd_create(const char *name, unsigned int flags)'),
  pipe: declare<[Int32Array]>('int pipe(int *ends)'),
  pipe2: declare<[Int32Array, number]>('int pipe2(int *ends, int flags)'),
  /** Returns the number of the error. */
  posix_fallocate: declare<[number, number, number]>('int posix_fallocate(int fd, long offset, long bytes)'),

  // Extended attributes
  fgetxattr: declare<[number, Memory, Memory, number]>(
    'long fgetxattr(int fd, const char *name, void *value, size_t bytes)',
  ),
  flistxattr: declare<[number, Memory, number]>('long flistxattr(int fd, char *list, size_t bytes)'),
  fsetxattr: declare<[number, Memory, Memory, number, number]>(
    'int fsetxattr(int fd, const char *name, const void *value, size_t bytes, int flags)',
  ),
  lsetxattr: declare<[string, string, Memory, number, number]>(
    'int lsetxattr(const char *path, const char *name, const void *value, size_t bytes, int flags)',
  ),
  getxattr: declare<[string, string, Memory, number]>(
    'long getxattr(const char *path, const char *name, void *value, size_t bytes)',
  ),

  // Mounts
  mount: declare<[string, string, string, number, string]>(
    'int mount(const char *source, const char *target, const char *type, unsigned long flags, const char *options)',
  ),
  pivot_root: declare<[string, string]>('int pivot_root(const char *root, const char *old)'),
  umount2: declare<[string, number]>('int umount2(const char *target, int flags)'),

  // Processes
  _exit: declare<[number], void>('void _exit(int status)'),
  capset: declare<[Uint32Array, Uint32Array]>('int capset(void *header, void *sets)'),
  execvp: declare<[string, [...string[], null]]>('int execvp(const char *program, const char **argv)'),
  signal: declare<[number, null], unknown>('void *signal(int number, void *handler)'),
  waitid: declare<[number, number, Memory, number]>(
    'int waitid(int type, unsigned int id, void *info, int options)',
  ),
  waitpid: declare<[number, null, number]>('int waitpid(int pid, int *status, int options)'),

  // Sockets
  getpeername: declare<[number, Memory, Uint32Array]>('int getpeername(int fd, void *name, uint32_t *bytes)'),
  getsockname: declare<[number, Memory, Uint32Array]>('int getsockname(int fd, void *name, uint32_t *bytes)'),
  getsockopt: declare<[number, number, number, Memory, Uint32Array]>(
    'int getsockopt(int fd, int level, int name, void *value, uint32_t *bytes)',
  ),
  recv: declare<[number, Memory, number, number]>('long recv(int fd, void *data, size_t bytes, int flags)'),
  sendto: declare<[number, Memory, number, number, Memory | null, number]>(
    'long sendto(int fd, const void *data, size_t bytes, int flags, const void *to, uint32_t toBytes)',
  ),
  socket: declare<[number, number, number]>('int socket(int domain, int type, int protocol)'),

  // The name service. The lookups return the number of the error.
  getgrgid_r: declare<Lookup<number>>('int getgrgid_r(uint32_t gid, void *, void *, size_t, void *)'),
  getgrnam_r: declare<Lookup<string>>('int getgrnam_r(const char *name, void *, void *, size_t, void *)'),
  getpwnam_r: declare<Lookup<string>>('int getpwnam_r(const char *name, void *, void *, size_t, void *)'),
  getpwuid_r: declare<Lookup<number>>('int getpwuid_r(uint32_t uid, void *, void *, size_t, void *)'),
  getgrouplist: declare<[string, number, Uint32Array, Int32Array]>(
    'int getgrouplist(const char *user, uint32_t gid, void *groups, void *count)',
  ),
} as const;

const variadicPrctl = declare<unknown[]>('int prctl(int option, ...)');

/** The kernel reads four arguments after the option, and some options require the unused ones to be 0. */
export function prctl(option: number, first: number, second = 0): number {
  return variadicPrctl(option, ...[first, second, 0, 0].flatMap((value) => ['unsigned long', value]));
}

/** The name of the error of this thread's last call, such as `ENOENT`. */
export function errnoName(): string {
  return getSystemErrorName(-loadLibc().koffi.errno());
}

/** Returns the result of a call, or throws its system error with this message. */
export function checked(result: number, message: string): number {
  if (result < 0) throw systemError(errnoName(), message);
  return result;
}

/** A C structure, of which `T` has the members that are used. koffi computes the layout for this platform. */
export class Struct<T> {
  readonly #members: () => Members;
  #type: TypeObject | undefined;

  /** `members` is called on first use. */
  constructor(members: () => Members) {
    this.#members = members;
  }

  get type(): TypeObject {
    this.#type ??= loadLibc().koffi.struct(this.#members());
    return this.#type;
  }

  /** Members that are left out are zero. */
  encode(value?: Partial<T>): Buffer {
    const memory = Buffer.alloc(this.type.size);
    if (value !== undefined) loadLibc().koffi.encode(memory, this.type, value);
    return memory;
  }

  /** Reads the structure at the start of `memory`, and the strings that it points to. Throws if `memory` is too short. */
  decode(memory: Buffer): T {
    if (memory.length < this.type.size) throw new RangeError('a C structure is incomplete');
    return loadLibc().koffi.decode(memory, this.type);
  }

  /** Reads one member. For frequent calls, because `decode` takes up to 15 microseconds. */
  read<Name extends keyof T & string>(memory: Buffer, name: Name): T[Name] {
    const { offset, type } = this.#locate(memory, name);
    return loadLibc().koffi.decode(memory, offset, type);
  }

  /** The memory of one member, without a copy. */
  slice(memory: Buffer, name: keyof T & string): Buffer {
    const { offset, type } = this.#locate(memory, name);
    return memory.subarray(offset, offset + type.size);
  }

  #locate(memory: Buffer, name: string): { readonly offset: number; readonly type: TypeObject } {
    const member = this.type.members?.[name];
    if (member === undefined || memory.length < this.type.size)
      throw new RangeError(`a C structure lacks ${name}`);
    return member;
  }
}

/** Of 64-bit Linux. */
export const flock = new Struct<{ l_type: number; l_start: bigint; l_len: bigint; l_pid: number }>(() => ({
  l_type: 'short',
  l_whence: 'short',
  l_start: 'int64_t',
  l_len: 'int64_t',
  l_pid: 'int',
}));

export const group = new Struct<{ gr_name: string; gr_gid: number }>(() => ({
  gr_name: 'const char *',
  gr_passwd: 'void *',
  gr_gid: 'uint32_t',
  gr_mem: 'void *',
}));

/** macOS and the BSDs have more members than Linux. */
export const passwd = new Struct<{ pw_name: string; pw_uid: number; pw_gid: number; pw_dir: string }>(() => ({
  pw_name: 'const char *',
  pw_passwd: 'void *',
  pw_uid: 'uint32_t',
  pw_gid: 'uint32_t',
  ...(process.platform !== 'linux' && { pw_change: 'long', pw_class: 'void *' }),
  pw_gecos: 'void *',
  pw_dir: 'const char *',
  pw_shell: 'void *',
  ...(process.platform !== 'linux' && { pw_expire: 'long', pw_fields: 'int' }),
}));

/** Of Linux, where it has 128 bytes. `si_pid` begins a union that also has pointers, so it is aligned like one. */
export const siginfo = new Struct<{ si_pid: number }>(() => ({
  si_signo: 'int',
  si_errno: 'int',
  si_code: 'int',
  si_pid: [loadLibc().koffi.alignof('void *'), 'int'],
  _rest: 'uint8_t[112]',
}));

export const sockaddrIn = new Struct<{ sin_family: number; sin_port: number; sin_addr: Uint8Array }>(() => ({
  sin_family: 'uint16_t',
  sin_port: 'uint16_be_t',
  sin_addr: 'uint8_t[4]',
  sin_zero: 'uint8_t[8]',
}));

export const sockaddrIn6 = new Struct<{ sin6_port: number; sin6_addr: Uint8Array }>(() => ({
  sin6_family: 'uint16_t',
  sin6_port: 'uint16_be_t',
  sin6_flowinfo: 'uint32_t',
  sin6_addr: 'uint8_t[16]',
  sin6_scope_id: 'uint32_t',
}));

export const ucred = new Struct<{ uid: number }>(() => ({ pid: 'int', uid: 'uint32_t', gid: 'uint32_t' }));

export interface CFunction<Args extends unknown[], Result = number> {
  (...args: Args): Result;
  /** Calls it in the thread pool. The caller must keep the arguments' memory until the promise settles. */
  async(...args: Args): Promise<Result>;
}

/** The symbol is looked up at the first call, so a system needs only the functions that are called on it. */
function declare<Args extends unknown[], Result = number>(prototype: string): CFunction<Args, Result> {
  let func: ReturnType<LibraryHandle['func']> | undefined;
  const bound = () => (func ??= loadLibc().library.func(prototype));
  const call = (...args: Args): Result => bound()(...args);
  call.async = (...args: Args) =>
    new Promise<Result>((resolve, reject) => {
      bound().async(...args, (error: unknown, result: Result) => (error ? reject(error) : resolve(result)));
    });
  return call;
}

let loaded: { readonly koffi: Koffi; readonly library: LibraryHandle } | undefined;

/** Loads koffi now. Needed only before a step after which that may fail. A failure isn't remembered. */
export function loadLibc(): NonNullable<typeof loaded> {
  if (loaded === undefined) {
    const koffi: Koffi = createRequire(import.meta.filename)(addonPath() ?? 'koffi');
    loaded = { koffi, library: koffi.load(null) };
  }
  return loaded;
}

/**
 * koffi's scripts only find its addon, which takes them five times as long as loading it. Undefined unless this process
 * has glibc and the addon is where npm puts it.
 */
function addonPath(): string | undefined {
  const maps = '/proc/self/maps';
  if (isExecutable() || !existsSync(maps) || !readFileSync(maps, 'latin1').includes('/libc.so.6\n'))
    return undefined;
  const path = `@koromix/koffi-linux-${process.arch}/linux_${process.arch}/koffi.node`;
  return [`node_modules/${path}`, `../${path}`].map((one) => join(PACKAGE_ROOT, one)).find(existsSync);
}
