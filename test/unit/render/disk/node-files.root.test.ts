import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import {
  chmod,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  realpath,
  rm,
  stat,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { threadsForFiles } from '../../../../src/lib/thread-pool.ts';
import { NodeRenderFiles } from '../../../../src/render/disk/node-files.ts';

const clock = new NodeClock();
const files = new NodeRenderFiles(clock, silentLog);
const nobody = { uid: undefined, gid: undefined };
let directory: string;

beforeEach(async () => {
  directory = await realpath(await mkdtemp(join(tmpdir(), 'confetd-render-')));
});

afterEach(() => rm(directory, { recursive: true, force: true }));

describe('NodeRenderFiles', () => {
  test('gives each version a later second as its modification time on request, also an old copy', async () => {
    const [path, copy] = [join(directory, 'x'), join(directory, 'copy')];
    const attributes = { mode: 0o644, ...nobody };
    const second = async (): Promise<number> => Math.floor((await stat(path)).mtimeMs / 1000);
    const start = Math.floor(Date.now() / 1000) + 3_600;
    for (const file of [copy, path]) await files.create(file, attributes, Buffer.from('old'));
    await utimes(path, start, start);
    await files.overwrite(path, attributes, Buffer.from('new'), true);
    expect(await second()).toBe(start + 1);
    await files.rename(copy, path, true);
    expect(await second()).toBe(start + 2);
    await files.overwrite(path, attributes, Buffer.from('new'));
    expect(await second()).toBeLessThan(start);
  });

  // Like squashfs, in which a writable file may be mounted.
  test.skipIf(process.platform !== 'linux')('accepts a file system that syncs no directories', async () => {
    await expect(files.syncDirectory('/proc')).resolves.toBeUndefined();
  });

  test('keeps a bounded number of files open, however many are written at once', async () => {
    const openFiles = (): number => readdirSync('/proc/self/fd').length;
    const limit = threadsForFiles(process.env);
    const paths = Array.from({ length: 8 * limit }, (_, at) => join(directory, String(at)));
    const attributes = { mode: 0o644, ...nobody };
    const operations = [
      (path: string) => files.makeDirectory(path, 0o755),
      (path: string) => files.create(join(path, 'x'), attributes, Buffer.from('old')),
      (path: string) => files.overwrite(join(path, 'x'), attributes, Buffer.from('new')),
      (path: string) => files.syncDirectory(path),
    ];
    const before = openFiles();
    let most = 0;
    for (const operation of operations)
      await Promise.all(
        paths.map((path) => operation(path).then(() => (most = Math.max(most, openFiles())))),
      );
    expect(most - before).toBeLessThan(2 * limit);
  });

  test('makes a file with exactly the mode asked for, whatever the umask, and refuses a name that is taken', async () => {
    const path = join(directory, 'x');
    await files.create(path, { mode: 0o666, ...nobody }, Buffer.from('text'));
    expect((await stat(path)).mode & 0o7777).toBe(0o666);
    expect(await readFile(path, 'utf8')).toBe('text');
    await expect(files.create(path, { mode: 0o600, ...nobody }, Buffer.from(''))).rejects.toMatchObject({
      code: 'EEXIST',
    });
    expect(await readFile(path, 'utf8')).toBe('text');
  });

  test.skipIf(process.getuid?.() !== 0)('gives a file its owner', async () => {
    const path = join(directory, 'x');
    await files.create(path, { mode: 0o640, uid: 33, gid: 44 }, Buffer.from('text'));
    expect(await stat(path)).toMatchObject({ uid: 33, gid: 44 });
    expect(await files.read(path)).toMatchObject({ uid: 33, gid: 44, mode: 0o640 });
  });

  test('syncs a small file without waiting for other threads while the disk is fast, unless there are several', async () => {
    const time = { nowMs: 0, stepMs: 0.1 };
    const monotonicMs = () => (time.nowMs += time.stepMs);
    const timed = new NodeRenderFiles(Object.assign(new NodeClock(), { monotonicMs }), silentLog);
    let count = 0;
    const create = () =>
      timed.create(join(directory, `${count++}`), { mode: 0o600, ...nobody }, Buffer.from('text'));
    /** Another thread can only report something in a later turn of the event loop. */
    const endsInThisTurn = (work: Promise<void>): Promise<boolean> =>
      Promise.race([work.then(() => true), new Promise<false>((end) => process.nextTick(end, false))]);

    await create();
    expect(await endsInThisTurn(create())).toBe(true);
    const [one, other] = [create(), create()];
    expect(await endsInThisTurn(one)).toBe(false);
    await Promise.all([one, other]);
    time.stepMs = 5;
    await create();
    expect(await endsInThisTurn(create())).toBe(false);
  });

  test('reads what is there, and nothing where there is nothing', async () => {
    const path = join(directory, 'x');
    expect(await files.read(path)).toBeUndefined();
    await writeFile(path, 'text');
    await chmod(path, 0o604);
    expect(await files.read(path)).toMatchObject({ content: Buffer.from('text'), mode: 0o604 });
  });

  test('refuses a directory and a pipe in place of a file, without waiting', async () => {
    await expect(files.read(directory)).rejects.toMatchObject({ code: 'EISDIR' });
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    await expect(files.read(join(directory, 'pipe'))).rejects.toMatchObject({ code: 'EISDIR' });
  });

  test('writes through without changing the inode, shorter texts too', async () => {
    const path = join(directory, 'x');
    await writeFile(path, 'a long text');
    const { ino } = await stat(path);
    await files.overwrite(path, { mode: 0o600, ...nobody }, Buffer.from('short'));
    expect(await readFile(path, 'utf8')).toBe('short');
    expect(await stat(path)).toMatchObject({ ino, mode: 0o100600 });
  });

  test('follows links: of directories, of the file itself, and to a file yet to be made', async () => {
    await mkdir(join(directory, 'real'));
    await symlink('real', join(directory, 'link'));
    expect(await files.resolve(join(directory, 'link/new'))).toBe(join(directory, 'real/new'));
    await symlink('../link/later', join(directory, 'real/dangling'));
    expect(await files.resolve(join(directory, 'real/dangling'))).toBe(join(directory, 'real/later'));
    expect((await lstat(join(directory, 'real/dangling'))).isSymbolicLink()).toBe(true);
  });

  test('says so where the directory is missing or links go round', async () => {
    await expect(files.resolve(join(directory, 'no/x'))).rejects.toMatchObject({ code: 'ENOENT' });
    await symlink('b', join(directory, 'a'));
    await symlink('a', join(directory, 'b'));
    await expect(files.resolve(join(directory, 'a'))).rejects.toMatchObject({ code: 'ELOOP' });
  });

  test('lists nothing and removes nothing where nothing is, and makes directories all the way', async () => {
    expect(await files.list(join(directory, 'a/b'))).toEqual([]);
    await files.remove(join(directory, 'a/b/c'));
    await files.makeDirectory(join(directory, 'a/b'), 0o700);
    await files.makeDirectory(join(directory, 'a/b'), 0o700);
    expect(await readdir(join(directory, 'a'))).toEqual(['b']);
  });

  test('reports which processes run, and takes no number for a group or for all of them', () => {
    expect(files.process).toBe(process.pid);
    expect([process.pid, process.ppid].map((pid) => files.isRunning(pid))).toEqual([true, true]);
    const { pid } = spawnSync('true');
    expect([pid, 0, -1, 2 ** 32 - 1].map((one) => files.isRunning(one))).toEqual([
      false,
      false,
      false,
      false,
    ]);
  });

  test('returns another version after every change', async () => {
    const path = join(directory, 'x');
    const seen = new Set([await files.version(path)]);
    await writeFile(path, 'a');
    seen.add(await files.version(path));
    await writeFile(path, 'b');
    seen.add(await files.version(path));
    await chmod(path, 0o600);
    seen.add(await files.version(path));
    expect(seen.size).toBe(4);
  });

  test('has the version "missing" only for a file that is known not to exist', async () => {
    await writeFile(join(directory, 'file'), '');
    await symlink('loop', join(directory, 'loop'));
    const versions = ['none', 'file/none', 'loop'].map((name) => files.version(join(directory, name)));
    expect(await Promise.all(versions)).toEqual(['missing', 'missing', 'unknown']);
  });

  test('knows from where files can be renamed: not from another file system, nor by way of another mount', async () => {
    await mkdir(join(directory, 'a'));
    await mkdir(join(directory, 'b'));
    expect(await files.canRename(join(directory, 'a'), join(directory, 'b'))).toBe(true);
    expect(await files.canRename('/proc', directory)).toBe(false);
    await expect(files.canRename(join(directory, 'none'), directory)).rejects.toMatchObject({
      code: 'ENOENT',
    });
    expect(await readdir(directory)).toEqual(['a', 'b']);
  });
});
