// Selects and names the problems of the hosts. Their explanations and next steps come from the daemons.

import {
  buildReport,
  type Cause,
  groupByCause,
  isStaleList,
  type Occurrence,
  occurrencesOf,
  type ReportedStatus,
} from '../../fleet/index.js';
import { plural } from '../../lib/text/index.js';
import { isInvalidList, warningLabel } from '../../proto/index.js';
import type { HostView } from './host.js';
import { baseName, shortPath } from './text.js';

/** The causes of all that has failed, is blocked, is paused or has an invalid list, the most severe first. */
export function findProblems(views: readonly HostView[]): readonly Cause[] {
  const all = occurrencesIn(views.filter(({ host }) => host.presence !== 'stopped'));
  return groupByCause(
    all.filter(({ state, reason }) => (state === 'warning' ? isInvalidList(reason) : state !== 'pending')),
  );
}

/** The warnings, and what is pending but can be released by an operator. */
export function findNotices(views: readonly HostView[]): readonly Cause[] {
  const all = occurrencesIn(views.filter(({ isRunning }) => isRunning));
  return groupByCause(
    all.filter(({ state, reason }) =>
      state === 'warning' ? !isInvalidList(reason) : state === 'pending' && reason.steps?.length,
    ),
  );
}

/**
 * Why one file isn't up to date, with the steps for that file alone. A report lists only the first such files, so the
 * host's `status` is used if the page has it.
 */
export function problemOfFile(view: HostView, dest: string, status?: ReportedStatus): Cause | undefined {
  const { details } = status
    ? buildReport({ ...status, resources: status.resources.filter((file) => file.dest === dest) })
    : view;
  const all = occurrencesOf(view.host.name, details);
  return groupByCause(all.filter((one) => one.dest === dest && one.state !== 'warning'))[0];
}

function occurrencesIn(views: readonly HostView[]): readonly Occurrence[] {
  return views.flatMap(({ host, details }) => occurrencesOf(host.name, details));
}

/** The occurrences of a cause, and those of its consequences. */
export function allOccurrences({ occurrences, consequences }: Cause): readonly Occurrence[] {
  return [...occurrences, ...consequences.flatMap(allOccurrences)];
}

export function hostsOf({ occurrences }: Cause): readonly string[] {
  return [...new Set(occurrences.map(({ host }) => host))];
}

/** The paths of the files and the names of the hooks; none for a problem of the host itself. */
export function destsOf({ occurrences }: Cause): readonly string[] {
  return [...new Set(occurrences.flatMap(({ dest }) => dest || []))];
}

export function isFile(dest: string): boolean {
  return dest.startsWith('/');
}

/** Such as "2 files and 1 hook". */
export function countDests(dests: readonly string[]): string {
  const files = dests.filter(isFile).length;
  const hooks = dests.length - files;
  return [files && plural(files, 'file'), hooks && plural(hooks, 'hook')].filter(Boolean).join(' and ');
}

export interface Title {
  /** Such as "/etc/motd", "Hook purge#1" or "3 files". */
  readonly subject: string;
  /** Such as "failed" or "are paused". */
  readonly predicate: string;
}

/** Says how many files and hooks are in the state of a cause. */
export function countingTitle(cause: Cause): Title {
  const [{ state, reason }] = cause.occurrences;
  const dests = destsOf(cause);
  if (dests.length > 0) return { subject: countDests(dests), predicate: predicateOf(cause, dests.length) };
  if (isStaleList(reason)) return { subject: 'A list', predicate: 'is stale' };
  return state === 'warning'
    ? { subject: 'confetd', predicate: 'has a warning' }
    : { subject: 'The configuration or the backend', predicate: 'has an error' };
}

/** Like {@link countingTitle}, but names a single hook or file, even if each host has that file in another directory. */
export function namingTitle(cause: Cause): Title {
  const [{ dest }] = cause.occurrences;
  const dests = destsOf(cause);
  const predicate = predicateOf(cause, 1);
  if (dests.length === 1) return { subject: isFile(dest) ? shortPath(dest) : `Hook ${dest}`, predicate };
  const isOneFile =
    new Set(dests.map(baseName)).size === 1 && hostsOf(cause).length === cause.occurrences.length;
  return isOneFile ? { subject: baseName(dest), predicate } : countingTitle(cause);
}

function predicateOf({ occurrences: [{ state, reason }] }: Cause, count: number): string {
  if (state === 'warning') return `${count === 1 ? 'has' : 'have'} a ${warningLabel(reason)}`;
  return state === 'failed' ? state : `${count === 1 ? 'is' : 'are'} ${state}`;
}
