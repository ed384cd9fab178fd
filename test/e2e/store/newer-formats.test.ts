// After a downgrade, a file of the newer release must stay as it is, so that the newer release can be started again.
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { STATE_FILE_VERSIONS } from '../../../src/lib/index.ts';
import { directoryWith, runConfetd, writeFiles } from '../../support/daemon.ts';
import { RENDER, spawnSingle } from '../../support/saved-versions.ts';

/** The exit code after which systemd doesn't start the daemon again. */
const EX_CONFIG = 78;
const NEWER = '{"version":99,"of":"the future"}\n';
const FILES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(Object.keys(STATE_FILE_VERSIONS).map((name) => [`state/${name}`, NEWER])),
  [`state/${'0'.repeat(32)}.journal`]: `${hash('sha256', NEWER)}\n${NEWER}`,
};

function hostWith(path: string): string {
  return directoryWith({
    'conf.d/app.toml': '[template]\nsrc = "app.hbs"\ndest = "/proc/self/cwd/app.conf"\n',
    'templates/app.hbs': 'new\n',
    'app.conf': 'old\n',
    [path]: FILES[path] ?? '',
  });
}

function expectRefused(output: string, cwd: string, path: string, content = FILES[path]): void {
  expect(output).toContain(`${path} was written by a newer confetd (format 99`);
  expect(output).not.toContain('damaged');
  expect(readFileSync(join(cwd, path), 'utf8')).toBe(content);
}

test.each(Object.keys(FILES))('a daemon and a one-shot refuse a newer %s', async (path) => {
  const cwd = hostWith(path);
  const daemon = await spawnSingle(cwd, RENDER);
  // The store goes on without the renderer.
  await daemon.process.printed('the renderer is not running');
  await daemon.stop();
  expectRefused(daemon.process.output, cwd, path);

  const { code, stdout, stderr } = await runConfetd(['--onetime', '--backend', 'env', ...RENDER], { cwd });
  expect(code).not.toBe(0);
  expectRefused(stdout + stderr, cwd, path);
  expect(readFileSync(join(cwd, 'app.conf'), 'utf8')).toBe('old\n');
});

test('a dry run refuses newer pauses, which it would otherwise ignore', async () => {
  const cwd = hostWith('state/pauses');
  const { code, stdout, stderr } = await runConfetd(['--onetime', '--noop', '--backend', 'env', ...RENDER], {
    cwd,
  });
  expect(code).not.toBe(0);
  expectRefused(stdout + stderr, cwd, 'state/pauses');
});

test('a member refuses a newer local.json', async () => {
  const cwd = directoryWith({});
  const first = await spawnSingle(cwd, ['--no-render']);
  await first.healthy();
  await first.stop();
  writeFiles(cwd, { 'data/member/local.json': NEWER });
  const daemon = await spawnSingle(cwd, ['--no-render']);
  expect(await daemon.process.exited).toMatchObject({ code: EX_CONFIG });
  expectRefused(daemon.process.output, cwd, 'data/member/local.json', NEWER);
});
