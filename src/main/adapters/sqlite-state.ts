import type { Clock, Disk } from '../../lib/io/index.ts';
import type { StateDirectoryDeps } from '../../store/index.ts';
import { CachedBackend, SqliteBackend } from '../../store/mvcc/index.ts';
import { startStateThread } from './start-thread.ts';

type StateDeps = Omit<StateDirectoryDeps, 'log'>;

/** The dependencies that store a member's state in SQLite. `signal` aborts verifications and copies. */
export function sqliteStateDeps(disk: Disk, signal?: AbortSignal): StateDeps {
  const options = { disk, signal, startThread: startStateThread };
  return {
    disk,
    openBackend: (directory, given) => SqliteBackend.open({ ...options, ...given, directory }),
    importBackend: (directory, chunks) => SqliteBackend.import(chunks, { ...options, directory }),
    removeBackend: (directory) => SqliteBackend.remove(directory, disk),
  };
}

/** Puts a cache in front of each backend. That is for a running member: the offline commands read each row only once. */
export function withRowCache(deps: StateDeps, clock: Clock): StateDeps {
  return {
    ...deps,
    openBackend: async (...args) => new CachedBackend(await deps.openBackend(...args), clock),
    importBackend: async (...args) => new CachedBackend(await deps.importBackend(...args), clock),
  };
}
