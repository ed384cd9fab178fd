import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { confdir, confetd, rendered } from '../../support/confd-directory.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

describe('the command line', () => {
  test('an unknown flag: standard error, exit 2; -h and -version: standard output, exit 0', async () => {
    const unknown = await runConfetd(['-nope']);
    expect([unknown.code, unknown.stdout]).toEqual([2, '']);
    expect(unknown.stderr).toBe('confetd: unknown flag: -nope: did you mean --node?\nTry confetd --help.\n');
    const help = await runConfetd(['-h']);
    expect([help.code, help.stderr]).toEqual([0, '']);
    expect(help.stdout).toContain('--confdir');
    const all = await runConfetd(['-help-all']);
    for (const flag of ['--confdir', '--keep-stage-file', '--srv-domain', '--client-ca-keys']) {
      expect(all.stdout).toContain(flag);
    }
    const version = await runConfetd(['-version']);
    expect([version.code, version.stderr]).toEqual([0, '']);
    expect(version.stdout).toMatch(/^confetd \d+\.\d+\.\d+/);
    expect(version.stdout).toMatch(/^etcd Version: 3\.6\.\d+$/m);
  });

  test('an unknown backend or log level exits with 1, as in confd', async () => {
    const backend = await runConfetd(['-backend', 'dynamodb', '-onetime']);
    expect([backend.code, backend.stderr]).toEqual([
      1,
      expect.stringContaining(
        'Invalid backend: dynamodb is not supported here: expected one of embedded, etcdv3',
      ),
    ]);
    const level = await runConfetd(['-log-level', 'zz']);
    expect([level.code, level.stderr]).toEqual([1, expect.stringContaining('not a valid level: "zz"')]);
    expect((await runConfetd(['-interval', 'soon'])).code).toBe(2);
  });

  test('confetd env -onetime reads the other settings from confd.toml', async () => {
    const directory = confdir('', {
      'confd.toml': 'backend = "etcdv3"\nlog-level = "debug"\nnope = 1\nprefix = "/production"\n',
    });
    const config = join(directory, 'confd.toml');
    const { code, stderr } = await confetd(directory, ['env', '-onetime', '-config-file', config], {
      PRODUCTION_APP_PORT: '80',
    });
    expect([code, stderr]).toEqual([0, expect.stringContaining(`WARNING ${config}:3:1: unknown key "nope"`)]);
    expect(stderr).toMatch(
      /INFO Backend set to env\n.*INFO Starting confd\n.*INFO Backend source\(s\) set to/,
    );
    expect(rendered(directory)).toBe('port=80 \n');
  });

  test('no files in conf.d: a warning and exit 0', async () => {
    const directory = scratch();
    writeFiles(directory, { 'conf.d/.keep': '', 'templates/.keep': '' });
    const { code, stderr } = await confetd(directory, ['-onetime', '-backend', 'env']);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/ WARNING .*Found no templates/)]);
  });

  test('a missing key or a failed check exits with 1 and leaves dest untouched, as in confd', async () => {
    const missing = confdir('', { 'templates/app.tmpl': '{{getv "/app/none"}}\n', 'app.out': 'before\n' });
    const failed = await confetd(missing, ['-onetime', '-backend', 'env']);
    expect(failed.code).toBe(1);
    expect(failed.stderr).toMatch(
      /ERROR template: app\.tmpl:1:2: executing "app\.tmpl" at <getv "\/app\/none">: error calling getv: key does not exist: \/app\/none; set the environment variable APP_NONE dest=\S+\n/,
    );
    expect(rendered(missing)).toBe('before\n');
    const rejected = confdir('check_cmd = "exit 3"\n', { 'app.out': 'before\n' });
    expect((await confetd(rejected, ['-onetime', '-backend', 'env'], { APP_A: '1' })).code).toBe(1);
    expect(rendered(rejected)).toBe('before\n');
    expect(
      (await confetd(rejected, ['-onetime', '-backend', 'env', '-sync-only'], { APP_A: '1' })).code,
    ).toBe(0);
    expect(rendered(rejected)).toBe('a=1 \n');
  });

  test('-keep-stage-file keeps the staged file after a failed check, and logs its path', async () => {
    const directory = confdir('check_cmd = "exit 3"\n');
    const args = ['-onetime', '-backend', 'env', '-keep-stage-file'];
    const { stderr } = await confetd(directory, args, { APP_A: '1' });
    const [, path = ''] = /INFO Keeping staged file: (\S+)/.exec(stderr) ?? [];
    expect(readFileSync(path, 'utf8')).toBe('a=1 \n');
  });

  test('--failure-mode fail-fast stops at the first failure; by default all resources are tried', async () => {
    const directory = confdir('', { 'templates/bad.tmpl': '{{getv "/none"}}' });
    writeFiles(directory, {
      'conf.d/aaa.toml': `[template]\nsrc = "bad.tmpl"\ndest = "${directory}/bad.out"\nkeys = ["/app"]\n`,
    });
    const args = ['-onetime', '-backend', 'env'];
    const fast = await confetd(directory, [...args, '--failure-mode', 'fail-fast'], { APP_A: '1' });
    expect([fast.code, existsSync(join(directory, 'app.out'))]).toEqual([1, false]);
    const best = await confetd(directory, args, { APP_A: '1' });
    expect([best.code, rendered(directory)]).toEqual([1, 'a=1 \n']);
  });

  test('--log-format json', async () => {
    const directory = confdir();
    const { stderr } = await confetd(directory, ['env', '-onetime', '-log-format', 'json'], { APP_A: '1' });
    const lines = stderr.trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line) as { msg: string })).toContainEqual(
      expect.objectContaining({ level: 'info', msg: `Target config ${directory}/app.out has been updated` }),
    );
  });
});
