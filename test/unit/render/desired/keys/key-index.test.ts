import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyIndex, type Selector } from '../../../../../src/render/desired/keys/key-index.ts';

test('finds what a comparison with every selector finds', async () => {
  const text = fc.string({ unit: fc.constantFrom('/', 'a', 'b'), maxLength: 4 });
  const texts = fc.array(text, { maxLength: 3 });
  const edit = fc.tuple(fc.nat(4), fc.option(fc.record({ keys: texts, prefixes: texts }), { freq: 3 }));
  await fc.assert(
    fc.property(fc.array(edit, { maxLength: 30 }), fc.uniqueArray(text), (edits, names) => {
      const index = new KeyIndex<number>();
      const selectors = new Map<number, Selector>();
      for (const [value, selector] of edits) {
        if (selector === null) for (const all of [index, selectors]) all.delete(value);
        else for (const all of [index, selectors]) all.set(value, selector);
      }
      const found = index.lookup(names);
      for (let value = 0; value <= 4; value++) {
        const { keys, prefixes }: Selector = selectors.get(value) ?? { keys: [], prefixes: [] };
        const selected = names.filter(
          (name) => keys.includes(name) || prefixes.some((prefix) => name.startsWith(prefix)),
        );
        expect([...(found.get(value) ?? [])]).toEqual(selected);
      }
    }),
    { numRuns: 500 },
  );
});
