import type { ResourceCounters } from '../../../proto/index.js';
import type { Resource } from '../../confdir/index.js';
import type { ManagedFile } from './managed-file.js';

type Sums = Omit<ResourceCounters, 'name' | 'dest'>;

const ZERO: Sums = {
  renders: 0,
  renderMs: 0,
  failures: 0,
  swaps: 0,
  drifts: 0,
  reloads: 0,
  failedReloads: 0,
};

/** Sums the counters of the files of each `for_each`. Removed files stay included, because Prometheus takes a decrease for a restart. */
export class ItemCounters {
  /** By the name of the resource. */
  readonly #ofRemoved = new Map<string, Sums>();

  onRemoved(file: ManagedFile): void {
    const name = file.resource.item?.of;
    if (name !== undefined) this.#ofRemoved.set(name, add(this.#ofRemoved.get(name) ?? { ...ZERO }, file));
  }

  of(resources: readonly Resource[], files: Iterable<ManagedFile>): readonly ResourceCounters[] {
    const sums = new Map<string, ResourceCounters>();
    for (const { name, dest, forEach } of resources)
      if (forEach !== undefined) sums.set(name, { name, dest, ...(this.#ofRemoved.get(name) ?? ZERO) });
    for (const file of files) {
      const sum = sums.get(file.resource.item?.of ?? '');
      if (sum !== undefined) add(sum, file);
    }
    return [...sums.values()];
  }
}

function add(sums: Sums, { history: { totals }, drift }: ManagedFile): Sums {
  sums.renders += totals.renders;
  sums.renderMs += totals.renderMs;
  sums.failures += totals.failures;
  sums.swaps += totals.swaps;
  sums.drifts += drift.count;
  sums.reloads += totals.reloads;
  sums.failedReloads += totals.failedReloads;
  return sums;
}
