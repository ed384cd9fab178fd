import { expect, test } from 'vitest';
import { VirtualClock } from '../../../sim/clock.ts';
import { withFiles } from '../../../sim/planted/disk-files.ts';
import { createLog, entries, entry, machine, openLog } from './harness.ts';

/** A log on a disk whose writes take as long as the test says. */
async function started() {
  const time = { nowMs: 0, writeMs: 0.05, blocked: 0 };
  const clock = Object.assign(new VirtualClock(), { monotonicMs: () => time.nowMs });
  const disk = await machine();
  const timed = withFiles(disk, (file) => ({
    ...file,
    write: async (position, data) => {
      await file.write(position, data);
      time.nowMs += time.writeMs;
    },
    writeBlocking: (position, data) => {
      file.writeBlocking?.(position, data);
      time.nowMs += time.writeMs;
      time.blocked++;
    },
  }));
  const wal = await createLog(timed, clock, 1024 * 1024);
  let index = 0;
  const append = () => wal.append([entry(++index)], undefined);
  return { time, disk, wal, append };
}

test('on a fast disk, a small batch is durable when append returns, and a large one goes to the thread pool', async () => {
  const { disk, wal, append } = await started();
  await append();
  expect(append()).toBeUndefined();
  expect(wal.lastIndex).toBe(2);
  const large = wal.append(entries(3, 200), undefined);
  expect(wal.lastIndex).toBe(2);
  await large;
  expect(wal.append([entry(201)], undefined)).toBeUndefined();
  const { contents } = await openLog(disk.losePower());
  expect(contents.entries).toEqual(entries(1, 201));
});

test('a disk that becomes slow blocks the event loop once', async () => {
  const { time, append } = await started();
  for (let count = 0; count < 10; count++) await append();
  expect(time.blocked).toBe(9);
  time.writeMs = 20;
  for (let count = 0; count < 500; count++) await append();
  expect(time.blocked).toBe(10);
  // The disk is fast again, but blocking writes resume only after a pooled write has shown that.
  time.writeMs = 0.05;
  await append();
  expect(append()).toBeUndefined();
});

test.each([
  { slowMs: 1, share: 0.05 },
  { slowMs: 5, share: 0.01 },
  { slowMs: 10, share: 0.005 },
])('a disk that takes $slowMs ms now and then blocks the event loop for $share of the time', async (disk) => {
  const { time, append } = await started();
  const beganMs = time.nowMs;
  let slow = 0;
  for (let count = 0; count < 20_000; count++) {
    time.writeMs = count % 100 === 0 ? disk.slowMs : 0.05;
    const { blocked } = time;
    await append();
    if (time.blocked > blocked && time.writeMs === disk.slowMs) slow++;
  }
  expect(slow).toBeGreaterThan(1);
  expect((slow - 1) * disk.slowMs).toBeLessThan(disk.share * (time.nowMs - beganMs));
});
