import { withoutVolatile } from '../../lib/text/index.js';
import type { HostDetails, ReportedFile } from './details.js';
import type { Host } from './list.js';
import type { ReportedReason } from './reason.js';

/** A problem of a file, or an error, that one or more hosts have in common. */
export interface FleetProblem {
  /** Undefined if the error is that of the host's configuration, its source or a hook. */
  readonly dest: string | undefined;
  /** The name of the file's resource, as the first of `hosts` reports it. */
  readonly name: string | undefined;
  readonly state: ReportedFile['state'];
  readonly reason: ReportedReason;
  /** The key change that caused the problem, as the first of `hosts` reports it. */
  readonly cause: ReportedFile['cause'];
  readonly hosts: readonly string[];
}

type HostProblem = Pick<FleetProblem, 'state' | 'reason'> & Partial<FleetProblem>;

/** Lists the errors, the failed or blocked hooks and the files that aren't up to date, grouping hosts that have the same problem. */
export function groupProblems(
  hosts: readonly { readonly host: Pick<Host, 'name'>; readonly details: HostDetails | undefined }[],
): readonly FleetProblem[] {
  const problems = new Map<string, FleetProblem & { readonly hosts: string[] }>();
  for (const { host, details } of hosts)
    for (const { dest, name, state, reason, cause } of details === undefined ? [] : problemsOf(details)) {
      const key = JSON.stringify([dest, reason.code, withoutVolatile(reason.message)]);
      const problem = problems.get(key) ?? { dest, name, state, reason, cause, hosts: [] };
      problem.hosts.push(host.name);
      problems.set(key, problem);
    }
  return [...problems.values()];
}

function problemsOf({ errors, hooks, files }: HostDetails): readonly HostProblem[] {
  return [
    ...errors.map((message) => ({ state: 'failed', reason: { code: 'Unspecified', message } }) as const),
    ...hooks
      .filter(({ state }) => state === 'failed' || state === 'blocked')
      .map(({ name, state, reason }) => ({
        state,
        reason: { ...reason, message: `${name}: ${reason.message}` },
      })),
    ...files,
  ];
}
