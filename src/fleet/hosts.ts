import { withoutVolatile } from '../lib/text/index.js';
import { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX } from './keys.js';
import { type HostReport, type ProblemFile, parseFiles, parseReport } from './report.js';

/** A host that has reported at some time. */
export interface FleetHost {
  readonly name: string;
  /** Whether its confetd runs and reaches the store. */
  readonly isAlive: boolean;
  /** Its last report; undefined if this version can't read it. */
  readonly report: HostReport | undefined;
  /** The paths of its files; all of them, unless there are very many. */
  readonly files: readonly string[];
}

/** Finds the hosts in the values of the keys below the reserved directory, sorted by name. */
export function parseHosts(values: ReadonlyMap<string, string>): readonly FleetHost[] {
  const order = new Intl.Collator('en', { numeric: true });
  // Many hosts have the same files, and then the same array.
  const lists = new Map<string, readonly string[]>();
  const listOf = (text = ''): readonly string[] => {
    const list = lists.get(text) ?? parseFiles(text);
    lists.set(text, list);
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
        files: listOf(values.get(FILES_PREFIX + name)),
      };
    })
    .sort((a, b) => order.compare(a.name, b.name));
}

/** How far a host has come with a change. */
export type Progress = 'up to date' | 'failed' | 'pending' | 'offline';

/**
 * `newest` is the revision of the newest change that affects the host's files, and `behind` has those that failed to take
 * their own newest change.
 */
export function hostProgress(
  { isAlive, report }: FleetHost,
  newest: number,
  behind: readonly ProblemFile[],
): Progress {
  if (!isAlive) return 'offline';
  if (report === undefined || report.revision < newest) return 'pending';
  if (report.errors.length > 0 || behind.length > 0) return 'failed';
  // A file that was held, and waits for its turn now, is older than its report.
  return report.waiting.some(({ revision }) => revision < newest) ? 'pending' : 'up to date';
}

/** The same trouble of a file, or the same error, on one or more hosts. */
export interface FleetProblem {
  /** Undefined if the error is that of the host's configuration or source. */
  readonly dest: string | undefined;
  readonly state: 'failed' | 'held' | 'waiting';
  readonly reason: string;
  /** The change that caused it, if the first host knows it. */
  readonly cause: ProblemFile['cause'];
  readonly hosts: readonly string[];
  /** Hosts on which the file, if it exists there, matches the keys. */
  readonly others: number;
}

/** Everything that is wrong or waits on the hosts, with those together that have the same problem. */
export function groupProblems(hosts: readonly FleetHost[]): readonly FleetProblem[] {
  const found = new Map<string, Omit<FleetProblem, 'hosts' | 'others'> & { readonly hosts: string[] }>();
  for (const { name, report } of hosts) {
    if (report === undefined) continue;
    const own: readonly (Pick<FleetProblem, 'state' | 'reason'> & Partial<FleetProblem>)[] = [
      ...report.errors.map((reason) => ({ state: 'failed' as const, reason })),
      ...report.files,
      ...report.waiting.map((file) => ({ ...file, state: 'waiting' as const })),
    ];
    for (const { dest, state, reason, cause } of own) {
      const key = JSON.stringify([dest, state, withoutVolatile(reason)]);
      const trouble = found.get(key) ?? { dest, state, reason, cause, hosts: [] };
      trouble.hosts.push(name);
      found.set(key, trouble);
    }
  }
  return [...found.values()].map((trouble) => {
    const others = hosts.filter(
      ({ report }) => report !== undefined && !report.files.some(({ dest }) => dest === trouble.dest),
    );
    return { ...trouble, others: others.length };
  });
}
