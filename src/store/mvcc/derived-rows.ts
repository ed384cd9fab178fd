import type { ByteString } from '../../lib/index.ts';
import { compareKeys, type OrderedMap, orderedMap } from './ordered-map.ts';

/** Rows of one table that a memtable computes when they are read, instead of storing them. `null` is a removed row. */
export interface DerivedTable {
  get(key: ByteString): Buffer | null | undefined;
  /** In ascending order from `bound` on, or in descending order before it; without a bound, all rows. */
  entries(bound?: ByteString, reverse?: boolean): IterableIterator<[ByteString, Buffer | null]>;
}

/** The row that an entry of a map stands for. The keys of the rows must be in the same order as those of the map. */
export interface RowMapping<Key, Value> {
  key(key: Key): ByteString;
  value(key: Key, value: Value): Buffer | null;
}

/** Stands for a row's key in a search: compares the key of an entry with it. */
type Probe<Key> = (key: Key) => number;

/** A sorted map whose entries stand for rows. An entry takes far less memory than its row, and may serve several tables. */
export class DerivedRows<Key extends ByteString | number, Value> {
  readonly #map: OrderedMap<Value, Key | Probe<Key>> = orderedMap((a, b) => {
    if (typeof b === 'function') return b(a as Key);
    return typeof a === 'function' ? -a(b) : compareKeys(a, b);
  });

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  /** A view that also shows the entries that are set later. */
  asTable(mapping: RowMapping<Key, Value>): DerivedTable {
    const map = this.#map;
    const probeFor =
      (rowKey: ByteString): Probe<Key> =>
      (key) =>
        compareKeys(mapping.key(key), rowKey);
    return {
      get(rowKey) {
        const pair = map.getPairOrNextHigher(probeFor(rowKey)) as [Key, Value] | undefined;
        return pair !== undefined && mapping.key(pair[0]) === rowKey ? mapping.value(...pair) : undefined;
      },
      *entries(bound, reverse = false) {
        const probe = bound === undefined ? undefined : probeFor(bound);
        const pairs = reverse ? map.entriesReversed(probe, undefined, true) : map.entries(probe);
        for (const [key, value] of pairs) yield [mapping.key(key as Key), mapping.value(key as Key, value)];
      },
    };
  }
}
