import { ALL_RESERVED, deferAsync, isReservedKey, toByteString } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { RequestOp } from '../../../proto/generated/etcd_rpc.ts';
import { type Entry, EntryType } from '../../../proto/generated/raft.ts';
import { clusterId } from '../../cluster/index.ts';
import { type Backend, readApplied, readCompacted, type TableName } from '../../mvcc/index.ts';
import { Wal } from '../../wal/index.ts';
import { decodeRequest } from '../log/entry-codec.ts';
import { checkFormat } from './format.ts';
import { type DirectoryIdentity, readIdentity } from './identity.ts';
import { moveMember } from './move-member.ts';
import { StateDirectory, type StateDirectoryDeps } from './state-directory.ts';
import { resolveWalDirectory } from './wal-directory.ts';

export interface UnusedMemberDeps extends StateDirectoryDeps {
  readonly clock: Clock;
}

/**
 * Returns the identity of the member in a data directory if it is unused: it has always been the only member, and never
 * had users or keys other than confetd's own. Installing confetd's system package, which starts the daemon, leaves such
 * a member. Returns undefined for any other member, for one that can't be read, and if there is none. Never rejects.
 * The caller must hold the directory's lock.
 */
export async function findUnusedMember(
  directory: string,
  deps: UnusedMemberDeps,
): Promise<DirectoryIdentity | undefined> {
  try {
    await checkFormat(deps.disk, `${directory}/member/snap`);
    const { backend } = await StateDirectory.open(`${directory}/member/snap`, deps);
    await using _ = deferAsync(() => backend.close());
    const identity = readIdentity(directory, backend);
    const startedAsSingleMember =
      !identity.joinedExistingCluster && identity.clusterId === clusterId([identity.memberId]);
    if (!startedAsSingleMember || isStateUsed(backend)) return undefined;
    // After a crash, the newest changes are only in the log.
    const { index } = readApplied(backend);
    const walDirectory = await resolveWalDirectory(directory, undefined, deps);
    const { wal, contents } = await Wal.open(deps.disk, walDirectory, index, { clock: deps.clock });
    await wal.close();
    const isComplete = wal.lastIndex >= index && (contents.snapshot?.index ?? 0) <= index;
    return isComplete && !contents.entries.some(indicatesUse) ? identity : undefined;
  } catch {
    // A damaged member may contain data. The next attempt to open it reports the damage.
    return undefined;
  }
}

/**
 * Renames an unused member to `member.unused`, in place of an earlier one, and returns that path. After a crash it is
 * complete under one of the two names. The caller must hold the directory's lock.
 */
export async function archiveUnusedMember(
  directory: string,
  deps: Pick<UnusedMemberDeps, 'disk' | 'log'>,
): Promise<string> {
  const target = `${directory}/member.unused`;
  await deps.disk.remove(target);
  await moveMember(directory, target, deps);
  return target;
}

function isStateUsed(state: Backend): boolean {
  const count = (table: TableName, start = '', end?: string): number =>
    state.range(table, { start, end, limit: 2, keysOnly: true }).length;
  const hasKeys = (table: TableName): boolean =>
    count(table, '', ALL_RESERVED.key) + count(table, ALL_RESERVED.end) > 0;
  return (
    count('members') > 1 ||
    (['removedMembers', 'auth', 'users', 'roles', 'directories'] as const).some(
      (table) => count(table) > 0,
    ) ||
    hasKeys('latest') ||
    hasKeys('runs') ||
    // Compaction may have removed all traces of deleted keys.
    readCompacted(state) > 1
  );
}

function indicatesUse({ type, index, data }: Entry): boolean {
  // The first entry adds the member itself.
  if (type === EntryType.CONF_CHANGE) return index > 1;
  if (data.length === 0) return false;
  const { kind } = decodeRequest(data);
  switch (kind?.$case) {
    case 'put':
      return isUserKey(kind.value.key);
    case 'txn':
      return putsUserKey({ request: { $case: 'requestTxn', value: kind.value } });
    case 'range':
    case 'deleteRange':
    case 'leaseGrant':
    case 'leaseRevoke':
    case 'memberAttributes':
    case 'clusterVersion':
      return false;
    default:
      return true;
  }
}

function putsUserKey({ request }: RequestOp): boolean {
  if (request?.$case === 'requestPut') return isUserKey(request.value.key);
  return (
    request?.$case === 'requestTxn' && [...request.value.success, ...request.value.failure].some(putsUserKey)
  );
}

function isUserKey(key: Buffer): boolean {
  return !isReservedKey(toByteString(key));
}
