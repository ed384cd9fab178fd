import { type ByteString, FROM_KEY_END, INFINITY, type Interval, intervalOf } from '../../lib/index.ts';
import { type Permission, Permission_Type } from '../../proto/generated/etcd_auth.ts';
import type { Access, LeaseAccess } from './types.ts';

/** The keys that a user may read and write, merged from the permissions of all of their roles. */
export class KeyPermissions {
  readonly #read: Intervals;
  readonly #write: Intervals;

  constructor(permissions: readonly Permission[]) {
    const granting = (...types: readonly Permission_Type[]) =>
      new Intervals(
        permissions
          .filter(({ permType }) => types.includes(permType))
          .map(({ key, rangeEnd }) => intervalOf(key, rangeEnd)),
      );
    this.#read = granting(Permission_Type.Read, Permission_Type.Readwrite);
    this.#write = granting(Permission_Type.Write, Permission_Type.Readwrite);
  }

  allows(requested: Access): boolean {
    const granted = requested.access === 'read' ? this.#read : this.#write;
    if ('next' in requested) return coversLease(granted, requested);
    // Every put passes through here, so checking a single key allocates nothing.
    const { key, end } = requested;
    const intervalEnd = granted.endOfIntervalAt(key);
    return (
      intervalEnd !== undefined && (end === '' || (end === FROM_KEY_END ? INFINITY : end) <= intervalEnd)
    );
  }
}

/**
 * Whether all keys of a lease are granted. Checks one key per interval, because a lease may have a hundred thousand.
 */
function coversLease(granted: Intervals, { next }: LeaseAccess): boolean {
  for (let from = ''; from !== INFINITY;) {
    const key = next(from);
    if (key === undefined) return true;
    const end = granted.endOfIntervalAt(key);
    if (end === undefined) return false;
    from = end;
  }
  return true;
}

/** Sorted intervals that neither overlap nor touch, so that a binary search finds the only one that can match. */
class Intervals {
  readonly #starts: ByteString[] = [];
  readonly #ends: ByteString[] = [];

  constructor(intervals: Interval[]) {
    intervals.sort((a, b) => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0));
    for (const { start, end } of intervals) {
      const last = this.#ends.at(-1);
      if (last !== undefined && start <= last) {
        if (end > last) this.#ends[this.#ends.length - 1] = end;
      } else if (start < end) {
        this.#starts.push(start);
        this.#ends.push(end);
      }
    }
  }

  /** The end of the interval that contains the key; undefined if there is none. */
  endOfIntervalAt(key: ByteString): ByteString | undefined {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#starts[middle] as ByteString) <= key) low = middle + 1;
      else high = middle;
    }
    const intervalEnd = this.#ends[low - 1];
    return intervalEnd !== undefined && key < intervalEnd ? intervalEnd : undefined;
  }
}
