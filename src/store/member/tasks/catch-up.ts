import { messageOf } from '../../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../../lib/io/index.ts';
import type { RaftCluster } from '../../cluster/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { LocalState } from '../directory/local-state.ts';
import type { Membership } from '../services/membership.ts';

const RETRY_MS = 1_000;

export interface CatchUpDeps {
  readonly self: bigint;
  readonly cluster: Pick<RaftCluster, 'member'>;
  readonly membership: Pick<Membership, 'promote'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly raft: Pick<RawNode, 'status'>;
  readonly store: Pick<Store, 'flush'>;
  readonly localState: Pick<LocalState, 'caughtUp' | 'setCaughtUp'>;
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'isStopped' | 'readIndex'>;
}

/**
 * Finds out when this member has caught up with its cluster. That is so when a linearizable read succeeds: then there is
 * a leader, and everything committed is applied. The read also proves that this member and the leader reach each other,
 * so a learner that was added with --auto-promote requests its vote then.
 */
export class CatchUp {
  readonly #done = Promise.withResolvers<void>();
  /** Resolves once the member has caught up, in this process or in an earlier one. */
  readonly done = this.#done.promise;
  readonly #deps: CatchUpDeps;

  constructor(deps: CatchUpDeps) {
    this.#deps = deps;
    if (deps.localState.caughtUp) this.#done.resolve();
  }

  /** Resolves once the member has caught up in this process, or has stopped. */
  async run(): Promise<void> {
    const { self, cluster, membership, clock, log, raft, loop } = this.#deps;
    for (;;) {
      try {
        await loop.readIndex();
        const member = cluster.member(self);
        if (member?.isLearner && member.autoPromote) {
          await membership.promote({ ID: self });
          // Until the promotion is applied here, this member would reject its clients' requests.
          await loop.readIndex();
        }
        await this.#record();
        return;
      } catch (error) {
        if (loop.isStopped) return;
        const { appliedIndex } = loop;
        const committedIndex = raft.status.commit;
        // The election monitor already logs that there is no leader.
        const level = raft.status.leader === 0n ? 'debug' : 'info';
        log[level](
          { committedIndex, appliedIndex },
          `still catching up with the cluster: ${messageOf(error)}`,
        );
        await sleep(clock, RETRY_MS);
      }
    }
  }

  async #record(): Promise<void> {
    const { store, localState } = this.#deps;
    // After a crash, the next process serves the state on disk at once, before it has replayed the log.
    if (!localState.caughtUp) await store.flush();
    await localState.setCaughtUp();
    this.#done.resolve();
  }
}
