import { getSystemErrorName } from 'node:util';
import { systemCode, systemError } from '../errors.js';
import { loadPackage } from '../package.js';

// Extended attributes, which Node.js lacks: see xattr(7). On other systems than Linux, files appear to have none.

/** The attribute that holds a file's POSIX ACL. */
export const ACL = 'system.posix_acl_access';

/** XATTR_SIZE_MAX and XATTR_LIST_MAX. */
const MAX_BYTES = 64 * 1024;

/** The names of the attributes of an open file, with one character for each byte. Throws system errors. */
export function attributeNames(file: number): readonly string[] {
  const names = query((buffer) => libc().flistxattr(file, buffer, MAX_BYTES));
  return names?.toString('latin1').split('\0').slice(0, -1) ?? [];
}

/** Undefined if the open file has no such attribute. Throws system errors. */
export function getAttribute(file: number, name: string): Buffer | undefined {
  return query((buffer) => libc().fgetxattr(file, cString(name), buffer, MAX_BYTES));
}

/** Throws system errors, such as ENOTSUP. */
export function setAttribute(file: number, name: string, value: Buffer): void {
  if (process.platform !== 'linux') throw systemError('ENOTSUP', `can't set ${name}`);
  if (libc().fsetxattr(file, cString(name), value, value.length, 0) < 0) throw lastError(`can't set ${name}`);
}

/** Whether an ACL gives permissions that the mode of a file doesn't show. Follows links. */
export function hasAcl(path: string): boolean {
  return query((buffer) => libc().getxattr(path, ACL, buffer, MAX_BYTES)) !== undefined;
}

function query(call: (buffer: Buffer) => number): Buffer | undefined {
  if (process.platform !== 'linux') return undefined;
  const { buffer } = libc();
  const length = call(buffer);
  if (length >= 0) return Buffer.from(buffer.subarray(0, length));
  const error = lastError("can't read extended attributes");
  if (systemCode(error) === 'ENODATA' || systemCode(error) === 'ENOTSUP') return undefined;
  throw error;
}

function lastError(message: string): Error {
  return systemError(getSystemErrorName(-libc().errno()), message);
}

function cString(name: string): Buffer {
  return Buffer.from(`${name}\0`, 'latin1');
}

let loaded: ReturnType<typeof load> | undefined;

/** Loaded on first use, because a one-shot run that finds its files up to date doesn't need it. */
function libc(): ReturnType<typeof load> {
  loaded ??= load();
  return loaded;
}

function load() {
  const koffi = loadPackage('koffi');
  const library = koffi.load(null);
  const declare = (prototype: string): ((...values: unknown[]) => number) => library.func(prototype);
  return {
    flistxattr: declare('long flistxattr(int fd, void *list, size_t size)'),
    fgetxattr: declare('long fgetxattr(int fd, const void *name, void *value, size_t size)'),
    fsetxattr: declare('int fsetxattr(int fd, const void *name, const void *value, size_t size, int flags)'),
    getxattr: declare('long getxattr(const char *path, const char *name, void *value, size_t size)'),
    errno: () => koffi.errno(),
    buffer: Buffer.alloc(MAX_BYTES),
  };
}
