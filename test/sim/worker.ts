import { parentPort, workerData } from 'node:worker_threads';
import { PLANTED_BUGS } from './planted/all.ts';
import { findPlantedBug } from './planted/planted-bug.ts';
import type { Job, WorkerMessage } from './pool.ts';
import { runSeed } from './run.ts';

const job = workerData as Job;
const post = (message: WorkerMessage) => parentPort?.postMessage(message);

if (job.kind === 'run') {
  for (const seed of job.seeds) post({ kind: 'ran', result: await runSeed(seed, { profile: job.profile }) });
} else {
  for (const planted of PLANTED_BUGS.filter(({ name }) => job.planted.includes(name)))
    post({ kind: 'planted', name: planted.name, result: await findPlantedBug(planted) });
}
