import { parentPort, workerData } from 'node:worker_threads';
import { ConfetdError } from '../../lib/index.js';
import { NodeDisk } from '../../lib/node/index.js';
import { CLUSTER_VERSION } from '../../store/index.js';
import { LmdbBackend, readApplied } from '../../store/mvcc/index.js';
import type { ExportTask } from '../../store/snapshot/index.js';
import { exportState } from '../../store/snapshot/index.js';
import { lowerPriority } from '../lower-priority.js';

export interface SnapshotWork extends ExportTask {
  readonly quotaBytes: number;
  /** A value other than 0 cancels the export. */
  readonly stop: Int32Array;
}

/** A worker thread that writes one snapshot: for a million keys this takes seconds, which would block the daemon. */
const { state: source, directory, file: path, quotaBytes, stop } = workerData as SnapshotWork;

lowerPriority(10);

async function write(): Promise<number> {
  const disk = new NodeDisk();
  const state = await LmdbBackend.open({ directory: source, quotaBytes, disk });
  const file = await disk.open(path, 'create');
  try {
    await exportState({
      state,
      file,
      openScratch: () => disk.open(`${directory}/sort`, 'create'),
      clusterVersion: CLUSTER_VERSION,
      check: () => {
        if (Atomics.load(stop, 0) !== 0) throw new ConfetdError('cancelled', 'the snapshot was cancelled');
      },
    });
    return readApplied(state).revision;
  } finally {
    await file.close();
    await state.close();
  }
}

// A failure ends the thread with that error.
void write().then((revision) => parentPort?.postMessage(revision));
