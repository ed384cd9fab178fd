/** The paragraph of a file's explanation that says what has happened to the file. */
import { oneLine } from '../../../../../lib/text/index.ts';
import {
  type CommandStatus,
  type RenderCause,
  type RenderReconcile,
  type RenderWhyResponse,
  type ServiceStatus,
  ServiceStatus_Result,
  type ServiceStep,
  ServiceStep_Kind,
} from '../../../../../proto/generated/render.ts';
import { describeTrigger, stateName, stateText } from '../../../../../proto/index.ts';
import { messageLines } from '../../../../output/change-message.ts';
import { formatAge, formatTimestamp, formatTook } from '../../../../output/time.ts';
import { enumJson } from '../../../files/json.ts';
import { describeAuthor, hasKnownFiles } from '../files/status-text.ts';
import { field, outputLines, timing } from './layout.ts';

/**
 * Describes the last changes, the reconcile (render, check, swap, reload) that they
 * caused, its result, and later reconciles.
 */
export function historyLines(response: RenderWhyResponse, nowMs: number): string[] {
  const { status, cause, caused, newest, reconciles } = response;
  const lines: string[] = [];
  const shownError = status?.status?.reason?.message ?? '';
  const attempts = attemptsByRevision(response, nowMs);
  const revision = (caused ?? reconciles[0])?.revision ?? 0;
  if (cause !== undefined) {
    lines.push(
      `last change: revision ${cause.revision}, ${formatTimestamp(cause.at)} (${formatAge(cause.at, nowMs)} ago)`,
    );
    lines.push(...changedKeyLines(cause));
  } else if (caused !== undefined) {
    lines.push('last change: an edit of the template or the resource');
  } else {
    lines.push('no change has caused a render since the renderer started');
    if (newest !== undefined && newest.revision > 0)
      lines.push(field('newest key', `${newest.key}  revision ${newest.revision}`));
  }
  if (caused !== undefined) lines.push(field('then', describeReconcile(caused, shownError, nowMs)));
  // If a change fails before its commands run, the recorded results still belong to an earlier revision.
  lines.push(...(attempts.get(revision) ?? []));
  for (const [earlier, attemptLines] of [...attempts].sort(([a], [b]) => b - a)) {
    if (earlier === revision) continue;
    lines.push(earlier === 0 ? 'before that:' : `before that, at revision ${earlier}:`, ...attemptLines);
  }
  if (reconciles.length > 0) lines.push('last attempts to update the file, the newest first:');
  for (const reconcile of reconciles) lines.push(`  ${describeReconcile(reconcile, shownError, nowMs)}`);
  return lines;
}

/** Groups the results of the commands and of the service by the revision of the file. */
function attemptsByRevision({ status, verify }: RenderWhyResponse, nowMs: number): Map<number, string[]> {
  const attempts = new Map<number, string[]>();
  const add = (revision: number, ...lines: readonly string[]): void => {
    attempts.set(revision, [...(attempts.get(revision) ?? []), ...lines]);
  };
  const { check, reload, service, lines } = status ?? {};
  if (lines !== undefined)
    add(lines.revision, field('lines', `${lines.added} added, ${lines.removed} removed`));
  const commands: readonly (readonly [string, CommandStatus | undefined])[] = [
    ['check', check],
    ['verify', verify],
    // For a service, its steps below include the reload.
    ['reload', service === undefined ? reload : undefined],
  ];
  for (const [name, record] of commands) {
    if (record === undefined || record.at === 0) continue;
    const { command, outcome, revision } = record;
    const result = command === '' ? outcome : `${command.replace(/ "\$@"$/, '')}: ${outcome}`;
    add(revision, field(name, `${oneLine(result)}, ${timing(record, nowMs)}`));
  }
  const isUnused = status?.status?.warnings.some(({ code }) => code === 'NotIncluded') === true;
  if (service !== undefined) add(service.revision, ...serviceLines(service, isUnused, nowMs));
  return attempts;
}

const OUTCOMES: Readonly<Partial<Record<ServiceStatus_Result, string>>> = {
  [ServiceStatus_Result.REJECTED]: 'did not take the file',
  [ServiceStatus_Result.RESTART_REQUIRED]: 'does not run with the file',
  [ServiceStatus_Result.NOT_RUNNING]: 'was not running',
};

/** Describes what a service did with the new file, and with the previous one if that was restored. */
function serviceLines(
  { name, at, result, reason, output, steps, restored }: ServiceStatus,
  isUnused: boolean,
  nowMs: number,
): string[] {
  const describeOutcome = (outcome: ServiceStatus_Result): string => {
    if (outcome !== ServiceStatus_Result.ACTIVE)
      return OUTCOMES[outcome] ?? 'does not show whether it uses the file';
    if (isUnused) return 'runs without the file';
    return hasKnownFiles(name) ? 'uses the file' : 'has reloaded';
  };
  const because = (text: string): string => text && `: ${oneLine(text)}`;
  return [
    field(name, `${describeOutcome(result)}, ${formatAge(at, nowMs)} ago${because(reason)}`),
    ...serviceStepLines(steps),
    ...outputLines(output),
    ...(restored === undefined
      ? []
      : [
          field('restored', `${name} ${describeOutcome(restored.result)}${because(restored.reason)}`),
          ...serviceStepLines(restored.steps),
        ]),
  ];
}

function serviceStepLines(steps: readonly ServiceStep[]): string[] {
  return steps.map(({ kind, ok, text, durationMs }) => {
    const result = ok ? oneLine(text) : `${oneLine(text)} (failed)`;
    return field(`  ${enumJson(ServiceStep_Kind, kind)}`, `${result}, took ${formatTook(durationMs)}`);
  });
}

function changedKeyLines({ count, keys }: RenderCause): string[] {
  const lines = keys.flatMap((change, index) => {
    const { key, revision, deleted, changedAt } = change;
    const author = describeAuthor(change);
    const at = revision === 0 ? '' : `  revision ${revision}`;
    const by = author === '' ? '' : `, by ${author} at ${formatTimestamp(changedAt)}`;
    const message = keys[index + 1]?.revision === revision ? [] : messageLines(change.message);
    return [
      field(deleted ? 'delete' : 'put', `${key}${at}${by}`),
      ...message.map((line) => field('', `> ${line}`.trimEnd())),
    ];
  });
  const more = count - keys.length;
  return more > 0 ? [...lines, field('', `and ${more} more`)] : lines;
}

/**
 * Describes a reconcile, such as `written at revision 7, 3m2s ago, took 1.7 ms (keys changed)`. Its reason is omitted if it
 * equals `shownError`, which the overview already shows.
 */
function describeReconcile(reconcile: RenderReconcile, shownError: string, nowMs: number): string {
  const at = reconcile.revision === 0 ? '' : ` at revision ${reconcile.revision}`;
  const times = reconcile.times > 1 ? `, ${reconcile.times} times` : '';
  const message = reconcile.problem?.message ?? '';
  const reason = message === '' || message === shownError ? '' : `: ${oneLine(message)}`;
  const trigger = describeTrigger(reconcile.startedBy);
  const state = stateName(reconcile);
  const outcome = reconcile.written && state === 'up_to_date' ? 'written' : stateText(state);
  return `${outcome}${at}, ${timing(reconcile, nowMs)} (${trigger}${times})${reason}`;
}
