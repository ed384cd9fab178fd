import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LineWriter } from '../../../../src/lib/log/line-writer.ts';
import { logDestination } from '../../../../src/lib/log/log-destination.ts';

test('a full disk is reported once, and delays neither the process nor its exit', async () => {
  const fd = openSync('/dev/full', 'a');
  const failures: string[] = [];
  const writer = new LineWriter(fd, ({ message }) => failures.push(message));
  writer.write('one\n');
  await expect.poll(() => failures.length).toBe(1);
  writer.write('two\n');
  writer.end();
  closeSync(fd);
  expect(failures).toEqual([expect.stringContaining('ENOSPC')]);
});

test("lines that a reader doesn't take are lost beyond a limit, and it learns how many", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-pipe-'));
  const path = join(directory, 'pipe');
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const writer = new LineWriter(fd);
  const line = `${'x'.repeat(1023)}\n`;
  for (let count = 0; count < 10_000; count++) writer.write(line);
  let read = '';
  const room = Buffer.alloc(1 << 20);
  await expect
    .poll(
      () => {
        for (let size = 1; size > 0;) {
          size = takeFrom(fd, room);
          read += room.toString('latin1', 0, size);
        }
        return read.endsWith('were lost\n');
      },
      { interval: 1, timeout: 30_000 },
    )
    .toBe(true);
  const lines = read.split('\n').slice(0, -1);
  expect(lines.length - 1 + Number.parseInt(lines.at(-1) ?? '', 10)).toBe(10_000);
  closeSync(fd);
  rmSync(directory, { recursive: true });
});

function takeFrom(fd: number, room: Buffer): number {
  try {
    return readSync(fd, room);
  } catch {
    // Empty.
    return 0;
  }
}

test('lines go to every output; a file is continued', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-log-'));
  const [a, b] = [join(directory, 'a.log'), join(directory, 'b.log')];
  logDestination([a, b]).write('one\n', 'info');
  logDestination([a]).write('two\n', 'info');
  await expect.poll(() => readFileSync(a, 'utf8').split('\n').sort()).toEqual(['', 'one', 'two']);
  await expect.poll(() => readFileSync(b, 'utf8')).toBe('one\n');
  expect(() => logDestination([join(directory, 'none/c.log')])).toThrow(
    /--log-outputs .*none\/c\.log: ENOENT.*: expected stderr, stdout or the path of a file/,
  );
  rmSync(directory, { recursive: true });
});
