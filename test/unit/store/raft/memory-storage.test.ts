import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../../src/proto/generated/raft.ts';
import { ENTRY_OVERHEAD_BYTES, MemoryStorage } from '../../../../src/store/raft/memory-storage.ts';
import { entries, entry } from './harness.ts';

describe('MemoryStorage', () => {
  test('knows the entry before the first by its term only', () => {
    const storage = new MemoryStorage({ index: 10, term: 3 });
    storage.append(entries(11, 3, 4));
    expect([storage.firstIndex(), storage.lastIndex()]).toEqual([11, 12]);
    expect([9, 10, 11, 12, 13].map((index) => storage.term(index))).toEqual([undefined, 3, 3, 4, undefined]);
    expect(storage.entries(10, 12, 100)).toBe('compacted');
    expect(storage.entries(11, 13, 100)).toEqual(entries(11, 3, 4));
  });

  test('replaces entries from the first appended on', () => {
    const storage = new MemoryStorage();
    storage.append(entries(1, 1, 1, 1));
    storage.append(entries(2, 2));
    expect(storage.entries(1, 9, 100)).toEqual(entries(1, 1, 2));
    expect(storage.bytes).toBe(6 + 2 * ENTRY_OVERHEAD_BYTES);
  });

  test.each([20, 3_000, 40_000])(
    'keeps little more memory than it counts, for entries of %i bytes',
    (size) => {
      const storage = new MemoryStorage();
      for (let index = 1; index <= 300; index++) {
        const data = Buffer.alloc(64 * 1024, index).subarray(0, size);
        storage.append([{ ...entry(index, 1), data }]);
      }
      storage.compact(100);
      const kept = storage.entries(101, 301, Number.POSITIVE_INFINITY) as Entry[];
      expect(kept.filter(({ index, data }) => data.equals(Buffer.alloc(size, index)))).toHaveLength(200);
      const allocations = [...new Set(kept.map(({ data }) => data.buffer))];
      const allocated = allocations.reduce((sum, { byteLength }) => sum + byteLength, 0);
      expect(allocated).toBeLessThan(1.1 * storage.bytes + 128 * 1024);
    },
  );

  test('rejects a gap, and entries before its first index', () => {
    const storage = new MemoryStorage({ index: 5, term: 1 });
    expect(() => storage.append(entries(7, 1))).toThrow("don't follow");
    expect(() => storage.append(entries(5, 1))).toThrow("don't follow");
    expect(() => storage.compact(6)).toThrow("can't compact");
  });

  test('compaction does not affect the remaining entries', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 3000 }), fc.nat(3000), fc.nat(3000), (length, first, second) => {
        const storage = new MemoryStorage();
        storage.append(Array.from({ length }, (_, at) => entry(at + 1, 1 + (at >> 5), 'x')));
        const last = storage.lastIndex();
        for (const index of [Math.min(first, length), Math.min(second, length)]) storage.compact(index);
        const compacted = Math.min(Math.max(first, second), length);
        expect([storage.firstIndex(), storage.lastIndex(), storage.bytes]).toEqual([
          compacted + 1,
          last,
          (length - compacted) * (1 + ENTRY_OVERHEAD_BYTES),
        ]);
        expect(storage.term(compacted)).toBe(compacted === 0 ? 0 : 1 + ((compacted - 1) >> 5));
        storage.append([entry(last + 1, 200, 'x')]);
        expect(storage.entries(compacted + 1, last + 2, Number.MAX_SAFE_INTEGER)).toHaveLength(
          length - compacted + 1,
        );
        expect(storage.term(last + 1)).toBe(200);
      }),
      { numRuns: 40 },
    );
  });

  test('trims the oldest entries down to a size, never one after the index given', () => {
    const storage = new MemoryStorage();
    storage.append(entries(1, 1, 1, 1, 1));
    const entryBytes = 3 + ENTRY_OVERHEAD_BYTES;
    storage.trim(3, 4 * entryBytes);
    expect(storage.firstIndex()).toBe(1);
    storage.trim(3, 3 * entryBytes - 1);
    expect(storage.firstIndex()).toBe(3);
    storage.trim(3, 0);
    expect([storage.firstIndex(), storage.bytes]).toEqual([4, entryBytes]);
    storage.trim(99, 0);
    expect([storage.firstIndex(), storage.term(4), storage.bytes]).toEqual([5, 1, 0]);
  });
});
