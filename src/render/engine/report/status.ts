import type { Clock } from '../../../lib/io/index.js';
import {
  type ResourceStatus,
  type RunningCommand,
  RunningCommand_Kind,
} from '../../../proto/generated/render.js';
import { type ConfigError, concerns } from '../config/config-errors.js';
import type { Reason, Warning } from '../core/reasons.js';
import { serviceWarning } from '../pass/activate/refusals.js';
import type { Agenda } from '../schedule/agenda.js';
import { CUT_OFF_TWICE, waitsForChange } from '../schedule/owed-reload.js';
import type { ReloadGroup } from '../schedule/reload-group.js';
import { encodeStatus } from '../status/encode.js';
import type { Target } from '../target/target.js';
import { encodeCommand, encodeService } from './records.js';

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
  const reason = reasonOf(target, around);
  const warnings = warningsOf(target, around);
  const { dest } = resource;
  const settled = target.phase === 'UpToDate' && target.unsettledFrom === undefined;
  const matched = target.phase === 'UpToDate' || target.phase === 'Pending' ? target.matchedRevision : 0;
  const rendered = target.appliedRevision || (state.applied?.revision ?? 0);
  // Nothing that it reads has changed since its render, so the file matches the newest revision.
  const appliedRevision = settled ? around.revision : Math.max(rendered, matched);
  return {
    name: resource.name,
    src: resource.src,
    dest: resource.dest,
    wantedRevision: around.revision,
    check: state.check && encodeCommand(state.check),
    reload: state.lastReload && encodeCommand(state.lastReload),
    renders: target.renders,
    swaps: target.swaps,
    drifts: target.drifts,
    reloads: target.reloads,
    failedReloads: target.failedReloads,
    swappedAt: target.swappedAtMs,
    failures: target.failedPasses,
    succeededAt: target.succeededAtMs,
    renderMs: target.renderMs,
    configError: around.configErrors.find((error) => concerns(error, resource))?.message ?? '',
    subtrees: [...resource.subtrees],
    service: state.service && encodeService(state.service),
    sensitive: around.sensitive,
    status: encodeStatus({ reason, warnings, appliedRevision, retryAt: retryAt(target, around) }, dest),
    running: runningCommand(target, around.clock),
    reloadDue: state.reload === 'pending',
    lines: target.lines,
    cause: target.reason !== undefined && target.waitsFor === undefined ? target.history.blamed : undefined,
  };
}

/** Why a file has failed, or is blocked or paused; undefined if it is none of these. */
export function problemOf(target: Target): Reason | undefined {
  if (target.waitsFor === undefined) return target.reason ?? reloadFailure(target);
  // After a restart, the saved failure applies until the first attempt has ended.
  return target.tried ? undefined : reloadFailure(target);
}

function reasonOf(target: Target, around: Around): Reason | undefined {
  const isPending =
    target.waitsFor !== undefined ||
    target.unsettledFrom !== undefined ||
    target.command !== undefined ||
    target.state.reload === 'pending';
  return problemOf(target) ?? (isPending ? waitingOf(target, around) : undefined);
}

function waitingOf(target: Target, { group, agenda }: Around): Reason {
  if (target.waitsFor !== undefined && target.waitsFor.code !== 'Applying') return target.waitsFor;
  if (agenda.isDebouncing(group.atomic ? group : target)) return { code: 'Debouncing' };
  const isPutOff = target.state.reload === 'pending' && agenda.inMs(group) !== undefined;
  return isPutOff ? group.pacing.reason : { code: 'Applying' };
}

/** Why the file in place isn't loaded, if that has been tried. This is known across restarts. */
function reloadFailure(target: Target): Reason | undefined {
  const { reload, lastReload, swap, cutOff } = target.state;
  if (waitsForChange(target)) return target.command === undefined ? CUT_OFF_TWICE : undefined;
  if (reload !== 'pending' || lastReload?.ok !== false || swap !== undefined) return undefined;
  const { exit, command, detail, output } = lastReload;
  // A reload that was interrupted once is simply repeated.
  if (cutOff !== undefined && exit?.type !== 'exited') return undefined;
  return exit === undefined
    ? { code: 'ServiceFailed', service: command, detail, output }
    : { code: 'ReloadFailed', exit, output, rolledBack: false };
}

function warningsOf(target: Target, { group, syncOnly }: Around): Warning[] {
  return [
    ...target.warnings,
    // Only for files that wait for the reload.
    target.state.reload === 'pending' ? group.pacing.warning : undefined,
    checkWarning(target, syncOnly),
    serviceWarning(target),
  ].filter((warning) => warning !== undefined);
}

/** Says that a file is written without the check that its resource asks for. */
export function checkWarning(
  { resource: { checkCmd, verifyCmd }, state: { check } }: Target,
  syncOnly: boolean,
): Warning | undefined {
  if (syncOnly && (checkCmd ?? verifyCmd) !== undefined) return { code: 'CheckSkipped' };
  const skipped = checkCmd === undefined ? undefined : check?.skipped;
  return skipped && { code: 'CheckSkipped', program: skipped.program };
}

function retryAt(target: Target, { group, agenda, clock }: Around): number | undefined {
  const inMs = agenda.inMs(target) ?? (target.state.reload === 'pending' ? agenda.inMs(group) : undefined);
  return inMs === undefined ? undefined : clock.wallMs() + inMs;
}

function runningCommand({ command, resource }: Target, clock: Clock): RunningCommand | undefined {
  if (command === undefined) return undefined;
  const { CHECK, VERIFY, RELOAD, SERVICE } = RunningCommand_Kind;
  const kinds = { check: CHECK, verify: VERIFY, reload: resource.service === undefined ? RELOAD : SERVICE };
  return { kind: kinds[command.kind], durationMs: clock.monotonicMs() - command.sinceMs };
}
