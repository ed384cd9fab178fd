// A check_cmd that doesn't name the staged file, and so examines the file that is still in place.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Daemon, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

const WARNING = /check_cmd\s+doesn't\s+name\s+\{\{\.src\}\}.*verify_cmd/s;
/** Rejects `bad` in a.out, and names that file, as nginx -t does. */
const NAMING = 'if grep -q bad a.out; then echo "error in $PWD/a.out:1"; exit 1; fi';

function project(check: string, files: Record<string, string> = {}) {
  const directory = scratch();
  const resource = (name: string) =>
    `[template]\nsrc = "t.hbs"\ndest = "${name}.out"\nkeys = ["/v"]\nreload_cmd = "true"\nmin_reload_interval = "0s"\n`;
  writeFiles(directory, {
    'templates/t.hbs': '{{getv "/v" "first"}}',
    'conf.d/a.toml': `${resource('a')}check_cmd = "sh check.sh"\n`,
    'conf.d/b.toml': resource('b'),
    'check.sh': `cd ${directory}\n${check}`,
    ...files,
  });
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  const once = (value: string, ...flags: string[]) =>
    runConfetd(['env', '--onetime', '--confdir', '.', ...flags], { cwd: directory, env: { V: value } });
  const start = async () => {
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', '.'] });
    await waitForFile(join(directory, 'a.out'), (text) => text === 'first');
    return daemon;
  };
  return { directory, read, once, start };
}

describe('a check_cmd without {{.src}}', () => {
  test('is a warning, which fails --strict', async () => {
    const { directory, once, start } = project(NAMING);
    const daemon = await start();
    const commands = [
      (...flags: string[]) => runConfetd(['validate', '--confdir', '.', ...flags], { cwd: directory }),
      (...flags: string[]) => daemon.confetctl('put', '--wait', ...flags, '/v', `v${flags.length}`),
      async (...flags: string[]) => {
        await daemon.stop();
        return once('x', ...flags);
      },
    ];
    for (const command of commands) {
      for (const flags of [[], ['--strict']]) {
        const { code, stdout, stderr } = await command(...flags);
        expect([code, stdout + stderr]).toEqual([flags.length, expect.stringMatching(WARNING)]);
      }
    }
  });

  test('lets a correction in, but no other bad file', async () => {
    const { read, start } = project(NAMING);
    const daemon = await start();
    const put = async (value: string) => [
      (await daemon.confetctl('put', '--wait', '--check=false', '/v', value)).code,
      read('a.out'),
    ];
    expect(await put('bad 1')).toEqual([0, 'bad 1']);
    expect(await put('bad 2')).toEqual([1, 'bad 1']);
    await expect.poll(() => read('b.out')).toBe('bad 2');
    expect(await put('good')).toEqual([0, 'good']);
  });

  test('does so in a one-shot run too, and keeps back no other file', async () => {
    const { read, once } = project(NAMING, { 'a.out': 'bad 1' });
    const run = async (value: string) => [(await once(value)).code, read('a.out'), read('b.out')];
    expect(await run('bad 2')).toEqual([1, 'bad 1', 'bad 2']);
    expect(await run('good')).toEqual([0, 'good', 'good']);
  });

  test('that fails without naming the file gets the new one only with retry', async () => {
    const { directory, read, start } = project('cat a.out >> seen; ! grep -q bad a.out');
    const daemon = await start();
    await daemon.confetctl('put', '--wait', '--check=false', '/v', 'bad');
    const { code, stderr } = await daemon.confetctl('put', '--wait', '--check=false', '/v', 'good');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/confetctl retry/)]);
    expect(read('seen')).not.toContain('good');
    await daemon.confetctl('retry', join(directory, 'a.out'));
    await waitForFile(join(directory, 'a.out'), (text) => text === 'good');
  });
});
