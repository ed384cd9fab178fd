import { dirname, resolve } from 'node:path';
import { systemCode } from '../../../lib/index.js';
import type { Disk, Random } from '../../../lib/io/index.js';
import type { Write } from '../../mvcc/index.js';
import type { Peer } from '../../transport/index.js';
import type { Wal, WalOptions } from '../../wal/index.js';
import type { MemberOptions } from '../options.js';
import { bootstrap } from '../peers/bootstrap.js';
import type { BootstrapPorts } from './descriptions.js';
import { type DirectoryIdentity, readIdentity } from './identity.js';
import { LocalState } from './local-state.js';
import { createMember, stagingDirectory } from './new-member.js';
import { StateDirectory, type StateDirectoryPorts } from './state-directory.js';
import { walDirectoryOf } from './wal-directory.js';

const BOOT_ROW = 'boot';

export interface DataDirectoryPorts extends StateDirectoryPorts, BootstrapPorts {
  readonly random: Random;
  readonly walOptions: WalOptions;
}

/** As etcd lays it out: `member/wal/` and `member/snap/db`. */
export interface DataDirectory {
  readonly walDirectory: string;
  readonly states: StateDirectory;
  readonly identity: DirectoryIdentity;
  readonly local: LocalState;
  /** Counts the starts of this member, so that IDs made in one run are never reused in a later one. */
  readonly boot: number;
  /** Peers to contact until the state says who the members are. */
  readonly peers: readonly Peer[];
}

/**
 * Opens a member's data directory. Creates it if it doesn't exist, which may involve asking the other members. The
 * identity in the directory takes precedence over the flags. Fails with `data_dir` if a newer version wrote it.
 */
export async function openDataDirectory(
  options: MemberOptions,
  ports: DataDirectoryPorts,
): Promise<DataDirectory> {
  const { directory } = options;
  const { disk } = ports;
  await prepareDirectory(disk, directory);
  // Left by a first start that was interrupted: nothing in it was ever acknowledged.
  await disk.remove(stagingDirectory(directory));
  const isNew = !(await disk.exists(`${directory}/member`));
  // A start that was killed may have renamed the member's directory into place without syncing the name. Sync it before
  // any other member meets this one.
  await disk.syncDirectory(directory);
  const peers = isNew ? await create(options, ports) : [];
  const states = await StateDirectory.open(`${directory}/member/snap`, ports);
  const { backend } = states;
  try {
    const identity = readIdentity(directory, backend);
    const boot = Number(backend.get('meta', BOOT_ROW)?.toString() ?? 0) + 1;
    const bootRow: Write = { table: 'meta', key: BOOT_ROW, value: Buffer.from(String(boot)) };
    await backend.write([bootRow]);
    const local = await LocalState.open(disk, `${directory}/member`);
    const walDirectory = await walDirectoryOf(directory, options.walDirectory, ports);
    return { walDirectory, states, identity, local, boot, peers };
  } catch (error) {
    await backend.close();
    throw error;
  }
}

/** A random ID that distinguishes directories, or starts, from one another. Never 0, which means "not known". */
export function randomId(random: Random): bigint {
  return (BigInt(random.uint32()) << 32n) | BigInt(random.uint32()) | 1n;
}

/**
 * Creates the data directory if it doesn't exist. Its name and those of its parents survive a power loss, even if an
 * earlier start was killed after creating them and before syncing them.
 */
export async function prepareDirectory(disk: Disk, directory: string): Promise<void> {
  const path = resolve(directory);
  const isNew = !(await disk.exists(path));
  if (isNew) await disk.makeDirectory(path);
  for (let parent = dirname(path); ; parent = dirname(parent)) {
    // A parent that this user may not read isn't one in which it has just created a directory.
    await disk.syncDirectory(parent).catch((error: unknown) => {
      if (isNew && systemCode(error) !== 'EACCES') throw error;
    });
    if (parent === dirname(parent)) return;
  }
}

async function create(options: MemberOptions, ports: DataDirectoryPorts): Promise<readonly Peer[]> {
  const { directory } = options;
  const instance = randomId(ports.random);
  const { entries, peers, ...found } = await bootstrap(options, ports, instance);
  const identity = { ...found, instance };
  const fillLog = async (wal: Wal): Promise<void> => {
    if (entries.length > 0) await wal.append(entries, { term: 1, vote: 0n, commit: entries.length });
  };
  await createMember(directory, { identity, fillLog }, ports);
  return peers;
}
