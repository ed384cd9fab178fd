import type { Clock } from '../../io/clock.js';
import type { Log } from '../../io/log.js';
import type { RawNode } from '../../raft/rawnode.js';
import type { Duty, News } from './duty.js';

/** Number of election timeouts without a leader after which that is logged. */
const LEADERLESS_ELECTIONS = 3;

export interface ElectionsParts {
  readonly self: bigint;
  readonly electionMs: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly raft: RawNode;
  readonly loop: { tell(news: (raft: RawNode) => void): void };
  /** For the log. */
  readonly nameOf: (member: bigint) => string;
  /** The members to which there is no connection. */
  unreachable(): readonly bigint[];
}

/** Logs changes of the leader, and when there is none. Starts the election of a member that is alone. */
export class Elections implements Duty {
  readonly #parts: ElectionsParts;
  /** When a leader was last known. */
  #ledMs: number;
  #toldLeaderless = false;

  constructor(parts: ElectionsParts) {
    this.#parts = parts;
    this.#ledMs = parts.clock.monotonicMs();
  }

  hear(news: News): void {
    if (news.is === 'leader') {
      const { leader } = news.state;
      const { log, raft, nameOf } = this.#parts;
      const { term } = raft.status;
      // Every election begins without a leader. If that lasts, it is logged below.
      if (leader === 0n) log.debug({ term }, 'an election has begun');
      else log.info({ leader: nameOf(leader), term }, 'a leader was elected');
    } else if (news.is === 'members') {
      this.#campaignIfAlone();
    } else {
      this.#tellLeaderless(news.nowMs);
    }
  }

  /** A cluster of one needn't wait for an election timeout: no other member could lead it. */
  #campaignIfAlone(): void {
    const { clock, raft, loop, self } = this.#parts;
    void clock.yield().then(() => {
      const { role, confState } = raft.status;
      if (role === 'follower' && confState.voters.length === 1 && confState.voters[0] === self)
        loop.tell(() => raft.campaign());
    });
  }

  /** An election is normal; one that doesn't end is an outage. */
  #tellLeaderless(nowMs: number): void {
    const { raft, log, electionMs, nameOf } = this.#parts;
    if (raft.status.leader !== 0n) {
      this.#ledMs = nowMs;
      if (this.#toldLeaderless)
        log.info(
          { leader: nameOf(raft.status.leader) },
          'quorum reached: there is a leader, and writes work',
        );
      this.#toldLeaderless = false;
    } else if (!this.#toldLeaderless && nowMs - this.#ledMs >= LEADERLESS_ELECTIONS * electionMs) {
      this.#toldLeaderless = true;
      const unreachable = this.#parts.unreachable().map(nameOf);
      log.error(
        { unreachable },
        'no quorum, no leader: writes fail until a majority of members is reachable',
      );
    }
  }
}
