import { SliceBudget } from '../../lib/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';

const PATHS_PER_SLICE = 250;

/**
 * Returns the `dests` to which one of the `paths` leads through a symbolic link that was made, or renamed, after `sinceMs`.
 * A link from the future means that the clock was set back. That link doesn't count, since no reload could catch up with it.
 */
export async function findLinkedSince(
  dests: readonly string[],
  paths: Iterable<string>,
  sinceMs: number,
  { files, clock }: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<readonly string[]> {
  const budget = new SliceBudget(PATHS_PER_SLICE);
  const ids = new Set<string>();
  for (const path of paths) {
    if (budget.consume(1)) await clock.yield();
    const linkedMs = await files.linkChangedMs(path);
    if (linkedMs === undefined || linkedMs <= sinceMs || linkedMs > clock.wallMs()) continue;
    const target = await files.identify(path);
    if (target !== undefined) ids.add(target.id);
  }
  const linked: string[] = [];
  for (const dest of ids.size === 0 ? [] : dests) {
    if (budget.consume(1)) await clock.yield();
    if (ids.has((await files.identify(dest))?.id ?? '')) linked.push(dest);
  }
  return linked;
}
