import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

/** What this process uses after garbage collection, inside and outside of the heap. */
export async function usedBytes(): Promise<number> {
  collectGarbage();
  // What was freed outside of the heap is counted until the next turn.
  await new Promise(setImmediate);
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
