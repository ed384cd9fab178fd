import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Mirror } from '../../../../../src/backends/mirror.ts';
import { inSubtrees } from '../../../../../src/backends/subtree.ts';
import type { Selector } from '../../../../../src/render/desired/keys/key-index.ts';
import { selectorOf } from '../../../../../src/render/desired/keys/selector.ts';
import { MirrorView } from '../../../../../src/render/desired/keys/view.ts';

const PARTS = ['a', 'ab', 'b'];
const below = (paths: readonly string[]): string[] =>
  paths.flatMap((path) => PARTS.map((part) => `${path}/${part}`));
const NAMES = ['/', ...below(['', ...below(['', ...below([''])])])];

const pathOf = (parts: readonly string[], minLength: number) =>
  fc
    .array(fc.constantFrom(...parts), { minLength, maxLength: 2 })
    .map((some) => some.map((part) => `/${part}`).join(''));

const selectedBy = ({ keys, prefixes }: Selector): string[] =>
  NAMES.filter((name) => keys.includes(name) || prefixes.some((prefix) => name.startsWith(prefix)));

test('selects every key that affects a render, and without lookups exactly the visible ones', async () => {
  const subtree = fc.oneof(
    pathOf(PARTS, 0),
    pathOf(PARTS, 1).map((path) => `${path}//`),
  );
  const lookup = fc.oneof(
    fc.tuple(fc.constantFrom('get', 'ls', 'lsdir'), fc.oneof(pathOf(PARTS, 0), fc.constant('/'))),
    fc.tuple(
      fc.constant('glob'),
      fc.oneof(pathOf([...PARTS, '*', 'a*', '?', '[ab]', '\\a'], 1), fc.constantFrom('/', '*/a')),
    ),
  );
  const subtrees = fc.array(subtree, { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(
      fc.constantFrom('', '/a'),
      subtrees,
      fc.array(lookup, { maxLength: 3 }),
      (prefix, keys, lookups) => {
        const visible = { prefix, subtrees: keys.map((key) => prefix + key) };
        const view = new MirrorView(new Mirror(), visible);
        for (const [method, argument] of lookups) view[method](argument);
        const affecting = NAMES.filter((name) => view.dependencies.isAffectedBy(name));
        expect(selectedBy(selectorOf(visible, view.dependencies))).toEqual(expect.arrayContaining(affecting));
        expect(selectedBy(selectorOf(visible, undefined))).toEqual(
          NAMES.filter((name) => inSubtrees(visible.subtrees, name)),
        );
      },
    ),
    { numRuns: 2_000 },
  );
});

test('narrows a wide search to the visible keys', () => {
  const visible = { prefix: '', subtrees: ['/a/b'] };
  const view = new MirrorView(new Mirror(), visible);
  view.glob('/*/*/a');
  expect(selectedBy(selectorOf(visible, view.dependencies))).toEqual(['/a/b', ...below(['/a/b'])]);
});

test('falls back to the subtrees after very many lookups', () => {
  const visible = { prefix: '', subtrees: ['/a'] };
  const view = new MirrorView(new Mirror(), visible);
  for (let at = 0; at < 1_000; at++) view.get(`/a/${at}`);
  expect(selectorOf(visible, view.dependencies)).toEqual({ keys: ['/a'], prefixes: ['/a/'] });
});
