import { type ByteString, loadPackage } from '../../lib/index.ts';

// Loaded with require: Node and bundlers resolve the default export of this CommonJS module differently when it is
// imported.
const { default: BTree } = loadPackage('sorted-btree');

/** A map sorted by its keys, which by default are bytes. */
export type OrderedMap<V, K = ByteString> = InstanceType<typeof BTree<K, V>>;

export function orderedMap<V, K = ByteString>(
  compare: (a: K, b: K) => number = compareKeys,
): OrderedMap<V, K> {
  return new BTree<K, V>(undefined, compare);
}

/** The order of byte strings, or of numbers. */
export function compareKeys<K>(a: K, b: K): number {
  return a < b ? -1 : a === b ? 0 : 1;
}
