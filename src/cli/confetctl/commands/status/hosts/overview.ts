// Collects what `status` and `why` know: the status of the daemon that is asked, and the reports of all hosts.

import type { Client } from '../../../../../client/index.ts';
import {
  bySeverity,
  daemonProblem,
  type Fleet,
  fleetOfOne,
  type HostProblem,
  type HostRecords,
  type HostState,
  hidesSomething,
  hostState,
  type IgnoredRecord,
  isHaltedRollout,
  isReported,
  type JoinedHost,
  joinHosts,
  problemsOfMembers,
  type ReportedProblem,
  readDetails,
  readResources,
  variantsOf,
  withPresence,
} from '../../../../../fleet/index.ts';
import { codeOf, messageOf } from '../../../../../lib/index.ts';
import type { ClusterViewResponse } from '../../../../../proto/generated/cluster_view.ts';
import { downMembers } from '../../../../../proto/index.ts';
import { failure } from '../../../../exit-error.ts';
import { type AskedDaemon, askEndpoints, printSections, type Section } from '../../../files/endpoints.ts';
import { NO_HOSTS, printIgnored, readHosts, reportsDenied } from '../../../hosts/reports.ts';
import { findScope, findStore } from '../../../hosts/scope.ts';
import type { Invocation } from '../../../invocation/command.ts';
import { type ConnectionContext, connectionForSteps } from '../../../invocation/suggestions.ts';
import { clusterProblemsJson, clusterProblemsText } from './cluster-problems.ts';
import { endedHalts } from './halts.ts';
import { type Members, memberProblems, readMembers, readOwnView, requireMembers } from './member-problems.ts';
import { checkEtcdSpace, STORE_FULL_TEXT, type StoreSpace } from './store-space.ts';

export interface HostStatus extends JoinedHost {
  readonly state: HostState;
}

interface Reports {
  readonly hosts: readonly HostRecords[];
  readonly endedHalts?: readonly string[];
  readonly ignored: readonly IgnoredRecord[];
  readonly space: StoreSpace;
  readonly members?: Members | undefined;
  /** Takes the place of `members` with --local. */
  readonly ownView?: readonly ClusterViewResponse[];
  /** Why the hosts couldn't be read; undefined if they were. */
  readonly error: unknown;
}

export interface Overview {
  readonly daemon: AskedDaemon | undefined;
  /** Includes the daemon's own host. */
  readonly hosts: readonly HostStatus[];
  /** The problems of the hosts that aren't stopped. */
  readonly problems: readonly HostProblem[];
  /** False if the other hosts couldn't be asked. */
  readonly isComplete: boolean;
  readonly space: StoreSpace;
  /** The problems of the members, and of the cluster as a whole. */
  readonly clusterProblems: readonly ReportedProblem[];
  /** For suggested commands that go through the store. */
  readonly connection: ConnectionContext;
}

interface Options {
  readonly local: boolean;
  /** How many of the hosts' details are read. */
  readonly limit: { readonly records: number; readonly bytes: number };
}

/** A daemon's own status isn't held back for longer by a store that doesn't answer. */
const STORE_TIMEOUT_MS = 2_000;

const NO_REPORTS: Reports = {
  hosts: [],
  ignored: [],
  space: { isFull: false, warnings: [] },
  error: undefined,
};

/**
 * Prints the problems of the cluster, and then what `show` returns. Of several endpoints, the first that answers speaks for
 * its cluster; with --local, each is shown. Fails after printing if the other hosts couldn't be asked.
 */
export async function showOverview(
  invocation: Invocation,
  options: Options,
  show: (overview: Overview) => Section | Promise<Section>,
): Promise<void> {
  const scope = await findScope(invocation, options);
  const format = invocation.globals['write-out'];
  const store = scope.store ?? invocation;
  const section = async (daemon: AskedDaemon | undefined, reports: Reports): Promise<Section> => {
    const entries = scope.store ? reports.hosts.flatMap(({ details }) => details?.list ?? []) : [];
    const steps = entries.flatMap(({ reason }) => reason.steps ?? []);
    const overview = overviewOf(daemon, reports, await connectionForSteps(store, steps));
    const { clusterProblems, space, isComplete } = overview;
    const { output, paint, check } = await show(overview);
    return {
      preface: clusterProblemsText(clusterProblems, format),
      output:
        typeof output === 'string' ? output : { troubles: clusterProblemsJson(clusterProblems), ...output },
      paint,
      async check() {
        await printIgnored(invocation, reports.ignored);
        for (const warning of space.warnings) await invocation.deps.stderr(`warning: ${warning}\n`);
        await check?.();
        if (!isComplete) throw failure();
      },
    };
  };
  if (scope.store === undefined) {
    const daemon = scope.daemon ?? invocation;
    const sections = await askEndpoints(daemon, async (asked) => {
      const { client, status } = asked;
      if (options.local) return section(asked, { ...NO_REPORTS, ownView: await readOwnView(client) });
      const [reports, members] = await Promise.all([
        readOnlyHost(daemon, asked, options),
        readMembers(store),
      ]);
      const mayBeEtcd = status.servesKeys && members === undefined;
      const space = mayBeEtcd ? await spaceOfOwnStore(daemon).catch(() => reports.space) : reports.space;
      return section(asked, { ...reports, members, space });
    });
    return await printSections(daemon, sections);
  }
  const results = scope.daemon === undefined ? [] : await askEndpoints(scope.daemon, async (asked) => asked);
  const answer = results.find((result) => result.is === 'done');
  // An endpoint that hangs would use up the short time that the store is given.
  const failed = results.filter(({ is }) => is === 'failed').map(({ endpoint }) => endpoint);
  const { endpoints } = store.globals;
  const reports = await (answer === undefined
    ? readStore(store, options, endpoints)
    : readStore(
        store,
        options,
        endpoints.filter((one) => !failed.includes(one)),
        STORE_TIMEOUT_MS,
      ));
  if (
    answer === undefined &&
    reports.hosts.length === 0 &&
    !viewsOf(reports)?.some(({ problems }) => problems.length > 0)
  )
    throw reports.error ?? failure(reports.space.isFull ? STORE_FULL_TEXT : NO_HOSTS);
  const { endpoint = scope.store.globals.endpoints.join(), host = '' } = answer ?? {};
  const value = await section(answer?.value, reports);
  await printSections(scope.daemon ?? scope.store, [{ is: 'done', endpoint, host, value }]);
}

