/** Finds out, file by file, whether a service that has been reloaded runs with all that the files say. */

import { truncated } from '../../lib/text/index.ts';
import { canRestart } from '../control/reload.ts';
import type { StartupSettings } from '../drivers/driver.ts';
import { describeHolders } from '../observation/handover.ts';
import { isRunning } from '../observation/state.ts';
import type { Plan } from '../plan/plan.ts';
import { findStaleMounts, STALE_MOUNT } from '../process/copies.ts';
import { isInTransition } from '../process/transition.ts';
import { processKey } from '../process/tree.ts';
import { type Comparison, compareFiles } from '../proof/compare.ts';
import { STOPPING } from '../proof/prove.ts';
import { contentDigest } from '../proof/replaced-versions.ts';
import { loadingOf } from '../recipe/roles.ts';
import { quoted } from '../report/quotes.ts';
import type { FileChange, NotInEffect, ServiceResult } from '../types.ts';
import type { Activation, Loaded } from './task.ts';

const MAX_QUOTE_LENGTH = 100;
const OTHER_SETTINGS = 'the file changes a setting that it reads only when it starts';
const CREDENTIAL = 'it reads a copy of the file, which systemd makes only at a start (LoadCredential=)';
const AFTER_TRANSITION = 'confetd reloads it as soon as it has';
const SAME_SETTINGS: StartupSettings = { state: 'same', loaded: '', example: '' };
const UNKNOWN_SETTINGS =
  "it isn't known whether it has started with the settings in the file that it reads only at a start";

/** A file of the change, and what is known of whether the service runs with it. */
export interface ChangedFile {
  readonly file: FileChange;
  readonly settings: StartupSettings;
  /** Undefined before the comparison, and if its role has none. */
  readonly comparison?: Comparison | undefined;
  /** Whether the main process sees other content at that path. */
  readonly hasStaleMount?: boolean;
}

export function changedFiles({ files, settings }: Plan): readonly ChangedFile[] {
  return files.map((file) => ({ file, settings: settings.get(file.dest) ?? SAME_SETTINGS }));
}

/** Returns the files with what the service shows of them now. */
export async function compare(
  task: Activation,
  known: readonly ChangedFile[],
): Promise<readonly ChangedFile[]> {
  const { spec, os, inspector, state, replaced, steps, signal } = task;
  const dests = known.map(({ file }) => file.dest);
  const stale = state.lastMain && (await findStaleMounts(dests, state.lastMain, os));
  const files = known.map((one) => ({ ...one, hasStaleMount: stale?.has(one.file.dest) === true }));
  const requests = files
    .filter(({ settings }) => hasStarted(task) || settings.state !== 'different')
    .flatMap(({ file }) => replaced.comparisonFor(spec, file) ?? []);
  if (requests.length === 0 || signal.aborted) return files;
  const step = await steps.record('compare', async () => {
    const answers = await compareFiles(requests, { spec, os, inspector, main: state.lastMain }, signal);
    const compared = files.map((one) => ({ ...one, comparison: answers.get(one.file.dest) }));
    const problem = firstDetail(compared, 'different') ?? firstDetail(compared, 'unknown');
    return { ok: problem === undefined, text: problem ?? 'it runs with what the files say', compared };
  });
  return step.compared;
}

export function hasDifference(files: readonly ChangedFile[]): boolean {
  return files.some(({ comparison }) => comparison?.state === 'different');
}

/** The quoted detail of the first comparison with this result. */
function firstDetail(files: readonly ChangedFile[], state: Comparison['state']): string | undefined {
  const found = files.find(({ comparison }) => comparison?.state === state)?.comparison;
  return found && quoted(found.detail);
}

/** Whether only a restart puts one of the files into effect, and that restart is allowed and possible. */
export async function shouldRestart(task: Activation, files: readonly ChangedFile[]): Promise<boolean> {
  const { spec, os, lookup, signal } = task;
  if (hasStarted(task) || lookup.state !== 'running' || signal.aborted) return false;
  return (
    files.some((changed) => changed.file.allowsRestart === true && whyNotInEffect(task, changed)) &&
    canRestart(spec, os, lookup.main, signal)
  );
}

