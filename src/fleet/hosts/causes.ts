// Groups the problems of many files, hooks and hosts, so that confetctl and the web page tell each cause once.

import { groupBy, groupsOf } from '../../lib/index.ts';
import { truncatedList, withoutVolatile } from '../../lib/text/index.ts';
import { isForOwnHost, type Step, warningLabel } from '../../proto/index.ts';
import type { HostProblem } from './entries.ts';
import { patternFor } from './host-pattern.ts';
import { isHaltedRollout, isStaleList, PROBLEM_STATES } from './problem.ts';

/** Problems that have the same explanation. The first one speaks for all. */
export interface Cause<One extends HostProblem = HostProblem> {
  readonly occurrences: readonly [One, ...One[]];
  /** The steps of all occurrences, each once. A command for a daemon has the `hosts` that need it. */
  readonly steps: readonly Step[];
  /** What is only held back by this cause, such as the other hosts of a rollout. These end when the cause ends. */
  readonly consequences: readonly Cause<One>[];
}

/** Returns the causes, the most severe first. Every occurrence is in exactly one of them, or in one of their consequences. */
export function groupByCause<One extends HostProblem>(occurrences: readonly One[]): readonly Cause<One>[] {
  const sorted = occurrences.toSorted(
    (a, b) => PROBLEM_STATES.indexOf(a.state) - PROBLEM_STATES.indexOf(b.state),
  );
  const rootOf = rootFinder(sorted);
  return groupsOf(sorted, (one) => fingerprint(rootOf(one))).flatMap((all) =>
    alike(all.filter((one) => rootOf(one) === one)).map((cause) => ({
      ...cause,
      consequences: alike(all.filter((one) => rootOf(one) !== one)),
    })),
  );
}

/** The occurrences of a cause, and those of its consequences. */
export function allOccurrences({ occurrences, consequences }: Cause): readonly HostProblem[] {
  return [...occurrences, ...consequences.flatMap(allOccurrences)];
}

const MAX_NAMED_FILES = 3;
const MAX_NAMED_HOSTS = 10;

/** Says what is affected, such as `/etc/nginx/nginx.conf failed on lb1, lb2` or `hook purge#1 is blocked on lb1`. */
export function headingOf({ occurrences }: Cause): string {
  const [first] = occurrences;
  const { state, dest, host, reason } = first;
  if (isStaleList(first)) return 'a list is stale';
  if (isHaltedRollout(first)) return `the rollout ${reason.rollout} is halted`;
  const names = [
    ...new Set(occurrences.map((one) => (one.dest.startsWith('/') ? one.dest : `hook ${one.dest}`))),
  ];
  const hosts = [...new Set(occurrences.map((one) => one.host))];
  const where = host === '' ? '' : ` on ${truncatedList(hosts, MAX_NAMED_HOSTS)}`;
  if (dest === '') return `there is ${state === 'warning' ? 'a warning' : 'an error'}${where}`;
  const [is, has] = names.length === 1 ? ['is', 'has'] : ['are', 'have'];
  const predicate =
    state === 'failed' ? state : state === 'warning' ? `${has} a ${warningLabel(reason)}` : `${is} ${state}`;
  return `${truncatedList(names, MAX_NAMED_FILES)} ${predicate}${where}`;
}

/** A hook can wait for a file, which waits for its group, which waits for a rollout. Reports may also claim a cycle. */
const MAX_DEPTH = 4;

/** Returns a function that follows an occurrence to the problem that holds it back, or else returns the occurrence. */
function rootFinder<One extends HostProblem>(all: readonly One[]): (one: One) => One {
  const problems = all.filter(({ state }) => state !== 'warning' && state !== 'pending');
  const files = new Map(problems.map((one) => [`${one.host}\n${one.dest}`, one]));
  const failures = problems.filter(({ state }) => state === 'failed');
  const failuresByHost = groupBy(failures, ({ host }) => host);
  const parentOf = (one: One): One | undefined => {
    const { by, rollout, host } = one.reason;
    if (by) return files.get(`${one.host}\n${by}`);
    if (!rollout || !host) return undefined;
    // The host that has halted a rollout may have unrelated failures too, and other paths for the same files.
    const keys = undoneKeys(one);
    return failuresByHost
      .get(host)
      ?.find(
        (failure) =>
          failure.dest === one.dest ||
          (one.name !== undefined && failure.name === one.name) ||
          undoneKeys(failure).some((key) => keys.includes(key)),
      );
  };
  const parents = new Map(all.map((one) => [one, parentOf(one)]));
  return (one) => {
    let current = one;
    for (let depth = 0; depth < MAX_DEPTH; depth++) {
      const parent = parents.get(current);
      if (parent === undefined) return current;
      current = parent;
    }
    return one;
  };
}

