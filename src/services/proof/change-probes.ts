/** Runs the probes of a change before and after its swap, and says what their results mean, for every kind of service. */
import { mapConcurrently } from '../../lib/index.ts';
import { withDeadline } from '../../lib/io/index.ts';
import { longestTimeoutMs, PROBE_CONCURRENCY, probeKey } from '../recipe/probe-settings.ts';
import type { StepRecorder } from '../report/steps.ts';
import type { Probe, ServiceChange, ServiceResult, ServiceSpec } from '../types.ts';
import { type ProbeDeps, type ProbeResult, probe } from './probe.ts';

/**
 * Attempts of a probe before a change, which take about a second. If all of them fail, a failure after the change isn't
 * attributed to the new files.
 */
export const BASELINE_ATTEMPTS = 5;
/** Limits the delay of a change of thousands of sites. A probe that hasn't had its turn by then counts as failed. */
const BASELINE_QUEUE_MS = 30_000;

/** By {@link probeKey}, the result of each probe before the swap. */
export type ProbeBaseline = ReadonlyMap<string, 'passed' | 'redirected' | 'failed'>;

export interface PlannedProbe extends Probe {
  /** The probe's result with the previous files; undefined if that is unknown. */
  readonly before: 'passed' | 'failed' | undefined;
}

/** The result of the worst of some probes. */
export interface ProbeOutcome extends ProbeResult, Pick<PlannedProbe, 'before'> {
  /** The {@link probeKey} of that probe. */
  readonly key: string;
  /** By key, what each of the probes that hasn't passed has found. */
  readonly warnings: ReadonlyMap<string, string>;
}

/** See `ServiceChange.probes`. */
export function defaultProbes(spec: ServiceSpec): readonly Probe[] {
  return spec.probe === undefined ? [] : [spec.probe];
}

export async function probeBaseline(probes: readonly Probe[], deps: ProbeDeps): Promise<ProbeBaseline> {
  if (probes.length === 0) return new Map();
  const timeoutMs = BASELINE_QUEUE_MS + longestTimeoutMs(probes);
  const entries = await withDeadline(deps.clock, timeoutMs, undefined, (deadline) =>
    mapConcurrently(probes, PROBE_CONCURRENCY, async (one) => {
      const { ok, redirect } = await probe(one, deps, deadline, BASELINE_ATTEMPTS);
      const answer = redirect === undefined ? 'passed' : 'redirected';
      return [probeKey(one), ok ? answer : 'failed'] as const;
    }),
  );
  return new Map(entries);
}

export function planProbes(
  spec: ServiceSpec,
  { probes = defaultProbes(spec), purpose }: ServiceChange,
  baseline: ProbeBaseline | undefined,
): readonly PlannedProbe[] {
  // Before a rollback, a probe has failed with the rejected files, which says nothing about the previous ones.
  const failed = purpose === 'change' ? 'failed' : undefined;
  return probes.map((one) => {
    const before = baseline?.get(probeKey(one));
    return { ...one, before: before === 'failed' ? failed : before && 'passed' };
  });
}

/**
 * Returns the worst outcome, and starts no further probe after a new failure. Never rejects.
 *
 * If the probes of other sites couldn't run before a change, because the service had crashed or confetd was killed, a
 * file without a probe of its own is loaded without theirs.
 */
export async function runProbes(
  probes: readonly PlannedProbe[],
  deps: ProbeDeps,
  signal: AbortSignal,
  attemptsIfFailedBefore?: number,
): Promise<ProbeOutcome> {
  const warnings = new Map<string, string>();
  let worst: ProbeOutcome = {
    key: '',
    warnings,
    ok: true,
    text: `${probes.length} probes have passed`,
    output: '',
    before: undefined,
  };
  await mapConcurrently(probes, PROBE_CONCURRENCY, async (one) => {
    if (!worst.ok && worst.before !== 'failed') return;
    const { before } = one;
    const attempts = before === 'failed' ? attemptsIfFailedBefore : undefined;
    const outcome = { ...(await probe(one, deps, signal, attempts)), before, key: probeKey(one), warnings };
    if (!outcome.ok) warnings.set(outcome.key, `the probe fails as it did before: ${outcome.text}`);
    else if (outcome.redirect !== undefined)
      warnings.set(outcome.key, `the probe was redirected: ${outcome.text}. ${outcome.redirect}`);
    if (probes.length === 1 || severity(outcome) > severity(worst)) worst = outcome;
  });
  return worst;
}

/** Runs probes once more that have left a warning, with one attempt each. Returns the `warnings` that remain. Never rejects. */
export async function repeatProbes(
  probes: readonly Probe[],
  deps: ProbeDeps,
  signal: AbortSignal,
): Promise<ProbeOutcome['warnings']> {
  const planned = probes.map((one): PlannedProbe => ({ ...one, before: 'failed' }));
  return (await runProbes(planned, deps, signal, 1)).warnings;
}

function severity({ ok, redirect, before }: ProbeOutcome): number {
  if (ok) return redirect === undefined ? 0 : 1;
  return before === 'failed' ? 2 : 3;
}

/** Runs the probes as a step of a change. The step has succeeded only if they show that the service works. */
export async function recordProbes(
  steps: StepRecorder,
  run: () => Promise<ProbeOutcome>,
): Promise<ProbeOutcome> {
  const step = await steps.record('probe', async () => {
    const outcome = await run();
    return { ok: severity(outcome) === 0, text: outcome.text, outcome };
  });
  return step.outcome;
}

/**
 * Says what the probes mean for the `result` of a reload. A failure rejects the files, unless that probe has already
 * failed before the change. Such a failure only leaves a warning, as an unexpected redirect does: the new files aren't
 * known to be the cause, but nothing shows that the service is healthy with them.
 */
export function judgeByProbe(
  result: ServiceResult,
  { ok, text, output, before, key, warnings }: ProbeOutcome,
  { requiresProbe }: Pick<ServiceChange, 'requiresProbe'>,
): ServiceResult {
  if (ok && warnings.size === 0) return result;
  if (ok || (before === 'failed' && requiresProbe !== true))
    return { ...result, probeWarnings: new Map([...(result.probeWarnings ?? []), ...warnings]) };
  return {
    ...result,
    status: 'rejected',
    reason: `the probe failed: ${text}`,
    output: result.output + output,
    hasFailedProbe: true,
    failedProbe: key,
    ...(before === 'passed' && { hasPassedProbeBefore: true }),
    ...(before === 'failed' && { mayHeal: true }),
  };
}
