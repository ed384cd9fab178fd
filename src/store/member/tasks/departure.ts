import { type Clock, type Log, sleep, withTimeout } from '../../../lib/io/index.ts';
import type { RaftCluster } from '../../cluster/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import { removedError } from '../directory/errors.ts';

export interface DepartureDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number };
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'isRemoved'>;
  readonly raft: Pick<RawNode, 'status'>;
  readonly loop: Pick<RaftLoop, 'isStopped'>;
  /** Sends the clients away, and resolves when their requests have finished. */
  readonly drainClients: () => Promise<void>;
  /** Halts the member. */
  readonly onFatalError: (error: unknown) => void;
}

/**
 * Halts a member that was removed from the cluster, after it has finished the requests of its clients. The other members
 * serve it for that long; see `PeerUpdater`.
 */
export class Departure implements BackgroundTask {
  readonly #deps: DepartureDeps;
  #hasBegun = false;

  constructor(deps: DepartureDeps) {
    this.#deps = deps;
  }

  onEvent(event: MemberEvent): void {
    const { self, cluster } = this.#deps;
    if (event.type === 'members' && cluster.isRemoved(self)) this.#begin();
  }

  /** Called when a peer has rejected this member as removed. Without a leader, no request could finish. */
  onRejected(): void {
    const { self, raft, onFatalError } = this.#deps;
    if (raft.status.leader === 0n) onFatalError(removedError(self));
    else this.#begin();
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    const { self, options, requestTimeoutMs, clock, log, loop, drainClients, onFatalError } = this.#deps;
    log.info({}, 'this member was removed: finishing the requests in progress');
    void Promise.allSettled([
      withTimeout(clock, requestTimeoutMs, drainClients()),
      // If this member has committed its own removal, the others may need its vote until they have learned that.
      sleep(clock, options.electionMs),
    ]).then(() => {
      if (!loop.isStopped) onFatalError(removedError(self));
    });
  }
}
