import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { Mirror } from '../../../src/backends/mirror.ts';
import type { KeyUpdate, Pair } from '../../../src/backends/source.ts';
import { cleanKey, inSubtree } from '../../../src/backends/subtree.ts';

const pair = (key: string, value = key, modRevision = 1): Pair => ({ key, value, modRevision });
const put = (key: string, value = key, modRevision = 2): KeyUpdate => ({
  type: 'put',
  pair: pair(key, value, modRevision),
});
const remove = (key: string): KeyUpdate => ({ type: 'delete', key, modRevision: 2 });
const mirrorOf = (...keys: string[]) =>
  new Mirror({ origin: 'o', revision: 1, pairs: keys.map((key) => pair(key)) });
const all = (mirror: Mirror) => mirror.withPrefix('').map(({ key, value }) => [key, value]);
const batch = (revision: number, ...changes: KeyUpdate[]) => ({
  revision,
  changes,
  committedAtMs: undefined,
});

describe('Mirror', () => {
  test('knows since when a key has had its value', () => {
    const mirror = mirrorOf('/a');
    const revisions = ['x', 'x', 'x', 'y'].map((value, index) => {
      mirror.apply(batch(index + 2, put('/a', value, index + 2)));
      return mirror.valueRevision('/a');
    });
    expect([...revisions, mirror.valueRevision('/b')]).toEqual([2, 2, 2, 5, undefined]);
  });

  test('has the origin and revision of its snapshot, and is replaced by the next one', () => {
    const mirror = new Mirror();
    expect([mirror.origin, mirror.revision, mirror.withPrefix('').length]).toEqual(['', 0, 0]);
    mirror.load({ origin: 'a', revision: 7, pairs: [pair('/x')] });
    expect([mirror.origin, mirror.revision, mirror.withPrefix('').length]).toEqual(['a', 7, 1]);
    mirror.load({ origin: 'b', revision: 3, pairs: [pair('/y')] });
    expect([mirror.origin, mirror.revision, all(mirror)]).toEqual(['b', 3, [['/y', '/y']]]);
  });

  test('sorts an unsorted snapshot, in which the last of equal keys wins', () => {
    const mirror = new Mirror({
      origin: 'o',
      revision: 1,
      pairs: [pair('/b'), pair('/a', '1'), pair('/a', '2')],
    });
    expect(all(mirror)).toEqual([
      ['/a', '2'],
      ['/b', '/b'],
    ]);
  });

  test('applies a batch and returns the changed names', () => {
    const mirror = mirrorOf('/a', '/b');
    const changed = mirror.apply(batch(4, put('/a', 'new'), remove('/b'), put('/c'), remove('/never')));
    expect([...changed].sort()).toEqual(['/a', '/b', '/c']);
    expect(mirror.revision).toBe(4);
    expect(all(mirror)).toEqual([
      ['/a', 'new'],
      ['/c', '/c'],
    ]);
  });

  test('rejects a batch of an earlier revision', () => {
    const mirror = mirrorOf('/a');
    mirror.apply(batch(5));
    expect(() => mirror.apply(batch(4))).toThrow('came after revision 5');
  });

  test('shows an unclean key under its clean name', () => {
    const mirror = mirrorOf('/a//b', '/c/', 'd');
    expect(all(mirror)).toEqual([
      ['/a/b', '/a//b'],
      ['/c', '/c/'],
      ['/d', 'd'],
    ]);
    expect(mirror.get('/a/b')?.key).toBe('/a/b');
  });

  test('hides keys with `..`, which would let whoever may write one directory write into all others', () => {
    const mirror = mirrorOf('/web/../db/a', '/web/..', '/web/..a');
    expect([...mirror.apply(batch(2, put('/web//../db/b', 'x'), remove('/web/../db/a')))]).toEqual([]);
    expect(all(mirror)).toEqual([['/web/..a', '/web/..a']]);
    // Hooks select their keys like this.
    expect(inSubtree('/db', '/web/../db/a')).toBe(false);
  });

  test('prefers the key with exactly the clean name, and falls back when it is deleted', () => {
    const mirror = mirrorOf('/a', '/a/');
    expect(mirror.get('/a')?.value).toBe('/a');
    expect([...mirror.apply(batch(2, put('/a/', 'hidden')))]).toEqual([]);
    expect(mirror.get('/a')?.value).toBe('/a');
    expect([...mirror.apply(batch(3, remove('/a')))]).toEqual(['/a']);
    expect(mirror.get('/a')?.value).toBe('hidden');
    expect([...mirror.apply(batch(4, remove('/a')))]).toEqual([]);
    expect([...mirror.apply(batch(5, remove('/a/')))]).toEqual(['/a']);
    expect(mirror.withPrefix('').length).toBe(0);
  });

  test('lists children by skipping over what lies below them', () => {
    const mirror = mirrorOf('/s/a', '/s/a-b/x', '/s/a/x', '/s/a/y/z', '/s/c', '/t', '/s0');
    expect(mirror.children('/s')).toEqual({ leaves: ['a', 'c'], directories: ['a', 'a-b'] });
    expect(mirror.children('/s/')).toEqual(mirror.children('/s'));
    expect(mirror.children('')).toEqual({ leaves: ['s0', 't'], directories: ['s'] });
    expect(mirror.children('/')).toEqual(mirror.children(''));
    expect(mirror.children('/none')).toEqual({ leaves: [], directories: [] });
  });

  test('scans from a prefix on, until the visitor returns false', () => {
    const mirror = mirrorOf('/a', '/b/1', '/b/2', '/b/3', '/c');
    const seen: string[] = [];
    mirror.scan('/b/', ({ key }) => {
      seen.push(key);
      return key !== '/b/2';
    });
    expect(seen).toEqual(['/b/1', '/b/2']);
  });

  test('keeps a clone at its revision', () => {
    const mirror = mirrorOf('/a', '/b/');
    const copy = mirror.clone();
    mirror.apply(batch(9, put('/a', 'new'), remove('/b/'), put('/b//', 'other')));
    expect([copy.revision, all(copy)]).toEqual([
      1,
      [
        ['/a', '/a'],
        ['/b', '/b/'],
      ],
    ]);
    copy.apply(batch(2, remove('/a')));
    expect(mirror.get('/a')?.value).toBe('new');
  });

  test('agrees with a plain map after any changes', async () => {
    const key = fc
      .array(fc.constantFrom('a', 'b', '', '.', '..', 'a-b', '\u{1f600}'), { maxLength: 4 })
      .map((parts) => `/${parts.join('/')}`);
    const change = fc.record({ key, value: fc.option(fc.string({ maxLength: 2 })) });
    await fc.assert(
      fc.property(
        fc.array(change, { maxLength: 20 }),
        fc.array(change, { maxLength: 20 }),
        (first, second) => {
          const model = new Map<string, string>();
          for (const { key, value } of first) if (value !== null) model.set(key, value);
          const pairs = [...model].map(([key, value]) => pair(key, value));
          const mirror = new Mirror({ origin: 'o', revision: 1, pairs });
          const before = new Map(mirror.withPrefix('').map((entry) => [entry.key, entry.value]));
          for (const { key, value } of second) {
            if (value === null) model.delete(key);
            else model.set(key, value);
          }
          const changed = mirror.apply(
            batch(2, ...second.map(({ key, value }) => (value === null ? remove(key) : put(key, value)))),
          );
          const expected = new Map<string, string>();
          for (const [key, value] of [...model].sort(([a], [b]) => (a < b ? 1 : -1)))
            expected.set(cleanKey(key), value);
          for (const [key, value] of model) if (cleanKey(key) === key) expected.set(key, value);
          for (const name of expected.keys()) if (name.split('/').includes('..')) expected.delete(name);
          const sorted = [...expected].sort(([a], [b]) => (a < b ? -1 : 1));
          expect(all(mirror)).toEqual(sorted);
          for (const [key, value] of sorted) expect(mirror.get(key)?.value).toBe(value);
          expect(mirror.withPrefix('/a').map((p) => p.key)).toEqual(
            sorted.map(([key]) => key).filter((key) => key.startsWith('/a')),
          );
          // Every difference a template could see is reported.
          for (const name of new Set([...before.keys(), ...expected.keys()])) {
            if (before.get(name) !== expected.get(name)) expect(changed).toContain(name);
          }
          for (const directory of ['', '/a', '/b', '/a-b']) {
            const names = sorted
              .map(([key]) => key)
              .filter((key) => key.startsWith(`${directory}/`) && key !== '/');
            const below = names.map((key) => key.slice(directory.length + 1).split('/'));
            expect(mirror.children(directory)).toEqual({
              leaves: below.filter((parts) => parts.length === 1).map(([name]) => name),
              directories: [
                ...new Set(below.filter((parts) => parts.length > 1).map(([name]) => name ?? '')),
              ].sort((a, b) => (a < b ? -1 : 1)),
            });
          }
        },
      ),
    );
  });

  test('loads 50,000 sorted pairs', () => {
    const pairs = Array.from({ length: 50_000 }, (_, at) =>
      pair(`/services/u${1000 + (at % 100)}/s${100_000 + at}`),
    );
    pairs.sort((a, b) => (a.key < b.key ? -1 : 1));
    expect(new Mirror({ origin: 'o', revision: 1, pairs }).withPrefix('').length).toBe(50_000);
  });
});

