import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../../../src/proto/generated/raft.ts';
import { RaftLogStorage } from '../../../../../src/store/member/log/log-storage.ts';
import { ENTRY_OVERHEAD_BYTES } from '../../../../../src/store/raft/memory-storage.ts';
import type { Wal } from '../../../../../src/store/wal/wal.ts';
import { createLog, entries, entry, machine, openLog, state } from '../../wal/harness.ts';

const ALL = Number.MAX_SAFE_INTEGER;
const ENTRY_BYTES = 40 + ENTRY_OVERHEAD_BYTES;

/** The callbacks that the storage has made. */
interface Events {
  fetched: number;
  readonly failures: Error[];
}

function createStorage(
  wal: ConstructorParameters<typeof RaftLogStorage>[0]['wal'],
  base: { index: number; term: number },
  retained: readonly Entry[],
  maxBytes = 10 * ENTRY_BYTES,
): { log: RaftLogStorage; events: Events } {
  const events: Events = { fetched: 0, failures: [] };
  const log = new RaftLogStorage({
    wal,
    base,
    entries: retained,
    maxBytes,
    pageBytes: 4000,
    snapshot: () => undefined,
    onReadError: (error) => events.failures.push(error),
  });
  log.start(() => {
    events.fetched++;
  });
  return { log, events };
}

/** A log of so many entries, all applied, of which ten are in memory. */
async function filledLog(count: number) {
  const disk = await machine();
  const wal = await createLog(disk);
  const { log, events } = createStorage(wal, { index: 0, term: 0 }, []);
  for (let index = 1; index <= count; index++) {
    await wal.append([entry(index)], state(1, index));
    log.append([entry(index)]);
  }
  log.trim(count);
  return { disk, wal, log, events };
}

/** Requests entries until they are available, as raft does. */
async function fetch(
  log: RaftLogStorage,
  events: Events,
  low: number,
  high: number,
  maxBytes = ALL,
): Promise<Entry[]> {
  for (let requested = 0; requested < 10; requested++) {
    const before = events.fetched;
    const found = log.entries(low, high, maxBytes);
    if (typeof found !== 'string') return [...found];
    expect(found).toBe('on disk');
    await expect.poll(() => events.fetched, { interval: 1 }).toBeGreaterThan(before);
  }
  throw new Error(`entries ${low} to ${high} never came`);
}