function overviewOf(
  daemon: AskedDaemon | undefined,
  reports: Reports,
  connection: ConnectionContext,
): Overview {
  const { error, members, ownView } = reports;
  const status = daemon?.status;
  const joined = joinHosts({ reports: reports.hosts, status, ownName: status?.host });
  // The account may be allowed to use the daemon's socket, but not the store's port.
  const views = viewsOf(reports) ?? (status ? [{ name: status.host, problems: status.problems }] : []);
  const ofMembers = memberProblems(problemsOfMembers(views), members, {
    hosts: reports.hosts.map(({ host }) => host),
    store: connection,
    daemon: daemon?.connection,
    isLocal: ownView !== undefined,
  });
  const has = (code: string): boolean => ofMembers.some(({ reason }) => reason.code === code);
  const effect = daemon ? ', so only this host is shown, as with --local' : '';
  const unreadable = `the hosts' reports can't be read${effect}${has('NoLeader') ? '' : `: ${messageOf(error)}`}`;
  const ofReader = [
    ...(error === undefined ? [] : [{ code: 'HostsUnknown', message: unreadable }]),
    ...(reports.space.isFull && !has('StoreFull') ? [{ code: 'StoreFull', message: STORE_FULL_TEXT }] : []),
  ];
  // The members speak for themselves, in `clusterProblems`.
  const isCurrent = (one: HostProblem): boolean =>
    isHaltedRollout(one)
      ? !reports.endedHalts?.includes(one.reason.rollout ?? '')
      : !one.scope && isReported(one);
  return {
    daemon,
    hosts: joined.hosts.map((one) => ({
      ...one,
      state: hostState(one.host),
      problems: one.problems.filter(isCurrent),
    })),
    problems: joined.problems.filter(isCurrent),
    isComplete: error === undefined,
    space: { ...reports.space, isFull: reports.space.isFull || has('StoreFull') },
    clusterProblems: [...ofMembers, ...ofReader.map((reason) => daemonProblem({ reason }))],
    connection,
  };
}

function viewsOf({ members, ownView }: Reports): readonly ClusterViewResponse[] | undefined {
  return members ? [members.view, ...members.others] : ownView;
}

async function readStore(
  store: Invocation,
  options: Options,
  endpoints: readonly string[],
  timeoutMs?: number,
): Promise<Reports> {
  const firstAttempt = readMembers(store, endpoints);
  try {
    const client = await store.createClient(endpoints, timeoutMs);
    const fleet = await readHosts(client);
    const members = (await firstAttempt) ?? (await requireMembers(store, client));
    const space = members === undefined ? await checkEtcdSpace(client, endpoints) : NO_REPORTS.space;
    const down = downMembers(members?.view);
    const hosts = fleet.hosts.map((host) => withPresence(host, down));
    return { ...(await readRecords(store, client, { ...fleet, hosts }, options)), space, members };
  } catch (error) {
    return { ...NO_REPORTS, members: await firstAttempt, error };
  }
}

/** The only host stores no report, but returns one. That also counts the files that its status hides from this user. */
async function readOnlyHost(
  daemon: Invocation,
  { client, status }: AskedDaemon,
  options: Options,
): Promise<Reports> {
  try {
    const { records } = await client.renderHost(true);
    return {
      ...(await readRecords(daemon, client, fleetOfOne(records, status.sourceRevision), options)),
      space: NO_REPORTS.space,
    };
  } catch (error) {
    if (codeOf(error) !== 'permission_denied') throw error;
    return { ...NO_REPORTS, error: hidesSomething(status) ? reportsDenied() : undefined };
  }
}

/** Rejects if this account may use the daemon's socket, but not the certificates for its port. */
async function spaceOfOwnStore(daemon: Invocation): Promise<StoreSpace> {
  const store = await findStore(daemon);
  const { endpoints } = store.globals;
  return await checkEtcdSpace(await store.createClient(endpoints, STORE_TIMEOUT_MS), endpoints);
}

async function readRecords(
  { args }: Invocation,
  client: Client,
  fleet: Fleet,
  { limit }: Options,
): Promise<Omit<Reports, 'space'>> {
  const named = fleet.hosts.filter(({ name }) => args.includes(name));
  const needsResources = args.length > named.length || variantsOf(fleet.hosts, 'digest').length > 1;
  const [details, resources] = await Promise.all([
    readDetails(client, { ...fleet, hosts: [...named, ...bySeverity(fleet.hosts)] }, limit),
    needsResources ? readResources(client, fleet) : undefined,
  ]);
  const hosts = fleet.hosts.map((host) => ({
    host,
    details: details.of(host),
    resources: resources?.of(host),
  }));
  return {
    hosts,
    endedHalts: await endedHalts(client, hosts),
    ignored: [...fleet.ignored, ...details.ignored],
    error: undefined,
  };
}
