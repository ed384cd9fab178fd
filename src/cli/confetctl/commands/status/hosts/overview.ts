// Collects what `status` and `why` know: the status of the daemon that is asked, and the reports of all hosts.

import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../../../../../client/index.js';
import {
  buildReport,
  bySeverity,
  type Fleet,
  fleetOfOne,
  type HostDetails,
  type HostState,
  type HostWithResources,
  hostState,
  type IgnoredRecord,
  readDetails,
  readResources,
  variantsOf,
  withPresence,
} from '../../../../../fleet/index.js';
import { codeOf, messageOf } from '../../../../../lib/index.js';
import type { RenderStatusResponse } from '../../../../../proto/generated/render.js';
import { downMembers } from '../../../../../proto/index.js';
import { failure } from '../../../../exit-error.js';
import { askEndpoints, printSections, type Section, showEndpoints } from '../../../files/endpoints.js';
import { NO_HOSTS, printIgnored, reader, readHosts, reportsDenied } from '../../../hosts/reports.js';
import { findScope, findStore } from '../../../hosts/scope.js';
import type { Invocation } from '../../../invocation/command.js';
import { type ConnectionContext, storeConnection } from '../../../invocation/suggestions.js';
import { withoutEndedHalts } from './halts.js';
import {
  type Members,
  memberTroubles,
  readMembers,
  readOwnTroubles,
  requireMembers,
  troublesOfMember,
} from './member-troubles.js';
import { checkEtcdSpace, STORE_FULL_TEXT, type StoreSpace } from './store-space.js';
import { type Trouble, troublesJson, troublesText } from './troubles.js';

/** The daemon that has answered. */
export interface AskedDaemon {
  readonly client: Client;
  readonly status: RenderStatusResponse;
  readonly connection: ConnectionContext;
}

export interface HostStatus extends HostWithResources {
  readonly state: HostState;
  /** Undefined if they weren't read, as for the hosts beyond `Options.limit`. */
  readonly details: HostDetails | undefined;
}

interface Reports {
  readonly hosts: readonly HostStatus[];
  readonly ignored: readonly IgnoredRecord[];
  readonly space: StoreSpace;
  readonly members?: Members | undefined;
  /** Why the hosts couldn't be read; undefined if they were. */
  readonly error: unknown;
}

export interface Overview {
  readonly daemon: AskedDaemon | undefined;
  /** Includes the daemon's own host. */
  readonly hosts: readonly HostStatus[];
  /** False if the other hosts couldn't be asked. */
  readonly isComplete: boolean;
  readonly space: StoreSpace;
  readonly troubles: readonly Trouble[];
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
 * Prints the troubles of the cluster, and then what `show` returns. Of several endpoints, the first that answers speaks for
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
  const connection = storeConnection(store);
  const findTroubles = (daemon: AskedDaemon | undefined, { hosts, members }: Reports) => {
    // The account may be allowed to use the daemon's socket, but not the store's port.
    if (members === undefined)
      return daemon ? troublesOfMember({ name: daemon.status.host, problems: daemon.status.problems }) : [];
    return memberTroubles(members, {
      hosts: hosts.map(({ host }) => host),
      store: connection,
      daemon: daemon?.connection,
    });
  };
  const section = async (
    daemon: AskedDaemon | undefined,
    reports: Reports,
    ofMembers = findTroubles(daemon, reports),
  ): Promise<Section> => {
    const { ignored, error } = reports;
    const isComplete = error === undefined;
    const troubles = troublesOf(reports, ofMembers, daemon !== undefined);
    const space = { ...reports.space, isFull: troubles.some(({ code }) => code === 'StoreFull') };
    const hosts = daemon === undefined ? reports.hosts : withOwnStatus(reports.hosts, daemon.status);
    const { output, paint, check } = await show({ daemon, hosts, isComplete, space, troubles, connection });
    return {
      preface: troublesText(troubles, format),
      output: typeof output === 'string' ? output : { troubles: troublesJson(troubles), ...output },
      paint,
      async check() {
        await printIgnored(invocation, ignored);
        for (const warning of space.warnings) await invocation.deps.stderr(`warning: ${warning}\n`);
        await check?.();
        if (!isComplete) throw failure();
      },
    };
  };
  if (scope.store === undefined) {
    const daemon = scope.daemon ?? invocation;
    return await showEndpoints(daemon, async (client, status, connection) => {
      const asked = { client, status, connection };
      if (options.local) return section(asked, NO_REPORTS, await readOwnTroubles(client));
      const [reports, members] = await Promise.all([
        readOnlyHost(daemon, asked, options),
        readMembers(store),
      ]);
      const mayBeEtcd = status.servesKeys && members === undefined;
      const space = mayBeEtcd ? await spaceOfOwnStore(daemon).catch(() => reports.space) : reports.space;
      return section(asked, { ...reports, members, space });
    });
  }
  const results = scope.daemon === undefined ? [] : await askDaemons(scope.daemon);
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
  if (answer === undefined && reports.hosts.length === 0 && findTroubles(undefined, reports).length === 0)
    throw reports.error ?? failure(reports.space.isFull ? STORE_FULL_TEXT : NO_HOSTS);
  const { endpoint = scope.store.globals.endpoints.join(), host = '' } = answer ?? {};
  const value = await section(answer?.value, reports);
  await printSections(scope.daemon ?? scope.store, [{ is: 'done', endpoint, host, value }]);
}

