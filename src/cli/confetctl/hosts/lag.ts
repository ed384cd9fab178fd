import type { Client } from '../../../client/index.js';
import { type Fleet, type Host, hostState, readResources } from '../../../fleet/index.js';
import { type KeyRange, toBytes, withoutReserved } from '../../../lib/index.js';
import { type Clock, sleep, withTimeout } from '../../../lib/io/index.js';
import {
  type RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeResponse,
} from '../../../proto/generated/etcd_rpc.js';
import { rangeOp } from '../../../proto/index.js';
import { keyRanges } from '../../../render/backends/index.js';
import { reader, readHosts } from './reports.js';

const RESOURCES_LIMIT = { records: 100, bytes: 100_000 };
/** etcd's default for --max-txn-ops. */
const MAX_RANGES = 128;
/** To find the newest key of a range, the store loads all of them. */
const MAX_KEYS_IN_RANGE = 50_000;
/** The hosts are shown also if the search is slow, or the user may not read their keys. */
const SEARCH_TIMEOUT_MS = 3_000;
/** A host that has applied a change reports it within this time. */
const REPORT_DELAY_MS = 1_200;

export interface FleetWithLag {
  readonly fleet: Fleet;
  /** By the name of each host that lags behind, the revision that it lacks. */
  readonly lagging: ReadonlyMap<string, number>;
}

/**
 * Reads the summaries, and finds those that are older than a key of the host's files: their success may not hold any more,
 * or their failure may be repaired. A host doesn't report a change while it applies it, nor while it is suspended. The
 * search is bounded, and doesn't see deletions, so it may miss hosts.
 */
export async function readHostsAndLag(client: Client, clock: Clock): Promise<FleetWithLag> {
  const first = await readHosts(client);
  const wanted = await withTimeout(clock, SEARCH_TIMEOUT_MS, wantedRevisions(client, first)).catch(
    () => undefined,
  );
  const withLag = (fleet: Fleet): FleetWithLag => {
    const lagging = fleet.hosts.flatMap((host) => {
      const revision = wanted?.get(host.name) ?? 0;
      const isBehind = reportsOutcome(host) && revision > (host.summary?.revision ?? 0);
      return isBehind ? [[host.name, revision] as const] : [];
    });
    return { fleet, lagging: new Map(lagging) };
  };
  if (withLag(first).lagging.size === 0) return withLag(first);
  // The command may directly follow a wait, whose answers come before the summaries.
  await sleep(clock, REPORT_DELAY_MS);
  return withLag(await readHosts(client));
}

/** Whether a host says how a revision has ended. A host that has lost its source has failed without a revision. */
function reportsOutcome(host: Host): boolean {
  const state = hostState(host);
  return (
    state === 'up_to_date' ||
    (host.presence === 'running' && state !== 'pending' && host.summary?.revision !== 0)
  );
}

/** By the name of each host that reports an outcome, the revision of the newest key of its files. */
async function wantedRevisions(client: Client, fleet: Fleet): Promise<ReadonlyMap<string, number>> {
  const hosts = fleet.hosts.filter(reportsOutcome);
  const resources = await readResources(reader(client), { ...fleet, hosts }, RESOURCES_LIMIT);
  const rangesOf = new Map(
    [...new Set(hosts.map((host) => resources.of(host)))].map((declared) => [
      declared,
      keyRanges(declared?.files.flatMap(({ subtrees }) => subtrees) ?? []).flatMap(withoutReserved),
    ]),
  );
  const ranges = new Map([...rangesOf.values()].flat().map((range) => [idOf(range), range]));
  const newest = await newestRevisions(client, [...ranges.values()].slice(0, MAX_RANGES));
  const wanted = new Map(
    [...rangesOf].map(([declared, own]) => [
      declared,
      own.reduce((most, range) => Math.max(most, newest.get(idOf(range)) ?? 0), 0),
    ]),
  );
  return new Map(hosts.map((host) => [host.name, wanted.get(resources.of(host)) ?? 0]));
}

function idOf({ key, end }: KeyRange): string {
  return JSON.stringify([key, end]);
}

/** The revision of the newest key in each range, by {@link idOf}. */
async function newestRevisions(
  client: Client,
  ranges: readonly KeyRange[],
): Promise<ReadonlyMap<string, number>> {
  const counts = await read(client, ranges, { countOnly: true });
  const searched = ranges.filter((_range, index) => (counts[index]?.count ?? 0) <= MAX_KEYS_IN_RANGE);
  const responses = await read(client, searched, {
    keysOnly: true,
    limit: 1,
    sortTarget: RangeRequest_SortTarget.Mod,
    sortOrder: RangeRequest_SortOrder.Descend,
  });
  return new Map(searched.map((range, index) => [idOf(range), responses[index]?.kvs[0]?.modRevision ?? 0]));
}

async function read(
  client: Client,
  ranges: readonly KeyRange[],
  options: Partial<RangeRequest>,
): Promise<readonly (RangeResponse | undefined)[]> {
  if (ranges.length === 0) return [];
  const success = ranges.map(({ key, end }) =>
    rangeOp({ ...options, key: toBytes(key), rangeEnd: toBytes(end) }),
  );
  const { responses } = await reader(client).txn({ compare: [], success, failure: [] });
  return responses.map(({ response }) => (response?.$case === 'responseRange' ? response.value : undefined));
}
