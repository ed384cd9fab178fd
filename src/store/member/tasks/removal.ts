import type { Duty, News } from '../consensus/events.js';
import { removedError } from '../directory/errors.js';
import type { Serving } from '../serving.js';

/** Halts a member that has applied its own removal from the cluster. */
export class Removal implements Duty {
  readonly #parts: Serving;
  #removed = false;

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    const { self, options, clock, isRemoved, halt, loop } = this.#parts;
    if (news.is !== 'members' || this.#removed || !isRemoved(self)) return;
    this.#removed = true;
    // Wait for an election timeout, so that the others can learn from their leader that the removal is committed.
    clock.schedule(options.electionMs, () => {
      if (!loop.ended) halt.because(removedError(self));
    });
  }
}
