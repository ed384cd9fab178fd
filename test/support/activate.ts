import { redactQuotes, redactResult } from '../../src/services/report/quotes.ts';
import type { ActivationContext, Preparation, Service } from '../../src/services/service.ts';
import type { ServiceChange, ServiceResult } from '../../src/services/types.ts';

/** A change, and what its caller contributes. By default, there is no deferred check, and nothing is redacted. */
export interface TestChange extends ServiceChange, Partial<Pick<ActivationContext, 'onRestart'>> {
  /** Resolves with whether the files pass the deferred check. */
  readonly check?: (() => Promise<boolean>) | undefined;
  readonly redact?: (quote: string) => string;
}

/** Has a service load the files that are in place. */
export async function activate(
  service: Service,
  { check, onRestart = async () => {}, redact = (quote) => quote, ...change }: TestChange,
  signal: AbortSignal,
  preparation?: Preparation,
): Promise<ServiceResult> {
  const result = await service.activate(change, { preparation, passesCheck: check, onRestart, signal });
  return redactResult(result, redact);
}

/** The conflicts that a service has found, with their quotes shown. */
export function shownConflicts({
  conflicts = new Map(),
}: Partial<Pick<Preparation, 'conflicts'>>): ReadonlyMap<string, string> {
  return new Map([...conflicts].map(([dest, text]) => [dest, redactQuotes(text, (quote) => quote)]));
}
