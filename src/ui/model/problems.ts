import {
  type ChangeSummary,
  type FleetProblem,
  groupProblems,
  hostState,
  isUnconfirmed,
  type ReportedReason,
} from '../../fleet/index.js';
import { withoutVolatile } from '../../lib/text/index.js';
import type { Badge } from './badges.js';
import { copiesOf } from './grid.js';
import { fileBadge, type HostView } from './host.js';
import { findFile } from './paths.js';
import { capitalize, formatList } from './text.js';

/** One error, which may affect several files on several hosts. */
export interface Problem {
  readonly badge: Badge;
  /** The paths of the affected files; empty for an error in the configuration, the backend or a hook. */
  readonly dests: readonly string[];
  readonly hosts: readonly string[];
  readonly reason: ReportedReason;
  readonly cause: ChangeSummary | undefined;
  /** Other hosts that have the same files and have applied the change. */
  readonly updatedHosts: readonly string[];
  /** Other hosts that keep the previous version of the same files. */
  readonly blockedHosts: readonly string[];
  /** Whether the state of these files is known on all running hosts. */
  readonly isComplete: boolean;
}

/** Groups the errors of all hosts into problems. Failures come first, then the problems that affect most hosts. */
export function findProblems(views: readonly HostView[]): readonly Problem[] {
  const groups = new Map<string, FleetProblem[]>();
  for (const reported of groupProblems(views.filter(({ host }) => host.presence !== 'stopped'))) {
    // Checks of several files often fail for the same reason, and only the output names the file.
    const { dest, state, reason } = reported;
    if (state === 'pending') continue;
    const groupKey = JSON.stringify([
      dest === undefined,
      reason.code,
      withoutVolatile(dest === undefined ? reason.message : reason.message.replaceAll(dest, '')),
    ]);
    const group = groups.get(groupKey) ?? [];
    group.push(reported);
    groups.set(groupKey, group);
  }
  return [...groups.values()]
    .map((group) => toProblem(group, views))
    .sort(
      (a, b) =>
        Number(b.badge === 'failed') - Number(a.badge === 'failed') || b.hosts.length - a.hosts.length,
    );
}

function isStoppedByRollout({ code }: ReportedReason): boolean {
  return code === 'RolloutHalted' || code === 'RolloutPaused';
}

/**
 * Omits a problem of files that a rollout blocks if the failure that halted the rollout is in the list too. The advice
 * for that failure already names the hosts that keep their previous files.
 */
export function withoutHaltedRollouts(problems: readonly Problem[]): readonly Problem[] {
  return problems.filter(
    ({ reason, dests }) =>
      !isStoppedByRollout(reason) ||
      !problems.some(
        (other) => other.badge === 'failed' && dests.every((dest) => other.dests.includes(dest)),
      ),
  );
}

function toProblem(group: readonly FleetProblem[], views: readonly HostView[]): Problem {
  const [first] = group as readonly [FleetProblem, ...FleetProblem[]];
  const dests = group.flatMap(({ dest }) => dest ?? []);
  const hosts = [...new Set(group.flatMap((reported) => reported.hosts))];
  const paths = copiesOf(dests, views);
  const affected = new Set(hosts);
  const cause = group.find((reported) => reported.cause !== undefined)?.cause;
  const others = views.flatMap((view) => {
    if (!view.isRunning || affected.has(view.host.name)) return [];
    const badges = [...paths].flatMap((path) =>
      findFile(view.files, [path]) === undefined ? [] : fileBadge(view, path),
    );
    return badges.length === 0
      ? []
      : { name: view.host.name, revision: view.host.summary?.revision ?? 0, badges };
  });
  const updatedHosts = others
    .filter(
      ({ revision, badges }) =>
        revision >= (cause?.revision ?? 0) && badges.every((badge) => badge === 'up_to_date'),
    )
    .map(({ name }) => name);
  const blockedHosts = others
    .filter(({ badges }) => badges.includes('blocked') || badges.includes('paused'))
    .map(({ name }) => name);
  const isComplete = others.every(({ badges }) => !badges.includes('unknown'));
  return {
    badge: first.state,
    dests,
    hosts,
    reason: first.reason,
    cause,
    updatedHosts,
    blockedHosts,
    isComplete,
  };
}

