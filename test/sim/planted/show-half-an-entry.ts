import { Tables } from '../../../src/store/mvcc/tables.js';
import { TxnBuffer } from '../../../src/store/mvcc/txn-buffer.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** The writes of a long entry are visible immediately, and reach the disk before the entry is complete. */
export const showHalfAnEntry: Planted = {
  name: 'show half an entry',
  profile: 'crashes',
  seeds: 20,
  plant: () => {
    const begun: Tables[] = [];
    const open = new WeakMap<TxnBuffer, Tables | undefined>();
    const of = (layer: TxnBuffer): Tables | undefined => {
      if (!open.has(layer)) open.set(layer, begun.pop());
      return open.get(layer);
    };
    const undo = [
      wrap(
        Tables.prototype,
        'beginBufferedEntry',
        (begin) =>
          function (this: Tables) {
            begin.call(this);
            begun.push(this);
          },
      ),
      wrap(
        TxnBuffer.prototype,
        'put',
        (put) =>
          function (this: TxnBuffer, table, key, value) {
            put.call(this, table, key, value);
            of(this)?.put(table, key, value);
          },
      ),
      wrap(
        TxnBuffer.prototype,
        'remove',
        (remove) =>
          function (this: TxnBuffer, table, key) {
            remove.call(this, table, key);
            of(this)?.remove(table, key);
          },
      ),
    ];
    return () => {
      for (const each of undo) each();
    };
  },
};
