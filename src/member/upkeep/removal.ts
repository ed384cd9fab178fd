import { isRemoved } from '../../cluster/members.js';
import type { Clock } from '../../io/clock.js';
import type { Store } from '../../store/store.js';
import { removedError } from '../directory/expulsion.js';
import type { Halt } from '../halt.js';
import type { Duty, News } from './duty.js';

export interface RemovalParts {
  readonly self: bigint;
  readonly electionMs: number;
  readonly clock: Clock;
  readonly store: Store;
  readonly halt: Halt;
  readonly loop: { readonly ended: boolean };
}

/** Halts a member that has applied its own removal from the cluster. */
export class Removal implements Duty {
  readonly #parts: RemovalParts;
  #removed = false;

  constructor(parts: RemovalParts) {
    this.#parts = parts;
  }

  hear(news: News): void {
    const { self, electionMs, clock, store, halt, loop } = this.#parts;
    if (news.is !== 'members' || this.#removed || !isRemoved(store.table('removedMembers'), self)) return;
    this.#removed = true;
    // Wait for an election timeout, so that the others can learn from their leader that the removal is committed.
    clock.schedule(electionMs, () => {
      if (!loop.ended) halt.because(removedError(self));
    });
  }
}
