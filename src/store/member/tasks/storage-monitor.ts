import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';
import { AutoCompaction } from './auto-compaction.js';

const MEASURE_INTERVAL_MS = 1_000;
/**
 * Minimum time between two attempts of a member with a full disk to transfer leadership: the other disks may be full
 * too.
 */
const STEP_DOWN_INTERVAL_MS = 30_000;

/** Measures the state and triggers compactions of its history. Transfers leadership while the disk is full. */
export class Space implements Duty {
  readonly #parts: Serving;
  readonly #autoCompaction: AutoCompaction;
  #leading = false;
  #nextMeasureMs = 0;
  #nextStepDownMs = 0;

  constructor(parts: Serving) {
    this.#parts = parts;
    this.#autoCompaction = new AutoCompaction(parts);
  }

  hear(news: News): void {
    const { self, quota, fullDisk } = this.#parts;
    if (news.is === 'leader') this.#leading = news.state.leader === self;
    if (news.is !== 'tick') return;
    const { nowMs } = news;
    if (this.#leading && nowMs >= this.#nextStepDownMs && fullDisk.isFull) {
      this.#nextStepDownMs = nowMs + STEP_DOWN_INTERVAL_MS;
      this.#stepDown();
    }
    if (nowMs >= this.#nextMeasureMs || quota.isOutdated) {
      this.#nextMeasureMs = nowMs + MEASURE_INTERVAL_MS;
      this.#autoCompaction.check(nowMs, this.#leading, quota.measure());
    }
  }

  /** A leader that can't write to its disk would block the cluster. */
  #stepDown(): void {
    const { log, leadership } = this.#parts;
    log.debug({}, 'the disk is full: this member hands leadership to another, if there is one');
    void leadership.stepDown();
  }
}
