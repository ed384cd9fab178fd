import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RevisionScan } from '../../../../../src/store/mvcc/read/revision-scan.ts';
import { decodeRecord } from '../../../../../src/store/mvcc/record.ts';
import { openStore, put, query, remove, show } from '../harness.ts';
import { Model } from '../model.ts';

const key = fc.constantFrom('a', 'a\0', 'a\0\u00ff', 'b', 'c', '\0', '\u00ff');
/** No puts delete the key; many fill its runs. */
const change = fc.record({ key, puts: fc.constantFrom(0, 0, 1, 1, 1, 15, 35) });

test('returns the keys of a revision once and in order, in slices of any size, despite concurrent writes', async () => {
  await fc.assert(
    fc.property(
      fc.array(change, { minLength: 1, maxLength: 30, size: 'max' }),
      fc.array(change, { maxLength: 10 }),
      fc.integer({ min: 1, max: 5 }),
      fc.nat(),
      key,
      fc.option(key, { nil: undefined }),
      (before, meanwhile, limit, choice, start, end) => {
        const [store, model] = [openStore(), new Model()];
        const apply = (changes: typeof before): void => {
          for (const { key: name, puts } of changes) {
            if (puts === 0) {
              remove(store, name);
              model.txn([{ remove: name, end: '' }]);
            }
            for (let count = 0; count < puts; count++) {
              put(store, name, `${count}`);
              model.txn([{ put: name, value: `${count}`, lease: 0n }]);
            }
          }
        };
        apply(before);
        const revision = 1 + (choice % store.revision);
        const scan = new RevisionScan(store.tables, { start, end }, revision);
        const scanned: string[] = [];
        for (let at = 0; !scan.done; at++) {
          scanned.push(...scan.slice(limit).visible.map((row) => show(decodeRecord(row.key, row.value))));
          apply(meanwhile.slice(at, at + 1));
        }
        const all = model.range(query('\0', '\0', { revision }));
        const kvs = typeof all === 'string' ? [] : all.kvs;
        const expected = kvs.filter((kv) => kv.key >= start && (end === undefined || kv.key < end));
        expect(scanned).toEqual(expected.map(show));
        void store.stopWithoutFlush();
      },
    ),
    { numRuns: 1_000 },
  );
});
