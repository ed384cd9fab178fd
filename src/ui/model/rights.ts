import { ALL_KEYS, type ByteString, isInRange, type KeyRange } from '../../lib/index.js';

export interface Permission extends KeyRange {
  readonly read: boolean;
  readonly write: boolean;
}

/** What a user may do with keys. The page offers only that, and the daemon checks it again. */
export interface Rights {
  allows(access: 'read' | 'write', key: ByteString): boolean;
  /** Whether there is any key that may be written. */
  readonly canWrite: boolean;
  /** The ranges that may be read, without those inside others. */
  readonly readable: readonly KeyRange[];
}

export const EVERYTHING: Rights = { allows: () => true, canWrite: true, readable: [ALL_KEYS] };
/** Without authentication, whoever reaches the port sees the keys, but the page changes nothing in nobody's name. */
export const READ_ONLY: Rights = {
  allows: (access) => access === 'read',
  canWrite: false,
  readable: [ALL_KEYS],
};

export function rightsFrom(permissions: readonly Permission[]): Rights {
  const readable = permissions.filter(({ read }) => read);
  const isCovered = (range: KeyRange, at: number) =>
    readable.some(
      (other, place) => place !== at && isInRange(range, other) && (place < at || !isInRange(other, range)),
    );
  return {
    allows: (access, key) =>
      permissions.some((permission) => permission[access] && isInRange({ key, end: '' }, permission)),
    canWrite: permissions.some(({ write }) => write),
    readable: readable.filter((range, at) => !isCovered(range, at)).map(({ key, end }) => ({ key, end })),
  };
}
