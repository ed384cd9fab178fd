// Groups the problems of many files, hooks and hosts, so that confetctl and the web page tell each cause once.

import { groupBy, groupsOf } from '../../lib/index.js';
import { truncatedList, withoutVolatile } from '../../lib/text/index.js';
import { isForOwnHost, isHalt, type Step, warningLabel } from '../../proto/index.js';
import { type HostDetails, NO_DETAILS, type ReportedFile } from './details.js';
import { patternFor } from './host-pattern.js';
import type { ReportedReason } from './reason.js';

const SEVERITIES = ['failed', 'blocked', 'paused', 'warning', 'pending'] as const;

/** One problem or warning of one file, hook or host. That of a reported file also has the file's other fields. */
export interface Occurrence extends Partial<Omit<ReportedFile, 'name' | 'state' | 'reason'>> {
  /** '' if the daemon was asked directly, so that commands reach it without `--hosts`. */
  readonly host: string;
  /** The path of a file, or the name of a hook; '' for the host itself, as with an error in conf.d or a lost source. */
  readonly dest: string;
  /** The name of a file's resource. */
  readonly name?: string | undefined;
  readonly state: (typeof SEVERITIES)[number];
  readonly reason: Omit<ReportedReason, 'steps'> & { readonly steps?: readonly Step[] | undefined };
}

/** Occurrences that have the same explanation. The first one speaks for all. */
export interface Cause<One extends Occurrence = Occurrence> {
  readonly occurrences: readonly [One, ...One[]];
  /** The steps of all occurrences, each once. A command for a daemon has the `hosts` that need it. */
  readonly steps: readonly Step[];
  /** What is only held back by this cause, such as the other hosts of a rollout. These end when the cause ends. */
  readonly consequences: readonly Cause<One>[];
}

/** Lists all that a host's details have to say. */
export function occurrencesOf(host: string, details: HostDetails = NO_DETAILS): readonly Occurrence[] {
  const { errors, staleLists = [], files, hooks, warnings, skipped } = details;
  const ofHost = (state: Occurrence['state'], message: string): Occurrence => ({
    host,
    dest: '',
    state,
    reason: { code: '', message },
  });
  // A `for_each` has no file to warn about, and the details have only the first warnings.
  const [skippedKey] = warnings.some(({ reason }) => reason.code === 'KeysSkipped') ? [] : skipped;
  return [
    ...errors.map((message) => ofHost('failed', message)),
    ...staleLists.map((reason): Occurrence => ({ host, dest: '', state: 'failed', reason })),
    ...files.map((file) => ({ ...file, host })),
    ...hooks.map(({ name, ...hook }) => ({ ...hook, host, dest: name })),
    ...warnings.map((warning): Occurrence => ({ ...warning, host, state: 'warning' })),
    ...(skippedKey === undefined
      ? []
      : [ofHost('warning', `keys are skipped, such as ${JSON.stringify(skippedKey)}`)]),
  ];
}

/** Whether a problem belongs to a followed prefix, which is the reason's `item`, and not to the hosts that report it. */
export function isStaleList({ code }: Pick<ReportedReason, 'code'>): boolean {
  return code === 'ListSyncFailing' || code === 'ListSyncGone';
}

/** Returns the causes, the most severe first. Every occurrence is in exactly one of them, or in one of their consequences. */
export function groupByCause<One extends Occurrence>(occurrences: readonly One[]): readonly Cause<One>[] {
  const sorted = occurrences.toSorted((a, b) => SEVERITIES.indexOf(a.state) - SEVERITIES.indexOf(b.state));
  const rootOf = rootFinder(sorted);
  return groupsOf(sorted, (one) => fingerprint(rootOf(one))).flatMap((all) =>
    alike(all.filter((one) => rootOf(one) === one)).map((cause) => ({
      ...cause,
      consequences: alike(all.filter((one) => rootOf(one) !== one)),
    })),
  );
}

const MAX_NAMED_FILES = 3;
const MAX_NAMED_HOSTS = 10;

/** Says what is affected, such as `/etc/nginx/nginx.conf failed on lb1, lb2` or `hook purge#1 is blocked on lb1`. */
export function headingOf({ occurrences }: Cause): string {
  const [{ state, dest, host, reason }] = occurrences;
  if (isStaleList(reason)) return 'a list is stale';
  if (dest === '' && isHalt(reason)) return `the rollout ${reason.rollout} is halted`;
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
function rootFinder<One extends Occurrence>(all: readonly One[]): (one: One) => One {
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

function undoneKeys({ reason }: Occurrence): readonly string[] {
  return reason.steps?.find(({ command }) => command === 'rollback')?.operands ?? [];
}

/** The confdir at the start of an error's position, such as `/etc/confetd` in `/etc/confetd/templates/a.hbs:1:2`. */
const CONFDIR = /^\/\S*(?=\/(?:conf\.d|templates)\/)/;

/** Leaves out what differs between hosts and files that have the same problem: paths, the item, times and process IDs. */
function fingerprint({ dest, state, reason: { code, message, by, item = '', rollout } }: Occurrence): string {
  // Each host counts the age of a list by itself.
  if (isStaleList({ code })) return JSON.stringify([item]);
  if (dest === '' && isHalt({ code })) return JSON.stringify([code, rollout]);
  // A hook of the cluster is pending on every host, and each names the part of the wait that it knows.
  if (state === 'pending' && dest !== '' && !dest.startsWith('/')) return JSON.stringify([dest, code]);
  const path = by || dest;
  const directory = path.slice(0, path.lastIndexOf('/') + 1);
  const text = withoutVolatile(
    message.replaceAll(dest, '').replace(CONFDIR, '').replaceAll(item, '').replaceAll(directory, ''),
  );
  return JSON.stringify([state, dest === '', code, text]);
}

function alike<One extends Occurrence>(all: readonly One[]): readonly Cause<One>[] {
  return groupsOf(all, fingerprint).map((occurrences) => ({
    occurrences,
    steps: mergeSteps(occurrences),
    consequences: [],
  }));
}

/** Each occurrence has its safest step first, so all first steps come before all second ones. */
function mergeSteps(occurrences: readonly Occurrence[]): readonly Step[] {
  const all = occurrences
    .flatMap(({ host, reason }) => (reason.steps ?? []).map((step, rank) => ({ host, step, rank })))
    .sort((a, b) => a.rank - b.rank);
  return groupsOf(all, ({ step }) => JSON.stringify(step)).map((same) => {
    const [{ step, host }] = same;
    return isForOwnHost(step) && host !== ''
      ? { ...step, hosts: patternFor(same.map((one) => one.host)) }
      : step;
  });
}
