import { dirname, resolve } from 'node:path';
import { ConfetdError, systemCode } from '../../../lib/index.ts';
import type { Disk, Random } from '../../../lib/io/index.ts';
import type { Entry } from '../../../proto/generated/raft.ts';
import { formatId } from '../../cluster/index.ts';
import { type Backend, readApplied, undoUnfinishedDeletion, type Write } from '../../mvcc/index.ts';
import type { Peer } from '../../transport/index.ts';
import { LOST_LOG_ADVICE, Wal, type WalContents, type WalOptions } from '../../wal/index.ts';
import type { DiskReserve } from './disk-reserve.ts';
import { checkFormat, writeFormat } from './format.ts';
import { type DirectoryIdentity, identityRow, readIdentity } from './identity.ts';
import { LocalState } from './local-state.ts';
import { StateDirectory, type StateDirectoryDeps } from './state-directory.ts';
import { resolveWalDirectory } from './wal-directory.ts';

const BOOT_ROW = 'boot';

/** The identity, the first log entries and the peers with which a new member starts. */
export interface BootstrapResult extends Omit<DirectoryIdentity, 'directoryId'> {
  /**
   * The first entries of its log, which are committed. Empty for a joining member, which receives the log from the
   * leader.
   */
  readonly entries: Entry[];
  /** Peers to contact until the state contains the member list. */
  readonly peers: readonly Peer[];
}

export interface DataDirectoryDeps extends StateDirectoryDeps {
  /**
   * Determines the identity of the member of a new data directory. `directoryId` is the random ID of that directory.
   */
  bootstrap(directoryId: bigint): Promise<BootstrapResult>;
  readonly random: Random;
  /** Is opened with the directory. The caller closes it, also after a failure. */
  readonly reserve: DiskReserve;
  readonly walOptions: WalOptions;
}

/** An open data directory. Its layout is etcd's: `member/wal/` and `member/snap/db`. */
export interface DataDirectory {
  readonly walDirectory: string;
  readonly stateDirectory: StateDirectory;
  readonly identity: DirectoryIdentity;
  readonly localState: LocalState;
  /**
   * The boot counter: the number of starts of this member, so that IDs generated in one run are never reused in
   * another.
   */
  readonly boot: number;
  /** Peers to contact until the state contains the member list. */
  readonly peers: readonly Peer[];
}

/**
 * Opens a member's data directory, and bootstraps a member if it contains none. The identity in the directory takes
 * precedence over the flags.
 *
 * @throws `data_dir` if the directory is damaged or has another format.
 */
export async function openDataDirectory(
  options: { readonly directory: string; readonly walDirectory?: string | undefined },
  deps: DataDirectoryDeps,
): Promise<DataDirectory> {
  const { directory } = options;
  const { disk, reserve } = deps;
  await checkFormat(disk, `${directory}/member/snap`);
  await prepareDirectory(disk, directory);
  // An interrupted first start may have left this behind. Nothing in it was ever acknowledged.
  await disk.remove(stagingDirectory(directory));
  const isNew = !(await disk.exists(`${directory}/member`));
  // A crash during startup may have come between the rename to `member/` and the fsync of its parent. Make the rename
  // durable before any peer records this directory's ID.
  await disk.syncDirectory(directory);
  const peers = isNew ? await bootstrapMember(directory, deps) : [];
  const stateDirectory = await StateDirectory.open(`${directory}/member/snap`, deps);
  const { backend } = stateDirectory;
  try {
    // `readApplied` and `LocalState.open` refuse a newer format, so they must precede the first write.
    readApplied(backend);
    const localState = await LocalState.open(disk, `${directory}/member`, reserve);
    const identity = readIdentity(directory, backend);
    await reserve.open(() => stateDirectory.backend.size());
    const boot = Number(backend.get('meta', BOOT_ROW)?.toString() ?? 0) + 1;
    const bootRow: Write = { table: 'meta', key: BOOT_ROW, value: Buffer.from(String(boot)) };
    await reserve.use(() => backend.write([bootRow]));
    const walDirectory = await resolveWalDirectory(directory, options.walDirectory, deps);
    return { walDirectory, stateDirectory, identity, localState, boot, peers };
  } catch (error) {
    await backend.close();
    throw error;
  }
}

async function bootstrapMember(directory: string, deps: DataDirectoryDeps): Promise<readonly Peer[]> {
  const directoryId = randomId(deps.random);
  const { entries, peers, ...ids } = await deps.bootstrap(directoryId);
  const identity = { ...ids, directoryId };
  const initLog = async (wal: Wal): Promise<void> => {
    if (entries.length > 0) await wal.append(entries, { term: 1, vote: 0n, commit: entries.length });
  };
  await createMember(directory, { identity, initLog }, deps);
  return peers;
}

/** An open WAL, and the database of the state machine to which its entries are applied. */
export interface OpenedLog {
  readonly wal: Wal;
  /** Only the entries that the state doesn't include yet. */
  readonly contents: WalContents;
  readonly backend: Backend;
}

/**
 * Opens the WAL, completes the installation of a snapshot that a crash interrupted, and undoes such a deletion. On
 * failure it closes both the WAL and the state.
 *
 * @throws `data_dir` if the WAL can't belong to the state, and `wal_corrupt` if it is damaged.
 */
