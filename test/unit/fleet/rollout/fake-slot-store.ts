import type { ObservedKeys, SlotStore } from '../../../../src/fleet/rollout/slot-store.js';
import { etcdError } from '../../../../src/lib/etcd-errors.js';
import { SimulatedStore } from '../registration/fake-store.js';

/** Adds watches, and a record of the revisions at which the keys of the rendered files changed. */
export class SimulatedSlotStore extends SimulatedStore implements SlotStore {
  /** Revisions that changed a key of the hosts. */
  readonly changes: number[] = [];
  compacted = 0;
  readonly #watches = new Set<{
    readonly prefix: string;
    readonly onChange: (key: string, value: string) => void;
  }>();

  get watches(): number {
    return this.#watches.size;
  }

  override set(key: string, value: string, lease = 0n): void {
    super.set(key, value, lease);
    if (this.condition !== 'up') return;
    for (const { prefix, onChange } of this.#watches) if (key.startsWith(prefix)) onChange(key, value);
  }

  watch(prefix: string, onChange: (key: string, value: string) => void): { close(): void } {
    const watch = { prefix, onChange };
    this.#watches.add(watch);
    return { close: () => void this.#watches.delete(watch) };
  }

  async hasSameKeys(
    _subtrees: readonly string[],
    { observedRevision }: ObservedKeys,
    revision: number,
  ): Promise<boolean> {
    this.requests.push('hasSameKeys');
    if (revision < this.compacted) throw etcdError('compacted');
    const [from, to] = [Math.min(observedRevision, revision), Math.max(observedRevision, revision)];
    return !this.changes.some((change) => from < change && change <= to);
  }
}
