// Limits on the memory and the processor time of worker threads, which protect the store in the main thread.

import { getPriority, setPriority, totalmem } from 'node:os';
import type { ResourceLimits, WorkerOptions } from 'node:worker_threads';
import { attempt } from '../../lib/index.ts';

const MIN_HEAP_MB = 512;
/** With a limit of 2,048 or more, V8 lets a heap grow to four times what is alive, and otherwise to twice. */
const MAX_HEAP_MB = 2000;
/**
 * A busy thread fills its young generation, whatever the size. The young generation also counts towards the heap limit
 * that V8 reports, so a large one would make a render's memory budget too generous.
 */
const YOUNG_GENERATION_MB = 12;
const MAX_NICE = 19;

/** The options of a thread that renders. */
export function renderThreadOptions(): WorkerOptions {
  return {
    // Sockets close the descriptors of commands' pipes (lib/subprocess/pipe.ts), which Node's tracking would warn about.
    trackUnmanagedFds: false,
  };
}

/**
 * The heap limit of every worker thread is half of the memory of the host or container. A thread that renders has a copy
 * of all keys that templates read, so no fixed size fits. In the npm package, Node's --max-old-space-size overrides this.
 */
export function heapLimit(): ResourceLimits {
  const bytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  const halfMb = Math.floor(bytes / 2 / 1024 / 1024);
  return {
    maxOldGenerationSizeMb: Math.min(MAX_HEAP_MB, Math.max(MIN_HEAP_MB, halfMb)),
    maxYoungGenerationSizeMb: YOUNG_GENERATION_MB,
  };
}

/** Raises the nice value of the calling thread, so that client requests get the processor first (sched(7)). */
export function lowerPriority(niceIncrement: number): void {
  // On other systems, the nice value belongs to the whole process.
  if (process.platform !== 'linux') return;
  // The thread also works at normal priority.
  attempt(() => setPriority(Math.min(getPriority() + niceIncrement, MAX_NICE)));
}
