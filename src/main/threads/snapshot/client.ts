import { startThread } from '../../adapters/start-thread.ts';
import type { SnapshotThreadData } from './thread.ts';

/** Writes a copy of the state as an etcd database, in a new worker thread. Resolves with the revision of the copy. */
export function exportInThread(
  task: Omit<SnapshotThreadData, 'cancelled'>,
  signal: AbortSignal,
): Promise<number> {
  const cancelled = new Int32Array(new SharedArrayBuffer(4));
  const workerData: SnapshotThreadData = { ...task, cancelled };
  const worker = startThread('snapshot-thread', { workerData });
  const cancel = (): void => {
    Atomics.store(cancelled, 0, 1);
  };
  signal.addEventListener('abort', cancel);
  return new Promise<number>((resolve, reject) => {
    let revision: number | undefined;
    let failure: unknown = new Error('the thread that writes the snapshot exited early');
    worker.on('message', (exportedRevision: number) => {
      revision = exportedRevision;
    });
    worker.on('error', (error) => {
      failure = error;
    });
    // The copy of the state is closed only when the thread has exited; removing it earlier isn't safe.
    worker.on('exit', () => {
      if (revision === undefined) reject(failure);
      else resolve(revision);
    });
  }).finally(() => signal.removeEventListener('abort', cancel));
}
