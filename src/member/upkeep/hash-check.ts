import { codeOf, messageOf } from '../../base/errors.js';
import { type Clock, sleep, type Timer } from '../../io/clock.js';
import type { Log } from '../../io/log.js';
import type { HashKVResponse } from '../../proto/generated/etcd_rpc.js';
import type { Store } from '../../store/store.js';
import { revisionHeader } from '../apply/convert.js';

/** Attempts to find two members at the same revision and compaction, with a pause in between that doubles each time. */
const MAX_TRIES = 6;
const FIRST_PAUSE_MS = 1_000;
/** Time between catching up and reading the whole state: the member's clients and files come first. */
const SETTLE_MS = 10_000;
/** Pause between two members, so that a round isn't one long burst of reads. */
const REST_MS = 1_000;

export interface HashCheckPorts {
  readonly self: bigint;
  readonly clock: Clock;
  readonly log: Log;
  /** Interval between two rounds of a leader, in milliseconds; 0 turns all comparisons off. */
  readonly intervalMs: number;
  /** For the log. */
  nameOf(member: bigint): string;
  /** 0n if no leader is known. */
  leader(): bigint;
  /** Voters and learners, without this member. */
  others(): readonly bigint[];
  /** Whether a CORRUPT alarm is raised: then there is nothing left to find out. */
  isCorrupt(): boolean;
  /** Resolves once this member has applied everything that the cluster had committed at the time of the call. */
  linearizable(): Promise<void>;
  /** Checksum of this member's state at a revision (0: the newest). The header names the revision. */
  hash(revision: number): Promise<HashKVResponse>;
  /**
   * Checksum of another member's state, which may take a minute. `out_of_range`: that member hasn't reached the
   * revision yet, or has compacted it.
   */
  ask(member: bigint, revision: number): Promise<HashKVResponse>;
  /** Raises a member's CORRUPT alarm through the log. */
  raise(member: bigint): Promise<unknown>;
}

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
  readonly #ports: HashCheckPorts;
  #timer: Timer | undefined;
  readonly #stop = new AbortController();

  constructor(ports: HashCheckPorts) {
    this.#ports = ports;
  }

  /** Starts with a comparison of this member's own state. Must be called only once. */
  start(): void {
    if (this.#ports.intervalMs === 0) return;
    this.#run(() => this.#checkOwn());
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  get #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Ends early on {@link stop}, so that no timer keeps the process alive. */
  #pause(ms: number): Promise<void> {
    return sleep(this.#ports.clock, ms, this.#stop.signal);
  }

  #run(work: () => Promise<void>): void {
    const { clock, log, intervalMs } = this.#ports;
    work()
      .catch((error) => {
        if (!this.#stopped) log.warn({}, `could not compare the members’ states: ${messageOf(error)}`);
      })
      .finally(() => {
        if (this.#stopped) return;
        this.#timer = clock.schedule(intervalMs, () => this.#run(() => this.#round()));
      });
  }

  /** After a start: compares this member's state with the leader's. */
  async #checkOwn(): Promise<void> {
    const ports = this.#ports;
    // Waits until there is a leader, and until this member has caught up with it.
    for (let pauseMs = FIRST_PAUSE_MS; !this.#stopped; pauseMs = Math.min(2 * pauseMs, ports.intervalMs)) {
      try {
        await ports.linearizable();
        break;
      } catch {
        await this.#pause(pauseMs);
      }
    }
    await this.#pause(SETTLE_MS);
    const leader = ports.leader();
    if (this.#stopped || leader === 0n || leader === ports.self || ports.isCorrupt()) return;
    if ((await this.#compareTwice(leader)) === 'different') await this.#raise(ports.self);
  }

  /**
   * As the leader: compares the other members' states with this one. If most of them differ, this member is the damaged
   * one.
   */
  async #round(): Promise<void> {
    const ports = this.#ports;
    const different: bigint[] = [];
    let compared = 1;
    for (const member of ports.others()) {
      if (this.#stopped || ports.leader() !== ports.self || ports.isCorrupt()) return;
      const comparison = await this.#compareTwice(member);
      if (comparison !== undefined) compared++;
      if (comparison === 'different') different.push(member);
      await this.#pause(REST_MS);
    }
    const wrong = different.length * 2 > compared ? [ports.self] : different;
    for (const member of wrong) await this.#raise(member);
  }

  async #raise(member: bigint): Promise<void> {
    if (this.#stopped) return;
    this.#ports.log.error(
      { member: this.#ports.nameOf(member) },
      'the state of a member differs from the others’ at the same revision: its data is damaged; the CORRUPT alarm stops reads and writes until it is replaced by an empty member (`member remove`, `member add`) and the alarm is disarmed',
    );
    await this.#ports.raise(member);
  }

  /** An alarm stops the whole cluster, so a difference counts only if it is found twice. */
  async #compareTwice(member: bigint): Promise<Comparison> {
    const first = await this.#compare(member);
    return first === 'different' && !this.#stopped ? await this.#compare(member) : first;
  }

  async #compare(member: bigint): Promise<Comparison> {
    const { log } = this.#ports;
    let pauseMs = FIRST_PAUSE_MS;
    for (let tries = 1; ; tries++) {
      const comparison = await this.#compareOnce(member);
      if (comparison !== 'later' && comparison !== 'away') return comparison;
      if (this.#stopped) return undefined;
      if (tries === MAX_TRIES || comparison === 'away') {
        log.info(
          { member: this.#ports.nameOf(member) },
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
    const ports = this.#ports;
    try {
      const own = await ports.hash(0);
      const revision = own.header?.revision ?? 0;
      const other = await ports.ask(member, revision);
      if (other.header?.revision !== revision || other.compactRevision !== own.compactRevision)
        return 'later';
      return other.hash === own.hash ? 'equal' : 'different';
    } catch (error) {
      if (codeOf(error) === 'out_of_range') return 'later';
      ports.log.debug({ member: ports.nameOf(member), reason: messageOf(error) }, 'comparing states failed');
      return 'away';
    }
  }
}
