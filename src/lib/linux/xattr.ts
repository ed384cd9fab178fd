import { systemError } from '../errors.ts';
import { checked, errnoName, libc } from './libc.ts';

// Extended attributes, which Node.js lacks: see xattr(7). On other systems than Linux, files appear to have none.

/** The attribute that holds a file's POSIX ACL. */
export const ACL = 'system.posix_acl_access';

/** XATTR_SIZE_MAX and XATTR_LIST_MAX. */
const MAX_BYTES = 64 * 1024;

/** The names of the attributes of an open file, with one character for each byte. Throws system errors. */
export function attributeNames(file: number): readonly string[] {
  const names = query((buffer) => libc.flistxattr(file, buffer, MAX_BYTES));
  return names?.toString('latin1').split('\0').slice(0, -1) ?? [];
}

/** Undefined if the open file has no such attribute. Throws system errors. */
export function getAttribute(file: number, name: string): Buffer | undefined {
  return query((buffer) => libc.fgetxattr(file, cString(name), buffer, MAX_BYTES));
}

/** Throws system errors, such as ENOTSUP. */
export function setAttribute(file: number, name: string, value: Buffer): void {
  if (process.platform !== 'linux') throw systemError('ENOTSUP', `can't set ${name}`);
  checked(libc.fsetxattr(file, cString(name), value, value.length, 0), `can't set ${name}`);
}

/** Whether an ACL gives permissions that the mode of a file doesn't show. Follows links. */
export function hasAcl(path: string): boolean {
  return query((buffer) => libc.getxattr(path, ACL, buffer, MAX_BYTES)) !== undefined;
}

/** Sets an ACL with which only a file's owner and one group may read and write it. Throws system errors. */
export function shareWithGroup(path: string, gid: number): void {
  // linux/posix_acl_xattr.h: a version, and for each entry a tag, permissions and an ID.
  const [version, owner, owningGroup, group, mask, others, readWrite] = [
    2,
    0x01,
    0x04,
    0x08,
    0x10,
    0x20,
    6 << 16,
  ];
  const entries = [
    [owner | readWrite, 0],
    [owningGroup, 0],
    [group | readWrite, gid],
    [mask | readWrite, 0],
    [others, 0],
  ];
  const words = [version, ...entries.flat()];
  const acl = Buffer.alloc(4 * words.length);
  for (const [index, word] of words.entries()) acl.writeUInt32LE(word, 4 * index);
  checked(libc.lsetxattr(path, ACL, acl, acl.length, 0), "can't set an ACL");
}

let scratch: Buffer | undefined;

function query(call: (buffer: Buffer) => number): Buffer | undefined {
  if (process.platform !== 'linux') return undefined;
  scratch ??= Buffer.alloc(MAX_BYTES);
  const length = call(scratch);
  if (length >= 0) return Buffer.from(scratch.subarray(0, length));
  const failure = errnoName();
  if (failure === 'ENODATA' || failure === 'ENOTSUP') return undefined;
  throw systemError(failure, "can't read extended attributes");
}

function cString(name: string): Buffer {
  return Buffer.from(`${name}\0`, 'latin1');
}
