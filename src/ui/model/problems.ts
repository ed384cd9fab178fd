import {
  type ChangeSummary,
  type FleetProblem,
  groupProblems,
  type ReportedReason,
} from '../../fleet/index.js';
import { withoutVolatile } from '../../lib/text/index.js';
import type { Badge } from './badges.js';
import { copiesOf } from './grid.js';
import { type HostView, hasProcessed } from './host.js';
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
}

/** Groups the errors of all hosts into problems. Failures come first, then the problems that affect most hosts. */
export function findProblems(views: readonly HostView[]): readonly Problem[] {
  const groups = new Map<string, FleetProblem[]>();
  for (const reported of groupProblems(views.map(({ host }) => host))) {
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
  const hostsWithFile = views.filter(
    ({ host: { name, isAlive, files } }) =>
      isAlive && !hosts.includes(name) && files.some((file) => paths.has(file)),
  );
  const hostNames = (selected: readonly HostView[]) => selected.map(({ host }) => host.name);
  const hasProblem = ({ badges }: HostView) => [...badges.keys()].some((dest) => paths.has(dest));
  const cause = group.find((reported) => reported.cause !== undefined)?.cause;
  const hasReachedCause = ({ host: { report } }: HostView) =>
    cause === undefined || (report !== undefined && hasProcessed(report, cause.revision));
  const updatedHosts = hostNames(hostsWithFile.filter((view) => !hasProblem(view) && hasReachedCause(view)));
  const blockedHosts = hostNames(
    hostsWithFile.filter(({ badges }) =>
      [...badges].some(([dest, badge]) => paths.has(dest) && (badge === 'blocked' || badge === 'paused')),
    ),
  );
  return { badge: first.state, dests, hosts, reason: first.reason, cause, updatedHosts, blockedHosts };
}

/** Suggests a next step, based on the hosts' reports. */
export function problemAdvice(problem: Problem): string {
  const { badge, dests, hosts, updatedHosts, blockedHosts, reason } = problem;
  const hostList = formatList(hosts);
  if (reason.code === 'HookFailed')
    return `Its changes are kept. Correct its command on ${hostList}, or skip the changes that it fails on.`;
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
  if (blockedHosts.length > 0)
    return 'No host has the new file. Fix the error in the output, or undo the change.';
  if (hosts.length > 1) return `${retryNote}No host has applied this change, so fix it or undo it.`;
  return `${retryNote}Fix the error in the output, or undo the change.`;
}

/**
 * Summarizes all hosts in one sentence. `isRollingOut` is true while a host holds a rollout slot, which is known about
 * a second before its report says so.
 */
export function summarizeFleet(
  views: readonly HostView[],
  problems: readonly Problem[],
  isRollingOut = false,
): string {
  const offline = views.filter(({ host }) => !host.isAlive).map(({ host }) => host.name);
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
  const configErrors = problems.filter((problem) => problem.dests.length === 0 && !hooks.includes(problem));
  if (configErrors.length > 0) parts.push(`the configuration has an error on ${describeHosts(configErrors)}`);
  if (offline.length > 0)
    parts.push(
      offline.length === 1 ? `host ${offline[0]} is offline` : `${offline.length} hosts are offline`,
    );
  if (parts.length > 0) return capitalize(parts.join(', '));
  const files = views.reduce((sum, { host }) => sum + (host.report?.total ?? 0), 0);
  const hasHooks = views.some(({ host }) => (host.report?.hooks?.length ?? 0) > 0);
  if (files === 0) return hasHooks ? 'No hook has failed' : 'No files yet';
  const hostList = views.length === 1 ? (views[0]?.host.name ?? '') : `${views.length} hosts`;
  const count = files === 1 ? 'The file is' : `All ${files.toLocaleString('en')} files are`;
  return isRollingOut || views.some(({ isBehind }) => isBehind)
    ? `A change is being applied on ${hostList}`
    : `${count} up to date on ${hostList}${describeWarnings(views)}`;
}

/** Qualifies "up to date"; '' if there is no warning. */
function describeWarnings(views: readonly HostView[]): string {
  const reports = views.flatMap(({ host }) => host.report ?? []);
  if (reports.some(({ caveats }) => caveats?.some(({ caveat }) => caveat === 'unconfirmed')))
    return ', but a service is stopped or unverified';
  return reports.some(({ warnings, skipped }) => (warnings ?? skipped) !== undefined)
    ? ', with warnings'
    : '';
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
  for (const { name, isAlive, report } of views.map(({ host }) => host)) {
    if (!isAlive || report === undefined) continue;
    const { warnings: ofFiles = [], skipped = [] } = report;
    const own: Omit<FleetWarning, 'hosts'>[] = ofFiles.map(({ dest, reason }) => ({
      dest,
      message: reason.message,
    }));
    // A `for_each` has no file to warn about, and a report has only the first warnings.
    if (skipped.length > 0 && !ofFiles.some(({ reason }) => reason.code === 'KeysSkipped'))
      own.push({ dest: undefined, message: `keys are skipped, such as ${JSON.stringify(skipped[0])}` });
    for (const { dest, message } of own) {
      const key = JSON.stringify([dest, withoutVolatile(message)]);
      const warning = warnings.get(key) ?? { dest, message, hosts: [] };
      warning.hosts.push(name);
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
