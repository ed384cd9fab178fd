import fc from 'fast-check';
import { expect, it } from 'vitest';
import { VersionScan } from '../../../../../src/store/mvcc/read/version-scan.js';
import { modRevisionOf, visibleAt } from '../../../../../src/store/mvcc/record.js';
import { openStore, put, remove } from '../harness.js';

const key = fc.constantFrom('a', 'a\0', 'a\0\u00ff', 'b', 'c', '\0', '\u00ff');
const change = fc.record({ key, isDelete: fc.boolean() });

it('returns every version once and in order, in slices of any size, despite concurrent writes', () => {
  fc.assert(
    fc.property(
      fc.array(change, { minLength: 1, maxLength: 40 }),
      fc.array(change, { maxLength: 30 }),
      fc.integer({ min: 1, max: 5 }),
      fc.nat(40),
      (before, meanwhile, limit, back) => {
        const store = openStore();
        const apply = (changes: typeof before): void => {
          for (const { key: name, isDelete } of changes) {
            if (isDelete) remove(store, name);
            else put(store, name, `${name}${store.revision}`);
          }
        };
        apply(before);
        const revision = Math.max(1, store.revision - back);
        const all = new VersionScan(store.tables, { start: '', end: undefined });
        const expected = all.slice(1_000).filter(({ record }) => modRevisionOf(record) <= revision);
        expect(all.done).toBe(true);

        const scan = new VersionScan(store.tables, { start: '', end: undefined });
        const scanned: typeof expected = [];
        for (let at = 0; !scan.done; at++) {
          scanned.push(...scan.slice(limit).filter(({ record }) => modRevisionOf(record) <= revision));
          apply(meanwhile.slice(at, at + 1));
        }
        const name = (version: (typeof scanned)[number]): string =>
          `${version.key}@${modRevisionOf(version.record)}`;
        expect(scanned.map(name)).toEqual(expected.map(name));
        expect(scanned.filter(({ record }) => visibleAt(record, revision)).map(name)).toEqual(
          expected.filter(({ record }) => visibleAt(record, revision)).map(name),
        );
      },
    ),
    { numRuns: 3_000 },
  );
});
