import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import type { Backend, BackendCopy, Write } from '../../../../../src/store/mvcc/backend/backend.ts';
import { BACKENDS, createTempDir, removeTempDir, type TempDir } from '../backends.ts';

const put = (key: string, value: string | Buffer = key): Write => ({
  table: 'latest',
  key,
  value: Buffer.from(value),
});
const remove = (key: string): Write => ({ table: 'latest', key, value: undefined });
const all = { start: '', end: undefined, limit: 1_000_000 };

describe.each(BACKENDS)('backend: $name', (kind) => {
  let tempDir: TempDir;
  let backend: Backend;

  beforeEach(async () => {
    tempDir = await createTempDir();
    backend = await kind.open(tempDir);
  });

  afterEach(async () => {
    await backend.close();
    await removeTempDir(tempDir);
  });

  const keys = (range: Parameters<Backend['range']>[1]): string[] =>
    backend.range('latest', range).map(({ key }) => key);

  test('reads what a resolved write has put, and nothing else', async () => {
    await backend.write([put('a', '1'), put('b', '')]);
    expect(backend.get('latest', 'a')?.toString()).toBe('1');
    expect(backend.get('latest', 'b')).toEqual(Buffer.alloc(0));
    expect(backend.get('latest', 'c')).toBeUndefined();
    expect(backend.get('past', 'a')).toBeUndefined();
  });

  test('removes rows, also ones that are not there', async () => {
    await backend.write([put('a'), put('b')]);
    await backend.write([remove('a'), remove('nothing')]);
    expect(keys(all)).toEqual(['b']);
  });

  test('applies a batch in its order', async () => {
    await backend.write([put('a', '1'), remove('a'), put('a', '2'), put('b'), remove('b')]);
    expect(backend.range('latest', all)).toEqual([{ key: 'a', value: Buffer.from('2') }]);
  });

  test('stores values of every size intact', async () => {
    const sizes = [1, 33, 4_000, 40_000, 1_500_000];
    await backend.write(sizes.map((size) => put(`v${size}`, Buffer.alloc(size, size % 251))));
    for (const size of sizes) {
      expect(backend.get('latest', `v${size}`)?.equals(Buffer.alloc(size, size % 251))).toBe(true);
    }
    for (const { value } of backend.range('latest', all)) {
      expect(value.equals(Buffer.alloc(value.length, value.length % 251))).toBe(true);
    }
  });

  test('returns every byte of keys and values that are not text, among empty and large values', async () => {
    // Zeros, invalid UTF-8, a surrogate, byte order marks, and what SQL could take for a number or a separator.
    const texts = [
      '\0',
      '\0a\0',
      '\x80',
      '\xc3',
      '\xc0\x80',
      '\xed\xa0\x80',
      '\xef\xbb\xbf',
      '\xff\xfe',
      '1',
      '01',
      ',',
      "'",
    ];
    const sizes = [0, 1, 3, 255, 256, 0, 4_096, 65_535, 65_536, 0, 0, 1_100_000, 2];
    const rows = texts
      .flatMap((first) => texts.map((second) => `${first}/${second}`))
      .sort()
      .map((key, at) => ({ key, value: Buffer.alloc(sizes[at % sizes.length] ?? 0, key, 'latin1') }));
    await backend.write(rows.map(({ key, value }) => put(key, value)));
    expect(backend.range('latest', all)).toEqual(rows);
    expect(backend.range('latest', { ...all, reverse: true })).toEqual(rows.toReversed());
    expect(keys({ ...all, keysOnly: true })).toEqual(rows.map(({ key }) => key));
    for (const [at, { key, value }] of rows.entries()) {
      expect(backend.get('latest', key)).toEqual(value);
      expect(backend.range('latest', { ...all, start: key, limit: 2 })).toEqual(rows.slice(at, at + 2));
    }
  });

  test('returns long ranges completely, in both directions and with any limit', async () => {
    const rows = Array.from({ length: 5_000 }, (_, at) => ({
      key: String(at).padStart(4, '0'),
      value: Buffer.alloc(at % 7 === 0 ? 0 : at % 1_500, at),
    }));
    await backend.write(rows.map(({ key, value }) => put(key, value)));
    for (const limit of [1, 255, 256, 257, 499, 500, 501, 1_000, 1_024, 4_999, 5_000, 5_001]) {
      expect(backend.range('latest', { ...all, limit })).toEqual(rows.slice(0, limit));
      expect(backend.range('latest', { ...all, limit, reverse: true })).toEqual(
        rows.toReversed().slice(0, limit),
      );
    }
    expect(backend.range('latest', { ...all, start: '0100', end: '4100' })).toEqual(rows.slice(100, 4_100));
  });

  test('shows each batch as soon as it has resolved, although reads never pause', async () => {
    for (let batch = 0; batch < 200; batch++) {
      let isWritten = false;
      const written = backend.write([put('a', `${batch}`)]).then(() => {
        isWritten = true;
        return backend.get('latest', 'a')?.toString();
      });
      for (; !isWritten; await setImmediate()) backend.get('latest', 'a');
      expect(await written).toBe(`${batch}`);
    }
  });

  test('consumes a long batch over several event loop iterations, and makes it visible atomically', async () => {
    await backend.write([put('old', '1'), put('other', '1')]);
    const count = 20_000;
    function* many(): Generator<Write> {
      yield remove('old');
      yield put('other', '2');
      for (let at = 0; at < count; at++) yield put(`k${String(at).padStart(6, '0')}`, `v${at}`);
    }
    const source = { [Symbol.iterator]: many };
    let isWritten = false;
    const written = backend.write(source).then(() => {
      isWritten = true;
    });
    let copy: BackendCopy | undefined;
    const seen = new Set<string>();
    for (let iterations = 0; !isWritten; iterations++) {
      const found = keys({ ...all, limit: 3 }).join();
      seen.add(`${found} ${backend.get('latest', 'other')?.toString()}`);
      await setImmediate();
      if (iterations === 3) copy = await backend.copy();
    }
    await written;
    seen.delete('k000000,k000001,k000002 2');
    expect([...seen]).toEqual(['old,other 1']);
    expect(keys(all)).toHaveLength(count + 1);
    if (copy !== undefined) {
      const restored = await kind.restore(tempDir, copy);
      expect([1, count + 1]).toContain(
        restored.range('latest', all).length - (restored.get('latest', 'old') ? 1 : 0),
      );
      await restored.close();
      await copy.close();
    }
    // The same batch again, after another write.
    await backend.write([put('old', '3')]);
    await backend.write(source);
    expect(keys(all)).toHaveLength(count + 1);
    backend = await kind.reopen(tempDir, backend);
    expect(keys(all)).toHaveLength(count + 1);
    expect(backend.get('latest', 'k019999')?.toString()).toBe('v19999');
  });

  test('returns values that later reads do not overwrite', async () => {
    await backend.write([put('a', 'aaaa'), put('b', 'bbbb')]);
    const a = backend.get('latest', 'a');
    const rows = backend.range('latest', all);
    backend.get('latest', 'b');
    expect(a?.toString()).toBe('aaaa');
    expect(rows.map(({ value }) => value.toString())).toEqual(['aaaa', 'bbbb']);
  });

  test('stores the longest composite keys, and sorts by bytes', async () => {
    const long = 'k'.repeat(1_910);
    const every = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
    await backend.write([put(long), ...every.map((key) => put(key)), put('\0\0'), put('k\u00ff')]);
    const sorted = [...every, '\0\0', 'k\u00ff', long].sort((a, b) => (a < b ? -1 : 1));
    expect(keys(all)).toEqual(sorted);
    expect(keys({ ...all, reverse: true })).toEqual(sorted.reverse());
    expect(keys({ start: 'k', end: '\u00ff'.repeat(1_950), limit: 2 })).toEqual(['k', long]);
  });

  test.each([1_970, 100_000])('reads with a key or bound of %i bytes, which no row has', async (bytes) => {
    const [stored, long] = ['k'.repeat(1_910), 'k'.repeat(bytes)];
    await backend.write([put('a'), put(stored), put('z')]);
    expect(backend.get('latest', long)).toBeUndefined();
    expect(backend.get('latest', '')).toBeUndefined();
    for (const reverse of [false, true]) {
      expect(keys({ ...all, reverse, start: long })).toEqual(['z']);
      expect(keys({ ...all, reverse, end: long }).sort()).toEqual(['a', stored]);
      expect(keys({ ...all, reverse, start: `${long}a`, end: `${long}b` })).toEqual([]);
    }
  });

  test('returns the same ranges as a sorted list', async () => {
    const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\u00ff'), minLength: 1, maxLength: 4 });
    const bound = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\u00ff'), maxLength: 4 });
    const stored = [
      '\0',
      '\0\0',
      'a',
      'a\0',
      'aa',
      'ab',
      'b',
      'ba',
      'b\u00ff',
      '\u00ff',
      '\u00ff\u00ff',
    ].sort((a, b) => (a < b ? -1 : 1));
    await backend.write(stored.map((name) => put(name)));
    await fc.assert(
      fc.property(
        bound,
        fc.option(key, { nil: undefined }),
        fc.integer({ min: 1, max: 12 }),
        fc.boolean(),
        fc.boolean(),
        (start, end, limit, reverse, keysOnly) => {
          fc.pre(end === undefined || start < end);
          const expected = stored.filter((name) => name >= start && (end === undefined || name < end));
          if (reverse) expected.reverse();
          const rows = backend.range('latest', { start, end, limit, reverse, keysOnly });
          expect(rows.map((row) => row.key)).toEqual(expected.slice(0, limit));
          for (const row of rows) expect(row.value.toString('latin1').length === 0).toBe(keysOnly);
        },
      ),
      { numRuns: 300 },
    );
  });

  test('keeps all rows across a restart', async () => {
    await backend.write([put('a', '1'), { table: 'meta', key: 'applied', value: Buffer.from('7') }]);
    backend = await kind.reopen(tempDir, backend);
    expect(backend.get('latest', 'a')?.toString()).toBe('1');
    expect(backend.get('meta', 'applied')?.toString()).toBe('7');
  });

  test('copies a consistent state, and opens the copy', async () => {
    const rows = Array.from({ length: 3_000 }, (_, at) => put(`key${at}`, `value${at}`.repeat(20)));
    await backend.write(rows);
    const copy = await backend.copy();
    await backend.write([put('later'), remove('key1')]);
    const restored = await kind.restore(tempDir, copy);
    await copy.close();
    expect(restored.range('latest', all).length).toBe(3_000);
    expect(restored.get('latest', 'later')).toBeUndefined();
    expect(restored.get('latest', 'key1')?.toString()).toBe('value1'.repeat(20));
    await restored.write([put('new')]);
    expect(restored.get('latest', 'new')).toBeDefined();
    await restored.close();
  });

  test('waits for copies in progress before it closes', async () => {
    const rows = Array.from({ length: 3_000 }, (_, at) => put(`key${at}`, 'x'.repeat(1_000)));
    await backend.write(rows);
    const copies = Promise.allSettled([1, 2, 3].map(() => backend.copy()));
    await backend.close();
    for (const result of await copies) {
      if (result.status === 'rejected') continue;
      let bytes = 0;
      for await (const chunk of result.value.chunks()) bytes += chunk.length;
      expect(bytes).toBe(result.value.bytes);
      await result.value.close();
    }
    backend = await kind.reopen(tempDir, backend);
    expect(keys(all)).toHaveLength(3_000);
  });

  test('rejects a truncated copy', async () => {
    const damaged = {
      bytes: 5,
      async *chunks() {
        yield Buffer.from([0, 0, 0, 0, 9]);
      },
      async close() {},
    };
    await expect(kind.restore(tempDir, damaged)).rejects.toSatisfy(
      (error) => error instanceof ConfetdError && error.code === 'data_loss',
    );
  });

  test('counts the history, also across a restart and in a copy', async () => {
    const past = (value: Buffer | undefined): Write[] =>
      Array.from({ length: 500 }, (_, at) => ({ table: 'past', key: `key${at}`, value }));
    const expectHistory = (from: Backend, bytes: number) => {
      expect(from.size().history).toBeGreaterThanOrEqual(bytes);
      expect(from.size().history).toBeLessThan(1.5 * bytes + 20_000);
    };
    await backend.write([put('current', Buffer.alloc(1_000_000)), ...past(Buffer.alloc(3_000))]);
    await backend.write(past(Buffer.alloc(0)));
    await backend.write(past(Buffer.alloc(1_000)));
    expectHistory(backend, 500_000);
    backend = await kind.reopen(tempDir, backend);
    expectHistory(backend, 500_000);
    const copy = await backend.copy();
    const restored = await kind.restore(tempDir, copy);
    await copy.close();
    expectHistory(restored, 500_000);
    await restored.close();
    await backend.write(past(undefined));
    expectHistory(backend, 0);
  });

  test('reports its size', async () => {
    const before = backend.size();
    await backend.write(Array.from({ length: 500 }, (_, at) => put(`key${at}`, 'x'.repeat(1_000))));
    const after = backend.size();
    expect(after.inUse).toBeGreaterThanOrEqual(before.inUse + 500_000);
    expect(after.total).toBeGreaterThanOrEqual(after.inUse);
  });
});
