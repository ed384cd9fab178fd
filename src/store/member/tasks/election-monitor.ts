import type { Clock, Log } from '../../../lib/io/index.ts';
import type { RaftCluster } from '../../cluster/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';

/** Number of election timeouts without a leader after which that is logged. */
const LEADERLESS_ELECTIONS = 3;

export interface ElectionMonitorDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number };
  readonly clock: Clock;
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'members' | 'nameOf'>;
  readonly raft: Pick<RawNode, 'status'>;
  readonly transport: Pick<Transport, 'activeSince'>;
  readonly loop: Pick<RaftLoop, 'withRaft'>;
}

/** Logs leader changes and the loss of quorum. Campaigns immediately if this member is the only voter. */
export class ElectionMonitor implements BackgroundTask {
  readonly #deps: ElectionMonitorDeps;
  /** When a leader was last known. */
  #leaderSeenMs: number;
  #loggedNoLeader = false;

  constructor(deps: ElectionMonitorDeps) {
    this.#deps = deps;
    this.#leaderSeenMs = deps.clock.monotonicMs();
  }

  onEvent(event: MemberEvent): void {
    if (event.type === 'leader') {
      const { leader } = event.state;
      const { log, raft, cluster } = this.#deps;
      const { term } = raft.status;
      // Every election begins without a leader. If that lasts, it is logged below.
      if (leader === 0n) log.debug({ term }, 'an election has begun');
      else log.info({ leader: cluster.nameOf(leader), term }, 'a leader was elected');
    } else if (event.type === 'members') {
      this.#campaignIfOnlyVoter();
    } else if (event.type === 'resume') {
      // Only a leader is ever idle.
      this.#leaderSeenMs = event.nowMs;
    } else if (event.type === 'tick') {
      this.#checkForLeader(event.nowMs);
    }
  }

  /** The only voter needn't wait for an election timeout, because no other member could become the leader. */
  #campaignIfOnlyVoter(): void {
    const { clock, raft, loop, self } = this.#deps;
    void clock.yield().then(() => {
      const { role, confState } = raft.status;
      if (role === 'follower' && confState.voters.length === 1 && confState.voters[0] === self)
        loop.withRaft((node) => node.campaign());
    });
  }

  /** An election is normal; one that doesn't end is an outage. */
  #checkForLeader(nowMs: number): void {
    const { self, raft, log, options, cluster, transport } = this.#deps;
    if (raft.status.leader !== 0n) {
      this.#leaderSeenMs = nowMs;
      if (this.#loggedNoLeader)
        log.info(
          { leader: cluster.nameOf(raft.status.leader) },
          'quorum reached: there is a leader, and writes work',
        );
      this.#loggedNoLeader = false;
    } else if (
      !this.#loggedNoLeader &&
      nowMs - this.#leaderSeenMs >= LEADERLESS_ELECTIONS * options.electionMs
    ) {
      this.#loggedNoLeader = true;
      const unreachable = cluster
        .members()
        .filter(({ id }) => id !== self && transport.activeSince(id) === undefined)
        .map(({ id }) => cluster.nameOf(id));
      log.error(
        { unreachable },
        'no quorum, no leader: writes fail until a majority of members is reachable',
      );
    }
  }
}
