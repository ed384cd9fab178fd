import { totalmem } from 'node:os';
import type { ResourceLimits } from 'node:worker_threads';

const MIN_HEAP_MB = 512;
const MAX_HEAP_MB = 4096;
/**
 * The heap limit that V8 reports includes the young generation, which can't hold what a render keeps. Node.js 24
 * would make it four times as large, and a render's budget too generous.
 */
const YOUNG_GENERATION_MB = 48;

/**
 * The limits of a thread that renders: half of the memory of the host, or of the container. The thread holds a copy of
 * all keys that templates read, so no fixed size fits. Node's --max-old-space-size overrides this.
 */
export function heapLimit(): ResourceLimits {
  const bytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  const half = Math.floor(bytes / 2 / 1024 / 1024);
  return {
    maxOldGenerationSizeMb: Math.min(MAX_HEAP_MB, Math.max(MIN_HEAP_MB, half)),
    maxYoungGenerationSizeMb: YOUNG_GENERATION_MB,
  };
}
