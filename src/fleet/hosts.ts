import { withoutVolatile } from '../lib/text/index.js';
import { STATES, type State } from '../proto/index.js';
import { inSubtrees } from '../render/backends/index.js';
import { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX } from './keys.js';
import { type HostReport, type ProblemFile, parseFiles, parseReport, type ReportedReason } from './report.js';

/** A host that has reported at some time. */
export interface FleetHost {
  readonly name: string;
  /** Whether its confetd runs and reaches the store. */
  readonly isAlive: boolean;
  /** The last report; undefined if this version can't parse it. */
  readonly report: HostReport | undefined;
  /** The paths of the host's files, truncated if there are very many. */
  readonly files: readonly string[];
}

/** Parses the hosts from the keys and values under `/_confetd/`, and sorts them by name. */
export function parseHosts(values: ReadonlyMap<string, string>): readonly FleetHost[] {
  const collator = new Intl.Collator('en', { numeric: true });
  // Many hosts have the same files, so they share one array.
  const fileLists = new Map<string, readonly string[]>();
  const parseFilesCached = (text = ''): readonly string[] => {
    const list = fileLists.get(text) ?? parseFiles(text);
    fileLists.set(text, list);
    return list;
  };
  return [...values]
    .filter(([key]) => key.startsWith(HOSTS_PREFIX))
    .map(([key, value]) => {
      const name = key.slice(HOSTS_PREFIX.length);
      return {
        name,
        isAlive: values.has(ALIVE_PREFIX + name),
        report: parseReport(value),
        files: parseFilesCached(values.get(FILES_PREFIX + name)),
      };
    })
    .sort((a, b) => collator.compare(a.name, b.name));
}

/** A host has the states of its files, or is offline: it no longer reports. */
export type HostState = State | 'offline';

/** Returns the most severe state of a host's files and hooks. An error of its configuration or its source is a failure. */
export function hostState({ isAlive, report }: FleetHost): HostState {
  if (!isAlive || report === undefined) return 'offline';
  const hooks = (report.hooks ?? []).filter(({ state }) => state !== 'up_to_date');
  if (report.errors.length > 0) return 'failed';
  return mostSevere([...report.files, ...hooks]) ?? (report.pending > 0 ? 'pending' : 'up_to_date');
}

function mostSevere(files: readonly { readonly state: State }[]): State | undefined {
  return STATES.find((state) => files.some((file) => file.state === state));
}

/**
 * Returns a host's state with regard to a change.
 * `newest` is the revision of the newest change that affects the host's files. `behind` lists the files and hooks that
 * lack their part of the change, and the errors that concern it.
 */
export function hostProgress(
  { isAlive, report }: FleetHost,
  newest: number,
  behind: readonly { readonly state: State }[],
): HostState {
  if (!isAlive) return 'offline';
  if (report === undefined) return 'pending';
  if (report.revision >= newest) return mostSevere(behind) ?? 'up_to_date';
  // The reported revision stands still while any file is pending, even one that the change doesn't concern.
  const isProcessed = (report.received ?? 0) >= newest && report.waiting.length === report.pending;
  return isProcessed && behind.length === 0 ? 'up_to_date' : 'pending';
}

/** Whether a host other than `local` may read a key, given that `local` doesn't. One with the same files doesn't either. */
export function mayReadElsewhere(hosts: readonly FleetHost[], local: string, key: string): boolean {
  const localFiles = hosts.find(({ name }) => name === local)?.files;
  return hosts.some(({ name, report, files }) => {
    if (name === local) return false;
    if (report === undefined || report.hooks?.some(({ subtrees }) => inSubtrees(subtrees, key))) return true;
    // Equal lists of files are the same array.
    return files !== localFiles && inSubtrees(report.subtrees, key);
  });
}

/** Whether a key, or a directory above it, is among the skipped keys of a report or a warning. */
export function isSkipped(skipped: readonly string[], key: string): boolean {
  return skipped.some((one) => (one.endsWith('/') ? key.startsWith(one) : key === one));
}

/** A problem of a file, or an error, that one or more hosts have in common. */
export interface FleetProblem {
  /** Undefined if the error is that of the host's configuration, its source or a hook. */
  readonly dest: string | undefined;
  /** The name of the file's resource, as the first of `hosts` reports it. */
  readonly name: string | undefined;
  readonly state: Exclude<State, 'up_to_date'>;
  readonly reason: ReportedReason;
  /** The key change that caused the problem, as the first of `hosts` reports it. */
  readonly cause: ProblemFile['cause'];
  readonly hosts: readonly string[];
  /** Number of hosts that report no problem with this file. */
  readonly others: number;
}

/**
 * Lists the errors and the files of all hosts that aren't up to date, grouping hosts that have the same problem.
 */
export function groupProblems(hosts: readonly FleetHost[]): readonly FleetProblem[] {
  const problems = new Map<string, Omit<FleetProblem, 'hosts' | 'others'> & { readonly hosts: string[] }>();
  for (const { name, report } of hosts) {
    if (report === undefined) continue;
    const hostProblems: readonly (Pick<FleetProblem, 'state' | 'reason'> & Partial<FleetProblem>)[] = [
      ...report.errors.map(
        (message) => ({ state: 'failed', reason: { code: 'Unspecified', message } }) as const,
      ),
      ...(report.hooks ?? []).flatMap(({ name: hook, state, reason }) =>
        state === 'failed' && reason
          ? [{ state, reason: { ...reason, message: `${hook}: ${reason.message}` } }]
          : [],
      ),
      ...report.files,
      ...report.waiting.map((file) => ({ ...file, state: 'pending' as const })),
    ];
    for (const { dest, name: resource, state, reason, cause } of hostProblems) {
      const key = JSON.stringify([dest, reason.code, withoutVolatile(reason.message)]);
      const problem = problems.get(key) ?? { dest, name: resource, state, reason, cause, hosts: [] };
      problem.hosts.push(name);
      problems.set(key, problem);
    }
  }
  return [...problems.values()].map((problem) => {
    const others = hosts.filter(
      ({ report }) => report !== undefined && !report.files.some(({ dest }) => dest === problem.dest),
    );
    return { ...problem, others: others.length };
  });
}
