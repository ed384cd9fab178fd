import { type ByteString, loadPackage } from '../../lib/index.js';

// Loaded with require: Node and bundlers resolve the default export of this CommonJS module differently when it is
// imported.
const { default: BTree } = loadPackage('sorted-btree');

/** A map sorted by the bytes of its keys. */
export type OrderedMap<V> = InstanceType<typeof BTree<ByteString, V>>;

export function orderedMap<V>(): OrderedMap<V> {
  return new BTree<ByteString, V>(undefined, compareBytes);
}

function compareBytes(a: ByteString, b: ByteString): number {
  return a < b ? -1 : a === b ? 0 : 1;
}
