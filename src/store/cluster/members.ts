import type { ByteString } from '../../lib/index.js';
import { StoredMember } from '../../proto/generated/store.js';
import type { RowAccess } from '../mvcc/index.js';
import { formatId } from './identity.js';
import type { InitialMember } from './initial-cluster.js';

/** A member of the cluster as stored on all members. It has no name until it has started for the first time. */
export type Member = StoredMember;

/** Clusters are small (etcd recommends at most seven members); this limits what one listing reads. */
const MAX_MEMBERS = 1_000;

/** Key in table `members`: the ID as 8 bytes. The value is a StoredMember. */
function rowKey(id: bigint): ByteString {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(id);
  return key.toString('latin1');
}

/** A member publishes its name when it starts. */
export function isStarted({ name }: Pick<Member, 'name'>): boolean {
  return name !== '';
}

export function putMember(rows: RowAccess, member: Member): void {
  rows.put(rowKey(member.id), StoredMember.encode(member).finish());
}

export function getMember(rows: Pick<RowAccess, 'get'>, id: bigint): Member | undefined {
  const row = rows.get(rowKey(id));
  return row && StoredMember.decode(row);
}

/**
 * A member's name for the log and for messages. Until it has started for the first time, that is its name in `initial`,
 * the first members of the cluster, or its ID.
 */
export function memberName(
  rows: Pick<RowAccess, 'get'>,
  id: bigint,
  initial: readonly InitialMember[] = [],
): string {
  return getMember(rows, id)?.name || initial.find((one) => one.id === id)?.name || formatId(id);
}

export function removeMember(rows: RowAccess, id: bigint): void {
  rows.remove(rowKey(id));
}

/** All members, by ID. */
export function listMembers(rows: Pick<RowAccess, 'range'>): Member[] {
  return rows
    .range({ start: '', end: undefined, limit: MAX_MEMBERS })
    .map(({ value }) => StoredMember.decode(value));
}

/** Adds a row to table `removedMembers`, whose key is the ID as 8 bytes. IDs are never reused. */
export function putRemovedMember(rows: RowAccess, id: bigint): void {
  rows.put(rowKey(id), Buffer.from([1]));
}

export function isRemoved(rows: Pick<RowAccess, 'get'>, id: bigint): boolean {
  return rows.get(rowKey(id)) !== undefined;
}

/** The number of rows in table `removedMembers`, up to a limit. */
export function countRemoved(rows: Pick<RowAccess, 'range'>): number {
  return rows.range({ start: '', end: undefined, limit: MAX_MEMBERS, keysOnly: true }).length;
}
