import { describe, expect, test } from 'vitest';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { repeats } from '../../../../support/nightly.ts';
import { Machine, read, SNAP, snapshotAt } from './state-directory-machine.ts';

describe('state directory', () => {
  test("installs a snapshot with the metadata that it contains, and keeps this member's local rows", async () => {
    const machine = await new Machine(1).setUp();
    const directory = await machine.open();
    expect(read(directory.backend)).toBe(5);
    const staged = await directory.stage(await snapshotAt(20));
    expect(staged).toMatchObject({ index: 20, term: 2, confState: { voters: [1n, 20n] } });
    expect(read(directory.backend)).toBe(5);
    const previous = directory.backend;
    const backend = await directory.install(staged);
    expect(read(backend)).toBe(20);
    expect(directory.backend).toBe(backend);
    // The previous state stays readable until its owner closes it.
    expect(read(previous)).toBe(5);
    await previous.close();
    await directory.removePrevious();
    expect(await machine.disk.list(SNAP)).toEqual(['CURRENT', 'db-0000000000000014']);
    expect(read((await machine.open()).backend)).toBe(20);
  });

  test.each(['crashProcess', 'losePower'] as const)(
    "has a complete state, never older than the WAL's snapshot record, after any number of crashes (%s)",
    async (crash) => {
      let crashes = 0;
      for (let seed = 1; seed <= repeats(200); seed++) {
        const prng = new Prng(seed);
        const machine = await new Machine(seed).setUp();
        let reached = 5;
        for (let run = 0; run < 6; run++) {
          const { disk } = machine;
          const crashed = disk.crashAtStep(disk.steps + 1 + prng.below(45));
          const work = async () => {
            const directory = await machine.open();
            const index = read(directory.backend);
            expect(index).toBeGreaterThanOrEqual(reached);
            expect(index).toBeGreaterThanOrEqual((await machine.recorded(disk)) ?? 5);
            reached = index;
            expect((await disk.list(SNAP)).filter((name) => name !== 'CURRENT')).toHaveLength(1);
            for (let more = 1; more <= 3; more++) {
              if (prng.chance(0.5)) {
                await machine.defragment(directory);
                expect(read(directory.backend)).toBe(reached);
              }
              await machine.installSnapshot(directory, disk, index + more);
              expect(read(directory.backend)).toBe(index + more);
              reached = index + more;
            }
          };
          const ended = await Promise.race([work().then(() => 'done'), crashed.then(() => 'crashed')]);
          if (ended === 'crashed') crashes++;
          machine.disk = crash === 'losePower' ? disk.losePower() : disk.crashProcess();
        }
      }
      expect(crashes).toBeGreaterThan(repeats(500));
    },
  );

  test('rejects a CURRENT that is malformed or names a missing state', async () => {
    const machine = await new Machine(4).setUp();
    const file = await machine.disk.open(`${SNAP}/CURRENT`, 'create');
    for (const [text, message] of [
      ['db-00000000000000ff\n', /db-00000000000000ff is missing: restore/],
      ['../../wal', /should name the live state/],
      ['', /should name the live state/],
    ] as const) {
      await file.truncate(0);
      await file.write(0, Buffer.from(text));
      await expect(machine.open()).rejects.toMatchObject({
        code: 'data_dir',
        message: expect.stringMatching(message) as string,
      });
    }
  });

  test('rejects a log that continues from a missing snapshot', async () => {
    const machine = await new Machine(4).setUp();
    await machine.record(machine.disk, 77);
    await expect(machine.open()).rejects.toMatchObject({
      code: 'data_dir',
      message: expect.stringMatching(
        /snapshot at entry 77, but .*holds entry 5.*db-000000000000004d/,
      ) as string,
    });
  });

  test('removes uncommitted snapshots and temporary files, but no foreign files', async () => {
    const machine = await new Machine(5).setUp();
    const directory = await machine.open();
    await directory.stage(await snapshotAt(20));
    for (const name of ['db.tmp', 'db.copy-3', 'CURRENT.tmp', 'notes.txt']) {
      await machine.disk.open(`${SNAP}/${name}`, 'create');
    }
    expect(read((await machine.open()).backend)).toBe(5);
    expect(await machine.disk.list(SNAP)).toEqual(['db', 'notes.txt']);
  });

  test('defragments repeatedly, but never while a snapshot is being received', async () => {
    const machine = await new Machine(6).setUp();
    const directory = await machine.open();
    for (const name of ['db-0000000000000005', 'db', 'db-0000000000000005']) {
      await machine.defragment(directory);
      expect(read(directory.backend)).toBe(5);
      expect(await machine.disk.list(SNAP)).toEqual(['CURRENT', name]);
    }
    const defragmenting = machine.defragment(directory);
    await expect(directory.stage(await snapshotAt(20))).rejects.toMatchObject({ code: 'unavailable' });
    await defragmenting;
    const staged = await directory.stage(await snapshotAt(20));
    await expect(directory.defragment()).rejects.toMatchObject({ code: 'unavailable' });
    await directory.install(staged);
    expect(read(directory.backend)).toBe(20);
  });

  test('reports when it is uncertain which state is live', async () => {
    const machine = await new Machine(6).setUp();
    const directory = await machine.open();
    machine.disk.failWhen(({ operation, path }) =>
      operation === 'write' && path.endsWith('CURRENT.tmp') ? 'ENOSPC' : undefined,
    );
    await expect(directory.defragment()).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(directory.isUncertain).toBe(false);
    machine.disk.failWhen(({ operation, path }) =>
      operation === 'rename' && path.endsWith('CURRENT.tmp') ? 'EIO' : undefined,
    );
    await expect(directory.defragment()).rejects.toMatchObject({ code: 'EIO' });
    expect(directory.isUncertain).toBe(true);
  });
});
