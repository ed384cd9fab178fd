import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, eventually, runConfetctl, scratch } from '../../support/daemon.ts';
import { FaultyDisk, hasCompiler } from '../../support/faulty-disk.ts';

const NAMES = Array.from({ length: 40 }, (_, at) => `site-${at}`);
/** Too large for the renderer or the store to sync it without the thread pool. */
const LARGE = 'x'.repeat(5_000);

test.skipIf(!hasCompiler).each([
  ['by default', {}, 28],
  ['in a pool of six', { UV_THREADPOOL_SIZE: '6' }, 2],
  ['in a pool of four', { UV_THREADPOOL_SIZE: '4' }, 1],
])('the store writes while files occupy all of their threads %s', async (_, env, threads) => {
  const disk = new FaultyDisk(scratch());
  const resources = NAMES.map((name) => [
    `conf.d/${name}.toml`,
    `[template]\nsrc = "site.tmpl"\ndest = "${disk.directory}/${name}"\nkeys = ["/common"]\nreload_cmd = "true"\n`,
  ]);
  const confdir = directoryWith({
    'templates/site.tmpl': '{{getv "/common" "none"}}',
    ...Object.fromEntries(resources),
  });
  const daemon = await Daemon.start({ args: ['--confdir', confdir], env: { ...disk.env, ...env } });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const expectFiles = (text: string) =>
    eventually(() => {
      for (const name of NAMES) expect(readFileSync(join(disk.directory, name), 'utf8')).toBe(text);
    });
  const put = async (...args: readonly string[]) =>
    expect(
      await runConfetctl(['--endpoints', daemon.endpoint, '--command-timeout=30s', 'put', ...args]),
    ).toMatchObject({ code: 0 });
  const countHanging = (): number => disk.recorded().filter(({ kind }) => kind === 'hanging-sync').length;
  await put('--wait', '/common', 'small');
  await expectFiles('small');

  disk.record();
  disk.begin('hanging-sync', `${disk.directory}/*`);
  await put('/common', LARGE);
  await eventually(() => expect(countHanging()).toBe(threads));
  await put('/other', LARGE);
  expect(countHanging()).toBe(threads);

  disk.end('hanging-sync');
  await expectFiles(LARGE);
});