describe('RaftLogStorage', () => {
  test('keeps the newest entries in memory up to its limit, and reads the rest from disk', async () => {
    const { log, events } = await filledLog(100);
    expect(log.bytes).toBeLessThanOrEqual(10 * ENTRY_BYTES);
    expect([log.firstIndex(), log.lastIndex(), log.term(0), log.term(1), log.term(100)]).toEqual([
      1, 100, 0, 1, 1,
    ]);
    expect(log.entries(95, 101, ALL)).toEqual(entries(95, 100));
    expect(log.entries(1, 101, ALL)).toBe('on disk');
    const found = await fetch(log, events, 1, 101);
    expect(found).toEqual(entries(1, found.length));
    expect(events.failures).toEqual([]);
  });

  test('keeps unapplied entries in memory, however large', async () => {
    const { log } = await filledLog(0);
    log.append(entries(1, 100));
    log.trim(30);
    expect(log.entries(31, 101, ALL)).toEqual(entries(31, 100));
    expect(log.bytes).toBe(70 * ENTRY_BYTES);
  });

  test('returns fetched entries within the requested bounds', async () => {
    const { log, events } = await filledLog(100);
    await fetch(log, events, 5, 80);
    expect(log.entries(6, 9, ALL)).toEqual(entries(6, 8));
    expect(log.entries(6, 80, 100)).toEqual(entries(6, 7));
    expect(log.entries(6, 80, 1)).toEqual(entries(6, 6));
  });

  test('reads a lagging follower through the whole log, page by page, in bounded memory', async () => {
    const { log, events } = await filledLog(2000);
    const found: Entry[] = [];
    let requests = 0;
    for (; found.length < 2000; requests++) {
      found.push(...(await fetch(log, events, found.length + 1, 2001, 100)));
      expect(log.bytes).toBeLessThan(10 * ENTRY_BYTES + 5 * 4000 * (ENTRY_BYTES / 40));
    }
    expect(found).toEqual(entries(1, 2000));
    // One page serves many requests.
    expect(events.fetched).toBeLessThan(requests / 10);
  });

  test('has at most two reads in progress, and no duplicates', async () => {
    const { wal } = await filledLog(100);
    const requested: number[] = [];
    const ends: (() => void)[] = [];
    const slow = {
      firstIndex: 1,
      term: (index: number) => wal.term(index),
      read: (low: number) =>
        new Promise<Entry[]>((resolve) => {
          requested.push(low);
          ends.push(() => resolve(entries(low, low)));
        }),
    };
    const { log, events } = createStorage(slow, { index: 100, term: 1 }, []);
    for (const low of [1, 1, 20, 40, 60]) expect(log.entries(low, 101, ALL)).toBe('on disk');
    expect(requested).toEqual([1, 20]);
    for (const end of ends) end();
    await expect.poll(() => events.fetched).toBe(2);
    expect(log.entries(1, 101, ALL)).toEqual([entry(1)]);
    expect(log.entries(20, 101, ALL)).toEqual([entry(20)]);
    expect(log.entries(40, 101, ALL)).toBe('on disk');
    expect(requested).toEqual([1, 20, 40]);
  });

  test('after a restart reaches back to what the log on disk retains, not to what was applied', async () => {
    const { disk, wal } = await filledLog(200);
    await wal.close();
    const { wal: again, contents } = await openLog(disk, 190);
    const { log, events } = createStorage(again, { index: 190, term: 1 }, contents.entries);
    expect([log.firstIndex(), log.lastIndex(), log.term(0)]).toEqual([1, 200, 0]);
    const found = await fetch(log, events, 3, 201);
    expect(found).toEqual(entries(3, 2 + found.length));
  });

  test('after a restart behind released segments begins at an entry whose predecessor has a known term', async () => {
    const { disk, wal } = await filledLog(200);
    await wal.release(150);
    await wal.close();
    const { wal: again, contents } = await openLog(disk, 200);
    const { log, events } = createStorage(again, { index: 200, term: 1 }, contents.entries);
    const first = log.firstIndex();
    expect(first).toBe(again.firstIndex + 1);
    expect([log.term(first - 1), log.term(first - 2)]).toEqual([1, undefined]);
    expect(log.entries(first - 1, 201, ALL)).toBe('compacted');
    expect((await fetch(log, events, first, 201))[0]).toEqual(entry(first));
  });

  test('entries that the WAL releases are unavailable, unless they are in memory', async () => {
    const { wal, log } = await filledLog(200);
    await wal.release(150);
    expect(log.firstIndex()).toBe(wal.firstIndex);
    expect(log.entries(wal.firstIndex - 1, 201, ALL)).toBe('compacted');
    await wal.release(200);
    expect(wal.firstIndex).toBeGreaterThan(180);
    expect(log.firstIndex()).toBe(Math.min(191, wal.firstIndex));
    expect(log.entries(191, 201, ALL)).toEqual(entries(191, 200));
  });

  test('restarts after a snapshot; a late read of the earlier log does no harm', async () => {
    const { wal, log, events } = await filledLog(100);
    expect(log.entries(5, 101, ALL)).toBe('on disk');
    await wal.saveSnapshot({ index: 300, term: 4, confState: undefined });
    log.applySnapshot({ index: 300, term: 4, confState: undefined });
    expect([log.firstIndex(), log.lastIndex(), log.term(300), log.term(100)]).toEqual([
      301,
      300,
      4,
      undefined,
    ]);
    await expect.poll(() => events.fetched).toBe(1);
    expect(log.entries(5, 101, ALL)).toBe('compacted');
    await wal.append(entries(301, 302, 4), undefined);
    log.append(entries(301, 302, 4));
    expect(log.entries(301, 303, ALL)).toEqual(entries(301, 302, 4));
  });

  test("a failed read is reported, and retried at raft's next request", async () => {
    const { wal } = await filledLog(100);
    let broken = true;
    const flaky = {
      firstIndex: 1,
      term: (index: number) => wal.term(index),
      read: (low: number, high: number, maxBytes: number) =>
        broken ? Promise.reject(new Error('EIO')) : wal.read(low, high, maxBytes),
    };
    const { log, events } = createStorage(flaky, { index: 100, term: 1 }, []);
    expect(log.entries(5, 101, ALL)).toBe('on disk');
    await expect.poll(() => events.failures.map(({ message: text }) => text)).toEqual(['EIO']);
    broken = false;
    expect((await fetch(log, events, 5, 101))[0]).toEqual(entry(5));
  });

  test('a read that is cancelled by closing the WAL is not a failure', async () => {
    const { wal, log, events } = await filledLog(100);
    await wal.close();
    expect(log.entries(5, 101, ALL)).toBe('on disk');
    await Promise.resolve();
    expect(events).toEqual({ fetched: 0, failures: [] });
  });

  test("rejects a state whose history differs from the log's", async () => {
    const { wal } = await filledLog(10);
    expect(() => createStorage(wal, { index: 7, term: 9 }, [])).toThrow('not from the same data directory');
  });

  test('matches a model under random appends, trims, releases and restarts', async () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('append' as const),
        count: fc.integer({ min: 1, max: 30 }),
        back: fc.nat(5),
      }),
      fc.record({ kind: fc.constant('apply' as const), keep: fc.nat(10) }),
      fc.record({ kind: fc.constant('release' as const), behind: fc.nat(60) }),
      fc.record({ kind: fc.constant('restart' as const) }),
      fc.record({ kind: fc.constant('read' as const), behind: fc.nat(100), maxBytes: fc.nat(3000) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
        const disk = await machine();
        let wal: Wal = await createLog(disk);
        let { log, events } = createStorage(wal, { index: 0, term: 0 }, []);
        const model: Entry[] = [entry(0, 0)];
        let term = 1;
        let applied = 0;
        for (const action of steps) {
          const last = model.length - 1;
          if (action.kind === 'append') {
            const from = Math.max(last - action.back, applied) + 1;
            if (from <= last) term++;
            const added = entries(from, from + action.count - 1, term);
            await wal.append(added, undefined);
            log.append(added);
            model.length = from;
            model.push(...added);
          } else if (action.kind === 'apply') {
            applied = Math.max(applied, last - action.keep);
            log.trim(applied);
          } else if (action.kind === 'release') {
            await wal.release(Math.min(applied, last - action.behind));
          } else if (action.kind === 'restart') {
            await wal.close();
            const opened = await openLog(disk, applied);
            wal = opened.wal;
            const base = { index: applied, term: model[applied]?.term ?? 0 };
            ({ log, events } = createStorage(wal, base, opened.contents.entries));
          } else {
            const low = Math.max(1, last - action.behind);
            if (low > last) continue;
            if (low < log.firstIndex()) expect(log.entries(low, last + 1, ALL)).toBe('compacted');
            else {
              const found = await fetch(log, events, low, last + 1, action.maxBytes);
              expect(found).toEqual(model.slice(low, low + Math.max(1, found.length)));
            }
          }
          expect(log.firstIndex()).toBeLessThanOrEqual(applied + 1);
          for (let index = log.firstIndex() - 1; index < model.length; index++) {
            expect(log.term(index)).toBe(model[index]?.term);
          }
          // What isn't applied never has to be waited for.
          if (applied + 1 < model.length) {
            expect(log.entries(applied + 1, model.length, ALL)).toEqual(model.slice(applied + 1));
          }
        }
        await wal.close();
        expect(events.failures).toEqual([]);
      }),
      { numRuns: 60 },
    );
  });
});
