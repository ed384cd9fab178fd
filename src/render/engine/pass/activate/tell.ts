import type { ServiceChange, ServiceResult } from '../../../service/index.js';
import type { Target } from '../../target/target.js';
import { lastLines, redactedOutput } from '../command.js';
import type { PassContext } from '../context.js';
import type { Reader } from './reader.js';
import { isRestored, responseOf } from './refusals.js';
import { CUT_OFF, type Reloaded, saveBefore } from './reload.js';

/** What a service has done with its files. */
export interface Told {
  readonly result: ServiceResult;
  readonly reloaded: Reloaded;
  /** False if the running process was only changed through its own interface. */
  readonly hasReloaded: boolean;
}

/** Has a service take the files in place, and records how that went. */
export async function tell(
  reader: Reader,
  targets: readonly Target[],
  change: Pick<ServiceChange, 'files' | 'purpose' | 'isResumed'>,
  context: PassContext,
): Promise<Told> {
  const {
    deps: { clock },
    pass,
    report,
  } = context;
  const dests = targets.map(({ resource }) => resource.dest);
  const checks = targets.flatMap(({ state }) => [state.check, state.verify]);
  const checkMs = Math.max(0, ...checks.map((check) => check?.durationMs ?? 0));
  const beganAtMs = clock.monotonicMs();
  report({ type: 'command', kind: 'reload', dests });
  for (const target of targets) target.command = { kind: 'reload', sinceMs: beganAtMs };
  const isRestarting = targets.some(({ state }) => state.isRestarting);
  const recordRestart = (): Promise<void> => saveRestart(targets, context);
  const healthyForMs = Math.max(0, ...targets.map(({ resource }) => resource.rollout?.healthyForMs ?? 0));
  const redact = context.sensitivity.outputRedactor(targets.map(({ resource }) => resource));
  const all = { ...change, healthyForMs, checkMs, isRestarting, recordRestart, redact };
  let result = await reader.service.apply(all, context.ended);
  result = { ...result, output: redactedOutput(result.output, targets, context.sensitivity) };
  for (const target of targets) {
    target.command = undefined;
    if (!context.ended.aborted) target.state.isRestarting = false;
  }
  report({ type: 'command ended', kind: 'reload', durationMs: clock.monotonicMs() - beganAtMs });
  // Samples have to work on a machine without the service.
  if (result.status === 'rejected' && pass.skipsUnavailable && !result.notified)
    result = { ...result, status: 'stopped' };
  return record(reader, targets, result, beganAtMs, context);
}

/** If confetd is killed before the service runs again, its next start completes the restart. */
async function saveRestart(targets: readonly Target[], context: PassContext): Promise<void> {
  for (const { state } of targets) {
    state.isRestarting = true;
    await saveBefore('restarting', state, context);
  }
}

/** Refuses files in the name of a service: confetd has ended each time while the service took them. */
export function giveUp(reader: Reader, targets: readonly Target[], context: PassContext): Told {
  const reason = 'confetd has ended twice while it took the file. Does its reload restart confetd?';
  const result = { status: 'rejected', reason, output: '', notified: true, steps: [] } as const;
  return record(reader, targets, result, context.deps.clock.monotonicMs(), context);
}

function record(
  { spec: { name } }: Reader,
  targets: readonly Target[],
  result: ServiceResult,
  beganAtMs: number,
  { deps: { clock }, ended }: PassContext,
): Told {
  const dests = targets.map(({ resource }) => resource.dest);
  const durationMs = clock.monotonicMs() - beganAtMs;
  const isCutOff = ended.aborted && (result.status === 'rejected' || result.status === 'unverified');
  const ok = result.status !== 'rejected' && !isCutOff;
  const output = lastLines(result.output);
  const outcome = { status: result.status, reason: result.reason, output, steps: result.steps };
  const at = clock.wallMs();
  const hasReloaded = !ok || result.steps.some(({ type }) => type === 'reload' || type === 'start');
  for (const target of targets) {
    const { state } = target;
    const revision = (state.swap ?? state.applied)?.revision ?? 0;
    state.service =
      isRestored(target) && state.service !== undefined
        ? { ...state.service, restored: outcome }
        : { ...outcome, name, at, revision, restored: undefined };
    state.cutOff = isCutOff ? (state.cutOff ?? { command: name, times: 1 }) : undefined;
    if (!hasReloaded) continue;
    const told = {
      at,
      ok,
      exit: undefined,
      detail: result.reason,
      skipped: undefined,
      output: ok ? '' : output,
      durationMs,
    };
    state.lastReload = { ...told, command: name, revision };
    if (ok) target.reloads++;
    else target.failedReloads++;
  }
  const rejection = { code: 'ServiceFailed', ...responseOf(name, outcome) } as const;
  const failure = ok ? undefined : isCutOff ? CUT_OFF : rejection;
  const service = { name, status: result.status, reason: result.reason, durationMs };
  const told = { dests, command: name, ok, outcome: result.reason, output, durationMs, service };
  return { result, reloaded: { ...told, failure, isCutOff, beganAtMs }, hasReloaded };
}
