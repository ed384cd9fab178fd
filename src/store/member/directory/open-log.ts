import { ConfetdError } from '../../../lib/index.js';
import type { Disk } from '../../../lib/io/index.js';
import { formatId } from '../../cluster/index.js';
import type { Backend } from '../../mvcc/index.js';
import { readApplied } from '../../mvcc/index.js';
import type { WalContents, WalOptions } from '../../wal/index.js';
import { Wal } from '../../wal/index.js';
import type { DataDirectory } from './data-directory.js';

/** A log, and the state that it continues. */
export interface OpenLog {
  readonly wal: Wal;
  /** Only the entries that the state doesn't include yet. */
  readonly contents: WalContents;
  readonly backend: Backend;
}

/**
 * Opens the log and the state beside it. Completes the install of a snapshot that a crash interrupted, and refuses a
 * log that can't belong to the state. On failure it closes the log and the state.
 */
export async function openLog(
  directory: DataDirectory,
  disk: Disk,
  walOptions: WalOptions,
): Promise<OpenLog> {
  const { states, walDirectory } = directory;
  const applied = readApplied(states.backend);
  const opened = await Wal.open(disk, walDirectory, applied.index, walOptions).catch(async (error) => {
    await states.backend.close();
    throw error;
  });
  const { wal, contents } = opened;
  try {
    checkOwner(directory, contents);
    const backend = await states.settle(contents.snapshot?.index);
    const { index } = readApplied(backend);
    if (wal.lastIndex < index) {
      throw new ConfetdError(
        'data_dir',
        `${walDirectory} ends at entry ${wal.lastIndex}, but the state holds ${index}: part of the log is missing; restore the whole data directory from one backup, or give --data-dir another directory`,
      );
    }
    const entries = contents.entries.filter((entry) => entry.index > index);
    return { wal, contents: { ...contents, entries }, backend };
  } catch (error) {
    await wal.close();
    await states.backend.close();
    throw error;
  }
}

/** The two halves of a directory must belong to the same member: with another member's log, it could vote twice. */
function checkOwner({ identity, walDirectory }: DataDirectory, { metadata }: WalContents): void {
  const { nodeId, clusterId } = metadata;
  if (nodeId === identity.memberId && clusterId === identity.clusterId) return;
  throw new ConfetdError(
    'data_dir',
    `${walDirectory} belongs to member ${formatId(nodeId)} of cluster ${formatId(clusterId)}, but the state beside it to member ${formatId(identity.memberId)} of cluster ${formatId(identity.clusterId)}: restore the whole data directory from one backup, or give --data-dir another directory`,
  );
}
