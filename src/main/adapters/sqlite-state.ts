import type { Disk } from '../../lib/io/index.js';
import type { StateDirectoryDeps } from '../../store/index.js';
import { SqliteBackend } from '../../store/mvcc/index.js';
import { startStateThread } from './start-thread.js';

/** The dependencies that store a member's state in SQLite. `signal` aborts verifications and copies. */
export function sqliteStateDeps(disk: Disk, signal?: AbortSignal): Omit<StateDirectoryDeps, 'log'> {
  const options = { disk, signal, startThread: startStateThread };
  return {
    disk,
    openBackend: (directory, onFailure) => SqliteBackend.open({ ...options, directory, onFailure }),
    importBackend: (directory, chunks) => SqliteBackend.import(chunks, { ...options, directory }),
    removeBackend: (directory) => SqliteBackend.remove(directory, disk),
  };
}
