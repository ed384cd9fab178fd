import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';

/** Number of election timeouts without a leader after which that is logged. */
const LEADERLESS_ELECTIONS = 3;

/** Logs changes of the leader, and when there is none. Starts the election of a member that is alone. */
export class Elections implements Duty {
  readonly #parts: Serving;
  /** When a leader was last known. */
  #ledMs: number;
  #toldLeaderless = false;

  constructor(parts: Serving) {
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
    const { self, raft, log, options, members, transport, nameOf } = this.#parts;
    if (raft.status.leader !== 0n) {
      this.#ledMs = nowMs;
      if (this.#toldLeaderless)
        log.info(
          { leader: nameOf(raft.status.leader) },
          'quorum reached: there is a leader, and writes work',
        );
      this.#toldLeaderless = false;
    } else if (!this.#toldLeaderless && nowMs - this.#ledMs >= LEADERLESS_ELECTIONS * options.electionMs) {
      this.#toldLeaderless = true;
      const unreachable = members()
        .filter(({ id }) => id !== self && transport.activeSince(id) === undefined)
        .map(({ id }) => nameOf(id));
      log.error(
        { unreachable },
        'no quorum, no leader: writes fail until a majority of members is reachable',
      );
    }
  }
}
