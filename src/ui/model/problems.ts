// Selects and names the problems of the hosts. Their explanations and next steps come from the daemons.

import {
  allOccurrences,
  type Cause,
  groupByCause,
  type HostProblem,
  problemsOfDaemon,
} from '../../fleet/index.ts';
import { fails } from '../../grading/index.ts';
import { plural } from '../../lib/text/index.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { warningLabel } from '../../proto/index.ts';
import { type HostView, isCritical } from './host.ts';
import { baseName, capitalize, shortPath } from './text.ts';

/** What gets a card. The most severe causes come first. */
export interface Findings {
  /** All that fails `status`, and what is paused. */
  readonly problems: readonly Cause[];
  /** The other warnings, and what is pending but can be released by an operator. */
  readonly warnings: readonly Cause[];
}

/** `all` is the joined list of problems. Only a running host, or a member, has warnings. */
export function findingsOf(all: readonly HostProblem[], views: readonly HostView[]): Findings {
  const silent = new Set(views.flatMap(({ host, isRunning }) => (isRunning ? [] : host.name)));
  const warnings = all.filter(
    (one) =>
      !isProblem(one) &&
      (one.scope || !silent.has(one.host)) &&
      (one.state === 'warning' || one.reason.steps?.length),
  );
  return {
    problems: groupByCause(all.filter(isProblem)).toSorted(
      (a, b) => Number(hasCritical(b)) - Number(hasCritical(a)),
    ),
    warnings: groupByCause(warnings),
  };
}

function isProblem(one: HostProblem): boolean {
  return fails(one, 'status') || one.state === 'paused';
}

export function hasCritical(cause: Cause): boolean {
  return allOccurrences(cause).some(isCritical);
}

/**
 * Why one file isn't up to date, with the steps for that file alone. A report lists only the first such files, so the
 * host's `status` is used if the page has it.
 */
export function problemOfFile(
  view: HostView,
  dest: string,
  status?: RenderStatusResponse,
): Cause | undefined {
  const all = status ? problemsOfDaemon(status, view.host.name) : view.problems;
  return groupByCause(all.filter((one) => one.dest === dest && one.state !== 'warning'))[0];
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
  /** Such as "failed" or "are paused"; '' if the subject is a whole clause. */
  readonly predicate: string;
}

/** Says how many files and hooks are in the state of a cause. */
export function countingTitle(cause: Cause): Title {
  const [{ state, reason }] = cause.occurrences;
  const dests = destsOf(cause);
  if (dests.length > 0) return { subject: countDests(dests), predicate: predicateOf(cause, dests.length) };
  if (reason.summary) return { subject: capitalize(reason.summary), predicate: '' };
  return state === 'warning'
    ? { subject: 'confetd', predicate: predicateOf(cause, 1) }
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

export function titleText({ subject, predicate }: Title): string {
  return `${subject} ${predicate}`.trimEnd();
}

function predicateOf({ occurrences: [first] }: Cause, count: number): string {
  const { state, reason } = first;
  if (state === 'warning')
    return `${count === 1 ? 'has' : 'have'} a ${isProblem(first) ? 'problem' : warningLabel(reason)}`;
  return state === 'failed' ? state : `${count === 1 ? 'is' : 'are'} ${state}`;
}
