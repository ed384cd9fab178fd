import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { readFile } from '../../../../src/lib/io/disk.ts';
import type { Entry } from '../../../../src/proto/generated/raft.ts';
import type { Wal } from '../../../../src/store/wal/wal.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import type { SimDisk } from '../../../sim/disk.ts';
import { createLog, DIRECTORY, entries, entry, machine, openLog, SEGMENT, state } from './harness.ts';

const ALL = Number.MAX_SAFE_INTEGER;

/** Reads up to `high` page by page, as a member does; every read returns at least one entry. */
async function readAll(wal: Wal, low: number, high: number, maxBytes: number): Promise<Entry[]> {
  const found: Entry[] = [];
  while (low + found.length < high) {
    const page = await wal.read(low + found.length, high, maxBytes);
    expect(page.length).toBeGreaterThan(0);
    found.push(...page);
  }
  return found;
}

async function longLog(disk: SimDisk, count = 200): Promise<Wal> {
  const wal = await createLog(disk);
  for (let index = 1; index <= count; index++) await wal.append([entry(index)], state(1, index - 1));
  return wal;
}

describe('Wal.read', () => {
  test('returns any range of the log, across segments, before and after a restart', async () => {
    const disk = await machine();
    let wal = await longLog(disk);
    expect(wal.segments.length).toBeGreaterThan(3);
    for (let run = 0; run < 2; run++) {
      expect(await readAll(wal, 1, 201, ALL)).toEqual(entries(1, 200));
      for (const [low, high] of [
        [1, 2],
        [17, 90],
        [200, 201],
      ] as const) {
        expect(await readAll(wal, low, high, 300)).toEqual(entries(low, high - 1));
      }
      expect([wal.firstIndex, wal.term(0), wal.term(1), wal.term(200), wal.term(201)]).toEqual([
        1,
        0,
        1,
        1,
        undefined,
      ]);
      await wal.close();
      // Whatever the state has applied, all that is retained can be read.
      ({ wal } = await openLog(disk, 200));
    }
  });

  test('returns at least one entry, and otherwise respects maxBytes', async () => {
    const wal = await createLog(await machine());
    await wal.append(entries(1, 20, 1, 100), undefined);
    expect(await wal.read(1, 21, 0)).toEqual(entries(1, 1, 1, 100));
    const some = await wal.read(3, 21, 500);
    expect(some.length).toBeGreaterThanOrEqual(2);
    expect(some.length).toBeLessThanOrEqual(5);
  });

  test('reads an entry larger than a segment', async () => {
    const wal = await createLog(await machine());
    const log = [entry(1), entry(2, 1, 5 * SEGMENT), entry(3)];
    for (const next of log) await wal.append([next], undefined);
    expect(await readAll(wal, 1, 4, 1000)).toEqual(log);
  });

  test('never returns a replaced entry', async () => {
    const disk = await machine();
    let wal = await createLog(disk);
    await wal.append(entries(1, 9, 1, 300), undefined);
    await wal.append(entries(10, 18, 1, 300), undefined);
    await wal.append(entries(4, 12, 2, 200), undefined);
    await wal.append(entries(12, 13, 3), undefined);
    const log = [...entries(1, 3, 1, 300), ...entries(4, 11, 2, 200), ...entries(12, 13, 3)];
    for (let run = 0; run < 2; run++) {
      expect(await readAll(wal, 1, 14, 700)).toEqual(log);
      expect([3, 4, 11, 12].map((index) => wal.term(index))).toEqual([1, 2, 2, 3]);
      await wal.close();
      ({ wal } = await openLog(disk, 13));
    }
  });

  test('replacing the first entry of a segment leaves the previous segment readable', async () => {
    const disk = await machine();
    let wal = await createLog(disk);
    let last = 0;
    while (wal.segments.length < 3) await wal.append([entry(++last, 1, 600)], undefined);
    const log = [...entries(1, last - 1, 1, 600), entry(last, 2, 600)];
    await wal.append([entry(last, 2, 600)], undefined);
    for (let run = 0; run < 2; run++) {
      expect(await wal.read(last - 1, last, ALL)).toEqual([entry(last - 1, 1, 600)]);
      expect(await readAll(wal, 1, last + 1, 1500)).toEqual(log);
      await wal.close();
      ({ wal } = await openLog(disk, last));
    }
  });

  test("finds entries below the first index in their segment's name", async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    let last = 0;
    while (wal.segments.length < 2) await wal.append([entry(++last, 1, 600)], undefined);
    // The second segment is named after `last`, and now starts before that index.
    const from = last - 2;
    await wal.append(entries(from, last, 2), undefined);
    await wal.release(last);
    expect([wal.segments.length, wal.firstIndex]).toEqual([1, from]);
    await wal.close();
    const { wal: again, contents } = await openLog(disk, from - 1);
    expect(contents.entries).toEqual(entries(from, last, 2));
    expect(again.firstIndex).toBe(from);
    expect(await readAll(again, from, last + 1, ALL)).toEqual(entries(from, last, 2));
  });

  test('does not read what lies before a snapshot in its segment', async () => {
    const disk = await machine();
    const wal = await createLog(disk, new VirtualClock(), 64 * 1024);
    await wal.append(entries(1, 100, 1, 400), undefined);
    await wal.saveSnapshot({ index: 500, term: 3, confState: undefined });
    await wal.append(entries(501, 501, 3), undefined);
    let bytes = 0;
    const open = disk.open.bind(disk);
    disk.open = async (path, how) => {
      const file = await open(path, how);
      const read = (position: number, length: number) => {
        bytes += length;
        return file.read(position, length);
      };
      return { ...file, read };
    };
    expect(await wal.read(501, 502, ALL)).toEqual(entries(501, 501, 3));
    expect(bytes).toBeLessThan(1000);
  });

  test('starts after an installed snapshot, and knows its term', async () => {
    const disk = await machine();
    let wal = await createLog(disk);
    await wal.append(entries(1, 5), undefined);
    await wal.saveSnapshot({ index: 100, term: 3, confState: undefined }, state(3, 100));
    await wal.append(entries(101, 103, 3), undefined);
    for (let run = 0; run < 2; run++) {
      expect([wal.firstIndex, wal.term(100), wal.term(99)]).toEqual([101, 3, undefined]);
      expect(await readAll(wal, 101, 104, 100)).toEqual(entries(101, 103, 3));
      await wal.close();
      ({ wal } = await openLog(disk, 100));
    }
  });

  test('a snapshot never leaves a commit index past the end of the log', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.saveSnapshot({ index: 100, term: 3, confState: undefined }, state(3, 102));
    await wal.close();
    expect((await openLog(disk, 100)).contents.hardState).toEqual(state(3, 100));
  });

  test('drops the entries of a released segment, but keeps the term of the last one', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    for (let index = 1; index <= 200; index++)
      await wal.append([entry(index, index < 100 ? 1 : 2)], undefined);
    await wal.release(120);
    const first = wal.firstIndex;
    expect(first).toBeGreaterThan(60);
    expect(first).toBeLessThanOrEqual(121);
    expect(wal.term(first - 1)).toBe(first - 1 < 100 ? 1 : 2);
    expect(wal.term(first - 2)).toBeUndefined();
    expect(() => wal.read(first - 1, first, ALL)).toThrow('of a log of');
    expect(await readAll(wal, first, 201, ALL)).toHaveLength(201 - first);
    await wal.close();
    const { wal: again } = await openLog(disk, 200);
    expect([again.firstIndex, again.term(first - 1)]).toEqual([first, undefined]);
    expect(await readAll(again, first, 201, 999)).toHaveLength(201 - first);
  });

  test('runs while entries are appended and replaced, and segments released', async () => {
    const disk = await machine();
    const wal = await longLog(disk, 100);
    const reads: { low: number; read: Promise<Entry[]> }[] = [];
    for (let index = 101; index <= 200; index++) {
      const low = Math.max(wal.firstIndex, index - 60);
      reads.push({ low, read: wal.read(low, index, 2000) });
      const appending = wal.append([entry(index)], undefined);
      const releasing = wal.release(index - 50);
      await appending;
      await releasing;
    }
    for (const { low, read } of reads) {
      const found = await read;
      expect(found).toEqual(entries(low, low + found.length - 1));
    }
    expect(wal.segments.length).toBeLessThan(6);
  });

  test('a segment that is being read is deleted only after the read', async () => {
    const disk = await machine();
    const wal = await longLog(disk);
    const [oldest] = wal.segments as [string];
    // Over three segments, so that the later ones are opened after the release began.
    const reading = wal.read(1, 120, ALL);
    const releasing = wal.release(150);
    expect(wal.firstIndex).toBeGreaterThan(20);
    expect(await reading).toEqual(entries(1, 119));
    await releasing;
    expect(await disk.list(DIRECTORY)).not.toContain(oldest);
  });

  test('rejects with wal_corrupt, naming the file, if a record was damaged after it was written', async () => {
    const disk = await machine();
    const wal = await longLog(disk, 60);
    const [name] = wal.segments as [string];
    const path = `${DIRECTORY}/${name}`;
    const bytes = await readFile(disk, path);
    const file = await disk.open(path, 'write');
    const count = (await wal.read(1, 61, SEGMENT)).length;
    for (let at = 200; at < SEGMENT - 400; at += 37) {
      await file.write(at, Buffer.from([(bytes[at] as number) ^ 0x10]));
      const found = await wal.read(1, 1 + count, SEGMENT).catch((error: unknown) => error);
      // Some bytes lie behind the last record of the segment.
      if (Array.isArray(found)) expect(found).toEqual(entries(1, found.length));
      else expect(found).toMatchObject({ code: 'wal_corrupt', message: expect.stringContaining(path) });
      if (at < SEGMENT / 2) expect(found).not.toBeInstanceOf(Array);
      await file.write(at, bytes.subarray(at, at + 1));
    }
    await file.close();
    expect(await wal.read(1, 1 + count, SEGMENT)).toEqual(entries(1, count));
  });

  test("damage to the preceding frame's CRC is detected by the next frame", async () => {
    const disk = await machine();
    const wal = await longLog(disk, 20);
    const path = `${DIRECTORY}/${wal.segments[0]}`;
    const bytes = await readFile(disk, path);
    // The frame before entry 10 is read only for the CRC from which the chain continues.
    const seed = bytes.lastIndexOf('1/9;') - 60;
    const file = await disk.open(path, 'write');
    let rejected = 0;
    for (let at = seed; at < seed + 24; at++) {
      await file.write(at, Buffer.from([(bytes[at] as number) ^ 0x01]));
      const found = await wal.read(10, 11, ALL).catch((error: unknown) => error);
      if (Array.isArray(found)) expect(found).toEqual([entry(10)]);
      else {
        rejected++;
        expect(found).toMatchObject({ code: 'wal_corrupt' });
      }
      await file.write(at, bytes.subarray(at, at + 1));
    }
    expect(rejected).toBeGreaterThan(5);
  });

  test('rejects if a segment is missing or the log is closed', async () => {
    const disk = await machine();
    const wal = await longLog(disk);
    await disk.remove(`${DIRECTORY}/${wal.segments[0]}`);
    await expect(wal.read(1, 5, ALL)).rejects.toMatchObject({ code: 'disk' });
    const reading = wal.read(190, 200, ALL).catch((error: unknown) => error);
    await wal.close();
    const ended = await reading;
    if (!Array.isArray(ended)) expect(ended).toMatchObject({ code: 'cancelled' });
    await expect(wal.read(190, 200, ALL)).rejects.toMatchObject({ code: 'cancelled' });
  });

  test('matches a model after any appends, replacements, releases and restarts', async () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('append' as const),
        count: fc.integer({ min: 1, max: 8 }),
        back: fc.nat(6),
        bytes: fc.oneof(fc.nat(80), fc.integer({ min: 500, max: 3000 })),
      }),
      fc.record({ kind: fc.constant('reopen' as const) }),
      fc.record({ kind: fc.constant('release' as const), behind: fc.nat(20) }),
      fc.record({ kind: fc.constant('snapshot' as const), ahead: fc.integer({ min: 1, max: 5 }) }),
      fc.record({ kind: fc.constant('read' as const), from: fc.nat(30), maxBytes: fc.nat(6000) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
        const disk = await machine();
        let wal = await createLog(disk);
        const log: (Entry | undefined)[] = [undefined];
        let term = 1;
        let applied = 0;
        for (const action of steps) {
          const last = wal.lastIndex;
          if (action.kind === 'append') {
            const from = Math.max(last - action.back, applied) + 1;
            if (from <= last) term++;
            const added = entries(from, from + action.count - 1, term, action.bytes);
            await wal.append(added, undefined);
            log.length = from;
            log.push(...added);
          } else if (action.kind === 'release') {
            applied = Math.max(applied, last - action.behind);
            await wal.release(applied);
          } else if (action.kind === 'snapshot') {
            applied = last + action.ahead;
            await wal.saveSnapshot({ index: applied, term: ++term, confState: undefined });
            log.length = applied + 1;
          } else if (action.kind === 'reopen') {
            await wal.close();
            ({ wal } = await openLog(disk, applied));
          }
          expect(wal.lastIndex).toBe(log.length - 1);
          expect(wal.firstIndex).toBeLessThanOrEqual(applied + 1);
          const low =
            action.kind === 'read' ? Math.max(wal.firstIndex, wal.lastIndex - action.from) : wal.firstIndex;
          const found = await readAll(wal, low, log.length, action.kind === 'read' ? action.maxBytes : 2500);
          expect(found).toEqual(log.slice(low));
          for (let index = wal.firstIndex; index < log.length; index++) {
            expect(wal.term(index)).toBe(log[index]?.term);
          }
        }
        await wal.close();
      }),
      { numRuns: 60 },
    );
  });
});
