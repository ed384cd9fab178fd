import { attempt, type ByteString } from '../../lib/index.ts';
import { StoredMember } from '../../proto/generated/store.ts';
import type { RowAccess, Store } from '../mvcc/index.ts';
import { formatId } from './identity.ts';

/** A member of the cluster as stored on all members. It has no name until it has started for the first time. */
export type Member = StoredMember;
type NamedMember = Pick<Member, 'id' | 'name'>;

/** Clusters are small (etcd recommends at most seven members); this limits what one listing reads. */
const MAX_MEMBERS = 1_000;

/** Key in table `members`: the ID as 8 bytes. The value is a StoredMember. */
function rowKey(id: bigint): ByteString {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(id);
  return key.toString('latin1');
}

/** Whether the member has ever started: it publishes its name when it does. */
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
 * A member's name for logs and messages. A member that has never started has none, so this falls back to its name in
 * `initial` (--initial-cluster), and then to its ID.
 */
export function memberName(
  rows: Pick<RowAccess, 'get'>,
  id: bigint,
  initial: readonly NamedMember[] = [],
): string {
  return getMember(rows, id)?.name || initial.find((member) => member.id === id)?.name || formatId(id);
}

export function removeMember(rows: RowAccess, id: bigint): void {
  rows.remove(rowKey(id));
}

/** All members, sorted by ID. */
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

/** The cluster's membership as far as one member has applied the log. Every call reads the current state. */
export class RaftCluster {
  readonly #store: Pick<Store, 'table'>;
  readonly #self: bigint;
  readonly #initial: readonly NamedMember[];

  /** `self` is the ID of the local member. `initial` names the members that haven't published a name yet. */
  constructor(store: Pick<Store, 'table'>, self: bigint, initial: readonly NamedMember[]) {
    this.#store = store;
    this.#self = self;
    this.#initial = initial;
  }

  /** Sorted by ID. Empty on a joining member until it has applied its first entries. */
  members(): Member[] {
    return listMembers(this.#store.table('members'));
  }

  member(id: bigint): Member | undefined {
    return getMember(this.#store.table('members'), id);
  }

  /** Whether the local member is the only one. */
  isSingleMember(): boolean {
    const [first, second] = this.members();
    return first?.id === this.#self && second === undefined;
  }

  isRemoved(id: bigint): boolean {
    return isRemoved(this.#store.table('removedMembers'), id);
  }

  /** A name for logs. Never throws: while the member is stopping and its state can't be read, this is the ID. */
  nameOf(id: bigint): string {
    return attempt(() => memberName(this.#store.table('members'), id, this.#initial)) ?? formatId(id);
  }
}
