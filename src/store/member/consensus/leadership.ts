import { etcdError } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { Core } from '../core.js';
import type { RaftLoop } from './raft-loop.js';

/** How often the state of a transfer is checked. */
const LOOK_AGAIN_MS = 10;

export interface LeadershipParts extends Core {
  readonly loop: RaftLoop;
}

/** Knows who leads, and transfers leadership (Raft thesis, section 3.10). */
export class Leadership {
  readonly #parts: LeadershipParts;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
  }

  get isOurs(): boolean {
    return this.#parts.raft.status.leader === this.#parts.self;
  }

  /** Throws `unavailable` unless this member leads. */
  require(): void {
    if (!this.isOurs) throw etcdError('leaderChanged');
  }

  /**
   * Resolves once `target` leads. Fails with `failed_precondition` if this member doesn't lead or `target` isn't
   * another voter.
   */
  async moveTo(target: bigint): Promise<void> {
    const { raft, loop, clock, options, self } = this.#parts;
    if (!this.isOurs) throw etcdError('notLeader');
    if (target === self) return;
    let began = false;
    loop.tell(() => {
      began = raft.transferLeadership(target);
    });
    if (!began) throw etcdError('badLeaderTransferee');
    // Raft abandons a transfer after an election timeout; the target's election takes another round.
    const deadlineMs = clock.monotonicMs() + 2 * options.electionMs;
    while (raft.status.leader !== target) {
      if (clock.monotonicMs() >= deadlineMs || loop.ended) throw etcdError('leaderTransferTimedOut');
      await sleep(clock, LOOK_AGAIN_MS);
    }
  }

  /**
   * Transfers leadership to the reachable voter with the most complete log, if there is one. Resolves when that has
   * succeeded or timed out.
   */
  async stepDown(): Promise<void> {
    const { raft, loop, clock, options, self } = this.#parts;
    const target = this.#bestOther();
    if (target === undefined) return;
    loop.tell(() => raft.transferLeadership(target));
    const deadlineMs = clock.monotonicMs() + options.electionMs;
    while (!loop.ended && this.#leader() === self && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, LOOK_AGAIN_MS);
    }
    // Wait until this member has heard who leads, so that it can tell its clients.
    while (!loop.ended && this.#leader() === 0n && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, LOOK_AGAIN_MS);
    }
  }

  #leader(): bigint {
    return this.#parts.raft.status.leader;
  }

  #bestOther(): bigint | undefined {
    const { raft, self, transport } = this.#parts;
    let best: { id: bigint; match: number } | undefined;
    for (const { id, isLearner, match } of raft.status.progress) {
      if (id === self || isLearner || transport.activeSince(id) === undefined) continue;
      if (best === undefined || match > best.match) best = { id, match };
    }
    return best?.id;
  }
}
