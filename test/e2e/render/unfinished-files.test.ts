import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, eventually, runConfetd } from '../../support/daemon.ts';
import { STILL_BEING_WRITTEN } from '../../support/messages.ts';

const resource = (name: string, src: string): string =>
  `[template]\nsrc = "${src}"\ndest = "${name}.out"\nmode = "0644"\n`;

const FILES = {
  'conf.d/a.toml': resource('a', 'a.hbs'),
  'conf.d/b.toml': resource('b', 'b.tmpl'),
  'templates/a.hbs': '{{getv "/one"}} {{getv "/two"}} {{> part}} {{word}}',
  'templates/part.hbs': 'old',
  'templates/b.tmpl': '{{include (printf "%s.txt" "b")}}',
  'templates/b.txt': 'old',
  'helpers/word.js': 'module.exports = () => "old";',
  'keys.yaml': 'one: old',
  'keys/two': 'old',
};
const ARGS = ['--confdir', '.', '--backend', 'file=keys.yaml', '--backend', 'directory=keys'];

/** For each kind of file: a valid new content, and what a.out and b.out contain once it is loaded. */
const CASES = [
  ['templates/a.hbs', 'new', 'new|old'],
  ['templates/part.hbs', 'new', 'old old new old|old'],
  ['templates/b.txt', 'new', 'old old old old|new'],
  ['helpers/word.js', 'module.exports = () => "new";', 'old old old new|old'],
  ['conf.d/a.toml', resource('a', 'part.hbs'), 'old|old'],
  [
    'services/own.toml',
    'programs = ["own"]\nreload_cmd = "true"\nproof = { exit = true }\n',
    'old old old old|old',
  ],
  ['keys.yaml', 'one: new', 'new old old old|old'],
  ['keys/two', 'new', 'old new old old|old'],
] as const;

const outputs = (cwd: string): string =>
  ['a.out', 'b.out'].map((name) => readFileSync(join(cwd, name), 'utf8')).join('|');

/** Writes a file, and returns the function that closes it. Closing causes no event that Node.js reports. */
function writeAndKeepOpen(path: string, text: string): () => void {
  const file = openSync(path, 'w');
  writeSync(file, text);
  return () => closeSync(file);
}

describe.runIf(process.platform === 'linux')('a file that a process keeps open for writing', () => {
  test.each(CASES)(
    'is reported by a daemon, and loaded once it is closed: %s',
    async (name, text, expected) => {
      const cwd = directoryWith({ ...FILES, 'services/.keep': '' });
      const daemon = await Daemon.start({ cwd, args: ARGS });
      onTestFinished(async () => {
        await daemon.stop();
      });
      await eventually(() => expect(outputs(cwd)).toBe('old old old old|old'));

      const close = writeAndKeepOpen(join(cwd, name), text);
      await daemon.process.printed(STILL_BEING_WRITTEN, 30_000);
      expect(outputs(cwd)).toBe('old old old old|old');
      const status = await daemon.confetctl('status', '--local');
      expect([status.code, status.stdout.replace(/\s+/g, ' ')]).toEqual([
        1,
        expect.stringContaining(STILL_BEING_WRITTEN),
      ]);

      close();
      await eventually(async () => expect((await daemon.confetctl('status', '--local')).code).toBe(0));
      await eventually(() => expect(outputs(cwd)).toBe(expected));
    },
    90_000,
  );

  test('fails a one-shot, which leaves the old file', async () => {
    const cwd = directoryWith({ ...FILES, 'a.out': 'before', 'b.out': 'old' });
    onTestFinished(writeAndKeepOpen(join(cwd, 'templates/a.hbs'), 'half'));
    const { code, stderr } = await runConfetd(['--onetime', ...ARGS], { cwd });
    expect([code, stderr, outputs(cwd)]).toEqual([
      1,
      expect.stringContaining(STILL_BEING_WRITTEN),
      'before|old',
    ]);
  });
});
