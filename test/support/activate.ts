import type { Clock } from '../../src/lib/io/index.js';
import { NodeClock } from '../../src/lib/node/clock.js';
import { type ActivationSteps, runActivation } from '../../src/render/reconcile/commands/activator.js';
import { redactResult } from '../../src/render/service/quotes.js';
import type { Preparation, Service } from '../../src/render/service/service.js';
import type { ServiceChange, ServiceResult } from '../../src/render/service/types.js';

/** A change, and what its caller contributes. By default, there is no deferred check, and nothing is redacted. */
export interface TestChange extends ServiceChange, Partial<Pick<ActivationSteps<string>, 'onRestart'>> {
  /** Resolves with whether the files pass the deferred check. */
  readonly check?: (() => Promise<boolean>) | undefined;
  readonly redact?: (quote: string) => string;
  /** Measures the check. */
  readonly clock?: Clock;
}

/** Has a service load the files that are in place, with its operations in the order that the renderer gives them. */
export async function activate(
  service: Service,
  { check, onRestart = async () => {}, redact = (quote) => quote, clock, ...change }: TestChange,
  signal: AbortSignal,
  preparation?: Preparation,
): Promise<ServiceResult> {
  const activation = await service.begin(change, signal, preparation);
  const steps = { check: check && (async () => ((await check()) ? undefined : 'refused')), onRestart };
  const { result } = await runActivation(activation, steps, clock ?? new NodeClock());
  return redactResult(result, redact);
}
