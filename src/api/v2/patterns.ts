import {
  byteStringToUtf8,
  type KeyRange,
  prefixEnd,
  toByteString,
  utf8ToByteString,
} from '../../base/bytes.js';
import { ConfetdError } from '../../base/errors.js';
import { type Permission, Permission_Type as Type } from '../../proto/generated/etcd_auth.js';

/** Keys that a role of the v2 API may access: paths, or with a `*` at the end, everything that begins like this. */
export interface Patterns {
  readonly kv: { readonly read: readonly string[]; readonly write: readonly string[] };
}

/** Throws `invalid_argument`, in etcd's words. */
export function rangeOf(pattern: unknown): KeyRange {
  if (typeof pattern !== 'string' || !pattern.startsWith('/'))
    throw new ConfetdError(
      'invalid_argument',
      `auth: expected a path that begins with '/': ${String(pattern)}`,
    );
  const path = utf8ToByteString(pattern);
  if (!path.endsWith('*')) return { key: path, end: '' };
  const key = path.slice(0, -1);
  return { key, end: prefixEnd(key) };
}

/** The permissions of a role. A range that no pattern describes is shown with both its ends. */
export function patternsOf(permissions: readonly Permission[]): Patterns {
  const granting = (type: Type) =>
    permissions.filter(({ permType }) => permType === type || permType === Type.Readwrite).map(patternOf);
  return { kv: { read: granting(Type.Read), write: granting(Type.Write) } };
}

function patternOf(permission: Pick<Permission, 'key' | 'rangeEnd'>): string {
  const [key, end] = [toByteString(permission.key), toByteString(permission.rangeEnd)];
  if (end === '') return byteStringToUtf8(key);
  if (key === '' || end === prefixEnd(key)) return `${byteStringToUtf8(key) || '/'}*`;
  return `[${byteStringToUtf8(key)}, ${end === '\0' ? 'end' : byteStringToUtf8(end)})`;
}
