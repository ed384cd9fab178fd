import { messageOf } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { Serving } from '../serving.js';

const AGAIN_MS = 1_000;

/**
 * Resolves once this member has caught up with its cluster, which it records, or when it has ended. The first
 * linearizable read succeeds when there is a leader and everything committed is applied.
 */
export async function catchUp({ clock, log, raft, local, loop }: Serving): Promise<void> {
  for (;;) {
    try {
      await loop.readIndex();
      await local.setCaughtUp();
      return;
    } catch (error) {
      if (loop.ended) return;
      const { appliedIndex } = loop;
      const committedIndex = raft.status.commit;
      // Without a leader, the member has said so already.
      const level = raft.status.leader === 0n ? 'debug' : 'info';
      log[level]({ committedIndex, appliedIndex }, `still catching up with the cluster: ${messageOf(error)}`);
      await sleep(clock, AGAIN_MS);
    }
  }
}
