import type { Clock, Log } from '../../../lib/io/index.ts';
import { humanBytes } from '../../../lib/text/index.ts';
import type { Store } from '../../mvcc/index.ts';
import { mayGrow } from '../apply/apply.ts';
import type { RequestKind } from '../log/entry-codec.ts';

/**
 * Estimated space that a request takes in addition to its bytes: records, events, free pages (etcd charges the same for
 * a put).
 */
const PUT_OVERHEAD_BYTES = 512;
/** Measuring takes some 50 µs, so a request that doesn't seem to fit triggers it at most this often. */
const MIN_MEASURE_INTERVAL_MS = 10;
/**
 * While compacted history is being deleted, its space still counts, although it will be free soon. Until then usage may
 * exceed the quota by this factor, so that clients needn't wait after compacting and disarming the alarm.
 */
const COMPACTION_HEADROOM = 1.25;
/** The state is measured again once requests with this fraction of the quota have been admitted. */
const REMEASURE_RATIO = 0.05;
/**
 * A warning is logged above the first fraction of the quota, and again only after usage has fallen below the second.
 */
const WARN_RATIO = 0.8;
const WARN_RESET_RATIO = 0.7;

export interface QuotaDeps {
  readonly limitBytes: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly store: Pick<Store, 'size' | 'pendingBytes' | 'isCompacting'>;
}

/**
 * Compares the size of the state with `--quota-backend-bytes` before a request is proposed. Exceeding it only leads to
 * the NOSPACE alarm: whether a committed entry is rejected depends on the replicated alarm, never on this member's own
 * disk.
 */
export class Quota {
  readonly #deps: QuotaDeps;
  #measuredBytes = 0;
  #measuredAtMs = Number.NEGATIVE_INFINITY;
  /** Bytes admitted since the last measurement. */
  #admittedBytes = 0;
  #warned = false;

  constructor(deps: QuotaDeps) {
    this.#deps = deps;
  }

  get limitBytes(): number {
    return this.#deps.limitBytes;
  }

  /** Whether enough has been admitted since the last measurement to need another. */
  get isOutdated(): boolean {
    return this.#admittedBytes > REMEASURE_RATIO * this.#deps.limitBytes;
  }

  /**
   * Measures the size of the database, and logs a warning when it comes close to the quota. Returns the size of the history in bytes.
   */
  measure(): number {
    const { store, clock, limitBytes, log } = this.#deps;
    const { inUse, history } = store.size();
    this.#measuredBytes = inUse + store.pendingBytes;
    this.#measuredAtMs = clock.monotonicMs();
    this.#admittedBytes = 0;
    const usage = this.#measuredBytes / limitBytes;
    if (usage < WARN_RESET_RATIO) this.#warned = false;
    if (usage >= WARN_RATIO && !this.#warned) {
      this.#warned = true;
      log.warn(
        { bytes: this.#measuredBytes, historyBytes: history, quotaBytes: limitBytes },
        `the state takes ${Math.floor(usage * 100)} % of --quota-backend-bytes (${humanBytes(limitBytes)}), ${humanBytes(history)} of it history. Puts are rejected when it is full: delete keys that are not needed and run \`confetctl compaction --latest\`, or restart with a larger --quota-backend-bytes`,
      );
    }
    return history;
  }

  /** Whether a request fits into the quota. A request that can't grow the state always does. */
  admits(kind: RequestKind, bytes: number): boolean {
    if (!mayGrow(kind)) return true;
    const cost = bytes + PUT_OVERHEAD_BYTES;
    const { clock } = this.#deps;
    if (!this.#fits(cost)) {
      if (clock.monotonicMs() - this.#measuredAtMs < MIN_MEASURE_INTERVAL_MS) return false;
      this.measure();
      if (!this.#fits(cost)) return false;
    }
    this.#admittedBytes += cost;
    return true;
  }

  #fits(cost: number): boolean {
    const { limitBytes, store } = this.#deps;
    const limit = store.isCompacting ? limitBytes * COMPACTION_HEADROOM : limitBytes;
    return this.#measuredBytes + this.#admittedBytes + cost < limit;
  }
}
