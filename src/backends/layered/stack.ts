import { assert } from '../../lib/index.ts';
import { Mirror } from '../mirror.ts';
import type { ChangeBatch, KeyUpdate, Snapshot, SourcePosition, Subtree } from '../source.ts';
import { keyOfChange } from '../subtree.ts';
import { mergeChanges, mergeLayers } from './merge.ts';

/**
 * The keys of each layer, and their merged position. If a layer is a store, the position is that store's, and the keys
 * of the others have no revision. Otherwise revisions count the changes that this process has seen.
 */
export class LayerStack {
  readonly #subtrees: readonly Subtree[];
  readonly #storeIndex: number;
  /** A mirror is replaced instead of changed, because snapshots and batches refer to it. */
  #layers: readonly Mirror[];
  #updates = 0;

  /** `storeIndex` is -1 if no layer is a store. */
  constructor(count: number, storeIndex: number, subtrees: readonly Subtree[]) {
    this.#layers = Array.from({ length: count }, () => new Mirror());
    this.#storeIndex = storeIndex;
    this.#subtrees = subtrees;
  }

  get position(): SourcePosition {
    const store = this.#layers[this.#storeIndex];
    if (store !== undefined)
      return { origin: store.origin, revision: store.revision, restoredAt: store.restoredAt };
    const origin = `layered:${this.#layers.map((layer) => layer.origin).join('+')}`;
    // The first snapshots of all layers make revision 1.
    return { origin, revision: this.#updates - this.#layers.length + 1 };
  }

  /** Whether a layer has had its first snapshot. */
  isLoaded(index: number): boolean {
    return (this.#layers[index]?.epoch ?? 0) > 0;
  }

  load(index: number, snapshot: Snapshot): void {
    const pairs =
      index === this.#storeIndex
        ? snapshot.pairs
        : snapshot.pairs.map((pair) => ({ ...pair, modRevision: 0 }));
    this.#replace(index, new Mirror({ ...snapshot, pairs }));
  }

  /** Applies a batch of one layer, and returns its effect on the merged keys. */
  apply(index: number, batch: ChangeBatch): ChangeBatch {
    const changes = index === this.#storeIndex ? batch.changes : batch.changes.map(withoutRevision);
    const before = this.#layers[index] ?? new Mirror();
    const layer = before.clone();
    layer.apply({ ...batch, changes });
    this.#replace(index, layer);
    const layers = this.#layers;
    return {
      ...batch,
      revision: this.position.revision,
      changes: mergeChanges(layers, index, before, changes, this.#subtrees),
      layers,
    };
  }

  snapshot(): Snapshot {
    return { ...this.position, pairs: mergeLayers(this.#layers, this.#subtrees), layers: this.#layers };
  }

  #replace(index: number, layer: Mirror): void {
    this.#layers = this.#layers.with(index, layer);
    this.#updates++;
  }
}

/** Returns the snapshot that would follow if the store had these changes. */
export function withStoreChanges(snapshot: Snapshot, changes: readonly KeyUpdate[]): Snapshot {
  const { origin, revision } = snapshot;
  if (snapshot.layers === undefined) {
    const changed = new Set(changes.map(keyOfChange));
    const put = changes.flatMap((change) => (change.type === 'put' ? change.pair : []));
    return { ...snapshot, pairs: [...snapshot.pairs.filter(({ key }) => !changed.has(key)), ...put] };
  }
  const layers = snapshot.layers.map((layer) => {
    if (layer.origin !== origin) return layer;
    // Only the mirror knows which stored key, such as `web/a`, is behind the name `/web/a`.
    assert(layer instanceof Mirror, 'the layers of a snapshot are those of a LayerStack');
    const changed = layer.clone();
    changed.apply({ revision, changes, committedAtMs: 0 });
    return changed;
  });
  return { ...snapshot, layers, pairs: mergeLayers(layers, ['']) };
}

/** Marks a change as one of a layer beside the store. */
function withoutRevision(change: KeyUpdate): KeyUpdate {
  return change.type === 'put'
    ? { ...change, pair: { ...change.pair, modRevision: 0 } }
    : { ...change, modRevision: 0 };
}
