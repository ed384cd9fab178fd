import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Runs before the program and gives this Node.js another version. */
const fake = (version: string) =>
  `data:text/javascript,${encodeURIComponent(
    `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '${version}' } })`,
  )}`;

const start = (program: string, version: string, ...args: readonly string[]) =>
  promisify(execFile)(process.execPath, ['--import', fake(version), `bin/${program}.cjs`, ...args]);

test.each(['confetd', 'confetctl'])('%s says which Node.js it needs', async (program) => {
  await expect(start(program, '18.20.4', '--help')).rejects.toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(
      /^confetd needs Node\.js 20\.19 or newer, but \S+ is version 18\.20\.4: .*\n$/,
    ),
  });
  await expect(start(program, '20.18.9', '--help')).rejects.toMatchObject({ code: 1 });
  expect((await start(program, '20.19.0', '--help')).stdout).toContain('Usage:');
});
