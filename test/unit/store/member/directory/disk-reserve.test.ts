import { expect, test } from 'vitest';
import { writeFile } from '../../../../../src/lib/io/disk.ts';
import { DiskReserve } from '../../../../../src/store/member/directory/disk-reserve.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimDisk } from '../../../../sim/disk.ts';

const BYTES = 6_400;

async function openReserve(capacity = BYTES) {
  const [clock, disk] = [new VirtualClock(), new SimDisk(new Prng(1))];
  const state = { total: 0, inUse: 0, history: 0 };
  disk.setCapacity(capacity);
  const onFailure = (error: unknown) => expect.fail(String(error));
  const reserve = new DiskReserve({ disk, clock, path: '/reserve', bytes: BYTES, onShort() {}, onFailure });
  await reserve.open(() => state);
  const write = (path: string, bytes: number) => async () => {
    await disk.remove(path);
    await writeFile(disk, path, [Buffer.alloc(bytes)]);
  };
  return { clock, disk, state, reserve, write };
}

test('a write on a full disk gets the reserve, which takes back the rest', async () => {
  const { clock, disk, reserve, write } = await openReserve();
  expect(reserve.isShort()).toBe(false);
  await reserve.useForBatch(write('/a', 1_000));
  expect([disk.used, reserve.isShort()]).toEqual([BYTES, true]);
  await disk.remove('/a');
  await clock.advance(2_000);
  expect([disk.used, reserve.isShort()]).toEqual([BYTES, false]);
});

test('free pages make up for the missing part, as long as a batch can still use the rest', async () => {
  const { state, reserve, write } = await openReserve();
  await reserve.useForBatch(write('/a', 1_000));
  state.total = 1_000;
  expect(reserve.isShort()).toBe(false);
  await reserve.useForBatch(write('/b', 4_000));
  state.total = 5_000;
  expect(reserve.isShort()).toBe(true);
});

test('the last quarter is not for batches', async () => {
  const { reserve, write } = await openReserve();
  await reserve.useForBatch(write('/a', 5_000));
  await expect(reserve.useForBatch(write('/b', 100))).rejects.toMatchObject({ code: 'ENOSPC' });
  await reserve.use(write('/b', 100));
});

test('a withheld write waits until the reserve is back', async () => {
  const { reserve, write } = await openReserve();
  let withheld: Promise<unknown> | undefined;
  await reserve.use(async () => {
    await write('/a', 100)();
    withheld = reserve.runWithout(write('/b', 1_000)).catch((error) => error);
  });
  expect(await withheld).toMatchObject({ code: 'ENOSPC' });
});

test("a reserve that doesn't fit leaves the free space to other programs", async () => {
  const { disk, reserve } = await openReserve(BYTES - 1);
  expect([disk.used, reserve.isShort()]).toEqual([0, true]);
});