/** Suggests a next step, based on the hosts' reports. */
export function problemAdvice(problem: Problem): string {
  const { badge, dests, hosts, updatedHosts, blockedHosts, reason, isComplete } = problem;
  const hostList = formatList(hosts);
  if (reason.code === 'HookFailed')
    return `Its changes are kept. Correct its command on ${hostList}, or skip the changes that it fails on.`;
  if (dests.length === 0 && badge === 'blocked')
    return `The hook's changes are held back. Run confetctl render status on ${hostList} to see how to resume it.`;
  if (dests.length === 0)
    return `Correct the configuration on ${hostList}. Until then, the last valid version stays in use.`;
  if (reason.code === 'Modified')
    return 'confetd does not overwrite manual edits of this file. To keep the edit, change the keys or the template.';
  if (isStoppedByRollout(reason))
    return `${hostList} ${hosts.length === 1 ? 'keeps' : 'keep'} the previous file. Undo or correct the change, or resume the rollout.`;
  if (badge !== 'failed') return `Run confetctl render status on ${hostList} to see how to release the file.`;
  const checkHosts = `check what is different on ${hostList}`;
  if (updatedHosts.length > 0 && blockedHosts.length > 0)
    return `${formatList(updatedHosts)} ${updatedHosts.length === 1 ? 'has' : 'have'} the new file; ${formatList([...hosts, ...blockedHosts])} have the previous one. ${capitalize(checkHosts)}, or undo the change.`;
  const retryNote =
    reason.code === 'CheckFailed' ? 'The file on disk is unchanged, and confetd retries every minute. ' : '';
  if (updatedHosts.length > 0)
    return `${retryNote}${updatedHosts.length} other ${updatedHosts.length === 1 ? 'host has' : 'hosts have'} applied this change, so ${checkHosts}.`;
  if (isComplete && blockedHosts.length > 0)
    return 'No host has the new file. Fix the error in the output, or undo the change.';
  if (isComplete && hosts.length > 1)
    return `${retryNote}No host has applied this change, so fix it or undo it.`;
  return `${retryNote}Fix the error in the output, or undo the change.`;
}

/**
 * Summarizes all hosts in one sentence. `isRollingOut` is true while a host holds a rollout slot, which is known
 * before its summary says so.
 */
export function summarizeFleet(
  views: readonly HostView[],
  problems: readonly Problem[],
  isRollingOut = false,
): string {
  const offline = views.filter(({ host }) => host.presence === 'offline').map(({ host }) => host.name);
  const running = views.filter(({ isRunning }) => isRunning);
  const shown = withoutHaltedRollouts(problems);
  const parts: string[] = [];
  for (const badgeKind of ['failed', 'blocked', 'paused'] as const) {
    const matching = shown.filter(({ badge }) => badge === badgeKind);
    const files = new Set(matching.flatMap(({ dests }) => dests)).size;
    if (files === 0) continue;
    const noun = parts.length > 0 ? '' : files === 1 ? 'file ' : 'files ';
    const rolloutNote = badgeKind === 'failed' ? describeHalt(problems, files) : '';
    parts.push(
      `${files} ${noun}${statePredicate(badgeKind, files)} on ${describeHosts(matching)}${rolloutNote}`,
    );
  }
  const hooks = problems.filter(({ reason }) => reason.code === 'HookFailed');
  if (hooks.length > 0) parts.push(`a hook fails on ${describeHosts(hooks)}`);
  const blockedHooks = problems.filter(({ dests, badge }) => dests.length === 0 && badge === 'blocked');
  if (blockedHooks.length > 0) parts.push(`a hook is blocked on ${describeHosts(blockedHooks)}`);
  const configErrors = problems.filter(
    (problem) => problem.dests.length === 0 && ![...hooks, ...blockedHooks].includes(problem),
  );
  if (configErrors.length > 0) parts.push(`the configuration has an error on ${describeHosts(configErrors)}`);
  const { length: unread } = running.filter(
    ({ host, details }) => details === undefined && !['up_to_date', 'pending'].includes(hostState(host)),
  );
  if (unread > 0)
    parts.push(
      `${unread} ${parts.length > 0 ? 'more ' : ''}${unread === 1 ? 'host has' : 'hosts have'} a problem`,
    );
  if (offline.length > 0)
    parts.push(
      offline.length === 1 ? `host ${offline[0]} is offline` : `${offline.length} hosts are offline`,
    );
  if (parts.length > 0) return capitalize(parts.join(', '));
  if (running.length === 0 && views.length > 0) return 'All hosts are stopped';
  const files = running.reduce((sum, { host }) => sum + (host.summary?.files ?? 0), 0);
  const hasHooks = running.some(({ host }) => (host.summary?.hooks ?? 0) > 0);
  if (files === 0) return hasHooks ? 'No hook has failed' : 'No files yet';
  const hostList = running.length === 1 ? (running[0]?.host.name ?? '') : `${running.length} hosts`;
  const count = files === 1 ? 'The file is' : `All ${files.toLocaleString('en')} files are`;
  return isRollingOut || running.some(({ isBehind }) => isBehind)
    ? `A change is being applied on ${hostList}`
    : `${count} up to date on ${hostList}${describeWarnings(running)}`;
}

