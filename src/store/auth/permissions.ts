import { type ByteString, FROM_KEY_END, INFINITY, type Interval, intervalOf } from '../../lib/index.js';
import { type Permission, Permission_Type } from '../../proto/generated/etcd_auth.js';
import type { Access, LeaseAccess } from './types.js';

/** The keys that a user may read and write, merged from the permissions of all his roles. */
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

  allows(wanted: Access): boolean {
    const granted = wanted.access === 'read' ? this.#read : this.#write;
    if ('next' in wanted) return coverAll(granted, wanted);
    // Every put passes through here, so nothing is created for a single key.
    const { key, end } = wanted;
    const within = granted.endAround(key);
    return within !== undefined && (end === '' || (end === FROM_KEY_END ? INFINITY : end) <= within);
  }
}

/** Looks at only one key in each interval, because a lease may have a hundred thousand. */
function coverAll(granted: Intervals, { next }: LeaseAccess): boolean {
  for (let from = ''; from !== INFINITY; ) {
    const key = next(from);
    if (key === undefined) return true;
    const end = granted.endAround(key);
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
  endAround(key: ByteString): ByteString | undefined {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#starts[middle] as ByteString) <= key) low = middle + 1;
      else high = middle;
    }
    const within = this.#ends[low - 1];
    return within !== undefined && key < within ? within : undefined;
  }
}