function undoneKeys({ reason }: HostProblem): readonly string[] {
  return reason.steps?.find(({ command }) => command === 'rollback')?.operands ?? [];
}

/** The confdir at the start of an error's position, such as `/etc/confetd` in `/etc/confetd/templates/a.hbs:1:2`. */
const CONFDIR = /^\/\S*(?=\/(?:conf\.d|templates)\/)/;

const DIRECTORIES = /\/\S*\//g;

/** Leaves out what differs between hosts and files that have the same problem: paths, the item, times and process IDs. */
function fingerprint(problem: HostProblem): string {
  const { dest, state } = problem;
  const { code, message, by, item = '', rollout } = problem.reason;
  // Each host counts the age of a list by itself.
  if (isStaleList(problem)) return JSON.stringify([item]);
  if (isHaltedRollout(problem)) return JSON.stringify([code, rollout]);
  // Each file of a service reports its crash, and one that has failed itself does so as a warning.
  if (code === 'ServiceCrashed')
    return JSON.stringify([code, withoutVolatile(message).replace(DIRECTORIES, '')]);
  // A hook of the cluster is pending on every host, and each names the part of the wait that it knows.
  if (state === 'pending' && dest !== '' && !dest.startsWith('/')) return JSON.stringify([dest, code]);
  const path = by || dest;
  const directory = path.slice(0, path.lastIndexOf('/') + 1);
  const text = withoutVolatile(
    message.replaceAll(dest, '').replace(CONFDIR, '').replaceAll(item, '').replaceAll(directory, ''),
  );
  return JSON.stringify([state, dest === '', code, text]);
}

function alike<One extends HostProblem>(all: readonly One[]): readonly Cause<One>[] {
  return groupsOf(all, fingerprint).map((occurrences) => ({
    occurrences,
    steps: mergeSteps(occurrences),
    consequences: [],
  }));
}

/** Each occurrence has its safest step first, so all first steps come before all second ones. */
function mergeSteps(occurrences: readonly HostProblem[]): readonly Step[] {
  const firstOfHost = new Set(groupsOf(occurrences, ({ host }) => host).map(([first]) => first));
  // The retry of one file starts a crashed service for all of its files.
  const isNeedless = (one: HostProblem, step: Step): boolean =>
    one.reason.code === 'ServiceCrashed' && isForOwnHost(step) && !firstOfHost.has(one);
  const all = occurrences
    .flatMap((one) =>
      (one.reason.steps ?? []).flatMap((step, rank) =>
        isNeedless(one, step) ? [] : { host: one.host, step, rank },
      ),
    )
    .sort((a, b) => a.rank - b.rank);
  return groupsOf(joinRollbacks(all), ({ step }) => JSON.stringify(step)).map((same) => {
    const [{ step, host }] = same;
    return isForOwnHost(step) && host !== ''
      ? { ...step, hosts: patternFor(same.map((one) => one.host)) }
      : step;
  });
}

/** Rollbacks to one revision become one command, because hosts would render the mixture between two of them. */
function joinRollbacks<One extends { readonly step: Step; readonly rank: number }>(
  all: readonly One[],
): readonly One[] {
  return groupsOf(all, (one) =>
    one.step.command === 'rollback'
      ? JSON.stringify([one.rank, one.step.revision, one.step.storeFlags])
      : one,
  ).map((same) => {
    const [first] = same;
    const operands = [...new Set(same.flatMap(({ step }) => step.operands ?? []))].sort();
    if (same.length === 1 || operands.length === first.step.operands?.length) return first;
    const text = `To restore the keys of all these files to revision ${first.step.revision} (--dry-run lists the changes)`;
    return { ...first, step: { ...first.step, text, operands } };
  });
}
