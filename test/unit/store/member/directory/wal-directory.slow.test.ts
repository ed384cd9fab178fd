import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import type { Disk } from '../../../../../src/lib/io/disk.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { resolveWalDirectory } from '../../../../../src/store/member/directory/wal-directory.ts';

let root: string;
let data: string;
let other: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'confetd-wal-dir-'));
  data = join(root, 'data');
  other = join(root, 'ssd/wal');
  mkdirSync(join(data, 'member/wal'), { recursive: true });
  for (const name of ['0.wal', '1.wal', '2.tmp']) writeFileSync(join(data, 'member/wal', name), name);
});
afterEach(() => rmSync(root, { recursive: true }));

const find = (requested?: string, disk: Disk = new NodeDisk()) =>
  resolveWalDirectory(data, requested, { disk, log: silentLog });

const segments = (directory: string) =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.wal'))
    .map((name) => readFileSync(join(directory, name), 'utf8'));

test('the WAL moves to --wal-dir, stays there without the flag, and can move again', async () => {
  const home = join(data, 'member/wal');
  expect(await find()).toBe(home);
  expect(await find(other)).toBe(other);
  expect([segments(other), segments(home)]).toEqual([['0.wal', '1.wal'], []]);
  expect(await find()).toBe(other);
  expect(await find(home)).toBe(home);
  expect([segments(other), segments(home)]).toEqual([[], ['0.wal', '1.wal']]);
});

test('the WAL of another member is not overwritten', async () => {
  mkdirSync(other, { recursive: true });
  writeFileSync(join(other, '7.wal'), 'theirs');
  await expect(find(other)).rejects.toThrow(`--wal-dir ${other} contains the WAL of another member`);
  expect([segments(other), await find()]).toEqual([['theirs'], join(data, 'member/wal')]);
});

test('the error for a missing WAL names its directory', async () => {
  await find(other);
  rmSync(other, { recursive: true });
  await expect(find()).rejects.toThrow(
    `the WAL of ${data} is in ${other}, which doesn't exist or is empty: mount its disk`,
  );
});

test('an empty mount point is not mistaken for the WAL', async () => {
  await find(other);
  renameSync(other, join(root, 'unmounted'));
  mkdirSync(other);
  const message = `${other}, which doesn't exist or is empty: mount its disk`;
  await expect(find()).rejects.toThrow(message);
  await expect(find(join(root, 'new'))).rejects.toThrow(message);
  rmSync(other, { recursive: true });
  renameSync(join(root, 'unmounted'), other);
  expect([await find(), segments(other)]).toEqual([other, ['0.wal', '1.wal']]);
});

test('after a move that was killed at its end, no other member takes the directory', async () => {
  await find(other);
  writeFileSync(join(other, 'incomplete'), '');
  await find(other);
  const theirs = join(root, 'theirs');
  mkdirSync(join(theirs, 'member/wal'), { recursive: true });
  writeFileSync(join(theirs, 'member/wal/7.wal'), 'theirs');
  const ports = { disk: new NodeDisk(), log: silentLog };
  await expect(resolveWalDirectory(theirs, other, ports)).rejects.toThrow(
    'contains the WAL of another member',
  );
  expect(segments(other)).toEqual(['0.wal', '1.wal']);
});

test('a move that is interrupted at any point loses nothing', async () => {
  let interrupted = 0;
  for (let operations = 0; ; operations++) {
    const requested = join(root, `wal-${operations}`);
    const before = await find();
    const done = await find(requested, failingAfter(operations)).then(
      () => true,
      () => false,
    );
    expect(segments(await find()), `after ${operations} operations`).toEqual(['0.wal', '1.wal']);
    expect(await find(requested)).toBe(requested);
    expect(segments(requested)).toEqual(['0.wal', '1.wal']);
    expect(before).not.toBe(requested);
    if (done) break;
    interrupted++;
  }
  expect(interrupted).toBeGreaterThan(15);
});

/** A disk that does this many operations and fails afterwards, as if the process had been killed. */
function failingAfter(operations: number): Disk {
  let left = operations;
  return new Proxy(new NodeDisk(), {
    get(disk, name) {
      const operation: unknown = Reflect.get(disk, name);
      if (typeof operation !== 'function') return operation;
      return (...args: unknown[]) => {
        if (left-- <= 0) throw new Error('killed');
        return Reflect.apply(operation, disk, args) as unknown;
      };
    },
  });
}
