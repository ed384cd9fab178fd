import type { Clock } from '../../../lib/io/index.js';
import { type CommandStatus, type ResourceStatus, ServiceStatus } from '../../../proto/generated/render.js';
import { type ConfigError, concerns } from '../config/config-errors.js';
import { withOutput } from '../pass/command.js';
import type { Agenda } from '../schedule/agenda.js';
import { CUT_OFF_TWICE, waitsForChange } from '../schedule/owed-reload.js';
import type { ReloadGroup } from '../schedule/reload-group.js';
import type { CommandRecord, SrvRecord } from '../target/record.js';
import type { Target } from '../target/target.js';

interface Around {
  readonly revision: number;
  readonly group: ReloadGroup;
  readonly agenda: Agenda;
  readonly configErrors: readonly ConfigError[];
  readonly clock: Clock;
  readonly syncOnly: boolean;
  readonly sensitive: boolean;
}

/** The status of a target, as shown by `render status`. */
export function statusOf(target: Target, around: Around): ResourceStatus {
  const { resource, state } = target;
  const pending = pendingOf(target, around);
  const current = stateOf(target, pending);
  const settled = target.phase === 'in_sync' && target.unsettledFrom === undefined;
  const matched = current === 'pending' ? target.matchedRevision : 0;
  const rendered = target.appliedRevision || (state.applied?.revision ?? 0);
  return {
    name: resource.name,
    src: resource.src,
    dest: resource.dest,
    state: current,
    waiting: current === 'pending' ? waitingOf(target, around) : '',
    // Nothing that it reads has changed since its render, so the file matches the newest revision.
    appliedRevision: settled ? around.revision : Math.max(rendered, matched),
    wantedRevision: around.revision,
    check: commandStatus(state.check),
    reload: commandStatus(state.lastReload),
    lastError: target.lastError === '' ? reloadError(target) : target.lastError,
    pending,
    renders: target.renders,
    swaps: target.swaps,
    drifts: target.drifts,
    warning: [
      target.warning,
      reloadWarning(target, around.group),
      checkWarning(target, around.syncOnly),
      serviceWarning(target),
    ]
      .filter((one) => one !== '')
      .join('; '),
    reloads: target.reloads,
    failedReloads: target.failedReloads,
    swappedAt: target.swappedAtMs,
    failures: target.failedPasses,
    succeededAt: target.succeededAtMs,
    renderMs: target.renderMs,
    configError: around.configErrors.find((error) => concerns(error, resource))?.message ?? '',
    subtrees: [...resource.subtrees],
    service: serviceStatus(state.service),
    sensitive: around.sensitive,
    status: undefined,
    running: undefined,
    reloadDue: state.reload === 'pending',
    lines: target.lines,
    cause: current === 'failed' || current === 'held' ? target.history.blamed : undefined,
  };
}

function serviceStatus(record: SrvRecord | undefined): ServiceStatus | undefined {
  if (record === undefined) return undefined;
  const { restored, ...outcome } = record;
  const before = restored && { ...outcome, ...restored, steps: [...restored.steps], restored: undefined };
  return ServiceStatus.fromPartial({ ...outcome, steps: [...outcome.steps], restored: before });
}

function stateOf({ phase }: Target, pending: string): string {
  return phase === 'postponed' || (phase === 'in_sync' && pending !== '') ? 'pending' : phase;
}

function waitingOf(target: Target, { group, agenda }: Around): string {
  if (target.waitsFor !== '') return target.waitsFor;
  if (agenda.isDebouncing(group.atomic ? group : target)) return 'waits until its keys are quiet (wait)';
  const isPutOff = target.state.reload === 'pending' && agenda.inMs(group) !== undefined;
  return isPutOff ? group.pacing.reason : 'is being rendered, checked or reloaded';
}

/** A command that has been running for this long may hang. */
const LONG_COMMAND_MS = 2_000;

/** Describes what is still to be done. */
function pendingOf(target: Target, { group, agenda, clock }: Around): string {
  const parts: string[] = [];
  const waitMs = target.phase === 'postponed' ? agenda.inMs(target) : undefined;
  if (waitMs !== undefined) return `write in ${seconds(waitMs)}`;
  if (!target.tried || target.unsettledFrom !== undefined) parts.push('render');
  const { command } = target;
  const runningMs = command === undefined ? 0 : clock.monotonicMs() - command.sinceMs;
  if (command !== undefined && runningMs >= LONG_COMMAND_MS) {
    const isService = command.kind === 'reload' && target.resource.service !== undefined;
    parts.push(`${isService ? 'reload' : `${command.kind}_cmd`} running for ${seconds(runningMs)}`);
  }
  const reloadMs = target.state.reload === 'pending' ? agenda.inMs(group) : undefined;
  const isPutOff = reloadMs !== undefined && group.failures === 0;
  if (waitsForChange(target)) parts.push('reload at the next change');
  else if (isPutOff) parts.push(`reload in ${seconds(reloadMs)}`);
  else if (target.state.reload === 'pending') parts.push('reload');
  const retryMs = agenda.inMs(target) ?? (isPutOff ? undefined : reloadMs);
  if (retryMs !== undefined) parts.push(`retry in ${seconds(retryMs)}`);
  return parts.join(', ');
}

function seconds(ms: number): string {
  return `${Math.ceil(ms / 1000)}s`;
}

/** Only for files that wait for the reload. */
function reloadWarning({ state, resource }: Target, { pacing }: ReloadGroup): string {
  return state.reload === 'pending' && pacing.warning !== '' ? `${resource.dest}: ${pacing.warning}` : '';
}

/** Says that a file is written without the check that its resource asks for; '' if it isn't. */
export function checkWarning(
  { resource: { checkCmd, verifyCmd }, state: { check } }: Target,
  syncOnly: boolean,
): string {
  if (syncOnly && (checkCmd ?? verifyCmd) !== undefined) return 'check skipped: --sync-only runs no commands';
  return checkCmd !== undefined && check?.skipped === true ? `check ${check.outcome}` : '';
}

/** What the last change leaves open, although the file is in place. */
export function serviceWarning({ state: { service } }: Target): string {
  if (service === undefined) return '';
  const { status, reason } = service.restored ?? service;
  if (status === 'stopped') return `${service.name}: ${reason}. It reads the file when it starts`;
  return status === 'unverified' ? `${service.name}: ${reason}` : '';
}

function reloadError(target: Target): string {
  const { state } = target;
  if (waitsForChange(target)) return CUT_OFF_TWICE;
  return state.reload === 'pending' && state.lastReload?.ok === false
    ? `reload failed: ${withOutput(state.lastReload)}`
    : '';
}

export function commandStatus(record: CommandRecord | undefined): CommandStatus | undefined {
  if (record === undefined) return undefined;
  const { at, ok, outcome, durationMs, command, revision } = record;
  return { at, ok, outcome, durationMs, command, revision, exit: undefined, skipped: false };
}
