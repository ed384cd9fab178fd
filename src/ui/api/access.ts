import { ALL_KEYS, ALL_RESERVED, type ByteString, isInRange, type KeyRange } from '../../lib/index.ts';

export interface Permission extends KeyRange {
  readonly read: boolean;
  readonly write: boolean;
}

/**
 * A user's effective permissions. They only decide which controls the page shows; the daemon authorizes every request.
 */
export interface Access {
  /** With `end`, for a whole range. */
  allows(mode: 'read' | 'write', key: ByteString, end?: ByteString): boolean;
  /** Whether there is any key that may be written, apart from confetd's own. */
  readonly canWrite: boolean;
  /** The readable ranges, which don't overlap. */
  readonly readable: readonly KeyRange[];
}

/** The page writes a key only if that hasn't changed, and the comparison needs permission to read it. */
export function mayEdit(access: Access | undefined, key: ByteString, end?: ByteString): boolean {
  return access?.allows('write', key, end) === true && access.allows('read', key, end);
}

/** Whether one of the readable ranges contains all these keys. */
export function readsAll(access: Access | undefined, keys: KeyRange): boolean {
  return access?.readable.some((range) => isInRange(keys, range)) === true;
}

export const FULL_ACCESS: Access = { allows: () => true, canWrite: true, readable: [ALL_KEYS] };
/** Without a user or the token of --demo, the page is read-only, so that it makes no anonymous changes. */
export const READ_ONLY_ACCESS: Access = {
  allows: (mode) => mode === 'read',
  canWrite: false,
  readable: [ALL_KEYS],
};

export function accessFromPermissions(permissions: readonly Permission[]): Access {
  const readable = permissions.filter(({ read }) => read);
  const isCovered = (range: KeyRange, index: number) =>
    readable.some(
      (other, otherIndex) =>
        otherIndex !== index && isInRange(range, other) && (otherIndex < index || !isInRange(other, range)),
    );
  return {
    allows: (mode, key, end = '') =>
      permissions.some((permission) => permission[mode] && isInRange({ key, end }, permission)),
    canWrite: permissions.some((permission) => permission.write && !isInRange(permission, ALL_RESERVED)),
    readable: withoutOverlaps(readable.filter((range, index) => !isCovered(range, index))),
  };
}

/** Starts each range after the end of those that begin before it. No range may contain another. */
function withoutOverlaps(ranges: readonly KeyRange[]): readonly KeyRange[] {
  return ranges.map(({ key, end }) => ({
    key: ranges.reduce((start, other) => (other.key < key && other.end > start ? other.end : start), key),
    end,
  }));
}
