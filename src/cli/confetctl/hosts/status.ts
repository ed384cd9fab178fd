import { bySeverity, HOST_STATES, type HostDetails, hostState, readDetails } from '../../../fleet/index.js';
import { flag } from '../../../lib/flags/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { chooseIndicators } from '../../output/layout.js';
import { textOrJson } from '../../output/printer.js';
import { badArguments, command } from '../command.js';
import { storeConnection } from '../suggestions.js';
import { readHostsAndLag } from './lag.js';
import { NO_HOSTS, printIgnored, reader, reportedReasonJson } from './reports.js';
import { type FleetStatus, formatStatus, type HostStatus } from './status-text.js';
import { checkStoreSpace, STORE_FULL_TEXT } from './store-space.js';

const DETAILS_LIMIT = { records: 20, bytes: 200_000 };

export const fleetStatus = command({
  description:
    'The output has a line for each host, and hosts with a problem come first. If there are more than 20 hosts, those in the same state share a line. Below the hosts, you see the cause of each problem, and whether all hosts have the same version of confetd and the same configuration.\n\n' +
    'The exit code is 1 if a file or hook has failed or is blocked on a running host, if a follower’s list is stale, or if the store is full.',
  flags: { all: flag.boolean('a line for each host, however many there are') },
  async run(invocation, { all }) {
    if (invocation.args.length > 0) throw badArguments('status takes no arguments');
    const { globals, deps } = invocation;
    const indicators = chooseIndicators(deps);
    const format = textOrJson(
      globals['write-out'],
      (status: FleetStatus) => formatStatus(status, indicators, all, storeConnection(invocation)),
      formatJson,
    );
    const client = await invocation.client();
    const [{ fleet, lagging }, store] = await Promise.all([
      readHostsAndLag(client, deps.clock),
      checkStoreSpace(client, globals.endpoints),
    ]);
    const details = await readDetails(
      reader(client),
      { ...fleet, hosts: bySeverity(fleet.hosts) },
      DETAILS_LIMIT,
    );
    const hosts = fleet.hosts.map((host) => ({
      host,
      state: lagging.has(host.name) ? 'pending' : hostState(host),
      details: details.of(host),
      wantedRevision: lagging.get(host.name),
    }));
    if (hosts.length > 0) await invocation.print(format({ hosts, store }));
    await printIgnored(invocation, [...fleet.ignored, ...details.ignored]);
    for (const warning of store.warnings) await deps.stderr(`warning: ${warning}\n`);
    if (hosts.length === 0) throw failure(store.isFull ? STORE_FULL_TEXT : NO_HOSTS);
    if (store.isFull || hosts.some(needsAttention)) throw failure();
  },
});

function needsAttention({ host, state, details }: HostStatus): boolean {
  if (state === 'failed' || state === 'blocked') return true;
  return host.presence === 'running' && Boolean(details?.staleLists?.length);
}

function formatJson({ hosts, store }: FleetStatus): string {
  return jsonLine({
    totals: Object.fromEntries(
      HOST_STATES.map((state) => [state, hosts.filter((host) => host.state === state).length]),
    ),
    store: { full: store.isFull, warnings: store.warnings },
    hosts: hosts.map(({ host: { name, summary }, state, details, wantedRevision }) => ({
      name,
      state,
      wanted_revision: wantedRevision,
      report:
        summary === undefined
          ? null
          : {
              revision: summary.revision,
              version: summary.version,
              digest: summary.digest,
              files: summary.files,
              hooks: summary.hooks,
              problem_count: summary.problems,
              warning_count: summary.warnings,
            },
      details: details === undefined ? null : detailsJson(details),
    })),
  });
}

function detailsJson({ files, hooks, warnings, errors, staleLists, skipped }: HostDetails) {
  return {
    files: files.map(({ dest, name, state, revision, reason }) => ({
      dest,
      name,
      state,
      revision,
      reason: reportedReasonJson(reason),
    })),
    hooks: hooks.map(({ name, state, reason }) => ({ name, state, reason: reportedReasonJson(reason) })),
    warnings: warnings.map(({ dest, reason }) => ({ dest, reason: reportedReasonJson(reason) })),
    errors,
    stale_lists: staleLists?.map(reportedReasonJson),
    skipped,
  };
}
