// Limits on the memory and the processor time of worker threads, which protect the store in the main thread.
import { getPriority, setPriority, totalmem } from 'node:os';
import type { ResourceLimits, WorkerOptions } from 'node:worker_threads';

const MIN_HEAP_MB = 512;
const MAX_HEAP_MB = 4096;
/**
 * The heap limit that V8 reports includes the young generation, which can't store a render's long-lived objects. The
 * default of Node.js 24 is four times as large, which would make a render's memory budget too generous.
 */
const YOUNG_GENERATION_MB = 48;
const MAX_NICE = 19;

/** The options of a thread that renders. */
export function renderThreadOptions(): WorkerOptions {
  return {
    resourceLimits: heapLimit(),
    // Sockets close the descriptors of commands' pipes (lib/subprocess/pipe.ts), which Node's tracking would warn about.
    trackUnmanagedFds: false,
  };
}

/**
 * The heap limit is half of the memory of the host or container. The thread has a copy of all
 * keys that templates read, so no fixed size fits. Node's --max-old-space-size overrides this.
 */
function heapLimit(): ResourceLimits {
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
  try {
    setPriority(Math.min(getPriority() + niceIncrement, MAX_NICE));
  } catch {
    // The thread also works at normal priority.
  }
}
