import { messageOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { ActivationContext } from '../service.ts';
import type { ServiceResult } from '../types.ts';

/** The result for files that have failed their check before the service has seen them. */
export const REFUSED: ServiceResult = {
  status: 'rejected',
  reason: 'the files fail their check',
  output: '',
  notified: false,
  steps: [],
};

/** The check that was left out before the swap, if any: see `Preparation.defersCheck`. It runs at most once. */
export class DeferredCheck {
  /** Undefined until the check has run. */
  durationMs: number | undefined;
  readonly #run: ActivationContext['passesCheck'];
  readonly #clock: Clock;
  #failure: Pick<ServiceResult, 'reason' | 'mayHeal'> | undefined;

  constructor(run: ActivationContext['passesCheck'], clock: Clock) {
    this.#run = run;
    this.#clock = clock;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Never rejects. */
  async passes(): Promise<boolean> {
    if (this.#run === undefined || this.durationMs !== undefined) return !this.hasFailed;
    const startMs = this.#clock.monotonicMs();
    try {
      if (!(await this.#run())) this.#failure = { reason: REFUSED.reason };
    } catch (error) {
      this.#failure = { reason: `the files can't be checked: ${messageOf(error)}`, mayHeal: true };
    }
    this.durationMs = this.#clock.monotonicMs() - startMs;
    return !this.hasFailed;
  }

  /** Files that have failed the check are rejected, whatever the service has made of them. */
  overrule(result: ServiceResult): ServiceResult {
    if (this.#failure === undefined) return result;
    const { output, notified, steps } = result;
    return { status: 'rejected', ...this.#failure, output, notified, steps };
  }
}
