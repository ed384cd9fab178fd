import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

describe('hooks have the controls of files', () => {
  const directory = scratch();
  let daemon: Daemon;
  const ctl = (...args: string[]) => daemon.confetctl(...args);
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');

  beforeAll(async () => {
    const hook = (keys: string, command: string, more = '') =>
      `[[hook]]\nkeys = ["${keys}"]\ncommand = '${command}'\n${more}\n`;
    writeFiles(directory, {
      'templates/app.tmpl': '{{getv "/app/v" "none"}}',
      'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "app.out"\nkeys = ["/app"]\ncheck_cmd = "! grep -q bad {{.src}}"\n`,
      'conf.d/after.toml': hook(
        '/app',
        'echo "$CONFETD_VALUE $(cat app.out)" >> after.log',
        'after_files = true',
      ),
      'conf.d/each.toml': hook('/each', 'echo "got $CONFETD_VALUE"'),
      'conf.d/secret.toml': hook('/secret', 'echo "got $CONFETD_VALUE"', 'sensitive = true'),
      'templates/db.tmpl': '{{getv "/db/password" "none"}}',
      'conf.d/db.toml': `[template]\nsrc = "db.tmpl"\ndest = "db.out"\nkeys = ["/db/password"]\nmode = "0600"\n`,
      'conf.d/db-hooks.toml':
        hook('/db', 'echo "default $CONFETD_VALUE"') +
        hook('/db', 'echo "public $CONFETD_VALUE"', 'sensitive = false'),
      'conf.d/slow.toml': hook(
        '/slow',
        'echo > begun; until test -e go; do sleep 0.1; done; echo done >> slow.log',
      ),
    });
    daemon = await Daemon.start({
      cwd: directory,
      args: ['--confdir', directory, '--shutdown-timeout', '60'],
    });
    await eventually(async () => expect((await ctl('wait', '--local')).code).toBe(0));
  });
  afterAll(() => daemon?.stop());

  test('after_files: a hook sees the new file, and never a rejected value', async () => {
    expect((await ctl('put', '--wait', '/app/v', 'one')).code).toBe(0);
    expect(await ctl('put', '--wait', '--check=false', '/app/v', 'bad')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('after#1: blocked: hook held'),
    });
    expect((await ctl('status', '--local', 'after#1')).stdout).toMatch(/^BLOCKED/m);
    expect(await ctl('accept', 'after#1')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/nothing to accept: .*Correct or resume \S+app\.out/),
    });
    expect((await ctl('put', '--wait', '/app/v', 'two')).code).toBe(0);
    expect(read('after.log')).toBe('one one\ntwo two\n');
  });

  test('after_files: it waits for a paused file', async () => {
    await ctl('pause');
    expect((await ctl('put', '--wait', '/app/v', 'three')).code).toBe(1);
    await ctl('resume');
    expect((await ctl('wait', '--local')).code).toBe(0);
    expect(read('after.log')).toMatch(/two two\nthree three\n$/);
  });

  test('a value that is too large for the environment gets a warning, and why shows the last output', async () => {
    expect(await ctl('put', '--wait', '/each/a', 'x'.repeat(70_000))).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('CONFETD_VALUE'),
    });
    expect((await ctl('wait', '--local')).code).toBe(0);
    expect(await ctl('put', '--wait', '/each/a', 'abc')).toMatchObject({ code: 0, stderr: '' });
    expect((await ctl('why', '--local', 'each#1')).stdout).toMatch(/last run +exit 0.*\n +output +got abc\n/);
  });

  test('the output of a sensitive hook is shown only with --reveal', async () => {
    await ctl('put', '--wait', '/secret/a', 'hunter2');
    expect((await ctl('why', '--local', 'secret#1')).stdout).toMatch(/output +\[redacted/);
    expect((await ctl('why', '--local', '--reveal', 'secret#1')).stdout).toContain('got hunter2');
  });

  test("the log has the end of a successful run's output, without secrets or control characters", async () => {
    await ctl('put', '--wait', '/secret/b', 'hunter3');
    await ctl('put', '--wait', '/each/b', `${'y'.repeat(5_000)}\u001b[2J\nforged`);
    await eventually(async () => expect(daemon.process.output).toContain('forged'));
    for (const text of ['hunter3', 'y'.repeat(2_001), '\u001b', '\nforged'])
      expect(daemon.process.output).not.toContain(text);
  });

  test('a hook that shares keys with a sensitive file is sensitive by default', async () => {
    await ctl('put', '--wait', '/db/password', 'hunter4');
    await ctl('put', '--wait', '/db/host', 'db1');
    await daemon.process.printed(/public db1/);
    expect(daemon.process.output).toContain('public hunter4');
    expect(daemon.process.output).not.toMatch(/default (hunter4|db1)/);
  });

  test("a shutdown lets a run finish, which then isn't repeated", async () => {
    await ctl('put', '/slow/a', 'v');
    await waitForFile(join(directory, 'begun'), Boolean);
    const stopped = daemon.process.end('SIGTERM');
    await daemon.process.printed(/SIGTERM: stopping/);
    writeFiles(directory, { go: '' });
    await stopped;
    expect(read('slow.log')).toBe('done\n');
    await daemon.restart();
    await eventually(async () => expect((await ctl('wait', '--local')).code).toBe(0));
    expect(read('slow.log')).toBe('done\n');
  });
});
