import { Worker } from 'node:worker_threads';
import type { Result } from './result.ts';

/** The task of a thread. */
export type Job =
  | { readonly kind: 'run'; readonly seeds: readonly number[]; readonly profile: string | undefined }
  | { readonly kind: 'plant'; readonly planted: readonly string[] };

export type WorkerMessage =
  | { readonly kind: 'ran'; readonly result: Result }
  | { readonly kind: 'planted'; readonly name: string; readonly result: Result | undefined };

/** Runs seeds on several threads. Results arrive in any order. */
export async function runMany(
  job: { readonly seeds: readonly number[]; readonly profile: string | undefined; readonly workers: number },
  done: (result: Result) => void,
): Promise<void> {
  const { seeds, profile, workers } = job;
  await runSharded(seeds, workers, (shard) =>
    runWorker({ kind: 'run', seeds: shard, profile }, (message) => {
      if (message.kind === 'ran') done(message.result);
    }),
  );
}

/** Plants each bug in turn and searches for it. */
export async function findPlantedBugs(
  names: readonly string[],
  workers: number,
  done: (name: string, result: Result | undefined) => void,
): Promise<void> {
  await runSharded(names, workers, (planted) =>
    runWorker({ kind: 'plant', planted }, (message) => {
      if (message.kind === 'planted') done(message.name, message.result);
    }),
  );
}

async function runSharded<T>(
  items: readonly T[],
  workers: number,
  run: (shard: readonly T[]) => Promise<void>,
): Promise<void> {
  const shards = Array.from({ length: workers }, (_, worker) =>
    items.filter((_, at) => at % workers === worker),
  );
  await Promise.all(shards.map(run));
}

function runWorker(workerData: Job, onMessage: (message: WorkerMessage) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData });
    worker.on('message', onMessage);
    worker.on('error', reject);
    worker.on('exit', (code) =>
      code === 0 ? resolve() : reject(new Error(`a worker exited with code ${code}`)),
    );
  });
}
