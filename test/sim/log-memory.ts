import { MemoryStorage } from '../../src/store/raft/memory-storage.ts';
import { wrap } from './wrap.ts';

let maxBytes = Number.POSITIVE_INFINITY;

/** Until the next call, limits the log memory of the members in this thread to `bytes`. */
export function limitLogMemory(bytes: number): void {
  maxBytes = bytes;
}

// A member's normal limit is far more than a run writes, so no entries would ever be read back, and no snapshots sent.
wrap(
  MemoryStorage.prototype,
  'trim',
  (trim) =>
    function (this: MemoryStorage, index, bytes) {
      trim.call(this, index, Math.min(bytes, maxBytes));
    },
);
