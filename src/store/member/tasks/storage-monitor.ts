import type { Log } from '../../../lib/io/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { Leadership } from '../consensus/leadership.ts';
import type { Quota } from '../consensus/quota.ts';
import type { DiskMonitor } from '../directory/disk-monitor.ts';
import type { AutoCompactor } from './auto-compactor.ts';
import type { StallMonitor } from './stall-monitor.ts';

const MEASURE_INTERVAL_MS = 1_000;
/**
 * Minimum time between two attempts of a member with a full disk to transfer leadership: the other disks may be full
 * too.
 */
const STEP_DOWN_INTERVAL_MS = 30_000;

export interface StorageMonitorDeps {
  readonly self: bigint;
  readonly log: Log;
  readonly store: Pick<Store, 'applied' | 'flushedIndex' | 'isCompacting' | 'pendingBytes'>;
  readonly quota: Pick<Quota, 'isOutdated' | 'measure'>;
  readonly diskMonitor: Pick<DiskMonitor, 'isFull'>;
  readonly stall: Pick<StallMonitor, 'cause'>;
  readonly autoCompactor: Pick<AutoCompactor, 'check' | 'isRunning' | 'nextCheckMs'>;
  readonly leadership: Pick<Leadership, 'stepDown'>;
}

/** Measures the size of the database, and triggers compactions. Transfers leadership while the disk is full or hangs. */
export class StorageMonitor implements BackgroundTask {
  readonly #deps: StorageMonitorDeps;
  #isLeader = false;
  #nextMeasureMs = 0;
  /** The applied index at the last measurement; undefined if the size was still changing then. */
  #measuredIndex: number | undefined;
  #nextStepDownMs = 0;

  constructor(deps: StorageMonitorDeps) {
    this.#deps = deps;
  }

  nextTickMs(): number {
    const { store, autoCompactor } = this.#deps;
    if (this.#measuredIndex !== store.applied.index) return this.#nextMeasureMs;
    return Math.max(this.#nextMeasureMs, autoCompactor.nextCheckMs);
  }

  onEvent(event: MemberEvent): void {
    const { self, store, quota, diskMonitor, stall, autoCompactor } = this.#deps;
    if (event.type === 'leader') this.#isLeader = event.state.leader === self;
    if (event.type !== 'tick') return;
    const { nowMs } = event;
    if (
      this.#isLeader &&
      nowMs >= this.#nextStepDownMs &&
      (diskMonitor.isFull || stall.cause !== undefined)
    ) {
      this.#nextStepDownMs = nowMs + STEP_DOWN_INTERVAL_MS;
      this.#stepDown();
    }
    if (nowMs >= this.#nextMeasureMs || quota.isOutdated) {
      this.#nextMeasureMs = nowMs + MEASURE_INTERVAL_MS;
      autoCompactor.check(nowMs, this.#isLeader, quota.measure());
      const isChanging = store.pendingBytes > 0 || store.isCompacting || autoCompactor.isRunning;
      this.#measuredIndex = isChanging ? undefined : store.flushedIndex;
    }
  }

  /** A leader that can't write to its disk would block the cluster. */
  #stepDown(): void {
    const { log, leadership } = this.#deps;
    log.debug({}, 'the disk is full or hangs: this member transfers leadership to another, if there is one');
    void leadership.stepDown();
  }
}
