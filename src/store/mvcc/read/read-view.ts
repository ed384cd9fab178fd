import { type ByteString, etcdError, type SliceBudget, type Sliced } from '../../../lib/index.ts';
import type { RowReads, TableAccess } from '../table-access.ts';
import type { KeyValue, RangeQuery, RangeResult } from '../types.ts';
import type { AuxiliaryTable, WriteTxn } from '../write-txn.ts';
import type { KnownCounts } from './known-counts.ts';
import { RangeScan, scanInSlices, singleKeyResult } from './range-scan.ts';
import { keyValueAt } from './single-key.ts';

/** A read-only view of the store at one revision. */
export interface ReadView extends Pick<WriteTxn, 'revision' | 'budget' | 'get' | 'rangeSingleKey' | 'range'> {
  /** The current rows of a table without history, such as leases or members. */
  table(name: AuxiliaryTable): RowReads;
}

/** The part of the store that a view reads. */
export interface ViewSource {
  readonly tables: TableAccess;
  readonly counts: KnownCounts;
  table(name: AuxiliaryTable): RowReads;
  readonly revision: number;
  readonly compactedRevision: number;
}

/**
 * A view of the store at the revision that was newest when it was created. The store may move on, but must not delete
 * what this view can read.
 */
export class RevisionView implements ReadView {
  readonly revision: number;
  readonly budget: SliceBudget;
  readonly #store: ViewSource;
  readonly #compacted: number;

  constructor(store: ViewSource, budget: SliceBudget) {
    this.#store = store;
    this.budget = budget;
    this.revision = store.revision;
    this.#compacted = store.compactedRevision;
  }

  get(key: ByteString): KeyValue | undefined {
    return this.#getAt(key, this.revision);
  }

  rangeSingleKey(query: RangeQuery): RangeResult {
    return singleKeyResult(query, this.#getAt(query.key, this.#resolveRevision(query)), this.revision);
  }

  *range(query: RangeQuery): Sliced<RangeResult> {
    if (query.end === '') return this.rangeSingleKey(query);
    const { tables, counts } = this.#store;
    const scan = new RangeScan(tables, query, this.#resolveRevision(query), this.revision, counts);
    return yield* scanInSlices(scan, this.budget, this.#store);
  }

  table(name: AuxiliaryTable): RowReads {
    return this.#store.table(name);
  }

  #getAt(key: ByteString, revision: number): KeyValue | undefined {
    return keyValueAt(this.#store.tables, key, revision, this.#store.revision);
  }

  /** Everything readable when the view was created remains readable. */
  #resolveRevision({ revision }: RangeQuery): number {
    if (revision <= 0) return this.revision;
    if (revision < this.#compacted) throw etcdError('compacted');
    if (revision > this.revision) throw etcdError('futureRevision');
    return revision;
  }
}
