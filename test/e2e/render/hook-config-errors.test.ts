// A hook whose file in conf.d has an error, and no last valid version, continues where it was once the file is repaired.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, eventually, writeFiles } from '../../support/daemon.ts';

const ERROR = 'unknown_setting = 1\n';

/** Starts a daemon with `conf.d/sub/a.toml`, which has a hook and a resource. Both are paused, and lack `/h/1`. */
async function setup(settings = '') {
  const directory = directoryWith({ 'templates/t.hbs': '{{#each h}}{{@key}} {{/each}}' });
  const [log, dest, state] = [join(directory, 'log'), join(directory, 'out'), join(directory, 'state')];
  const valid = `[template]\nsrc = "t.hbs"\ndest = "${dest}"\nkeys = ["/h"]
[[hook]]\nkeys = ["/h"]\ncommand = "echo $CONFETD_KEY$CONFETD_GAP >> ${log}"\n${settings}\n`;
  const declare = (text: string): void => writeFiles(directory, { 'conf.d/sub/a.toml': text });
  declare(valid);
  const daemon = await Daemon.spawn({ args: ['--confdir', directory, '--state-dir', state] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const run = (...args: readonly string[]) => confetctl(['--endpoints', daemon.endpoint, ...args]);
  const ctl = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await run(...args);
    expect(exitCode, stdout + stderr).toBe(0);
    return stdout;
  };
  const showsStatus = (text: RegExp) =>
    eventually(async () => expect((await run('status', '--local')).stdout).toMatch(text));
  await eventually(() => ctl('wait', '--local'));
  await ctl('put', '/h/0', 'v', '--wait');
  await ctl('pause', 'sub/a#1');
  await ctl('pause', dest);
  await ctl('put', '/h/1', 'v');
  return {
    directory,
    ctl,
    /** Like an upgrade to a version that refuses both the file and its saved copy. */
    restartWith: async (breakIt: () => void = () => declare(valid + ERROR)): Promise<void> => {
      await daemon.kill();
      rmSync(join(state, 'configuration'), { force: true });
      breakIt();
      await daemon.restart();
      await showsStatus(/config error/);
    },
    /** Repairs the file, and ends the pauses, which must have lasted. Returns all runs of the hook. */
    repair: async (): Promise<readonly string[]> => {
      declare(valid);
      await showsStatus(/hook sub\/a#1/);
      expect(readFileSync(dest, 'utf8')).toBe('0 ');
      await ctl('resume', 'sub/a#1');
      await ctl('resume', dest);
      await ctl('wait', '--local');
      expect(readFileSync(dest, 'utf8')).toBe('0 1 2 ');
      return existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : [];
    },
  };
}

test.each(['', 'once = "cluster"'])('a hook keeps its backlog and its pause (%s)', async (settings) => {
  const { ctl, restartWith, repair } = await setup(settings);
  await restartWith();
  await ctl('put', '/h/2', 'v');
  await restartWith();
  expect(await repair()).toEqual(['/h/0', '/h/1', '/h/2']);
});

test('it does so if conf.d as a whole is unreadable', async () => {
  const { directory, ctl, restartWith, repair } = await setup();
  const path = join(directory, 'conf.d');
  await restartWith(() => {
    rmSync(path, { recursive: true });
    writeFiles(directory, { 'conf.d': 'not a directory' });
  });
  await ctl('put', '/h/2', 'v');
  rmSync(path);
  await restartWith();
  expect(await repair()).toEqual(['/h/0', '/h/1', '/h/2']);
});

test('it gets a gap if the history has been compacted meanwhile', async () => {
  const { ctl, restartWith, repair } = await setup();
  await restartWith();
  const { header } = JSON.parse(await ctl('put', '/h/2', 'v', '-w', 'json'));
  await ctl('compaction', String(header.revision));
  expect((await repair()).join(' ')).toMatch(/^\/h\/0 \/h\/1.* \/h\/2.* compacted$/);
});
