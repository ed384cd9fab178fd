import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { AssertionError } from '../../../../src/lib/assert.ts';
import { readFile } from '../../../../src/lib/io/disk.ts';
import type { Entry, HardState } from '../../../../src/proto/generated/raft.ts';
import { Metadata } from '../../../../src/proto/generated/wal.ts';
import { Encoder } from '../../../../src/store/wal/encoder.ts';
import { segmentName } from '../../../../src/store/wal/segment.ts';
import { WAL_FORMAT } from '../../../../src/store/wal/types.ts';
import { Wal } from '../../../../src/store/wal/wal.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import {
  createLog,
  DIRECTORY,
  entries,
  entry,
  METADATA,
  machine,
  openLog,
  SEGMENT,
  state,
} from './harness.ts';

/** Resolves after all pending microtasks have run. */
const nextIteration = () => new Promise((resolve) => setImmediate(resolve));

describe('Wal', () => {
  test('returns the appended entries after any index', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 3), state(1, 0));
    await wal.append(entries(4, 4), undefined);
    await wal.append([], state(2, 3, 7n));
    await wal.close();
    for (const after of [0, 2, 4, 9]) {
      const { wal: again, contents } = await openLog(disk, after);
      expect(contents).toEqual({
        metadata: { ...METADATA, format: WAL_FORMAT },
        hardState: state(2, 3, 7n),
        entries: entries(1, 4).slice(after),
        snapshot: undefined,
        tornBytes: 0,
      });
      expect(again.lastIndex).toBe(4);
      await again.close();
    }
  });

  test('encodes a large batch in slices that yield to the event loop, and completes it if closed meanwhile', async () => {
    const disk = await machine();
    let yields = 0;
    let resume = (): void => {};
    const paused = new Promise<void>((resolve) => (resume = resolve));
    const yielding = { yield: () => (yields++ === 2 ? paused : Promise.resolve()) };
    const wal = await createLog(disk, Object.assign(new VirtualClock(), yielding), 4 * 1024 * 1024);
    await wal.append(entries(1, 100, 1, 1000), state(1, 0));
    expect(yields).toBe(0);
    const appending = wal.append(entries(101, 1000, 1, 1000), state(1, 100));
    await nextIteration();
    expect(yields).toBe(3);
    expect(wal.lastIndex).toBe(100);
    const closing = wal.close();
    resume();
    await appending;
    await closing;
    expect(yields).toBe(7);
    const { contents } = await openLog(disk);
    // Quicker than toEqual, which compares a megabyte in detail.
    expect(isDeepStrictEqual(contents.entries, entries(1, 1000, 1, 1000))).toBe(true);
    expect(contents.hardState).toEqual(state(1, 100));
  });

  test('continues the CRC chain after it is reopened', async () => {
    const disk = await machine();
    let wal = await createLog(disk);
    for (let index = 1; index <= 300; index++) {
      await wal.append([entry(index)], state(1, index));
      if (index % 17 === 0) {
        await wal.close();
        ({ wal } = await openLog(disk, index));
      }
    }
    await wal.close();
    const { contents } = await openLog(disk);
    expect(contents.entries).toEqual(entries(1, 300));
    expect(contents.hardState).toEqual(state(1, 300));
  });

  test('a later entry replaces those from its index on', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 5, 1), undefined);
    await wal.append(entries(3, 4, 2), undefined);
    await wal.close();
    const { contents } = await openLog(disk, 1);
    expect(contents.entries).toEqual([...entries(2, 2, 1), ...entries(3, 4, 2)]);
  });

  test('cuts into segments named by sequence and first index, and repeats the hard state in each', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 1), state(3, 0, 9n));
    for (let index = 2; index <= 200; index++) await wal.append([entry(index)], undefined);
    expect(wal.segments[0]).toBe('0000000000000000-0000000000000000.wal');
    expect(wal.segments.length).toBeGreaterThan(2);
    await wal.release(100);
    const [first] = wal.segments as [string];
    const firstIndex = Number.parseInt(first.slice(17, 33), 16);
    expect(firstIndex).toBeGreaterThan(1);
    expect(firstIndex).toBeLessThanOrEqual(101);
    await wal.close();
    const { contents } = await openLog(disk, 100);
    expect(contents.hardState).toEqual(state(3, 0, 9n));
    expect(contents.entries).toEqual(entries(101, 200));
  });

  test('never grows a segment: a batch too large for one gets a larger one', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    const sizes = new Map<string, number>();
    const batches = [
      entries(1, 1),
      entries(2, 4, 1, SEGMENT),
      entries(5, 5),
      entries(6, 40, 1, 300),
      entries(41, 41),
    ];
    for (const batch of batches) {
      await wal.append(batch, undefined);
      for (const name of wal.segments) {
        const { length } = await readFile(disk, `${DIRECTORY}/${name}`);
        expect(length).toBe(sizes.get(name) ?? length);
        sizes.set(name, length);
      }
    }
    expect(Math.max(...sizes.values())).toBeGreaterThan(3 * SEGMENT);
    await wal.close();
    const { contents } = await openLog(disk);
    expect(contents.entries).toEqual(batches.flat());
  });

  test('preallocates the next segment', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 1, 1, SEGMENT / 2), undefined);
    await nextIteration();
    expect(await disk.list(DIRECTORY)).toContain('0000000000000001.tmp');
    await wal.close();
    await openLog(disk);
    await nextIteration();
    // The leftover file was removed, and preallocated again because the segment is half full.
    expect(await disk.list(DIRECTORY)).toContain('0000000000000001.tmp');
  });

  test('every batch is durable when it resolves, even with only a commit index; an empty one is not written', async () => {
    const disk = await machine();
    const synced: number[] = [];
    const clock = new VirtualClock();
    const wal = await Wal.create(disk, DIRECTORY, METADATA, {
      clock,
      segmentBytes: SEGMENT,
      onSync: (ms) => synced.push(ms),
    });
    await wal.append([], state(1, 0));
    expect(synced).toEqual([0]);
    await wal.append([], state(1, 5));
    await wal.append([], state(1, 5));
    await wal.append([], undefined);
    expect(synced).toHaveLength(2);
    await wal.append([], state(1, 5, 2n));
    await wal.append([entry(1)], undefined);
    expect(synced).toHaveLength(4);
    const { contents } = await openLog(disk.losePower());
    expect(contents).toMatchObject({ hardState: state(1, 5, 2n), entries: [entry(1)] });
  });

  test('accepts one write at a time, with consecutive indexes', async () => {
    const wal = await createLog(await machine());
    const first = wal.append([entry(1)], undefined);
    expect(() => wal.append([entry(2)], undefined)).toThrow(AssertionError);
    await first;
    expect(() => wal.append([entry(3)], undefined)).toThrow(AssertionError);
    expect(() => wal.append([entry(2), entry(4)], undefined)).toThrow(AssertionError);
    await wal.append([entry(2)], undefined);
  });

  test('does not create a log over an existing one', async () => {
    const disk = await machine();
    await (await createLog(disk)).close();
    await expect(createLog(disk)).rejects.toMatchObject({ code: 'data_dir' });
  });

  test('rejects a directory without a log, and a newer format', async () => {
    const disk = await machine();
    await disk.makeDirectory(DIRECTORY);
    await expect(openLog(disk)).rejects.toMatchObject({ code: 'data_dir' });
    const encoder = new Encoder(0);
    encoder.addCrc();
    encoder.addMetadata(Metadata.encode({ ...METADATA, format: WAL_FORMAT + 1 }).finish());
    const file = await disk.open(`${DIRECTORY}/${segmentName(0, 0)}`, 'create');
    await file.write(0, encoder.batch);
    await file.close();
    await expect(openLog(disk)).rejects.toMatchObject({
      code: 'data_dir',
      message: expect.stringContaining('written by a newer confetd'),
    });
  });
});

