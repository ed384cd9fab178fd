import type { Log } from '../../io/log.js';
import type { FullDisk } from '../directory/full-disk.js';
import type { AutoCompaction } from './auto-compaction.js';
import type { Duty, News } from './duty.js';
import type { Quota } from './quota.js';

const MEASURE_INTERVAL_MS = 1_000;
/**
 * Minimum time between two attempts of a member with a full disk to transfer leadership: the other disks may be full
 * too.
 */
const STEP_DOWN_INTERVAL_MS = 30_000;

export interface SpaceParts {
  readonly self: bigint;
  readonly log: Log;
  readonly fullDisk: FullDisk;
  readonly quota: Quota;
  readonly autoCompaction: AutoCompaction;
  readonly leadership: { stepDown(): Promise<void> };
}

/** Measures the state and triggers compactions of its history. Transfers leadership while the disk is full. */
export class Space implements Duty {
  readonly #parts: SpaceParts;
  #leading = false;
  #nextMeasureMs = 0;
  #nextStepDownMs = 0;

  constructor(parts: SpaceParts) {
    this.#parts = parts;
  }

  hear(news: News): void {
    const { self, quota, autoCompaction, fullDisk } = this.#parts;
    if (news.is === 'leader') this.#leading = news.state.leader === self;
    if (news.is !== 'tick') return;
    const { nowMs } = news;
    if (this.#leading && nowMs >= this.#nextStepDownMs && fullDisk.isFull) {
      this.#nextStepDownMs = nowMs + STEP_DOWN_INTERVAL_MS;
      this.#stepDown();
    }
    if (nowMs >= this.#nextMeasureMs || quota.isOutdated) {
      this.#nextMeasureMs = nowMs + MEASURE_INTERVAL_MS;
      autoCompaction.check(nowMs, this.#leading, quota.measure());
    }
  }

  /** A leader that can't write to its disk would block the cluster. */
  #stepDown(): void {
    const { log, leadership } = this.#parts;
    log.debug({}, 'the disk is full: this member hands leadership to another, if there is one');
    void leadership.stepDown();
  }
}
