import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put, Rpc } from '../../compat/etcd/rpc.ts';
import { Daemon, eventually, scratch } from '../../support/daemon.ts';
import { FaultyDisk, hasCompiler } from '../../support/faulty-disk.ts';
import { DISK_FULL } from '../../support/messages.ts';

/** A commit writes and syncs the first file, and a checkpoint the second. */
const COMMIT = '*/state.db-wal';
const CHECKPOINT = '*/state.db';
/** A few such values cause a checkpoint, and 64 fill a segment of the member's own log. */
const VALUE_BYTES = 1_000_000;

async function startOnFaultyDisk() {
  const disk = new FaultyDisk(scratch());
  const daemon = await Daemon.start({
    dataDir: join(disk.directory, 'data'),
    args: ['--no-render'],
    env: disk.env,
  });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const withRpc = async <T>(use: (rpc: Rpc) => Promise<T>): Promise<T> => {
    const rpc = new Rpc(daemon.endpoint);
    return await use(rpc).finally(() => rpc.close());
  };
  const acknowledged: string[] = [];
  let lastKey = 0;
  /** Returns whether the write was acknowledged. */
  const write = async (): Promise<boolean> => {
    const key = `key-${++lastKey}`;
    const outcome = await withRpc((rpc) => rpc.outcome(KVService.put, put(key, key.padEnd(VALUE_BYTES))));
    if ('response' in outcome) acknowledged.push(key);
    return 'response' in outcome;
  };
  const writeUntil = (isDone: () => boolean) =>
    eventually(
      async () => {
        for (let count = 0; count < 5 && !isDone(); count++) await write();
        expect(isDone()).toBe(true);
      },
      { timeoutMs: 60_000, what: () => daemon.process.output },
    );
  const expectAllWrites = () =>
    withRpc(async (rpc) => {
      for (const key of acknowledged) {
        const { kvs } = await rpc.range(key, { serializable: true });
        expect(kvs[0]?.value.toString() === key.padEnd(VALUE_BYTES), key).toBe(true);
      }
    });
  expect(await write()).toBe(true);
  // After a restart, the first key is read from the database.
  await daemon.stop();
  await daemon.restart();
  return { disk, daemon, write, writeUntil, expectAllWrites };
}

describe.skipIf(!hasCompiler)('a member', () => {
  test.each([
    ['the sync of a commit', 'failed-sync', COMMIT],
    ['the sync of a checkpoint', 'failed-sync', CHECKPOINT],
    ['a write of a commit', 'failed-write', COMMIT],
    ['a write of a checkpoint', 'failed-write', CHECKPOINT],
  ] as const)('stops if %s fails, and loses no write', async (_, fault, file) => {
    const { disk, daemon, writeUntil, expectAllWrites } = await startOnFaultyDisk();
    disk.begin(fault, file);
    await writeUntil(() => disk.wasMet(fault));
    expect(await daemon.process.exited).toEqual({ code: 1, signal: null });
    expect(daemon.process.output).toMatch(/the state could not be written: .*check the disk/);

    disk.end(fault);
    await daemon.restart();
    await expectAllWrites();
  });

  test.each([
    ['a commit', COMMIT],
    ['a checkpoint', CHECKPOINT],
  ])('serves reads and writes while the sync of %s hangs', async (_, file) => {
    const { disk, daemon, write, writeUntil, expectAllWrites } = await startOnFaultyDisk();
    disk.begin('hanging-sync', file);
    await writeUntil(() => disk.wasMet('hanging-sync'));
    expect(await write()).toBe(true);
    await expectAllWrites();

    disk.end('hanging-sync');
    expect(await daemon.stop()).toMatchObject({ code: 0 });
    await daemon.restart();
    await expectAllWrites();
  });

  test.each([
    ['the state', '*/snap/*'],
    ['the next WAL segment', '*/wal/*'],
  ])(
    'serves reads while a disk quota leaves no space for %s, and recovers by itself',
    async (subject, files) => {
      const { disk, daemon, write, writeUntil, expectAllWrites } = await startOnFaultyDisk();
      disk.begin('quota', files);
      await writeUntil(() => daemon.process.output.includes(`${DISK_FULL} for ${subject}`));
      await expectAllWrites();

      disk.end('quota');
      await daemon.process.printed(`there is space for ${subject} again`);
      await eventually(async () => expect(await write()).toBe(true));
      await expectAllWrites();
      expect(await daemon.stop()).toMatchObject({ code: 0 });
      await daemon.restart();
      await expectAllWrites();
    },
  );

  test('names the disk quota that keeps it from starting', async () => {
    const { disk, daemon, expectAllWrites } = await startOnFaultyDisk();
    await daemon.kill();
    disk.begin('quota', '*/snap/*');
    await expect(daemon.restart()).rejects.toThrow(/No space left.*disk quota: .*member\/snap\/db/);
    disk.end('quota');
    await daemon.restart();
    await expectAllWrites();
  });
});
