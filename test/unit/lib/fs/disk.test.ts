import { mkdtemp, readdir, readlink, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NodeDisk } from '../../../../src/lib/fs/disk.ts';

describe('NodeDisk', () => {
  const disk = new NodeDisk();
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'confetd-disk-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  test('writes anywhere in a file and reads it back, short only at its end', async () => {
    const file = await disk.open(join(directory, 'f'), 'create');
    await file.write(5, Buffer.from('abc'));
    await file.write(0, Buffer.from('xy'));
    await file.sync();
    expect(await file.size()).toBe(8);
    expect(await file.read(0, 100)).toEqual(Buffer.from('xy\0\0\0abc'));
    expect(await file.read(6, 1)).toEqual(Buffer.from('b'));
    expect(await file.read(8, 4)).toEqual(Buffer.alloc(0));
    await file.truncate(2);
    await file.truncate(4);
    expect(await file.read(0, 100)).toEqual(Buffer.from('xy\0\0'));
    await file.close();
  });

  test.each([0, 1, 4096, 5000, 256 * 1024, 600_001, 1024 * 1024])(
    'streams a file of %d bytes, each piece over the one before',
    async (bytes) => {
      const path = join(directory, 'f');
      const data = Buffer.from(Uint8Array.from({ length: bytes }, (_, at) => (at * 31 + (at >> 12)) & 0xff));
      const file = await disk.open(path, 'create');
      await file.write(0, data);
      await file.close();
      const pieces: Buffer[] = [];
      const seen: Buffer[] = [];
      for await (const piece of disk.stream(path)) {
        seen.push(Buffer.from(piece));
        pieces.push(piece);
      }
      expect(Buffer.concat(seen).equals(data)).toBe(true);
      expect(new Set(pieces.map((piece) => piece.buffer)).size).toBeLessThanOrEqual(1);
    },
  );

  test('closes a file whose stream is left early, and knows one that is missing', async () => {
    const path = join(directory, 'f');
    const file = await disk.open(path, 'create');
    await file.write(0, Buffer.alloc(1024 * 1024, 1));
    await file.close();
    const openFiles = async () =>
      (
        await Promise.all(
          (await readdir('/proc/self/fd')).map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => '')),
        )
      ).filter((target) => target === path).length;
    for await (const _ of disk.stream(path)) {
      expect(await openFiles()).toBe(1);
      break;
    }
    expect(await openFiles()).toBe(0);
    await expect(disk.stream(join(directory, 'none')).next()).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test("says why a file can't be removed", async () => {
    await expect(disk.remove('/proc/self/comm')).rejects.toMatchObject({ code: 'EPERM' });
  });

  test('makes files and directories that nobody else may read', async () => {
    await disk.makeDirectory(join(directory, 'a/b'));
    await (await disk.open(join(directory, 'a/b/f'), 'create')).close();
    expect((await stat(join(directory, 'a'))).mode & 0o777).toBe(0o700);
    expect((await stat(join(directory, 'a/b/f'))).mode & 0o777).toBe(0o600);
    await disk.makeDirectory(join(directory, 'a/b'));
  });

  test('create refuses a file that exists; read and write one that is missing', async () => {
    await (await disk.open(join(directory, 'f'), 'create')).close();
    await expect(disk.open(join(directory, 'f'), 'create')).rejects.toMatchObject({ code: 'EEXIST' });
    await expect(disk.open(join(directory, 'g'), 'read')).rejects.toMatchObject({ code: 'ENOENT' });
    await expect(disk.open(join(directory, 'g'), 'write')).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('lists sorted, renames, removes whole directories and what is missing', async () => {
    for (const name of ['b', 'a', 'c']) await (await disk.open(join(directory, name), 'create')).close();
    await disk.rename(join(directory, 'c'), join(directory, 'a'));
    expect(await disk.list(directory)).toEqual(['a', 'b']);
    await disk.syncDirectory(directory);
    await disk.makeDirectory(join(directory, 'd/e'));
    await disk.remove(join(directory, 'd'));
    await disk.remove(join(directory, 'd'));
    expect(await disk.list(directory)).toEqual(['a', 'b']);
  });

  test('knows what exists, also below something that is no directory', async () => {
    await (await disk.open(join(directory, 'f'), 'create')).close();
    expect(await disk.exists(join(directory, 'f'))).toBe(true);
    expect(await disk.exists(join(directory, 'g'))).toBe(false);
    expect(await disk.exists(join(directory, 'f/g'))).toBe(false);
  });
});