describe('Wal.saveSnapshot', () => {
  const snapshot = (index: number, term: number) => ({
    index,
    term,
    confState: { voters: [1n, 2n], learners: [] },
  });

  test('the log continues after an installed snapshot, and drops its earlier entries', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 5), state(1, 2));
    await wal.saveSnapshot(snapshot(100, 3), state(3, 100));
    await wal.append(entries(101, 102, 3), undefined);
    await wal.close();
    for (const after of [2, 100]) {
      const { contents } = await openLog(disk, after);
      expect(contents.snapshot).toEqual(snapshot(100, 3));
      expect(contents.hardState).toEqual(state(3, 100));
      expect(contents.entries).toEqual(entries(101, 102, 3));
    }
  });

  test('a snapshot that conflicts with the log discards the entries after it', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 9, 1), undefined);
    await wal.saveSnapshot(snapshot(5, 2), state(2, 5));
    await wal.close();
    const { wal: again, contents } = await openLog(disk, 5);
    expect(contents.entries).toEqual([]);
    expect(again.lastIndex).toBe(5);
    await again.append(entries(6, 6, 2), undefined);
    await again.close();
    expect((await openLog(disk, 5)).contents.entries).toEqual(entries(6, 6, 2));
  });

  test('a snapshot that matches the log keeps the entries after it', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    await wal.append(entries(1, 9, 1), undefined);
    await wal.saveSnapshot(snapshot(5, 1));
    await wal.close();
    expect((await openLog(disk, 5)).contents.entries).toEqual(entries(6, 9));
    expect((await openLog(disk, 3)).contents.entries).toEqual(entries(4, 9));
  });
});

