import { chmodSync, chownSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { linuxFiles } from '../../../../../src/services/os/linux/files.ts';

test('a file is written on behalf of a user only if that user owns it, or the directory of a new one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'state');
  const { uid } = statSync(directory);
  await expect(
    linuxFiles.write(path, 'other', { owner: undefined, onBehalfOf: uid + 1 }),
  ).rejects.toMatchObject({ code: 'EACCES' });
  expect(existsSync(path)).toBe(false);
  await linuxFiles.write(path, 'a long text', { owner: undefined, onBehalfOf: uid });
  expect(statSync(path).mode & 0o777).toBe(0o600);
  chmodSync(path, 0o640);
  await linuxFiles.write(path, 'short', { owner: undefined, onBehalfOf: undefined });
  await expect(
    linuxFiles.write(path, 'other', { owner: undefined, onBehalfOf: uid + 1 }),
  ).rejects.toMatchObject({ code: 'EACCES' });
  expect(readFileSync(path, 'utf8')).toBe('short');
  expect(statSync(path).mode & 0o777).toBe(0o640);
});

test.runIf(process.geteuid?.() === 0)('a new file gets its owner, and can be written again', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chownSync(directory, 1234, 1234);
  for (const owner of [undefined, 1234]) {
    const path = join(directory, `state-${owner}`);
    for (const text of ['first', 'second']) await linuxFiles.write(path, text, { owner, onBehalfOf: 1234 });
    expect([statSync(path).uid, readFileSync(path, 'utf8')]).toEqual([owner ?? 0, 'second']);
  }
  // The master of another user can't have one of root's files overwritten.
  const written = linuxFiles.write(join(directory, 'state-undefined'), '', { owner: 1234, onBehalfOf: 1234 });
  await expect(written).rejects.toMatchObject({ code: 'EACCES' });
});
