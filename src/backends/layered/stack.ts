import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import { Mirror } from '../mirror.ts';
import { type ProposedKey, updatesOf } from '../proposed-keys.ts';
import type { ChangeBatch, KeyUpdate, Snapshot, SourcePosition, Subtree } from '../source.ts';
import { cleanKey, keyOfChange } from '../subtree.ts';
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
        : snapshot.pairs.filter(({ key }) => isData(key)).map((pair) => ({ ...pair, modRevision: 0 }));
    this.#replace(index, new Mirror({ ...snapshot, pairs }));
  }

  /** Applies a batch of one layer, and returns its effect on the merged keys. */
  apply(index: number, batch: ChangeBatch): ChangeBatch {
    const changes =
      index === this.#storeIndex
        ? batch.changes
        : batch.changes.filter((change) => isData(keyOfChange(change))).map(withoutRevision);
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
    const templates = this.#layers[this.#storeIndex]?.templates(TEMPLATES_DIRECTORY.slice(0, -1)) ?? [];
    const pairs = mergeLayers(this.#layers, this.#subtrees).concat(templates);
    return { ...this.position, pairs, layers: this.#layers };
  }

  #replace(index: number, layer: Mirror): void {
    this.#layers = this.#layers.with(index, layer);
    this.#updates++;
  }
}

/** Returns the keys that would follow if the store had these changes in its next revision, and the names that would change. */
export function withStoreChanges(
  mirror: Mirror,
  proposed: readonly ProposedKey[],
): { readonly keys: Mirror; readonly names: ReadonlySet<string> } {
  const keys = mirror.clone();
  const revision = mirror.revision + 1;
  const batch = { revision, changes: updatesOf(proposed, revision), committedAtMs: 0 };
  const index = mirror.layers.findIndex(({ origin }) => origin === mirror.origin);
  const store = mirror.layers[index];
  if (store === mirror) return { keys, names: keys.apply(batch) };
  // Only the store's mirror knows which stored key, such as `web/a`, is behind the name `/web/a`.
  if (!(store instanceof Mirror)) return { keys, names: new Set() };
  const changed = store.clone();
  changed.apply(batch);
  const layers = mirror.layers.with(index, changed);
  const changes = mergeChanges(layers, index, store, batch.changes, ['']);
  return { keys, names: keys.apply({ ...batch, changes, layers }) };
}

/** The templates of a layer beside the store are ignored: it may have other writers, and has no common revision with it. */
function isData(key: string): boolean {
  return !cleanKey(key).startsWith(TEMPLATES_DIRECTORY);
}

/** Marks a change as one of a layer beside the store. */
function withoutRevision(change: KeyUpdate): KeyUpdate {
  return change.type === 'put'
    ? { ...change, pair: { ...change.pair, modRevision: 0 } }
    : { ...change, modRevision: 0 };
}
