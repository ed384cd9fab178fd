import { formatDuration } from '../../lib/index.ts';
import { humanBytes } from '../../lib/text/index.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import type { EndpointHash, EndpointHealth, EndpointStatus } from './printer.ts';

/** The columns of a table: maps each title to a function that formats an item's cell. */
export type Columns<Item> = Readonly<Record<string, (item: Item) => string>>;

export function tableRows<Item>(columns: Columns<Item>, items: readonly Item[]): string[][] {
  return items.map((item) => Object.values(columns).map((cell) => cell(item)));
}

export const STATUS_COLUMNS: Columns<EndpointStatus> = {
  endpoint: ({ endpoint }) => endpoint,
  ID: ({ status }) => hexId(status.header?.memberId ?? 0n),
  version: ({ status }) => status.version,
  'storage version': ({ status }) => status.storageVersion,
  'db size': ({ status }) => humanBytes(status.dbSize),
  'in use': ({ status }) => humanBytes(status.dbSizeInUse),
  'percentage not in use': ({ status: { dbSize, dbSizeInUse } }) =>
    `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
  quota: ({ status }) => humanBytes(status.dbSizeQuota),
  'is leader': ({ status }) => String(status.leader === status.header?.memberId),
  'is learner': ({ status }) => String(status.isLearner),
  'raft term': ({ status }) => String(status.raftTerm),
  'raft index': ({ status }) => String(status.raftIndex),
  'raft applied index': ({ status }) => String(status.raftAppliedIndex),
  errors: ({ status }) => status.errors.join(', '),
  'downgrade target version': ({ status }) => status.downgradeInfo?.targetVersion ?? '',
  'downgrade enabled': ({ status }) => String(status.downgradeInfo?.enabled ?? false),
};

export const MEMBER_COLUMNS: Columns<Member> = {
  ID: ({ ID }) => hexId(ID),
  // A member has no name until it has started.
  Status: ({ name }) => (name === '' ? 'unstarted' : 'started'),
  Name: ({ name }) => name,
  'Peer Addrs': ({ peerURLs }) => peerURLs.join(','),
  'Client Addrs': ({ clientURLs }) => clientURLs.join(','),
  'Is Learner': ({ isLearner }) => String(isLearner),
};

export const HASH_COLUMNS: Columns<EndpointHash> = {
  endpoint: ({ endpoint }) => endpoint,
  hash: ({ hash }) => String(hash.hash),
  'hash revision': ({ hash }) => String(hash.hashRevision),
};

export const HEALTH_COLUMNS: Columns<EndpointHealth> = {
  endpoint: ({ endpoint }) => endpoint,
  health: ({ healthy }) => String(healthy),
  took: ({ tookMs }) => formatDuration(tookMs),
  error: ({ error }) => error,
};

/** Formats a cluster, member or lease ID in hex, as users type it. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Formats an ID with leading zeros, as etcdctl shows leases. */
export function hexLease(id: bigint): string {
  return hexId(id).padStart(16, '0');
}
