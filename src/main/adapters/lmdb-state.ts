import type { Disk } from '../../lib/io/index.js';
import type { StateDirectoryDeps } from '../../store/index.js';
import { LmdbBackend } from '../../store/mvcc/index.js';

/** The ports with which a member keeps its state in LMDB. */
export function lmdbStatePorts(disk: Disk, quotaBytes: number): Omit<StateDirectoryDeps, 'log'> {
  return {
    disk,
    openBackend: (directory) => LmdbBackend.open({ directory, quotaBytes, disk }),
    importBackend: (directory, chunks) => LmdbBackend.import(chunks, { directory, quotaBytes, disk }),
    removeBackend: (directory) => LmdbBackend.remove(directory, disk),
  };
}
