import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readRootPassword } from '../../../src/config/auth-flags.ts';
import { readConfigFile } from '../../../src/config/config-file.ts';
import { flag } from '../../../src/lib/flags/index.ts';
import { NOT_UTF8 } from '../../support/messages.ts';

const directory = mkdtempSync(join(tmpdir(), 'saved-text-'));
afterAll(() => rmSync(directory, { recursive: true }));

const readName = async (path: string) => readConfigFile(path, { name: flag.string('a name') })?.entries.name;

describe.each([
  ['confd.toml', 'name = "café"', readName],
  ['etcd.yaml', 'name: café', readName],
  ['password', 'café', readRootPassword],
])('%s', (name, line, read) => {
  const path = join(directory, name);

  test('may have a byte order mark and CRLF', async () => {
    writeFileSync(path, `\ufeff${line}\r\n`);
    expect(await read(path)).toBe('café');
  });

  test('is refused in another encoding', async () => {
    for (const bytes of [Buffer.from(line, 'latin1'), Buffer.from(`\ufeff${line}`, 'utf16le')]) {
      writeFileSync(path, bytes);
      await expect(read(path)).rejects.toThrow(new RegExp(`${name}:1:\\d+: ${NOT_UTF8}`));
    }
  });
});
