/** A reload that has ended, and what its result means for the files. */
import type { ServiceResult } from '../../services/index.ts';
import type { Failure } from './failure.ts';
import type { Reason } from './reasons/table.ts';
import type { FoundWarning } from './service-warnings.ts';

export interface Reload {
  /** The name of the service, or the `reload_cmd`. */
  readonly reloader: string;
  readonly isService: boolean;
  readonly dests: readonly string[];
  /** See `ServiceChange`. */
  readonly purpose: 'change' | 'rollback';
  /** The result of the reload, with its output redacted. */
  readonly result: ServiceResult;
  /** The first of the result's `probeWarnings`, which stands for all where the reload is reported as a whole. */
  readonly probeWarning?: string | undefined;
  /** The process wasn't reloaded after all: it was updated while running, or it is stopped. */
  readonly isRuntimeUpdate: boolean;
  /** The reload was given up because confetd is stopping, so `result` says nothing about the files. */
  readonly isInterrupted: boolean;
  /** What a service has logged while it loaded the files, if its driver reads that. Unlike `result`, it isn't redacted. */
  readonly warnings?: readonly FoundWarning[];
  /** With `warnings`: the service may have printed more of them, before the part of its log that was read. */
  readonly mayLackWarnings?: boolean;
  /** See `Analysis.warnings`. Not redacted. */
  readonly analysisWarnings?: readonly FoundWarning[];
  /** The start of the reload in terms of Clock.monotonicMs(), and its end in Unix milliseconds. */
  readonly beganAtMs: number;
  readonly at: number;
  readonly durationMs: number;
}

export type ActivationMethod = 'updated' | 'reloaded';

/** How a service has got its files. Undefined unless it runs with them, and a runtime update was considered. */
export function activationMethodOf({ result: { status, steps } }: Reload): ActivationMethod | undefined {
  const types = new Set(steps.map(({ type }) => type));
  if (status !== 'active' || !types.has('update') || types.has('start')) return undefined;
  return types.has('reload') ? 'reloaded' : 'updated';
}

/** Why new files have to be rolled back; undefined if they stay, although that may come with a warning. */
export function failureOfChange({ reloader: service, result }: Reload): Failure | undefined {
  const { status, reason: detail, output, notified, exit, mayHeal, hasFailedProbe, exceeded } = result;
  if (status !== 'rejected') return undefined;
  if (exit !== undefined)
    return { reason: { code: 'ReloadFailed', exit, output, rolledBack: false }, cause: 'command' };
  const fields = { service, detail, output, rolledBack: false };
  const flags = {
    ...(mayHeal && { mayHeal }),
    ...(hasFailedProbe && { hasFailedProbe }),
    ...(exceeded && { exceeded }),
  };
  return notified
    ? { reason: { code: 'ServiceRejected', ...fields, ...flags }, cause: 'rejection' }
    : { reason: { code: 'ServiceUnreachable', ...fields }, cause: 'environment' };
}

/** Why files that stay in place aren't loaded; undefined if the reload has succeeded. */
export function failureInPlace({ reloader: service, result }: Reload): Reason | undefined {
  const { status, reason: detail, output, exit, exceeded } = result;
  if (status !== 'rejected') return undefined;
  return exit === undefined
    ? { code: 'ServiceFailed', service, detail, output, ...(exceeded && { exceeded }) }
    : { code: 'ReloadFailed', exit, output, rolledBack: false };
}
