import { readdirSync, readFileSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import type { ProcessSet } from './process-group.ts';

/**
 * A process and its descendants, for a child that has no process group of its own. One that has lost its parent counts
 * only if it was seen before. Without /proc, there is only the root.
 */
export function processTree(root: number, hasExited: () => boolean): ProcessSet {
  let descendants: readonly number[] = [];
  const running = (): readonly number[] => {
    const roots = hasExited() ? [] : [root];
    const found = new Set([...roots, ...descendants.filter(isRunning)]);
    // The set grows during the iteration.
    for (const pid of found) for (const child of childrenOf(pid).filter(isRunning)) found.add(child);
    descendants = [...found].filter((pid) => pid !== root);
    return [...found];
  };
  return {
    signal(signal) {
      for (const pid of running()) attempt(() => process.kill(pid, signal));
    },
    isRunning: async () => running().length > 0,
  };
}

function childrenOf(pid: number): readonly number[] {
  return (attempt(() => readdirSync(`/proc/${pid}/task`)) ?? [])
    .flatMap((thread) => read(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? [])
    .map(Number);
}

function isRunning(pid: number): boolean {
  return /^State:\s*[^\sZX]/m.test(read(`/proc/${pid}/status`));
}

/** Any process may exit at any time. */
function read(path: string): string {
  return attempt(() => readFileSync(path, 'latin1')) ?? '';
}