describe('Wal.release', () => {
  test('never deletes a segment with an entry above the index, nor the last one', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    for (let index = 1; index <= 200; index++) await wal.append([entry(index)], undefined);
    for (const index of [10, 50, 51, 150, 199, 200, 10_000]) {
      await wal.release(index);
      const first = Number.parseInt((wal.segments[0] as string).slice(17, 33), 16);
      expect(first).toBeLessThanOrEqual(index + 1);
      expect((await disk.list(DIRECTORY)).filter((name) => name.endsWith('.wal'))).toEqual([...wal.segments]);
    }
    expect(wal.segments).toHaveLength(1);
    await wal.append(entries(201, 201), undefined);
    await wal.close();
    const last = Number.parseInt((wal.segments[0] as string).slice(17, 33), 16);
    const { contents } = await openLog(disk, last - 1);
    expect(contents.entries).toEqual(entries(last, 201));
    // A state that is older than the retained log gets an error instead of a log with a gap.
    await expect(openLog(disk, last - 2)).rejects.toMatchObject({ code: 'wal_corrupt' });
  });

  test('runs while entries are appended', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    const releases: Promise<void>[] = [];
    for (let index = 1; index <= 200; index++) {
      const appending = wal.append([entry(index)], undefined);
      releases.push(wal.release(index - 10));
      await appending;
    }
    await Promise.all(releases);
    await wal.close();
    expect((await openLog(disk, 190)).contents.entries).toEqual(entries(191, 200));
  });
});

describe('a Wal of random batches', () => {
  test('matches a model of the log', async () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('append' as const),
        count: fc.integer({ min: 0, max: 8 }),
        back: fc.nat(4),
        bytes: fc.oneof(fc.nat(80), fc.integer({ min: 500, max: 3000 })),
        commit: fc.boolean(),
      }),
      fc.record({ kind: fc.constant('reopen' as const) }),
      fc.record({ kind: fc.constant('release' as const), behind: fc.nat(20) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
        const disk = await machine();
        let wal = await createLog(disk);
        let log: Entry[] = [];
        let hardState: HardState | undefined;
        let term = 1;
        let applied = 0;
        for (const action of steps) {
          if (action.kind === 'append') {
            const from = Math.max(log.length - action.back, applied) + 1;
            if (from <= log.length) term++;
            const added = entries(from, from + action.count - 1, term, action.bytes);
            const next = action.commit ? state(term, log.length) : undefined;
            await wal.append(added, next);
            if (added.length > 0) log = [...log.slice(0, from - 1), ...added];
            hardState = next ?? hardState;
          } else if (action.kind === 'release') {
            applied = Math.max(applied, log.length - action.behind);
            await wal.release(applied);
          } else {
            await wal.close();
            const { wal: again, contents } = await openLog(disk, applied);
            expect(contents.entries).toEqual(log.slice(applied));
            expect(contents.hardState).toEqual(hardState);
            wal = again;
          }
        }
        await wal.close();
        const { contents } = await openLog(disk, applied);
        expect(contents.entries).toEqual(log.slice(applied));
        expect(contents.hardState).toEqual(hardState);
      }),
      { numRuns: 100 },
    );
  });
});
