import type { Disk } from '../../lib/io/index.js';
import type { StateDirectoryDeps } from '../../store/index.js';
import { LmdbBackend } from '../../store/mvcc/index.js';

/** The dependencies that store a member's state in LMDB. */
export function lmdbStateDeps(disk: Disk, quotaBytes: number): Omit<StateDirectoryDeps, 'log'> {
  return {
    disk,
    openBackend: (directory, onDamage) => LmdbBackend.open({ directory, quotaBytes, disk, onDamage }),
    importBackend: (directory, chunks) => LmdbBackend.import(chunks, { directory, quotaBytes, disk }),
    removeBackend: (directory) => LmdbBackend.remove(directory, disk),
  };
}
