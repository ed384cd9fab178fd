import { expect } from 'vitest';
import type { ChangeBatch, Snapshot, SourceListener } from '../../../src/backends/source.ts';
import { keyOfChange } from '../../../src/backends/subtree.ts';

/** Records the events of a subscription, applies them to `state`, and lets tests wait for a condition. */
export class Recorder implements SourceListener {
  readonly state = new Map<string, string>();
  readonly snapshots: Snapshot[] = [];
  readonly batches: ChangeBatch[] = [];
  readonly disconnections: string[] = [];
  readonly connections: string[] = [];
  /** The revision of each change since the first snapshot, in the order of delivery. */
  readonly revisions: number[] = [];
  revision = 0;
  #waiting: { readonly condition: () => boolean; readonly resolve: () => void }[] = [];

  snapshot(snapshot: Snapshot): void {
    this.snapshots.push(snapshot);
    this.state.clear();
    for (const pair of snapshot.pairs) this.state.set(pair.key, pair.value);
    this.revision = snapshot.revision;
    this.#wake();
  }

  changes(batch: ChangeBatch): void {
    // The exception that `ChangeBatch` states may repeat a revision: keys that were created and deleted again.
    const before =
      batch.revision === this.revision && batch.changes.length > 0 ? new Map(this.state) : undefined;
    if (before === undefined) expect(batch.revision).toBeGreaterThan(this.revision);
    this.batches.push(batch);
    for (const change of batch.changes) {
      this.revisions.push(change.type === 'put' ? change.pair.modRevision : change.modRevision);
      if (change.type === 'put') this.state.set(change.pair.key, change.pair.value);
      else this.state.delete(change.key);
    }
    if (before !== undefined)
      expect(batch.changes.map(keyOfChange).filter((key) => before.has(key) || this.state.has(key))).toEqual(
        [],
      );
    this.revision = batch.revision;
    this.#wake();
  }

  connected(where: string): void {
    this.connections.push(where);
    this.#wake();
  }

  disconnected(reason: string): void {
    this.disconnections.push(reason);
    this.#wake();
  }

  until(condition: () => boolean): Promise<void> {
    if (condition()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ condition, resolve }));
  }

  #wake(): void {
    for (const waiter of this.#waiting.filter(({ condition }) => condition())) waiter.resolve();
    this.#waiting = this.#waiting.filter(({ condition }) => !condition());
  }
}
