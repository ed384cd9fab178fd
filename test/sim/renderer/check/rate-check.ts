import type { World } from '../world.ts';

/** Enough for the first, fast retries of each file, and for the subsets of a batch. */
const BURST_OF_ATTEMPTS = 60;
const ATTEMPTS_PER_MINUTE = 20;
const BURST_OF_OPERATIONS = 10_000;
const OPERATIONS_PER_MINUTE = 2_000;

/** Checks that retries slow down while nothing new happens. */
export class RateCheck {
  readonly #world: World;
  readonly #attempts = new Map<string, number>();
  #operations = 0;
  #sinceMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Something has happened that gives the renderer new work. */
  onStimulus(): void {
    this.#attempts.clear();
    this.#operations = 0;
    this.#sinceMs = this.#world.clock.monotonicMs();
  }

  onAttempt(what: string): void {
    const count = (this.#attempts.get(what) ?? 0) + 1;
    this.#attempts.set(what, count);
    this.#check(what, count, BURST_OF_ATTEMPTS, ATTEMPTS_PER_MINUTE);
  }

  /** Counts a cheap call, such as a file operation. */
  onOperation(): void {
    this.#check('operations', ++this.#operations, BURST_OF_OPERATIONS, OPERATIONS_PER_MINUTE);
  }

  #check(what: string, count: number, burst: number, perMinute: number): void {
    const minutes = (this.#world.clock.monotonicMs() - this.#sinceMs) / 60_000;
    const isSlow = count <= burst + perMinute * minutes;
    this.#world.check(
      'retries slow down',
      isSlow,
      isSlow ? '' : `${what}: ${count} in ${minutes.toFixed(1)} minutes`,
    );
    if (isSlow) return;
    // Otherwise a loop that takes no time would never return to the clock.
    this.#world.host.crash('kill');
  }
}