/** Why a file isn't in effect; undefined if nothing shows that. */
function whyNotInEffect(
  task: Activation,
  { file, settings, comparison, hasStaleMount }: ChangedFile,
): Pick<NotInEffect, 'cause' | 'reason'> | undefined {
  const { spec, replaced } = task;
  if (hasStaleMount === true) return { cause: 'mount', reason: STALE_MOUNT };
  if (comparison?.state === 'different') return { cause: 'comparison', reason: quoted(comparison.detail) };
  if (hasStarted(task)) return undefined;
  if (settings.state === 'different')
    return {
      cause: 'settings',
      reason: settings.isCredential ? CREDENTIAL : OTHER_SETTINGS + quoteOf(settings),
    };
  const isOpen = comparison?.state === 'unknown' || replaced.lacksPreviousVersions(spec, file);
  return isOpen && file.notInEffect?.cause === 'comparison' ? file.notInEffect : undefined;
}

/** Corrects the result of the proof by that of the comparison. */
export function judgeByComparison(
  task: Activation,
  files: readonly ChangedFile[],
  result: ServiceResult,
): ServiceResult {
  if (task.signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  const [difference, unknown] = [firstDetail(files, 'different'), firstDetail(files, 'unknown')];
  // A restart is the last resort, so nothing would ever put this file into effect.
  if (difference !== undefined && hasStarted(task) && task.change.purpose === 'change')
    return {
      ...result,
      status: 'rejected',
      reason: `it differs from the file even after a start: ${difference}`,
    };
  if (unknown !== undefined)
    return { ...result, status: 'unverified', reason: `it can't be compared with the file: ${unknown}` };
  if (!hasStarted(task) && files.some(({ settings }) => settings.state === 'unknown'))
    return { ...result, status: 'unverified', reason: UNKNOWN_SETTINGS };
  // A comparison doesn't make up for a probe that fails.
  const isProven =
    files.length > 0 &&
    files.every((changed) => isProvenByComparison(task, changed)) &&
    task.steps.recorded.findLast(({ type }) => type === 'probe')?.ok !== false;
  return result.status === 'unverified' && isProven
    ? { ...result, status: 'active', reason: 'it runs with what the files say' }
    : result;
}

/** Where a recipe has a proof of its own, its comparison may look only for what that proof misses. */
function isProvenByComparison(task: Activation, { file, comparison }: ChangedFile): boolean {
  const { proof, reload } = loadingOf(task.spec, file);
  return comparison?.state === 'same' && (proof.type === 'exit' || reload === undefined);
}

export function findNotInEffect(
  task: Activation,
  files: readonly ChangedFile[],
  { result, lookup, staleHolders }: Loaded,
): ReadonlyMap<string, NotInEffect> {
  const { replaced } = task;
  const found = new Map<string, NotInEffect>();
  for (const changed of files) {
    const { file, settings } = changed;
    // A service that is stopped reads all files when it starts.
    const restart = isRunning(result) ? whyNotInEffect(task, changed) : undefined;
    if (restart === undefined) replaced.delete(file.dest);
    else replaced.add(file);
    const common = { role: file.role ?? '', process: currentProcess(task), settings: '', content: '' };
    if (restart !== undefined)
      found.set(file.dest, {
        ...common,
        ...restart,
        settings: hasStarted(task) ? '' : settings.loaded,
        content: file.notInEffect?.content || contentDigest(file.before),
      });
    else if (isInTransition(lookup))
      found.set(file.dest, {
        ...common,
        cause: 'transition',
        reason: `${result.reason}. ${AFTER_TRANSITION}`,
      });
    else if (isRunning(result) && staleHolders !== undefined)
      found.set(file.dest, { ...common, ...describeHolders(staleHolders) });
  }
  return found;
}

/** Says how to apply a valid change that only a reload rejects. */
export function explainIncompatible(task: Activation, result: ServiceResult): ServiceResult {
  const { change, plan } = task;
  const found = changedFiles(plan).find(({ settings }) => settings.state === 'incompatible');
  const isOfReload = result.status === 'rejected' && plan.action.type === 'reload';
  if (found === undefined || !isOfReload || change.purpose !== 'change') return result;
  const advice = 'set allow_restart = true in its service, or stop the service and run `confetctl retry`';
  const reason = `${result.reason}. Only a restart can change this setting${quoteOf(found.settings)}. To apply it, ${advice}`;
  return { ...result, reason };
}

/** Whether the service has a new main process, which has read all files. A `reload_cmd` may have caused that too. */
function hasStarted(task: Activation): boolean {
  return currentProcess(task) !== task.plan.process;
}

export function currentProcess({ lookup, state }: Activation): string {
  return lookup.state === 'oneshot' || state.lastMain === undefined ? '' : processKey(state.lastMain);
}

function quoteOf({ example }: StartupSettings): string {
  return example && `: ${quoted(truncated(example, MAX_QUOTE_LENGTH))}`;
}
