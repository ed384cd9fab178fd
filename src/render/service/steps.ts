import type { Clock } from '../../lib/io/index.js';
import type { ServiceStep } from './types.js';

/** Records what was done to a service, and how long it took. */
export class StepRecorder {
  readonly recorded: ServiceStep[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Nothing is recorded if the action returns undefined, because there was nothing to do. */
  async record<T extends Pick<ServiceStep, 'ok' | 'text'> | undefined>(
    type: ServiceStep['type'],
    action: () => Promise<T>,
  ): Promise<T> {
    const start = this.#clock.monotonicMs();
    const result = await action();
    if (result === undefined) return result;
    const { ok, text } = result;
    this.recorded.push({ type, ok, text, durationMs: this.#clock.monotonicMs() - start });
    return result;
  }
}
