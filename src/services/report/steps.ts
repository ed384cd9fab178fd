import type { Clock } from '../../lib/io/index.ts';
import type { ServiceStep } from '../types.ts';

/** Whether a step has done all that it should, and what it has done or why it hasn't. */
export type StepResult = Pick<ServiceStep, 'ok' | 'text'>;

/** Records what was done to a service, and how long it took. */
export class StepRecorder {
  readonly recorded: ServiceStep[] = [];
  readonly #clock: Clock;
  readonly #begun = new Set<ServiceStep['type']>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a step has begun that acts on the service, even one that has thrown. */
  get hasActed(): boolean {
    return (['update', 'reload', 'start'] as const).some((type) => this.hasBegun(type));
  }

  hasBegun(type: ServiceStep['type']): boolean {
    return this.#begun.has(type);
  }

  /** Records a step that has taken no time, and hasn't acted. */
  add(type: ServiceStep['type'], result: StepResult): void {
    this.recorded.push({ type, ...result, durationMs: 0 });
  }

  /** Nothing is recorded if the action returns undefined, because there was nothing to do. */
  async record<T extends StepResult | undefined>(
    type: ServiceStep['type'],
    action: () => Promise<T>,
  ): Promise<T> {
    const start = this.#clock.monotonicMs();
    this.#begun.add(type);
    const result = await action();
    if (result === undefined) return result;
    const { ok, text } = result;
    this.recorded.push({ type, ok, text, durationMs: this.#clock.monotonicMs() - start });
    return result;
  }
}
