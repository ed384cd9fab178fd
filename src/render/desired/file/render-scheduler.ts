import { ConfetdError } from '../../../lib/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import type { Template } from '../../../templates/index.ts';

/** How long templates run before the event loop gets a turn. */
const SLICE_MS = 10;
/** A run is slow from this duration on. */
export const SLOW_MS = 250;
/** A template is slow while its runs have taken this much more time than the gaps between them. */
const MAX_LOAD_MS = 1_000;
/** The share of a long run's duration for which a daemon starts no slow one afterwards. */
const DELAY_FACTOR = 0.2;

/** What is expected of a file's next run. `doubtful`: its template has just been slow for other files. */
export type Speed = 'fast' | 'doubtful' | 'slow';

export interface RenderJob {
  readonly template: Template;
  /** The scheduler updates `speed`, so a file passes the same object each time. */
  readonly file: { speed: Speed };
  /** Asked while the job waits among the slow ones. False ends it with {@link Postponed}. */
  readonly mayWait?: (() => boolean) | undefined;
}

/** A template that may be slow hasn't been run, because its caller has other work, or confetd is stopping. */
export class Postponed extends ConfetdError {
  constructor() {
    super('cancelled', 'the render was cancelled');
  }
}

interface Waiting extends RenderJob {
  start(): void;
  cancel(): void;
}

/**
 * Decides when templates run. A run blocks the thread, whereas a change needs many turns of the event loop until its
 * service has loaded it. So runs that may be slow go last, and each leaves the thread to other work for a while.
 */
export class RenderScheduler {
  readonly #clock: Clock;
  readonly #stopping: AbortSignal;
  readonly #delayFactor: number;
  readonly #fast = new Set<Waiting>();
  /** The next job is the last. Doubtful files precede slow ones, the newest first, since the older share a cause. */
  #slow: Waiting[] = [];
  readonly #loads = new WeakMap<Template, { readonly ms: number; readonly atMs: number }>();
  /** The time that templates have taken since the scheduler last yielded. */
  #usedMs = 0;
  /** No slow job starts before `minMs`. Until `maxMs`, none starts while a reconcile has other things to do. */
  #delay = { minMs: 0, maxMs: 0 };
  #reconciles = 0;
  #isDraining = false;
  /** Ends the current sleep of {@link #drain}. */
  #wake: AbortController | undefined;

  /** Only a daemon has requests and hooks to serve between two slow runs. */
  constructor(clock: Clock, stopping: AbortSignal, isDaemon: boolean) {
    this.#clock = clock;
    this.#stopping = stopping;
    this.#delayFactor = isDaemon ? DELAY_FACTOR : 0;
  }

  /** Whether the delay after a long run is still going on, so that other work costs the slow jobs no time. */
  get isDelaying(): boolean {
    return this.#clock.monotonicMs() < this.#delay.minMs;
  }

  /** Calls `render` when it is the job's turn, which usually is at once. Only its synchronous part is measured. */
  run<T>(job: RenderJob, render: () => Promise<T>): Promise<T> {
    if (this.#fast.size === 0 && this.#usedMs < SLICE_MS && this.#isFast(job))
      return this.#measure(job, render);
    return new Promise((resolve, reject) => {
      this.#fast.add({
        ...job,
        start: () => resolve(this.#measure(job, render)),
        cancel: () => reject(new Postponed()),
      });
      this.#wake?.abort();
      if (!this.#isDraining) void this.#drain();
    });
  }

  /** Must be called when the `mayWait` of a job may have changed. */
  reconsider(): void {
    this.#wake?.abort();
  }

  /** Runs a reconcile, which slow jobs give way to. */
  async during(reconcile: () => Promise<void>): Promise<void> {
    this.#reconciles++;
    try {
      await reconcile();
    } finally {
      this.#reconciles--;
      this.#wake?.abort();
    }
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    const onStop = (): void => this.#wake?.abort();
    this.#stopping.addEventListener('abort', onStop);
    while (this.#fast.size + this.#slow.length > 0) {
      await this.#clock.yield();
      this.#usedMs = 0;
      const delayMs = this.#runSlice();
      if (delayMs <= 0) continue;
      this.#wake = new AbortController();
      await sleep(this.#clock, delayMs, this.#wake.signal);
      this.#wake = undefined;
    }
    this.#stopping.removeEventListener('abort', onStop);
    this.#isDraining = false;
  }

  /** Returns how long the next job has to wait. */
  #runSlice(): number {
    for (const job of this.#fast) {
      if (this.#usedMs >= SLICE_MS) return 0;
      this.#fast.delete(job);
      if (this.#isFast(job)) job.start();
      else if (job.file.speed === 'slow') this.#slow.unshift(job);
      else this.#slow.push(job);
    }
    this.#slow = this.#slow.filter((job) => {
      const mayWait = !this.#stopping.aborted && (job.mayWait?.() ?? true);
      if (!mayWait) job.cancel();
      return mayWait;
    });
    if (this.#slow.length === 0 || this.#usedMs >= SLICE_MS) return 0;
    const hasOtherWork = this.#reconciles > this.#slow.length;
    const delayMs = (hasOtherWork ? this.#delay.maxMs : this.#delay.minMs) - this.#clock.monotonicMs();
    if (delayMs <= 0) this.#slow.pop()?.start();
    return delayMs;
  }

  #isFast({ template, file }: RenderJob): boolean {
    if (file.speed === 'fast' && this.#loadOf(template, this.#clock.monotonicMs()) > MAX_LOAD_MS)
      file.speed = 'doubtful';
    return file.speed === 'fast';
  }

  #loadOf(template: Template, nowMs: number): number {
    const load = this.#loads.get(template);
    return load === undefined ? 0 : Math.max(0, load.ms - (nowMs - load.atMs));
  }

  #measure<T>({ template, file }: RenderJob, render: () => Promise<T>): Promise<T> {
    const beganAtMs = this.#clock.monotonicMs();
    const result = render();
    const atMs = this.#clock.monotonicMs();
    const durationMs = atMs - beganAtMs;
    const isSlow = durationMs >= SLOW_MS;
    file.speed = isSlow ? 'slow' : 'fast';
    const earlierMs = isSlow ? MAX_LOAD_MS : Math.min(this.#loadOf(template, beganAtMs), 2 * MAX_LOAD_MS);
    this.#loads.set(template, { ms: earlierMs + durationMs, atMs });
    this.#usedMs += durationMs;
    if (durationMs >= SLICE_MS)
      this.#delay = {
        minMs: Math.max(this.#delay.minMs, atMs + this.#delayFactor * durationMs),
        maxMs: Math.max(this.#delay.maxMs, atMs + durationMs),
      };
    return result;
  }
}
