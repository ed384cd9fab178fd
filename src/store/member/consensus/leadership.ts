import { etcdError } from '../../../lib/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';
import type { RaftLoop } from './raft-loop.ts';

/** How often the state of a transfer is checked. */
const POLL_INTERVAL_MS = 10;

export interface LeadershipDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number };
  readonly clock: Clock;
  readonly raft: Pick<RawNode, 'status'>;
  readonly loop: Pick<RaftLoop, 'isStopped' | 'withRaft'>;
  readonly transport: Pick<Transport, 'activeSince'>;
}

/** Reports whether this member is the leader, and transfers leadership (Raft thesis, section 3.10). */
export class Leadership {
  readonly #deps: LeadershipDeps;

  constructor(deps: LeadershipDeps) {
    this.#deps = deps;
  }

  get isLeader(): boolean {
    return this.#deps.raft.status.leader === this.#deps.self;
  }

  /** @throws `unavailable` unless this member is the leader. */
  requireLeader(): void {
    if (!this.isLeader) throw etcdError('leaderChanged');
  }

  /**
   * Resolves once `target` is the leader.
   *
   * @throws `failed_precondition` if this member isn't the leader or `target` isn't a voter, and etcd's timeout error
   * if the transfer doesn't complete.
   */
  async transferTo(target: bigint): Promise<void> {
    const { raft, loop, clock, options, self } = this.#deps;
    if (!this.isLeader) throw etcdError('notLeader');
    if (target === self) return;
    let started = false;
    loop.withRaft((node) => {
      started = node.transferLeadership(target);
    });
    if (!started) throw etcdError('badLeaderTransferee');
    // Raft abandons a transfer after an election timeout; the target's election takes another round.
    const deadlineMs = clock.monotonicMs() + 2 * options.electionMs;
    while (raft.status.leader !== target) {
      if (clock.monotonicMs() >= deadlineMs || loop.isStopped) throw etcdError('leaderTransferTimedOut');
      await sleep(clock, POLL_INTERVAL_MS);
    }
  }

  /**
   * Transfers leadership to the reachable voter with the most complete log, if there is one. Resolves when that has
   * succeeded or timed out.
   */
  async stepDown(): Promise<void> {
    const { loop, clock, options, self } = this.#deps;
    const target = this.#bestTransferee();
    if (target === undefined) return;
    loop.withRaft((node) => node.transferLeadership(target));
    const deadlineMs = clock.monotonicMs() + options.electionMs;
    while (!loop.isStopped && this.#leader() === self && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, POLL_INTERVAL_MS);
    }
    // Wait until this member knows the new leader, so that it can report it to its clients.
    while (!loop.isStopped && this.#leader() === 0n && clock.monotonicMs() < deadlineMs) {
      await sleep(clock, POLL_INTERVAL_MS);
    }
  }

  #leader(): bigint {
    return this.#deps.raft.status.leader;
  }

  #bestTransferee(): bigint | undefined {
    const { raft, self, transport } = this.#deps;
    let best: { id: bigint; match: number } | undefined;
    for (const { id, isLearner, match } of raft.status.progress) {
      if (id === self || isLearner || transport.activeSince(id) === undefined) continue;
      if (best === undefined || match > best.match) best = { id, match };
    }
    return best?.id;
  }
}
