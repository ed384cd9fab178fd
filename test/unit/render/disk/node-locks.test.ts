import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { IDENTIFY, NodeLocks } from '../../../../src/render/disk/node-locks.ts';

// Conflicts need several processes: see test/e2e/services/other-processes.test.ts.

let directory: string;
const at = (name: string): string => join(directory, name);
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-locks-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function locksIn(lockDirectory: string): number {
  const inodes = readdirSync(lockDirectory).map((name) => statSync(join(lockDirectory, name)).ino);
  const lines = readFileSync('/proc/locks', 'utf8').split('\n');
  const pattern = new RegExp(`POSIX .* ${process.pid} \\w+:\\w+:(${inodes.join('|')}) `);
  return new Set(lines.filter((line) => pattern.test(line)).map((line) => line.split(' ').at(-1))).size;
}

test('identifies a file through links, even if it or its directory is missing', async () => {
  mkdirSync(at('real'));
  symlinkSync('real', at('link'));
  symlinkSync('real/a', at('b'));
  const identities = async (...names: string[]): Promise<number> =>
    new Set(await Promise.all(names.map((name) => IDENTIFY.run(at(name))))).size;
  expect(await identities('real/a', 'link/a', 'b')).toBe(1);
  expect(await identities('real/new/a', 'link/new/a')).toBe(1);
  expect(await identities('real/a', 'real/b', 'a', 'real/new/a')).toBe(4);
});

test('keeps a lock until the last path that leads to the file is unlocked', async () => {
  symlinkSync('a', at('b'));
  const locks = new NodeLocks(silentLog, [at('lock')]);
  for (const name of ['a', 'a', 'b', 'c']) await locks.lock(at(name));
  locks.unlock(at('a'));
  expect(locksIn(at('lock'))).toBe(2);
  locks.unlock(at('b'));
  expect(locksIn(at('lock'))).toBe(1);
  locks.unlockAll();
  expect(locksIn(at('lock'))).toBe(0);
});

test('uses no lock directory that others can open or redirect, and warns if that leaves none', async () => {
  mkdirSync(at('open'));
  chmodSync(at('open'), 0o755);
  mkdirSync(at('target'), 0o700);
  symlinkSync('target', at('link'));
  const warn = vi.fn();
  const locks = new NodeLocks({ ...silentLog, warn }, [at('open'), at('link')]);
  expect([await locks.lock(at('a')), await locks.lock(at('b'))]).toEqual([undefined, undefined]);
  expect([readdirSync(at('open')), readdirSync(at('target'))]).toEqual([[], []]);
  expect(warn).toHaveBeenCalledExactlyOnceWith({}, expect.stringContaining("destinations can't be locked"));
});

test('needs few descriptors for many locks', async () => {
  const locks = new NodeLocks(silentLog, [at('lock')]);
  const before = readdirSync('/proc/self/fd').length;
  for (let number = 0; number < 1_000; number++) await locks.lock(at(`f${number}`));
  expect(readdirSync('/proc/self/fd').length - before).toBeLessThan(40);
  locks.unlockAll();
});