/** The first lines of the output. */
function troublesOf(
  { space, error }: Reports,
  ofMembers: readonly Trouble[],
  hasDaemon: boolean,
): readonly Trouble[] {
  const troubles = [...ofMembers];
  const lacksMajority = ofMembers.some(({ code }) => code === 'NoLeader');
  const effect = hasDaemon ? ', so only this host is shown, as with --local' : '';
  if (error !== undefined)
    troubles.push({
      level: 'error',
      code: 'HostsUnknown',
      message: `the hosts' reports can't be read${effect}${lacksMajority ? '' : `: ${messageOf(error)}`}`,
    });
  if (space.isFull && !ofMembers.some(({ code }) => code === 'StoreFull'))
    troubles.push({ level: 'error', code: 'StoreFull', message: STORE_FULL_TEXT });
  return troubles;
}

function askDaemons(daemon: Invocation) {
  return askEndpoints<AskedDaemon>(daemon, async (client, status, connection) => ({
    client,
    status,
    connection,
  }));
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

/** The only host stores no report, but returns one. That also covers the files that its status hides from this user. */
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
    readDetails(reader(client), { ...fleet, hosts: [...named, ...bySeverity(fleet.hosts)] }, limit),
    needsResources ? readResources(reader(client), fleet) : undefined,
  ]);
  const hosts = fleet.hosts.map((host) => ({
    host,
    state: hostState(host),
    details: details.of(host),
    resources: resources?.of(host),
  }));
  return {
    hosts: await withoutEndedHalts(client, hosts),
    ignored: [...fleet.ignored, ...details.ignored],
    error: undefined,
  };
}

export function hidesSomething({
  hidden,
  hiddenHooks,
  configErrors,
  configErrorCount,
}: RenderStatusResponse): boolean {
  return hidden + hiddenHooks > 0 || (configErrorCount > 0 && configErrors.length === 0);
}

/** A daemon's status is newer than its report, so it takes the report's place. */
function withOwnStatus(hosts: readonly HostStatus[], status: RenderStatusResponse): readonly HostStatus[] {
  if (hidesSomething(status)) return hosts;
  const { summary, details, resources } = buildReport(status);
  const updated = (stored?: HostStatus): HostStatus => {
    const unreported = {
      version: '',
      digest: status.configDigest,
      details: '',
      resources: '',
      stopped: false,
    };
    return {
      host: {
        ...(stored?.host ?? { name: status.host, presence: 'running' }),
        summary: { ...(stored?.host.summary ?? unreported), ...summary },
      },
      state: summary.state,
      // Hosts with equal details share one object.
      details: isDeepStrictEqual(details, stored?.details) ? stored?.details : details,
      resources,
    };
  };
  if (hosts.length === 0) return [updated()];
  const isOwn = ({ host }: HostStatus): boolean => host.name === status.host && host.presence === 'running';
  return hosts.map((host) => (isOwn(host) ? updated(host) : host));
}
