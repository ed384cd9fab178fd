import { type Cause, hostState, isStaleList, isUnconfirmed } from '../../fleet/index.js';
import type { HostView } from './host.js';
import { allOccurrences, countingTitle, hostsOf } from './problems.js';

/**
 * Summarizes all hosts in a few words: a single problem is described, and several are counted. `isRollingOut` is true
 * while a host holds a rollout slot, which is known before its summary says so.
 */
export function headline(
  views: readonly HostView[],
  problems: readonly Cause[],
  isRollingOut = false,
): string {
  const running = views.filter(({ isRunning }) => isRunning);
  const offline = namesOf(views.filter(({ host }) => host.presence === 'offline'));
  const unlisted = namesOf(running.filter(hasUnlistedProblems));
  const affected = [...problems.flatMap(allOccurrences).map(({ host }) => host), ...offline, ...unlisted];
  if (unlisted.length > 0) return `Problems on ${describeHosts(affected)}`;
  const count = problemCount(views, problems);
  if (count > 1) return `${count} problems on ${describeHosts(affected)}`;
  if (problems[0] !== undefined) {
    const { subject, predicate } = countingTitle(problems[0]);
    if (isStaleList(problems[0].occurrences[0].reason)) return `${subject} ${predicate}`;
    return `${subject} ${predicate} on ${describeHosts(hostsOf(problems[0]))}`;
  }
  if (offline.length > 0)
    return offline.length === 1 ? `Host ${offline[0]} is offline` : `${offline.length} hosts are offline`;
  return running.length === 0 && views.length > 0
    ? 'All hosts are stopped'
    : describeHealthy(running, isRollingOut);
}

/** All offline hosts share one card, and so count as one problem. */
export function problemCount(views: readonly HostView[], problems: readonly Cause[]): number {
  return problems.length + (views.some(({ host }) => host.presence === 'offline') ? 1 : 0);
}

/** A host lists only its first problems, and the page reads only the details of the first hosts. */
function hasUnlistedProblems({ host, details }: HostView): boolean {
  if (details === undefined) return !['up_to_date', 'pending'].includes(hostState(host));
  const { counts, files, hooks, hookCount } = details;
  return (
    counts.failed + counts.blocked + counts.paused > files.length ||
    (hookCount > hooks.length && hooks.at(-1)?.state !== 'pending')
  );
}

function describeHealthy(running: readonly HostView[], isRollingOut: boolean): string {
  const files = running.reduce((sum, { host }) => sum + (host.summary?.files ?? 0), 0);
  const hasHooks = running.some(({ host }) => (host.summary?.hooks ?? 0) > 0);
  if (files === 0) return hasHooks ? 'No hook has failed' : 'No files yet';
  const hosts = describeHosts(namesOf(running));
  if (isRollingOut || running.some(({ isBehind }) => isBehind))
    return `A change is being applied on ${hosts}`;
  const subject = files === 1 ? 'The file is' : `All ${files.toLocaleString('en')} files are`;
  return `${subject} up to date on ${hosts}${describeWarnings(running)}`;
}

/** Qualifies "up to date"; '' if there is no warning. */
function describeWarnings(views: readonly HostView[]): string {
  if (views.some(({ details }) => details?.warnings.some(({ reason }) => isUnconfirmed(reason))))
    return ', but a service is stopped or unverified';
  return views.some(({ host }) => (host.summary?.warnings ?? 0) > 0) ? ', with warnings' : '';
}

function namesOf(views: readonly HostView[]): readonly string[] {
  return views.map(({ host }) => host.name);
}

function describeHosts(names: readonly string[]): string {
  const { size } = new Set(names);
  return size === 1 ? (names[0] ?? '') : `${size} hosts`;
}
