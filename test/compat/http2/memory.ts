import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

/** Returns the bytes that this process uses after garbage collection, on and off the heap. */
export async function usedBytes(): Promise<number> {
  collectGarbage();
  // Freed off-heap memory is still counted until the next iteration of the event loop.
  await new Promise(setImmediate);
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
