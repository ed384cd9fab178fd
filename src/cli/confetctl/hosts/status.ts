import {
  type FleetHost,
  type HostState,
  hostState,
  NewestChanges,
  type PendingFile,
} from '../../../fleet/index.js';
import { withTimeout } from '../../../lib/io/index.js';
import { plural, printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { chooseIndicators, INDENT, type Indicators, labeled, wrap } from '../../output/layout.js';
import { textOrJson } from '../../output/printer.js';
import { badArguments, command, type Invocation } from '../command.js';
import { NO_HOSTS, readHosts, reportedReasonJson } from './reports.js';

/** Timeout for searching the history for changes that a host hasn't applied. */
const SEARCH_TIMEOUT_MS = 3_000;

interface HostStatus extends FleetHost {
  /** The revision of a change that the host hasn't processed yet; undefined if none is known. */
  readonly wantedRevision?: number;
}

export const fleetStatus = command({
  description:
    'Hosts with a problem come first. A host whose confetd has stopped stays in the list until `fleet forget`.\n' +
    'The exit code is 1 if something has failed or is blocked on a host that is running.',
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('fleet status takes no arguments');
    const indicators = chooseIndicators(invocation.deps);
    const format = textOrJson(
      invocation.globals['write-out'],
      (hosts: readonly HostStatus[]) => formatText(hosts, indicators),
      formatJson,
    );
    const hosts = await readHosts(await invocation.client());
    if (hosts.length === 0) throw failure(NO_HOSTS);
    await invocation.print(format(await withWantedRevisions(hosts, invocation)));
    if (hosts.map(hostState).some((state) => state === 'failed' || state === 'blocked')) throw failure();
  },
});

/** Finds the hosts that lag behind a change to their keys. */
async function withWantedRevisions(
  hosts: readonly FleetHost[],
  invocation: Invocation,
): Promise<readonly HostStatus[]> {
  const revisions = hosts.flatMap(({ report }) => report?.revision ?? []);
  const changes = new NewestChanges(await invocation.client(), 0, Math.min(...revisions) + 1);
  return Promise.all(
    hosts.map(async (host) => {
      const { report, isAlive } = host;
      if (report === undefined) return host;
      // The reports are shown in any case: the user may lack the permission for these keys, and etcd has no such history.
      const search = changes.in(report.subtrees).catch(() => undefined);
      const wantedRevision = await withTimeout(invocation.deps.clock, SEARCH_TIMEOUT_MS, search);
      if (wantedRevision === undefined) return host;
      if (wantedRevision > report.revision) return { ...host, wantedRevision };
      // A host doesn't report revisions that change none of its keys, so it counts as being at the newest reported revision.
      return isAlive ? { ...host, report: { ...report, revision: Math.max(...revisions) } } : host;
    }),
  );
}

/** Hosts with a problem are listed first. */
const ORDER: readonly HostState[] = ['failed', 'blocked', 'offline', 'paused', 'pending', 'up_to_date'];

/** A host that lacks a change of its keys is pending, even if it hasn't reported that yet. */
function currentState(host: HostStatus): HostState {
  const state = hostState(host);
  return state === 'up_to_date' && host.wantedRevision !== undefined ? 'pending' : state;
}

function formatText(hosts: readonly HostStatus[], indicators: Indicators): string {
  const width = Math.max(...hosts.map(({ name }) => name.length));
  const sorted = hosts
    .map((host) => ({ host, state: currentState(host) }))
    .sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  const lines = sorted.flatMap(({ host, state }) => [
    ...labeled(`${indicators[state]} ${host.name.padEnd(width)}`, summary(host)),
    ...details(host),
  ]);
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

function summary({ isAlive, report, wantedRevision }: HostStatus): string {
  if (report === undefined) return 'reports in the format of a newer version';
  const { total, problemCount, pending, revision } = report;
  const files = plural(total, 'file');
  const state = problemCount + pending === 0 ? files : `${problemCount + pending} of ${files} not up to date`;
  const hooks = report.hooks === undefined ? '' : `, ${plural(report.hooks.length, 'hook')}`;
  const reached = wantedRevision !== undefined && pending > 0 ? '' : `, rev ${revision}`;
  const lag = wantedRevision === undefined ? '' : `, wanted ${wantedRevision}`;
  return `${isAlive ? '' : 'not running, or cut off; last report: '}${state}${hooks}${reached}${lag}`;
}

function details({ report }: FleetHost): string[] {
  if (report === undefined) return [];
  const { files, problemCount, waiting, pending, warnings = [], errors } = report;
  const shown = [...files, ...waiting.slice(0, MAX_WAITING)];
  const omitted = problemCount + pending - shown.length;
  return [
    ...errors.flatMap((error) => wrap(error, INDENT)),
    ...shown.flatMap(({ dest, revision, reason }) =>
      wrap(`${dest}, rev ${revision}: ${reason.message}`, INDENT),
    ),
    ...(omitted > 0 ? [`${INDENT}and ${omitted} more: see \`confetctl render status\` on this host`] : []),
    ...(report.hooks ?? []).flatMap(({ name, revision, reason }) =>
      reason === undefined ? [] : wrap(`hook ${name}, rev ${revision}: ${reason.message}`, INDENT),
    ),
    ...warnings.flatMap(({ dest, reason }) => wrap(`warning: ${dest}: ${reason.message}`, INDENT)),
  ];
}

/** Maximum number of waiting files that are listed per host: in a rollout, most hosts would list the same ones. */
const MAX_WAITING = 3;

function formatJson(hosts: readonly HostStatus[]): string {
  const fileJson = ({ dest, name, revision, reason }: PendingFile) => ({
    dest,
    name,
    revision,
    reason: reportedReasonJson(reason),
  });
  return jsonLine({
    hosts: hosts.map(({ report, ...host }) => ({
      name: host.name,
      state: currentState({ ...host, report }),
      wanted_revision: host.wantedRevision,
      report:
        report === undefined
          ? null
          : {
              revision: report.revision,
              files: report.total,
              subtrees: report.subtrees,
              problem_count: report.problemCount,
              problems: report.files.map((file) => ({ ...fileJson(file), state: file.state })),
              pending_count: report.pending,
              pending: report.waiting.map(fileJson),
              warnings: (report.warnings ?? []).map(({ dest, reason }) => ({
                dest,
                reason: reportedReasonJson(reason),
              })),
              hooks: report.hooks?.map(({ name, state, revision, reason }) => ({
                name,
                state,
                revision,
                reason: reason === undefined ? null : reportedReasonJson(reason),
              })),
              errors: report.errors,
            },
    })),
  });
}
