import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import type { Disk, DiskFile } from '../../../../../src/lib/io/disk.ts';
import { removeDatabase } from '../../../../../src/store/mvcc/backend/remove-database.ts';
import { createTempDir, removeTempDir, type TempDir } from '../backends.ts';

const MiB = 1024 * 1024;

/** Records each truncation, in MiB, and each removal. */
class RecordingDisk extends NodeDisk {
  readonly truncations: number[] = [];
  removed: string[] = [];

  override async open(...args: Parameters<Disk['open']>): Promise<DiskFile> {
    const file = await super.open(...args);
    const truncate = file.truncate.bind(file);
    file.truncate = (length) => {
      this.truncations.push(length / MiB);
      return truncate(length);
    };
    return file;
  }

  override remove(path: string): Promise<void> {
    this.removed.push(path);
    return super.remove(path);
  }
}

describe('removing a database', () => {
  let tempDir: TempDir;
  let disk: RecordingDisk;
  let directory: string;

  beforeEach(async () => {
    tempDir = await createTempDir();
    disk = new RecordingDisk();
    directory = `${tempDir.directory}/state`;
  });
  afterEach(() => removeTempDir(tempDir));

  async function createDatabase(bytes: number): Promise<void> {
    await disk.makeDirectory(directory);
    const file = await disk.open(`${directory}/state.db`, 'create');
    await file.truncate(bytes);
    await file.close();
    disk.truncations.length = 0;
  }

  test('truncates the file in steps, so that no concurrent sync waits for all of it', async () => {
    await createDatabase(35 * MiB);
    let pauses = 0;
    await removeDatabase(disk, directory, 'state.db', async () => {
      pauses++;
    });
    expect(disk.truncations).toEqual([27, 19, 11, 3]);
    expect(pauses).toBe(4);
    expect(await disk.exists(directory)).toBe(false);
  });

  test.each([0, 8 * MiB])('removes a file of %i bytes without truncating it', async (bytes) => {
    await createDatabase(bytes);
    await removeDatabase(disk, directory, 'state.db');
    expect(disk.truncations).toEqual([]);
    expect(await disk.exists(directory)).toBe(false);
  });

  test('succeeds if the directory or the file is missing', async () => {
    await removeDatabase(disk, directory, 'state.db');
    await disk.makeDirectory(directory);
    await removeDatabase(disk, directory, 'state.db');
    expect(await disk.exists(directory)).toBe(false);
  });
});
