import { withoutVolatile } from '../lib/text/index.js';
import { STATES, type State } from '../proto/index.js';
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
  return problemState(report, [...report.files, ...hooks]) ?? (report.pending > 0 ? 'pending' : 'up_to_date');
}

function problemState(
  { errors }: HostReport,
  files: readonly { readonly state: State }[],
): State | undefined {
  return errors.length > 0 ? 'failed' : STATES.find((state) => files.some((file) => file.state === state));
}

/**
 * Returns a host's state with regard to a change.
 * `newest` is the revision of the newest change that affects the host's files. `behind` lists the failed, blocked
 * and paused files, and the hooks, that lack their newest change.
 */
export function hostProgress(
  { isAlive, report }: FleetHost,
  newest: number,
  behind: readonly { readonly state: State }[],
): HostState {
  if (!isAlive) return 'offline';
  if (report === undefined || report.revision < newest) return 'pending';
  // A file that was blocked and now waits for a rollout slot is older than the report's revision.
  const isPending = report.waiting.some(({ revision }) => revision < newest);
  return problemState(report, behind) ?? (isPending ? 'pending' : 'up_to_date');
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
