import { allOccurrences, type Cause, isOfHost, isUnconfirmed } from '../../fleet/index.ts';
import { describeHidden, type HostView, isOffline } from './host.ts';
import { countingTitle, type Findings, hostsOf, titleText } from './problems.ts';

/**
 * Summarizes all hosts in a few words: a single problem is described, and several are counted. `isRollingOut` is true
 * while a host holds a rollout slot, which is known before its summary says so.
 */
export function headline(
  views: readonly HostView[],
  { problems, warnings }: Findings,
  isRollingOut = false,
): string {
  const running = views.filter(({ isRunning }) => isRunning);
  const offline = namesOf(views.filter(isOffline));
  const unlisted = namesOf(running.filter(({ omitted }) => omitted !== undefined));
  const affected = [
    ...problems
      .flatMap(allOccurrences)
      .filter(isOfHost)
      .map(({ host }) => host),
    ...offline,
    ...unlisted,
  ];
  if (unlisted.length > 0) return `Problems on ${describeHosts(affected)}`;
  const count = problemCount(views, problems);
  if (count > 1) return `${count} problems${affected.length > 0 ? ` on ${describeHosts(affected)}` : ''}`;
  if (problems[0] !== undefined) {
    const title = titleText(countingTitle(problems[0]));
    if (!isOfHost(problems[0].occurrences[0])) return title;
    return `${title} on ${describeHosts(hostsOf(problems[0]))}`;
  }
  if (offline.length > 0)
    return offline.length === 1 ? `Host ${offline[0]} is offline` : `${offline.length} hosts are offline`;
  return running.length === 0 && views.length > 0
    ? 'All hosts are stopped'
    : describeHealthy(running, warnings, isRollingOut);
}

/** All offline hosts share one card, and so count as one problem. */
export function problemCount(views: readonly HostView[], problems: readonly Cause[]): number {
  return problems.length + (views.some(isOffline) ? 1 : 0);
}

/** Notes, past events and pending changes have no severity, and don't count. */
export function warningCount(warnings: readonly Cause[]): number {
  return warnings.filter((cause) => allOccurrences(cause).some(({ reason }) => reason.severity)).length;
}

function describeHealthy(
  running: readonly HostView[],
  warnings: readonly Cause[],
  isRollingOut: boolean,
): string {
  const files = running.reduce((sum, { host }) => sum + (host.summary?.files ?? 0), 0);
  const hasHooks = running.some(({ host }) => (host.summary?.hooks ?? 0) > 0);
  const hosts = describeHosts(namesOf(running));
  const hasHidden = running.some((view) => describeHidden(view) !== '');
  if (files === 0 && hasHidden) return `The state of ${hosts} is hidden from you`;
  if (files === 0 && !hasHooks) return 'No files yet';
  if (files === 0)
    return describeWarnings(running, warnings) === '' ? 'No hook has failed' : 'There are warnings';
  if (isRollingOut || running.some(({ isBehind }) => isBehind))
    return `A change is being applied on ${hosts}`;
  const which = hasHidden ? ' that you may see' : '';
  const subject = files === 1 ? `The file${which} is` : `All ${files.toLocaleString('en')} files${which} are`;
  return `${subject} up to date on ${hosts}${describeWarnings(running, warnings)}`;
}

/** Qualifies "up to date"; '' if there is no warning. */
function describeWarnings(views: readonly HostView[], warnings: readonly Cause[]): string {
  if (warnings.flatMap(allOccurrences).some(({ reason }) => isUnconfirmed(reason)))
    return ', but a service is stopped or unverified';
  const hasWarnings =
    warningCount(warnings) > 0 || views.some(({ host }) => (host.summary?.warnings ?? 0) > 0);
  return hasWarnings ? ', with warnings' : '';
}

function namesOf(views: readonly HostView[]): readonly string[] {
  return views.map(({ host }) => host.name);
}

function describeHosts(names: readonly string[]): string {
  const { size } = new Set(names);
  return size === 1 ? (names[0] ?? '') : `${size} hosts`;
}
