import { fstatSync } from 'node:fs';
import { attempt, messageOf, systemCode } from '../../lib/index.ts';
import { ACL, attributeNames, getAttribute, setAttribute } from '../../lib/linux/index.ts';

/** Attributes that aren't copied, because they describe the old content, or would give the new content privileges. */
const NOT_COPIED: ReadonlySet<string> = new Set(['security.capability', 'security.ima', 'security.evm']);

const RENDERED_MARK = 'user.confetd.rendered';

// The format of an ACL, from linux/posix_acl_xattr.h: a version, then entries in the order of their tags.
const VERSION = 2;
const HEADER_BYTES = 4;
const ENTRY_BYTES = 8;
const TAG = { owner: 0x01, user: 0x02, owningGroup: 0x04, group: 0x08, mask: 0x10, other: 0x20 } as const;
const NO_ID = 0xffff_ffff;
const READ = 0o4;

interface AclEntry {
  readonly tag: number;
  readonly permissions: number;
  readonly id: number;
}

/**
 * Copies the ACL and the extended attributes, including an SELinux label, between open files. The ACL is adapted to
 * `mode`. Throws if the ACL can't be copied, and returns the errors of other attributes, which may need privileges.
 */
export function copyAttributes(from: number, to: number, mode: number): readonly string[] {
  const names = attributeNames(from);
  const errors: string[] = [];
  for (const name of names.filter((one) => one !== ACL && !NOT_COPIED.has(one))) {
    try {
      const value = getAttribute(from, name);
      if (value !== undefined) setAttribute(to, name, value);
    } catch (error) {
      errors.push(messageOf(error));
    }
  }
  // Last, because it may take away the permission to set the others.
  const acl = names.includes(ACL) ? getAttribute(from, ACL) : undefined;
  if (acl === undefined) return errors;
  const ofMode = new Map<number, number>([
    [TAG.owner, (mode >> 6) & 7],
    [TAG.mask, (mode >> 3) & 7],
    [TAG.other, mode & 7],
  ]);
  const entries = decode(acl).map((one) => ({ ...one, permissions: ofMode.get(one.tag) ?? one.permissions }));
  setAttribute(to, ACL, encode(entries));
  return errors;
}

/** Marks an open file as rendered by confetd. */
export function setMark(file: number): void {
  // Not every file system has extended attributes. The file then counts as somebody else's, which is the safe side.
  attempt(() => setAttribute(file, RENDERED_MARK, Buffer.from('1')));
}

export function hasMark(file: number): boolean {
  return attributeNames(file).includes(RENDERED_MARK);
}

/** Lets more users and groups read an open file. Does nothing on a file system without ACLs. */
export function allowReading(file: number, uids: readonly number[], gids: readonly number[]): void {
  const added = [
    ...[...new Set(uids)].map((id) => ({ tag: TAG.user, permissions: READ, id })),
    ...[...new Set(gids)].map((id) => ({ tag: TAG.group, permissions: READ, id })),
  ];
  if (added.length === 0) return;
  const { mode } = fstatSync(file);
  const mask = (mode >> 3) & 7;
  const acl = getAttribute(file, ACL);
  const present = acl === undefined ? [{ tag: TAG.owningGroup, permissions: mask, id: NO_ID }] : decode(acl);
  const kept = present
    .filter(({ tag }) => tag === TAG.user || tag === TAG.owningGroup || tag === TAG.group)
    .filter(({ tag, id }) => !added.some((one) => one.tag === tag && one.id === id))
    // The wider mask must not give them more than they had.
    .map((one) => ({ ...one, permissions: one.permissions & mask }));
  const entries = [
    { tag: TAG.owner, permissions: (mode >> 6) & 7, id: NO_ID },
    { tag: TAG.mask, permissions: mask | READ, id: NO_ID },
    { tag: TAG.other, permissions: mode & 7, id: NO_ID },
    ...kept,
    ...added,
  ];
  try {
    setAttribute(file, ACL, encode(entries.sort((a, b) => a.tag - b.tag || a.id - b.id)));
  } catch (error) {
    if (systemCode(error) !== 'ENOTSUP') throw error;
  }
}

function decode(acl: Buffer): readonly AclEntry[] {
  const entries: AclEntry[] = [];
  for (let at = HEADER_BYTES; at + ENTRY_BYTES <= acl.length; at += ENTRY_BYTES)
    entries.push({
      tag: acl.readUInt16LE(at),
      permissions: acl.readUInt16LE(at + 2),
      id: acl.readUInt32LE(at + 4),
    });
  return entries;
}

function encode(entries: readonly AclEntry[]): Buffer {
  const acl = Buffer.alloc(HEADER_BYTES + entries.length * ENTRY_BYTES);
  let at = acl.writeUInt32LE(VERSION);
  for (const { tag, permissions, id } of entries) {
    at = acl.writeUInt16LE(tag, at);
    at = acl.writeUInt16LE(permissions, at);
    at = acl.writeUInt32LE(id, at);
  }
  return acl;
}
