import { describe, expect, test } from 'vitest';
import { Wal } from '../../../../src/store/wal/wal.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { createLog, DIRECTORY, entries, entry, METADATA, machine, openLog, SEGMENT } from './harness.ts';

const nextIteration = () => new Promise((resolve) => setImmediate(resolve));

describe('a Wal on a bad disk', () => {
  for (const operation of ['write', 'sync'] as const) {
    test(`a failed ${operation} is permanent: every later call rejects with the same error`, async () => {
      const disk = await machine();
      const wal = await createLog(disk);
      await wal.append([entry(1)], undefined);
      disk.failWhen((step) => (step.operation === operation ? 'EIO' : undefined));
      const failed = wal.append([entry(2)], undefined);
      await expect(failed).rejects.toMatchObject({
        code: 'disk',
        message: expect.stringContaining(`${DIRECTORY}/0000000000000000-0000000000000000.wal`),
      });
      disk.failWhen(undefined);
      const error = await failed?.catch((reason: unknown) => reason);
      await expect(wal.append([entry(2)], undefined)).rejects.toBe(error);
      await expect(wal.saveSnapshot({ index: 1, term: 1, confState: undefined })).rejects.toBe(error);
      await wal.close();
      expect((await openLog(disk)).contents.entries[0]).toEqual(entry(1));
    });
  }

  test('ENOSPC while writing a batch is permanent too', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    disk.failWhen((step) => (step.operation === 'write' ? 'ENOSPC' : undefined));
    await expect(wal.append([entry(1)], undefined)).rejects.toMatchObject({ code: 'disk' });
    disk.failWhen(undefined);
    await expect(wal.append([entry(1)], undefined)).rejects.toMatchObject({ code: 'disk' });
  });

  test('an error other than ENOSPC while preallocating is permanent', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    disk.failWhen((step) => (step.operation === 'create' ? 'EIO' : undefined));
    await wal.append(entries(1, 1, 1, SEGMENT / 2), undefined);
    await nextIteration();
    await expect(wal.append([entry(2)], undefined)).rejects.toMatchObject({ code: 'disk' });
  });

  test('a log is not created on a full disk', async () => {
    const disk = await machine();
    disk.setCapacity(SEGMENT / 2);
    await expect(createLog(disk)).rejects.toMatchObject({ code: 'disk' });
    expect(await disk.list(DIRECTORY)).toEqual([]);
  });
});

describe('a Wal on a full disk', () => {
  test('continues in its current segment, and delays a batch that needs the next one until there is space', async () => {
    const disk = await machine();
    const clock = new VirtualClock();
    const reports: [boolean, string][] = [];
    const wal = await Wal.create(disk, DIRECTORY, METADATA, {
      clock,
      segmentBytes: SEGMENT,
      onDiskFull: (...full) => reports.push(full),
    });
    disk.setCapacity(SEGMENT + 1000);
    await wal.append(entries(1, 1, 1, 2500), undefined);
    await nextIteration();
    expect(reports).toEqual([[true, DIRECTORY]]);
    // The partly allocated segment was removed.
    expect(disk.used).toBe(SEGMENT);
    await wal.append([entry(2)], undefined);

    let done = false;
    const waiting = Promise.resolve(wal.append(entries(3, 3, 1, 2500), undefined)).then(() => {
      done = true;
    });
    await clock.advance(60_000);
    expect(done).toBe(false);
    disk.setCapacity(3 * SEGMENT);
    await clock.advance(5_000);
    await waiting;
    expect(reports).toEqual([
      [true, DIRECTORY],
      [false, DIRECTORY],
    ]);
    await wal.append([entry(4)], undefined);
    await wal.close();
    const { contents } = await openLog(disk);
    expect(contents.entries.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  test('with a reserve, gives such a batch a small segment at once, and goes on trying for a whole one', async () => {
    const disk = await machine();
    const clock = new VirtualClock();
    const reports: boolean[] = [];
    const wal = await Wal.create(disk, DIRECTORY, METADATA, {
      clock,
      segmentBytes: SEGMENT,
      onDiskFull: (full) => reports.push(full),
      reserve: { useForBatch: (write) => write(), runWithout: (write) => write() },
    });
    disk.setCapacity(SEGMENT + 2000);
    await wal.append(entries(1, 1, 1, 3500), undefined);
    await clock.advance(60_000);
    await wal.append(entries(2, 2, 1, 1000), undefined);
    expect([wal.segments.length, reports]).toEqual([2, [true]]);
    disk.setCapacity(3 * SEGMENT);
    await clock.advance(5_000);
    expect(reports).toEqual([true, false]);
    await wal.close();
    expect((await openLog(disk)).contents.entries.map(({ index }) => index)).toEqual([1, 2]);
  });

  test('retries with exponential backoff, up to five seconds', async () => {
    const disk = await machine();
    const clock = new VirtualClock();
    const wal = await createLog(disk, clock);
    const tries: number[] = [];
    disk.failWhen((step) => {
      if (step.operation !== 'create') return undefined;
      tries.push(clock.monotonicMs());
      return 'ENOSPC';
    });
    await wal.append(entries(1, 1, 1, 2500), undefined);
    await clock.advance(30_000);
    const pauses = tries.slice(1).map((at, index) => at - (tries[index] as number));
    expect(pauses.slice(0, 4)).toEqual([100, 200, 400, 800]);
    expect(Math.max(...pauses)).toBe(5_000);
    await wal.close();
  });

  test('closing cancels the batch that waits, and loses nothing else', async () => {
    const disk = await machine();
    const wal = await createLog(disk);
    disk.setCapacity(SEGMENT + 1000);
    await wal.append(entries(1, 1, 1, 2500), undefined);
    const waiting = wal.append(entries(2, 2, 1, 2500), undefined);
    await nextIteration();
    const closing = wal.close();
    await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
    await closing;
    await expect(wal.append([entry(2)], undefined)).rejects.toMatchObject({ code: 'cancelled' });
    expect((await openLog(disk)).contents.entries).toHaveLength(1);
  });
});
