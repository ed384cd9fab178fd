import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { linuxFiles } from '../../../../../../src/render/service/os/linux/files.js';

test('a file is written on behalf of a user only if that user owns it, or the directory of a new one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'state');
  const { uid } = statSync(directory);
  await expect(linuxFiles.write(path, 'other', uid + 1)).rejects.toMatchObject({ code: 'EACCES' });
  expect(existsSync(path)).toBe(false);
  await linuxFiles.write(path, 'a long text', uid);
  await linuxFiles.write(path, 'short', undefined);
  await expect(linuxFiles.write(path, 'other', uid + 1)).rejects.toMatchObject({ code: 'EACCES' });
  expect(readFileSync(path, 'utf8')).toBe('short');
});