export async function openLog(
  directory: DataDirectory,
  { disk, reserve, walOptions }: Pick<DataDirectoryDeps, 'disk' | 'reserve' | 'walOptions'>,
): Promise<OpenedLog> {
  const { stateDirectory, walDirectory } = directory;
  const applied = readApplied(stateDirectory.backend);
  const opened = await Wal.open(disk, walDirectory, applied.index, walOptions).catch(async (error) => {
    await stateDirectory.backend.close();
    throw error;
  });
  const { wal, contents } = opened;
  try {
    checkOwner(directory, contents);
    const backend = await stateDirectory.recover(contents.snapshot?.index);
    const { index } = readApplied(backend);
    if (wal.lastIndex < index) {
      throw new ConfetdError(
        'data_dir',
        `${walDirectory} ends at entry ${wal.lastIndex}, but the state holds ${index}: part of the log is missing. ${LOST_LOG_ADVICE}`,
      );
    }
    await reserve.use(() => undoUnfinishedDeletion(backend));
    const entries = contents.entries.filter((entry) => entry.index > index);
    return { wal, contents: { ...contents, entries }, backend };
  } catch (error) {
    await wal.close();
    await stateDirectory.backend.close();
    throw error;
  }
}

/** The WAL and the state must belong to the same member: with another member's WAL, this one could vote twice. */
function checkOwner({ identity, walDirectory }: DataDirectory, { metadata }: WalContents): void {
  const { nodeId, clusterId } = metadata;
  if (nodeId === identity.memberId && clusterId === identity.clusterId) return;
  throw new ConfetdError(
    'data_dir',
    `${walDirectory} belongs to member ${formatId(nodeId)} of cluster ${formatId(clusterId)}, but the state beside it to member ${formatId(identity.memberId)} of cluster ${formatId(identity.clusterId)}. ${LOST_LOG_ADVICE}`,
  );
}

export interface NewMemberDeps extends Pick<StateDirectoryDeps, 'disk' | 'openBackend'> {
  readonly walOptions: WalOptions;
}

export interface NewMember {
  readonly identity: DirectoryIdentity;
  /** Writes the first entries of the log. */
  initLog(wal: Wal): Promise<void>;
  /** Writes the initial state, except for the identity. */
  initState?(backend: Backend): Promise<void>;
  /** Called when the new member is complete, just before it gets the name `member`. */
  readonly beforeRename?: () => Promise<void>;
}

/**
 * Where a new member is prepared before it is renamed into place. Anything that a crash leaves there was never
 * acknowledged.
 */
export function stagingDirectory(directory: string): string {
  return `${directory}/member.tmp`;
}

/**
 * Creates a member in a data directory that has none. It is renamed into place, so a crash leaves a complete one or
 * none.
 */
export async function createMember(directory: string, member: NewMember, deps: NewMemberDeps): Promise<void> {
  const { disk, walOptions } = deps;
  const { memberId: nodeId, clusterId } = member.identity;
  const staging = stagingDirectory(directory);
  await disk.makeDirectory(`${staging}/snap`);
  const wal = await Wal.create(disk, `${staging}/wal`, { nodeId, clusterId }, walOptions);
  try {
    await member.initLog(wal);
  } finally {
    await wal.close();
  }
  const backend = await deps.openBackend(`${staging}/snap/db`);
  try {
    await backend.write([identityRow(member.identity)]);
    await member.initState?.(backend);
  } finally {
    await backend.close();
  }
  await writeFormat(disk, `${staging}/snap`);
  await disk.syncDirectory(`${staging}/snap`);
  await disk.syncDirectory(staging);
  await member.beforeRename?.();
  await disk.rename(staging, `${directory}/member`);
  await disk.syncDirectory(directory);
}

/**
 * Creates the data directory if it doesn't exist. Fsyncs all its ancestors, so that it survives a power loss even if an
 * earlier process crashed between creating and syncing it.
 */
export async function prepareDirectory(disk: Disk, directory: string): Promise<void> {
  const path = resolve(directory);
  const isNew = !(await disk.exists(path));
  if (isNew) {
    // Rendered files may go into the parents too, and in a private directory they would count as sensitive.
    await disk.makeDirectory(path, 0o755).catch((error: unknown) => {
      // Node.js reports ENOENT for a read-only file system.
      if (systemCode(error) !== 'EROFS' && systemCode(error) !== 'ENOENT') throw error;
      throw new ConfetdError(
        'config',
        `can't create the data directory ${path}: mount a writable volume there, or set --data-dir to another directory`,
        { cause: error },
      );
    });
  }
  for (let parent = dirname(path); ; parent = dirname(parent)) {
    // Ignore an ancestor that this user may not read: the process can't have created a directory in it.
    await disk.syncDirectory(parent).catch((error: unknown) => {
      if (isNew && systemCode(error) !== 'EACCES') throw error;
    });
    if (parent === dirname(parent)) return;
  }
}

/** A random ID that distinguishes directories, or starts, from one another. Never 0, which means "not known". */
export function randomId(random: Random): bigint {
  return (BigInt(random.uint32()) << 32n) | BigInt(random.uint32()) | 1n;
}
