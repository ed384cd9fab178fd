import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { isExecutable, PACKAGE_ROOT, readPackageFile } from '../../lib/index.ts';
import { heapLimit } from './thread-limits.ts';
import { initialUmask } from './umask.ts';

/** Starts a worker thread. The names are entries in build.ts. */
export function startThread(
  name: 'bcrypt-thread' | 'renderer-thread' | 'snapshot-thread' | 'state-thread',
  given: WorkerOptions = {},
): Worker {
  // The thread inherits the result.
  initialUmask();
  const options = { ...given, resourceLimits: { ...heapLimit(), ...given.resourceLimits } };
  if (!isExecutable()) return new Worker(join(PACKAGE_ROOT, `dist/main/${name}.cjs`), options);
  // The executable's flags for the main thread would override `resourceLimits`. V8 reads them only for a new heap.
  setFlagsFromString('--max-old-space-size=0 --max-semi-space-size=0');
  // A thread can't start from an asset, so it evaluates the executable's loader, which takes the name as its argument.
  const loader = readPackageFile('loader.cjs').toString();
  return new Worker(loader, { ...options, eval: true, argv: [`__${name}`] });
}

/** Starts the thread that writes the database in a directory. Its garbage is short-lived, so a small young generation does. */
export function startStateThread(directory: string): Worker {
  return startThread('state-thread', {
    workerData: directory,
    resourceLimits: { maxYoungGenerationSizeMb: 3 },
  });
}
