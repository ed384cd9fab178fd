// How commands read the records of hosts. The page does the same through the JSON gateway.

import { undefinedFor } from '../../lib/index.ts';
import { bytesOf } from '../../lib/text/index.ts';
import { type Entry, type FleetApi, withPrefix } from '../api.ts';
import { HOST_LIST_PREFIXES } from '../keys.ts';
import { readRanges } from '../records/ranges.ts';
import type { HostDetails } from './details.ts';
import { type HostList, listHosts } from './list.ts';
import { ALL_RESOURCES, type HostResources } from './resources.ts';
import { type ReadKeys, type ReadLimit, SharedRecords } from './shared-records.ts';

type Api = Pick<FleetApi, 'txn'>;

/** The hosts as they were at a revision. */
export interface Fleet extends HostList {
  readonly revision: number;
  /** All records, if they don't come from the store. */
  readonly unstored?: readonly Entry[];
}

/** Reads every host's summary, which is about 200 bytes. */
export async function readFleet(api: Api): Promise<Fleet> {
  const { ranges, header } = await readRanges(api, HOST_LIST_PREFIXES.map(withPrefix));
  return { ...listHosts(ranges.flat()), revision: header?.revision ?? 0 };
}

/** The fleet of a single member without other hosts, which returns its records instead of storing them. */
export function fleetOfOne(records: readonly Pick<Entry, 'key' | 'value'>[], revision: number): Fleet {
  // Readers ignore a record that has no lease, or that is older than a revision which it names.
  const unstored = records.map((record) => ({
    ...record,
    lease: 1n,
    createRevision: revision,
    modRevision: Number.MAX_SAFE_INTEGER,
  }));
  return { ...listHosts(unstored), revision, unstored };
}

/** Reads the details of the first hosts, at the revision of their summaries. Equal details count once. */
export function readDetails(
  api: Api,
  fleet: Omit<Fleet, 'ignored'>,
  limit: ReadLimit,
): Promise<SharedRecords<HostDetails>> {
  return SharedRecords.details().load(fleet.hosts, keysOf(api, fleet), limit);
}

/** Like {@link readDetails}, for what their conf.d declares. */
export function readResources(
  api: Api,
  fleet: Omit<Fleet, 'ignored'>,
): Promise<SharedRecords<HostResources>> {
  return SharedRecords.resources().load(fleet.hosts, keysOf(api, fleet), ALL_RESOURCES);
}

function keysOf(api: Api, { revision, unstored }: Omit<Fleet, 'ignored'>): ReadKeys {
  return async (keys) => {
    if (unstored !== undefined) return unstored.filter(({ key }) => keys.includes(key));
    const readAt = (revision: number) => {
      const requests = keys.map((key) => ({ key: bytesOf(key), revision }));
      return readRanges(api, requests);
    };
    // The revision may have been compacted meanwhile. A newer record is recognized by its hash.
    const { ranges } = (await readAt(revision).catch(undefinedFor('out_of_range'))) ?? (await readAt(0));
    return ranges.flat();
  };
}
