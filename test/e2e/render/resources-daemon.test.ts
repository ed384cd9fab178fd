import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  claimPort,
  Daemon,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { FILES_STAY, SOURCE_LOST } from '../../support/messages.ts';

function createConfdir(template = '{{getv "/app/a"}}\n'): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': template,
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a.out"\nkeys = ["/app"]\n`,
  });
  return directory;
}

describe('SIGHUP', () => {
  test('reloads changed templates and resources without a restart', async () => {
    const directory = createConfdir();
    const args = ['--confdir', directory, '--watch-files=false'];
    const daemon = await Daemon.start({ cwd: directory, args });
    await daemon.confetctl('put', '--wait', '/app/a', '1');
    writeFiles(directory, {
      'templates/a.tmpl': 'new {{getv "/app/a"}}\n',
      'templates/b.tmpl': 'b {{getv "/app/a"}}\n',
      'conf.d/b.toml': `[template]\nsrc = "b.tmpl"\ndest = "${directory}/b.out"\n`,
    });
    await daemon.confetctl('put', '--wait', '/app/a', '2');
    expect([readFileSync(join(directory, 'a.out'), 'utf8'), existsSync(join(directory, 'b.out'))]).toEqual([
      '2\n',
      false,
    ]);
    daemon.process.signal('SIGHUP');
    await waitForFile(join(directory, 'a.out'), (text) => text === 'new 2\n');
    await waitForFile(join(directory, 'b.out'), (text) => text === 'b 2\n');
    await daemon.stop();
  });
});

describe('a backend that is down', () => {
  test('is awaited indefinitely by a daemon, at start-up and later, but only for --timeout by a one-shot', async () => {
    const directory = createConfdir();
    const out = join(directory, 'a.out');
    const store = await Daemon.start({ args: ['--no-render'] });
    await store.confetctl('put', '/app/a', '1');
    await store.stop();
    const source = ['--confdir', directory, '--backend', 'etcdv3', '--node', store.url];
    const once = await runConfetd([...source, '--onetime', '--timeout', '300ms'], { cwd: directory });
    expect([once.code, existsSync(out)]).toEqual([1, false]);
    expect(once.stderr).toMatch(/ECONNREFUSED|no response within --timeout/);

    const unused = await claimPort();
    const listen = ['--listen-client-urls', `http://127.0.0.1:${unused}`];
    const renderer = spawnConfetd([...source, ...listen, '--advertise-client-urls', listen[1] ?? ''], {
      cwd: directory,
    });
    await renderer.printed(new RegExp(`${SOURCE_LOST}, ${FILES_STAY}: .*ECONNREFUSED`));
    expect(existsSync(out)).toBe(false);
    await store.restart();
    await waitForFile(out, (text) => text === '1\n', { timeoutMs: 20_000, what: () => renderer.output });
    await store.kill();
    await store.restart();
    await store.confetctl('put', '/app/a', '2');
    await waitForFile(out, (text) => text === '2\n', { timeoutMs: 20_000, what: () => renderer.output });
    expect(renderer.running).toBe(true);
    await renderer.end('SIGTERM');
    await store.stop();
  });
});

describe('errors in conf.d and in a template', () => {
  test('leave the last valid versions in effect across a restart, and fail the readiness check', async () => {
    const directory = scratch();
    const resource = (name: string): string =>
      `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.out"\nkeys = ["/app"]\n`;
    for (const name of ['a', 'b', 'c'])
      writeFiles(directory, {
        [`templates/${name}.tmpl`]: `${name} {{getv "/app/a"}}`,
        [`conf.d/${name}.toml`]: resource(name),
      });
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await daemon.confetctl('put', '--wait', '/app/a', '1');
    await daemon.stop();
    writeFiles(directory, {
      'conf.d/a-old.toml': resource('a'),
      'conf.d/b.toml': `${resource('b')}mode = 0644\n`,
      'templates/c.tmpl': '{{range}',
    });
    await daemon.restart();
    const put = await daemon.confetctl('put', '--wait', '/app/a', '2');
    expect(put.code).toBe(1);
    for (const file of ['a-old.toml:1', 'b.toml:5', 'c.tmpl:1']) expect(put.stderr).toContain(file);
    const files = ['a', 'b', 'c'].map((name) => readFileSync(join(directory, `${name}.out`), 'utf8'));
    expect(files).toEqual(['a 2', 'b 2', 'c 2']);
    const response = await fetch(`${daemon.url}/readyz/render`);
    expect([
      response.status,
      (await response.text()).match(/^config error\t|\tfailed\t(ConfigInvalid|TemplateFailed)$/gm)?.length,
    ]).toEqual([503, 3]);
    // None of the invalid resources can read this key, so each error is only one line of warning.
    const elsewhere = await daemon.confetctl('put', '--wait', '/elsewhere', '1');
    expect([elsewhere.code, elsewhere.stderr]).toEqual([
      0,
      expect.stringMatching(/^(warning: .*\n){3}note: no file .*\n$/),
    ]);
    await daemon.stop();
  });
});
