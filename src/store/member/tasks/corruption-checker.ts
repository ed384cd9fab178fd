import { type Backoff, backoffMs, codeOf, messageOf } from '../../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../../lib/io/index.ts';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  type HashKVResponse,
} from '../../../proto/generated/etcd_rpc.ts';
import type { RaftCluster } from '../../cluster/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Alarms } from '../apply/alarms.ts';
import { revisionHeader } from '../apply/convert.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { PeerClient } from '../peers/peer-client.ts';

/** Attempts to find two members at the same revision and compaction. */
const MAX_ATTEMPTS = 6;
const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 16_000 };
/** Time between catching up and reading the whole state: serving clients and rendering files have priority. */
const INITIAL_CHECK_DELAY_MS = 10_000;
/** Pause between two members, so that a check isn't one long burst of reads. */
const PEER_INTERVAL_MS = 1_000;

/** Returns the hash of the store up to a revision (0: the newest), as etcd's HashKV response. */
export async function hashKv(store: Pick<Store, 'hash'>, revision: number): Promise<HashKVResponse> {
  const { hash, compactedRevision, revision: hashRevision } = await store.hash(revision);
  return { header: revisionHeader(hashRevision), hash, compactRevision: compactedRevision, hashRevision };
}

/** The result of comparing two members' hashes; undefined if the members couldn't be compared. */
type Comparison = 'equal' | 'different' | undefined;

export interface CorruptionCheckerDeps {
  readonly self: bigint;
  readonly options: { readonly hashCheckMs: number };
  readonly clock: Clock;
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'nameOf'>;
  readonly raft: Pick<RawNode, 'status'>;
  readonly store: Pick<Store, 'hash'>;
  readonly alarms: Pick<Alarms, 'isRaised'>;
  readonly loop: Pick<RaftLoop, 'readIndex'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly peerClient: Pick<PeerClient, 'hashKv'>;
}

/**
 * Detects corruption, like etcd's initial and periodic corruption checks. It compares the states of the members: each
 * member with the leader when it starts, and the leader with the others, one after another, then and at intervals.
 * Equal revisions and compactions must give equal hashes. If they don't, the data of one member is damaged, and the CORRUPT
 * alarm keeps the cluster from serving or building on it.
 */
export class CorruptionChecker {
  readonly #deps: CorruptionCheckerDeps;
  readonly #stop = new AbortController();

  constructor(deps: CorruptionCheckerDeps) {
    this.#deps = deps;
  }

  /** Starts with a comparison of this member's own state. Must be called only once. */
  start(): void {
    if (this.#deps.options.hashCheckMs !== 0) void this.#run();
  }

  stop(): void {
    this.#stop.abort();
  }

  get #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  /** While a CORRUPT alarm is raised, there is nothing left to find out. */
  get #isCorrupt(): boolean {
    return this.#deps.alarms.isRaised(AlarmType.Corrupt);
  }

  /** Ends early on {@link stop}, so that no timer keeps the process alive. */
  #pause(ms: number): Promise<void> {
    return sleep(this.#deps.clock, ms, this.#stop.signal);
  }

  async #run(): Promise<void> {
    const { log, options } = this.#deps;
    for (let isFirst = true; !this.#stopped; isFirst = false) {
      try {
        await (isFirst ? this.#initialCheck() : this.#compareWithFollowers());
      } catch (error) {
        if (!this.#stopped) log.warn({}, `could not compare the members' states: ${messageOf(error)}`);
      }
      await this.#pause(options.hashCheckMs);
    }
  }

  /** Compares this member's state with another one after startup, and retries until that was possible. */
  async #initialCheck(): Promise<void> {
    const backoff: Backoff = { initialMs: RETRY_BACKOFF.initialMs, maxMs: this.#deps.options.hashCheckMs };
    for (let retries = 0; !this.#stopped && !(await this.#tryInitialCheck()); retries++)
      await this.#pause(backoffMs(retries, backoff));
  }

  /** Returns whether there is nothing left to do. */
  async #tryInitialCheck(): Promise<boolean> {
    const { self, loop, raft } = this.#deps;
    try {
      // Waits until this member has caught up with a leader.
      await loop.readIndex();
    } catch {
      return false;
    }
    await this.#pause(INITIAL_CHECK_DELAY_MS);
    if (this.#stopped || this.#isCorrupt) return true;
    const { leader } = raft.status;
    if (leader === self) return await this.#compareWithFollowers();
    const comparison = leader === 0n ? undefined : await this.#compareTwice(leader);
    if (comparison === 'different') await this.#raiseAlarm(self);
    return comparison !== undefined;
  }

  /**
   * On the leader, compares the other members' states with its own. If most of them differ, the leader is the corrupt
   * one. Returns false if there are others and the round was cut short, or none could be compared.
   */
  async #compareWithFollowers(): Promise<boolean> {
    const { self, raft } = this.#deps;
    const { voters, learners } = raft.status.confState;
    const others = [...voters, ...learners].filter((id) => id !== self);
    const different: bigint[] = [];
    let compared = 1;
    for (const member of others) {
      if (this.#stopped || raft.status.leader !== self || this.#isCorrupt) return false;
      const comparison = await this.#compareTwice(member);
      if (comparison !== undefined) compared++;
      if (comparison === 'different') different.push(member);
      await this.#pause(PEER_INTERVAL_MS);
    }
    const corrupt = different.length * 2 > compared ? [self] : different;
    for (const member of corrupt) await this.#raiseAlarm(member);
    return compared > 1 || others.length === 0;
  }

  async #raiseAlarm(member: bigint): Promise<void> {
    if (this.#stopped) return;
    const { log, cluster, proposer } = this.#deps;
    log.error(
      { member: cluster.nameOf(member) },
      "the state of a member differs from the others' at the same revision: its data is damaged; the CORRUPT alarm stops reads and writes until it is replaced by an empty member (`member remove`, `member add --auto-promote`) and the alarm is disarmed",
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
    const { log, cluster } = this.#deps;
    for (let attempt = 1; ; attempt++) {
      const comparison = await this.#compareOnce(member);
      if (comparison !== 'retry' && comparison !== 'unreachable') return comparison;
      if (this.#stopped) return undefined;
      if (attempt === MAX_ATTEMPTS || comparison === 'unreachable') {
        log.info({ member: cluster.nameOf(member) }, 'the state of a member could not be compared this time');
        return undefined;
      }
      await this.#pause(backoffMs(attempt - 1, RETRY_BACKOFF));
    }
  }

  /** Returns `retry` if one member is behind, or if the two have compacted different revisions. */
  async #compareOnce(member: bigint): Promise<'equal' | 'different' | 'retry' | 'unreachable'> {
    const { store, peerClient, log, cluster } = this.#deps;
    try {
      const own = await hashKv(store, 0);
      const revision = own.header?.revision ?? 0;
      const other = await peerClient.hashKv(member, revision);
      if (other.header?.revision !== revision || other.compactRevision !== own.compactRevision)
        return 'retry';
      return other.hash === own.hash ? 'equal' : 'different';
    } catch (error) {
      if (codeOf(error) === 'out_of_range') return 'retry';
      log.debug({ member: cluster.nameOf(member), reason: messageOf(error) }, 'comparing states failed');
      return 'unreachable';
    }
  }
}
