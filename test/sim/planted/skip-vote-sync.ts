import type { HardState } from '../../../src/proto/generated/raft.js';
import { Wal } from '../../../src/store/wal/wal.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** A new term or vote alone isn't written; it is included in the next write of entries. */
export const skipVoteSync: Planted = {
  name: "skip the vote's sync",
  profile: 'elections',
  seeds: 60,
  plant: () => {
    const owed = new WeakMap<Wal, HardState>();
    return wrap(
      Wal.prototype,
      'append',
      (append) =>
        function (this: Wal, entries, hardState) {
          if (entries.length > 0) return append.call(this, entries, hardState ?? owed.get(this));
          if (hardState !== undefined) owed.set(this, hardState);
          return Promise.resolve();
        },
    );
  },
};
