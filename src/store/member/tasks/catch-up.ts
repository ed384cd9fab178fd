import { messageOf } from '../../../lib/index.js';
import { type Clock, type Log, sleep } from '../../../lib/io/index.js';
import type { RawNode } from '../../raft/index.js';
import type { RaftLoop } from '../consensus/raft-loop.js';
import type { LocalState } from '../directory/local-state.js';

const RETRY_MS = 1_000;

export interface CatchUpDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly raft: Pick<RawNode, 'status'>;
  readonly localState: Pick<LocalState, 'setCaughtUp'>;
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'isStopped' | 'readIndex'>;
}

/**
 * Resolves once this member has caught up with its cluster and recorded that, or has stopped. It has caught up when a
 * linearizable read succeeds: then there is a leader, and everything committed is applied.
 */
export async function catchUp({ clock, log, raft, localState, loop }: CatchUpDeps): Promise<void> {
  for (;;) {
    try {
      await loop.readIndex();
      await localState.setCaughtUp();
      return;
    } catch (error) {
      if (loop.isStopped) return;
      const { appliedIndex } = loop;
      const committedIndex = raft.status.commit;
      // The election monitor already logs that there is no leader.
      const level = raft.status.leader === 0n ? 'debug' : 'info';
      log[level]({ committedIndex, appliedIndex }, `still catching up with the cluster: ${messageOf(error)}`);
      await sleep(clock, RETRY_MS);
    }
  }
}
