import { codeOf, messageOf } from '../../../lib/index.js';
import { sleep, type Timer } from '../../../lib/io/index.js';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  type HashKVResponse,
} from '../../../proto/generated/etcd_rpc.js';
import type { Store } from '../../mvcc/index.js';
import { revisionHeader } from '../apply/convert.js';
import type { Serving } from '../serving.js';

/** Attempts to find two members at the same revision and compaction, with a pause in between that doubles each time. */
const MAX_TRIES = 6;
const FIRST_PAUSE_MS = 1_000;
/** Time between catching up and reading the whole state: the member's clients and files come first. */
const SETTLE_MS = 10_000;
/** Pause between two members, so that a round isn't one long burst of reads. */
const REST_MS = 1_000;

/** Checksum of the store up to a revision (0: the newest), as an etcd response. */
export async function hashKv(store: Store, revision: number): Promise<HashKVResponse> {
  const { hash, compactedRevision, revision: hashRevision } = await store.hash(revision);
  return { header: revisionHeader(hashRevision), hash, compactRevision: compactedRevision, hashRevision };
}

/** Undefined if the members couldn't be compared. */
type Comparison = 'equal' | 'different' | undefined;

/**
 * Compares the states of the members: each member with the leader when it starts, and the leader with the others at
 * intervals, one after another. Equal revisions and compactions must give equal hashes. If they don't, the data of one
 * member is damaged, and the CORRUPT alarm keeps the cluster from serving or building on it.
 */
export class HashCheck {
  readonly #parts: Serving;
  #timer: Timer | undefined;
  readonly #stop = new AbortController();

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  /** Starts with a comparison of this member's own state. Must be called only once. */
  start(): void {
    if (this.#parts.options.hashCheckMs === 0) return;
    this.#run(() => this.#checkOwn());
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  get #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  /** While a CORRUPT alarm is raised, there is nothing left to find out. */
  get #isCorrupt(): boolean {
    return this.#parts.alarms.isRaised(AlarmType.Corrupt);
  }

  /** Ends early on {@link stop}, so that no timer keeps the process alive. */
  #pause(ms: number): Promise<void> {
    return sleep(this.#parts.clock, ms, this.#stop.signal);
  }

  #run(work: () => Promise<void>): void {
    const { clock, log, options } = this.#parts;
    work()
      .catch((error) => {
        if (!this.#stopped) log.warn({}, `could not compare the members’ states: ${messageOf(error)}`);
      })
      .finally(() => {
        if (this.#stopped) return;
        this.#timer = clock.schedule(options.hashCheckMs, () => this.#run(() => this.#round()));
      });
  }

  /** After a start: compares this member's state with the leader's. */
  async #checkOwn(): Promise<void> {
    const { self, options, loop, raft } = this.#parts;
    // Waits until there is a leader, and until this member has caught up with it.
    for (let pauseMs = FIRST_PAUSE_MS; !this.#stopped; pauseMs = Math.min(2 * pauseMs, options.hashCheckMs)) {
      try {
        await loop.readIndex();
        break;
      } catch {
        await this.#pause(pauseMs);
      }
    }
    await this.#pause(SETTLE_MS);
    const { leader } = raft.status;
    if (this.#stopped || leader === 0n || leader === self || this.#isCorrupt) return;
    if ((await this.#compareTwice(leader)) === 'different') await this.#raise(self);
  }

  /**
   * As the leader: compares the other members' states with this one. If most of them differ, this member is the damaged
   * one.
   */
  async #round(): Promise<void> {
    const { self, raft } = this.#parts;
    const { voters, learners } = raft.status.confState;
    const others = [...voters, ...learners].filter((id) => id !== self);
    const different: bigint[] = [];
    let compared = 1;
    for (const member of others) {
      if (this.#stopped || raft.status.leader !== self || this.#isCorrupt) return;
      const comparison = await this.#compareTwice(member);
      if (comparison !== undefined) compared++;
      if (comparison === 'different') different.push(member);
      await this.#pause(REST_MS);
    }
    const wrong = different.length * 2 > compared ? [self] : different;
    for (const member of wrong) await this.#raise(member);
  }

  async #raise(member: bigint): Promise<void> {
    if (this.#stopped) return;
    const { log, nameOf, proposer } = this.#parts;
    log.error(
      { member: nameOf(member) },
      'the state of a member differs from the others’ at the same revision: its data is damaged; the CORRUPT alarm stops reads and writes until it is replaced by an empty member (`member remove`, `member add`) and the alarm is disarmed',
    );
    const value = { action: AlarmRequest_AlarmAction.Activate, alarm: AlarmType.Corrupt, memberID: member };
    await proposer.propose({ $case: 'alarm', value });
  }

  /** An alarm stops the whole cluster, so a difference counts only if it is found twice. */
  async #compareTwice(member: bigint): Promise<Comparison> {
    const first = await this.#compare(member);
    return first === 'different' && !this.#stopped ? await this.#compare(member) : first;
  }

  async #compare(member: bigint): Promise<Comparison> {
    const { log } = this.#parts;
    let pauseMs = FIRST_PAUSE_MS;
    for (let tries = 1; ; tries++) {
      const comparison = await this.#compareOnce(member);
      if (comparison !== 'later' && comparison !== 'away') return comparison;
      if (this.#stopped) return undefined;
      if (tries === MAX_TRIES || comparison === 'away') {
        log.info(
          { member: this.#parts.nameOf(member) },
          'the state of a member could not be compared this time',
        );
        return undefined;
      }
      await this.#pause(pauseMs);
      pauseMs *= 2;
    }
  }

  /** `later`: one member is behind, or they have compacted different revisions. `away`: the other doesn't answer. */
  async #compareOnce(member: bigint): Promise<'equal' | 'different' | 'later' | 'away'> {
    const { store, leaderCalls, log, nameOf } = this.#parts;
    try {
      const own = await hashKv(store, 0);
      const revision = own.header?.revision ?? 0;
      const other = await leaderCalls.askHash(member, revision);
      if (other.header?.revision !== revision || other.compactRevision !== own.compactRevision)
        return 'later';
      return other.hash === own.hash ? 'equal' : 'different';
    } catch (error) {
      if (codeOf(error) === 'out_of_range') return 'later';
      log.debug({ member: nameOf(member), reason: messageOf(error) }, 'comparing states failed');
      return 'away';
    }
  }
}
