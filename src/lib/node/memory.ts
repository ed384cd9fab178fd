import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';
import type { Memory } from '../io/memory.ts';

export class NodeMemory implements Memory {
  readonly limitBytes = Math.min(getHeapStatistics().heap_size_limit, containerLimit());
  #gc: (() => void) | undefined;

  usedBytes(): number {
    const statistics = getHeapStatistics();
    return statistics.used_heap_size + statistics.external_memory;
  }

  collectGarbage(): void {
    this.#gc ??= exposeGc();
    this.#gc();
  }
}

/** A one-shot renders in the main thread, whose heap limit in the executable is the same in a container of any size. */
function containerLimit(): number {
  return (isMainThread && process.constrainedMemory()) || Number.POSITIVE_INFINITY;
}

/** Resets the flag at once, because V8 discards cached code that was compiled with other flags. */
function exposeGc(): () => void {
  setFlagsFromString('--expose-gc');
  const gc: () => void = runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  return gc;
}
