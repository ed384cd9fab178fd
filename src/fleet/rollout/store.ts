import type { Log } from '../../lib/io/index.ts';
import type { Compare, RequestOp } from '../../proto/generated/etcd_rpc.ts';
import { modifiedAt } from '../../proto/index.ts';
import { headerOf, singleKey } from '../api.ts';
import { ALIVE_PREFIX, HOSTS_PREFIX } from '../keys.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { slotsOf, waitingOf } from '../queue/keys.ts';
import type { QueueDeps, Slot } from '../queue/queue.ts';
import { hasLease, notPutAfter } from '../records/compares.ts';
import { IgnoredRecord } from '../records/parse.ts';
import { readRanges } from '../records/ranges.ts';
import { put } from '../records/single-key.ts';
import type { Halt } from './list.ts';
import {
  blankRecord,
  type Candidate,
  inCluster,
  parseCandidate,
  parseRollout,
  queuePrefix,
  ROLLOUTS_PREFIX,
  type RolloutRecord,
} from './record.ts';

export interface SlotDeps extends QueueDeps {
  readonly leases: ProcessLeases;
  readonly log: Log;
}

/** The keys of a rollout at one revision of the store. */
export interface RolloutView {
  readonly storeRevision: number;
  readonly record: RolloutRecord;
  /** The mod revision of the record's key; 0 if there is none. */
  readonly modRevision: number;
  readonly holders: readonly (Candidate & { readonly lease: bigint })[];
  readonly isBusy: boolean;
  /** Whether another process reports under this host's name. */
  readonly isNameTaken: boolean;
  /** Whether any process does. */
  readonly isReporting: boolean;
}

/** `gone`: the host has left, or was forgotten. `unknown` includes one that is stopped or offline. */
export type FailedHostState = 'running' | 'gone' | 'unknown';

/** Reads and writes the keys of one rollout. */
export class RolloutStore {
  readonly key: string;
  readonly queue: string;
  readonly #deps: SlotDeps;
  #lastWarning = '';

  constructor(rollout: string, deps: SlotDeps) {
    this.key = ROLLOUTS_PREFIX + rollout;
    this.queue = queuePrefix(rollout);
    this.#deps = deps;
  }

  async read(host: string): Promise<RolloutView> {
    const { api, leases } = this.#deps;
    const response = await readRanges(api, [
      singleKey(this.key),
      slotsOf(this.queue),
      { ...waitingOf(this.queue), limit: 1 },
      singleKey(ALIVE_PREFIX + host),
    ]);
    const header = headerOf(response);
    const [[entry] = [], slots = [], waiting = [], alive = []] = response.ranges;
    const cluster = header.clusterId.toString(16);
    const record = entry && this.#unlessIgnored(parseRollout(entry));
    return {
      storeRevision: header.revision,
      record: record === undefined ? blankRecord(cluster) : inCluster(record, cluster),
      modRevision: entry?.modRevision ?? 0,
      holders: slots.flatMap((slot) => {
        const holder = this.#unlessIgnored(parseCandidate(slot));
        return holder === undefined ? [] : { ...holder, lease: slot.lease };
      }),
      isBusy: [...slots, ...waiting].some(({ lease }) => lease !== 0n),
      isNameTaken: alive.some(({ lease }) => lease !== 0n && leases.holder(lease) !== undefined),
      isReporting: alive.length > 0,
    };
  }

  /** What has become of the host at which the rollout is halted. */
  async readFailedHost({ host, hadReport }: Halt): Promise<FailedHostState> {
    if (!hadReport) return 'unknown';
    const keys = [ALIVE_PREFIX, HOSTS_PREFIX].map((prefix) => singleKey(prefix + host));
    const [isAlive, hasReport] = (await readRanges(this.#deps.api, keys)).ranges.map(
      ({ length }) => length > 0,
    );
    return isAlive ? 'running' : hasReport ? 'unknown' : 'gone';
  }

  /** Returns false if the record has changed since the view. */
  write(view: RolloutView, record: RolloutRecord): Promise<boolean> {
    return this.#commit(view, record, [], []);
  }

  /** Records the beginning of a change in its slot. Returns false if the slot is lost, or the decision out of date. */
  begin(
    view: RolloutView,
    record: RolloutRecord | undefined,
    { key, lease }: Slot,
    holder: Candidate,
  ): Promise<boolean> {
    const compare = [hasLease(singleKey(key), lease)];
    // Another holder may just have begun the previous change, which doesn't write the record.
    if (record !== undefined && record.revision !== view.record.revision)
      compare.push(notPutAfter(slotsOf(this.queue), view.storeRevision));
    return this.#commit(view, record, compare, [put({ key, value: JSON.stringify(holder), lease })]);
  }

  warn({ key, message }: Pick<IgnoredRecord, 'key' | 'message'>): void {
    if (message !== this.#lastWarning) this.#deps.log.warn({ key }, message);
    this.#lastWarning = message;
  }

  #unlessIgnored<Parsed>(parsed: Parsed | IgnoredRecord): Parsed | undefined {
    if (!(parsed instanceof IgnoredRecord)) return parsed;
    this.warn(parsed);
    return undefined;
  }

  async #commit(
    { modRevision }: RolloutView,
    record: RolloutRecord | undefined,
    compare: readonly Compare[],
    others: readonly RequestOp[],
  ): Promise<boolean> {
    const puts = record === undefined ? [] : [put({ key: this.key, value: JSON.stringify(record) })];
    const request = {
      compare: [modifiedAt(Buffer.from(this.key), modRevision), ...compare],
      success: [...puts, ...others],
      failure: [],
    };
    return (await this.#deps.api.txn(request)).succeeded;
  }
}
