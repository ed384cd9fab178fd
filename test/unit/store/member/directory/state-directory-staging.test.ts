import { describe, expect, test } from 'vitest';
import { Machine, read, SNAP, snapshotAt } from './state-directory-machine.ts';

describe('staging a snapshot', () => {
  test('keeps one staged state: a newer one replaces it, unless the WAL may refer to it', async () => {
    const machine = await new Machine(2).setUp();
    const directory = await machine.open();
    const older = await directory.stage(await snapshotAt(20));
    const newer = await directory.stage(await snapshotAt(30));
    expect(await machine.disk.list(SNAP)).toEqual(['db', 'db-000000000000001e']);
    expect(() => directory.accept(older)).toThrow('was staged');
    directory.accept(newer);
    await expect(directory.stage(await snapshotAt(40))).rejects.toMatchObject({ code: 'unavailable' });
    await directory.drop(newer);
    expect(read(await directory.install(newer))).toBe(30);
    const dropped = await directory.stage(await snapshotAt(40));
    await directory.drop(dropped);
    expect(await machine.disk.list(SNAP)).toEqual(['CURRENT', 'db', 'db-000000000000001e']);
  });

  test('has a copy verified only once, unless a restart comes before the switch to it', async () => {
    const machine = await new Machine(2).setUp();
    const directory = await machine.open();
    await machine.installSnapshot(directory, machine.disk, 0x20);
    await machine.defragment(directory);
    expect(machine.openedAsVerified.splice(0)).toEqual([`${SNAP}/db-0000000000000020`, `${SNAP}/db`]);

    await directory.stage(await snapshotAt(0x30));
    await machine.record(machine.disk, 0x30);
    machine.disk = machine.disk.crashProcess();
    expect(read((await machine.open()).backend)).toBe(0x30);
    expect(machine.openedAsVerified).toEqual([]);
  });

  test('does not replace a state accepted while another is received', async () => {
    const machine = await new Machine(2).setUp();
    const directory = await machine.open();
    const staged = await directory.stage(await snapshotAt(20));
    const receiving = directory.stage(await snapshotAt(30));
    await expect(directory.stage(await snapshotAt(40))).rejects.toMatchObject({ code: 'unavailable' });
    directory.accept(staged);
    await expect(receiving).rejects.toMatchObject({ code: 'unavailable' });
    expect(await machine.disk.list(SNAP)).toEqual(['db', 'db-0000000000000014']);
    expect(read(await directory.install(staged))).toBe(20);
  });

  test.each([
    ['a stream that is cut', 'cut', new Error('cut')],
    ['a damaged copy', 'damaged', { code: 'data_loss' }],
    ['a state without a configuration', 'confState', { code: 'data_loss' }],
    ['a state that is not newer', 'old', { code: 'unavailable' }],
  ])('leaves nothing of %s', async (_title, what, reason) => {
    const machine = await new Machine(3).setUp();
    const directory = await machine.open();
    const good = await snapshotAt(what === 'old' ? 5 : 20, what);
    async function* chunks() {
      for await (const chunk of good) yield what === 'damaged' ? chunk.subarray(0, chunk.length - 1) : chunk;
      if (what === 'cut') throw new Error('cut');
    }
    await expect(directory.stage(chunks())).rejects.toMatchObject(reason);
    expect(await machine.disk.list(SNAP)).toEqual(['db']);
    await machine.installSnapshot(directory, machine.disk, 30);
    expect(read(directory.backend)).toBe(30);
  });

  test('leaves nothing when the disk is full, and accepts the next snapshot', async () => {
    const machine = await new Machine(3).setUp();
    const directory = await machine.open();
    machine.disk.setCapacity(machine.disk.used + 10);
    await expect(directory.stage(await snapshotAt(20))).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(await machine.disk.list(SNAP)).toEqual(['db']);
    machine.disk.setCapacity(1e9);
    await machine.installSnapshot(directory, machine.disk, 20);
    expect(read(directory.backend)).toBe(20);
  });

  test('accepts the next snapshot even if a failed one could not be removed', async () => {
    const machine = await new Machine(3).setUp();
    const directory = await machine.open();
    machine.disk.failWhen(({ operation, path }) =>
      operation === 'sync' || (operation === 'remove' && path.endsWith('db.tmp') && syncFailed)
        ? fail()
        : undefined,
    );
    let syncFailed = false;
    const fail = (): string => {
      syncFailed = true;
      return 'EIO';
    };
    await expect(directory.stage(await snapshotAt(20))).rejects.toMatchObject({ code: 'EIO' });
    machine.disk.failWhen(undefined);
    expect(await machine.disk.list(SNAP)).toEqual(['db', 'db.tmp']);
    await machine.installSnapshot(directory, machine.disk, 30);
    expect(read(directory.backend)).toBe(30);
  });
});
