import type { Clock } from '../../lib/io/index.ts';
import type { ProcessInfo } from '../os/operating-system.ts';

/** A crash loop has ended when a main process has run for this long. */
const STABLE_MS = 10_000;
/**
 * Without systemd, a crash looks like a deliberate restart. It takes this many replacements of the main process in a
 * row, each within MAX_REPLACEMENT_GAP_MS of the previous one, to count as a loop.
 */
const MIN_REPLACEMENTS = 3;
const MAX_REPLACEMENT_GAP_MS = 2 * STABLE_MS;

/** A main process, as it was first seen. */
export interface MainProcess {
  readonly process: ProcessInfo;
  /** Clock.monotonicMs() at its start. */
  readonly startedAtMs: number;
  /** How often systemd has restarted its unit since the last deliberate start; undefined without a unit. */
  readonly restarts: number | undefined;
}

/** Detects a crash loop from the succession of a service's main processes. */
export class CrashLoopDetector {
  readonly #clock: Clock;
  #current: MainProcess | undefined;
  #replacements = 0;
  /** Why the current process is thought to have replaced one that crashed. */
  #symptom: string | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The newest main process that was recorded. It may have exited since. */
  get current(): ProcessInfo | undefined {
    return this.#current?.process;
  }

  /** Describes the crash loop that the service is in, if any. */
  get loop(): string | undefined {
    const isStable = this.#clock.monotonicMs() - (this.#current?.startedAtMs ?? 0) >= STABLE_MS;
    return isStable ? undefined : this.#symptom;
  }

  /** Records a new main process. `isHandover` is true if the previous one still runs, as during a binary upgrade. */
  record(main: MainProcess, isHandover: boolean): void {
    const previous = this.#current;
    this.#current = main;
    if (previous === undefined || isHandover) this.#replacements = 0;
    else if (main.startedAtMs - previous.startedAtMs > MAX_REPLACEMENT_GAP_MS) this.#replacements = 1;
    else this.#replacements++;
    this.#symptom = this.#findSymptom(main, previous);
  }

  /** Forgets earlier crashes, because the service was stopped on purpose or has loaded other files. */
  reset(): void {
    this.#replacements = 0;
    this.#symptom = undefined;
  }

  #findSymptom({ restarts }: MainProcess, previous: MainProcess | undefined): string | undefined {
    if (restarts === undefined) {
      return this.#replacements < MIN_REPLACEMENTS
        ? undefined
        : `its main process was replaced ${this.#replacements} times in a row`;
    }
    if (restarts === 0 || restarts === previous?.restarts) return undefined;
    return `it has crashed, and systemd has restarted it ${restarts === 1 ? 'once' : `${restarts} times`}`;
  }
}