describe('Mirror.pairsIn', () => {
  const keysIn = (mirror: Mirror, directory: string) => mirror.pairsIn(directory).map(({ key }) => key);

  test('returns the pairs directly in a directory, sorted as bytes', () => {
    const mirror = mirrorOf('/a', '/a/😀', '/a/\uffff', '/a/b', '/a/c/d', '/ab');
    expect(keysIn(mirror, '/a/')).toEqual(['/a/b', '/a/\uffff', '/a/😀']);
    expect(keysIn(mirror, '/')).toEqual(['/a', '/ab']);
  });

  test('searches only the changed directory again, also in a later clone', () => {
    const directories = Array.from({ length: 100 }, (_, at) => `/web-${at}/`);
    const mirror = mirrorOf(...directories.map((directory) => `${directory}a`));
    const searchesOf = (clone: Mirror) => {
      const search = vi.spyOn(clone, 'withPrefix');
      for (const directory of directories) clone.pairsIn(directory);
      return search.mock.calls.flat();
    };
    expect(searchesOf(mirror.clone())).toEqual(directories);
    mirror.apply(batch(2, put('/web-7/b')));
    expect(searchesOf(mirror.clone())).toEqual(['/web-7/']);
  });

  test('is right in every clone, whichever of them are changed or loaded', async () => {
    const key = fc.constantFrom('/', '/a', '/a/', '/a/x', '/a//x', '/a/y', '/a/x/z', '/b/x');
    const step = fc.tuple(fc.constantFrom('put', 'delete', 'clone', 'load', 'list', 'list'), fc.nat(), key);
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
        const mirrors = [mirrorOf('/a/x', '/b/x')];
        for (const [revision, [action, choice, name]] of steps.entries()) {
          const mirror = mirrors[choice % mirrors.length] as Mirror;
          if (action === 'put') mirror.apply(batch(revision + 1, put(name, `${revision}`)));
          else if (action === 'delete') mirror.apply(batch(revision + 1, remove(name)));
          else if (action === 'clone') mirrors.push(mirror.clone());
          else if (action === 'load') mirror.load({ origin: 'o', revision, pairs: [pair(name)] });
          else
            for (const directory of ['/', '/a/', '/a/x/', '/b/'])
              expect(mirror.pairsIn(directory)).toEqual(
                mirror.withPrefix(directory).filter(({ key }) => !key.slice(directory.length).includes('/')),
              );
        }
      }),
      { numRuns: 300 },
    );
  });
});

test('a very long key is hidden, but not the longest one of the built-in store', () => {
  const [longest, deep] = ['a'.repeat(1_900), '/a'.repeat(200_000)];
  const mirror = new Mirror({ origin: 'o', revision: 1, pairs: [pair(deep), pair(longest)] });
  expect(mirror.apply({ revision: 2, committedAtMs: 0, changes: [put(`${deep}/b`)] }).size).toBe(0);
  expect(mirror.withPrefix('').map(({ key }) => key.length)).toEqual([1_901]);
});