/** Qualifies "up to date"; '' if there is no warning. */
function describeWarnings(views: readonly HostView[]): string {
  if (views.some(({ details }) => details?.warnings.some(({ reason }) => isUnconfirmed(reason))))
    return ', but a service is stopped or unverified';
  return views.some(({ host }) => (host.summary?.warnings ?? 0) > 0) ? ', with warnings' : '';
}

/** A warning that one or more hosts have. */
export interface FleetWarning {
  /** Undefined if the reports don't say which file has it. */
  readonly dest: string | undefined;
  readonly message: string;
  readonly hosts: readonly string[];
}

/** Groups the warnings of the running hosts. */
export function findWarnings(views: readonly HostView[]): readonly FleetWarning[] {
  const warnings = new Map<string, FleetWarning & { readonly hosts: string[] }>();
  for (const { host, isRunning, details } of views) {
    if (!isRunning || details === undefined) continue;
    const { warnings: ofFiles, skipped } = details;
    const own: Omit<FleetWarning, 'hosts'>[] = ofFiles.map(({ dest, reason }) => ({
      dest,
      message: reason.message,
    }));
    // A `for_each` has no file to warn about, and the details have only the first warnings.
    if (skipped.length > 0 && !ofFiles.some(({ reason }) => reason.code === 'KeysSkipped'))
      own.push({ dest: undefined, message: `keys are skipped, such as ${JSON.stringify(skipped[0])}` });
    for (const { dest, message } of own) {
      const key = JSON.stringify([dest, withoutVolatile(message)]);
      const warning = warnings.get(key) ?? { dest, message, hosts: [] };
      warning.hosts.push(host.name);
      warnings.set(key, warning);
    }
  }
  return [...warnings.values()];
}

/** Says how many of the failed files have stopped a rollout; '' if none has. */
function describeHalt(problems: readonly Problem[], failedFiles: number): string {
  const shown = withoutHaltedRollouts(problems);
  const { size } = new Set(problems.flatMap((problem) => (shown.includes(problem) ? [] : problem.dests)));
  if (size === 0) return '';
  return size === failedFiles ? ' and stopped the rollout' : `, and ${size} of them stopped the rollout`;
}

/** Returns the predicate of a sentence about `files` files in this state, such as "are blocked". */
export function statePredicate(badge: Badge, files: number): string {
  return badge === 'failed' ? badge : `${files === 1 ? 'is' : 'are'} ${badge}`;
}

function describeHosts(problems: readonly Problem[]): string {
  const hosts = new Set(problems.flatMap((problem) => problem.hosts));
  return hosts.size === 1 ? [...hosts].join() : `${hosts.size} hosts`;
}
