import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { NPM_PATH } from '../../support/programs.ts';

/** Runs before the program and gives this Node.js another version. */
const fake = (version: string) =>
  `data:text/javascript,${encodeURIComponent(
    `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '${version}' } });
    Object.defineProperty(process, 'version', { value: 'v${version}' })`,
  )}`;

const start = (program: string, version: string, ...args: readonly string[]) =>
  promisify(execFile)(process.execPath, ['--import', fake(version), `bin/${program}.cjs`, ...args]);

test.each(['confetd', 'confetctl'])('%s says which Node.js it needs', async (program) => {
  await expect(start(program, '24.20.4', '--help')).rejects.toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(
      /^confetd needs Node\.js 26\.15 or newer, but \S+ is version 24\.20\.4: .*\n$/,
    ),
  });
  await expect(start(program, '26.14.9', '--help')).rejects.toMatchObject({ code: 1 });
  expect((await start(program, '26.15.0', '--help')).stdout).toContain('Usage:');
});

test('npm ci names the Node.js that it needs, before it installs anything', async () => {
  const cwd = scratch();
  for (const name of ['package.json', 'package-lock.json', '.npmrc']) cpSync(name, join(cwd, name));
  const env = { PATH: NPM_PATH, NODE_OPTIONS: `--import=${fake('24.20.4')}` };
  expect(await run('npm', ['ci', '--offline', '--dry-run', '--ignore-scripts'], { cwd, env })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('npm error notsup Required: {"node":">=26.15"}'),
  });
});

test.each(['confetd', 'confetctl'])("%s says in one line that its checkout isn't built", async (program) => {
  const checkout = scratch();
  for (const name of ['bin', 'package.json'])
    cpSync(new URL(`../../../${name}`, import.meta.url), join(checkout, name), { recursive: true });
  expect(await run(process.execPath, [join(checkout, `bin/${program}.cjs`)])).toMatchObject({
    code: 1,
    stderr: `confetd isn't built yet: run "npm ci && npm run build" in ${checkout}\n`,
  });
});
