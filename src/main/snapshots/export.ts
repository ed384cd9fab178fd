import { Worker } from 'node:worker_threads';
import type { ExportTask } from '../../store/snapshot/index.js';
import type { SnapshotWork } from './worker.js';

/** Writes a copy of the state as an etcd database, in a separate thread; resolves with its revision. */
export function exportInWorker(task: ExportTask, quotaBytes: number, signal: AbortSignal): Promise<number> {
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const workerData: SnapshotWork = { ...task, quotaBytes, stop };
  const worker = new Worker(new URL('./worker.cjs', import.meta.url), { workerData });
  const giveUp = (): void => {
    Atomics.store(stop, 0, 1);
  };
  signal.addEventListener('abort', giveUp);
  return new Promise<number>((resolve, reject) => {
    let revision: number | undefined;
    let failure: unknown = new Error('the thread that writes the snapshot exited early');
    worker.on('message', (written: number) => {
      revision = written;
    });
    worker.on('error', (error) => {
      failure = error;
    });
    // The copy of the state is closed only when the thread has exited; removing it earlier isn't safe.
    worker.on('exit', () => {
      if (revision === undefined) reject(failure);
      else resolve(revision);
    });
  }).finally(() => signal.removeEventListener('abort', giveUp));
}
