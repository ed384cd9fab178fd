// The table in docs/reference/waits.md, with real processes.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';

const NOT_RUNNING = reasonPattern({ code: 'NotRunning', service: ANY, detail: ANY });

const resource = (name: string, more = ''): string =>
  `[template]\nsrc = "${name}.tmpl"\ndest = "${name}.out"\nkeys = ["/${name}"]\n${more}\n`;

/** `app` belongs to a service that never runs. */
const FILES = {
  'templates/web.tmpl':
    '{{range validGets "/web/servers/*" "port"}}{{.Value}} {{end}}{{getv "/web/mode" ""}}\n',
  'conf.d/web.toml': resource('web'),
  'templates/app.tmpl': '{{getv "/app/v" ""}}\n',
  'conf.d/app.toml': resource('app', 'service = { name = "app", config = "app.out", pid_file = "app.pid" }'),
  'services/app.toml':
    'programs = ["confetd-no-such-app"]\nreload_cmd = "true"\nproof = { exit = true }\n[settings]\nconfig = "/etc/app.conf"\npid_file = "/run/app.pid"\n',
};

describe('a daemon', () => {
  let directory: string;
  let daemon: Daemon;
  const run = (line: string) => daemon.confetctl(...line.split(' '));
  const stored = async (key: string) => (await run(`get --print-value-only ${key}`)).stdout.trim();
  const apply = (keys: object, flags: string) => {
    writeFileSync(join(directory, 'keys.json'), JSON.stringify(keys));
    return run(`apply ${directory}/keys.json ${flags}`.trim());
  };

  beforeAll(async () => {
    directory = scratch();
    writeFiles(directory, {
      ...FILES,
      'templates/plain.tmpl': '{{getv "/plain/v" ""}}\n',
      'conf.d/plain.toml': resource('plain', 'reload_cmd = "true"'),
      'templates/slow.tmpl': '{{getv "/slow/v" ""}}\n',
      'conf.d/slow.toml': resource('slow', 'reload_cmd = "true # slow"\nmin_reload_interval = "10m"'),
      'templates/lone.tmpl': '{{getv "/lone/v" ""}}\n',
      'conf.d/lone.toml': resource('lone', 'check_cmd = "confetd-no-such-check {{.src}}"'),
      'templates/broken.tmpl': '{{if}}',
      'conf.d/broken.toml': resource('broken'),
      'templates/site.tmpl': 'site\n',
      'conf.d/site.toml': '[template]\nsrc = "site.tmpl"\nfor_each = "/sites/*"\ndest = "{{name}}.site"\n',
      'conf.d/hook.toml': `[[hook]]\nkeys = ["/jobs"]\ncommand = "until test -e ${directory}/go; do sleep 0.1; done"\n`,
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--demo', '--confdir', '.'] });
    await run('wait --local');
  });
  afterAll(async () => {
    writeFileSync(join(directory, 'go'), '');
    await daemon?.stop();
  });

  test('a pending file, a broken template and a running hook neither fail nor delay other changes', async () => {
    await run('put /slow/v 1');
    await run('put /jobs/a 1');
    expect(await run('put --wait --strict /plain/v 1')).toMatchObject({ code: 0 });
    expect(await apply({ plain: { v: 2 } }, '--wait --strict')).toMatchObject({ code: 0 });
    expect(await run('del --wait --strict --prefix /plain/')).toMatchObject({ code: 0 });
    expect(await run('put --wait /broken/v 1')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/broken\.out: .*missing value for if/),
    });
  });

  test('a wait covers all transactions of a change', async () => {
    const keys = { web: { servers: { first: 'http' } }, plain: { v: 3 } };
    expect(await apply(keys, '--wait --check=false --batches --max-txn-ops=1')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('skipped "/web/servers/first"'),
    });
    await run('del /web/servers/first');
  });

  test('a skipped value is not stored with a check, and fails a wait without one', async () => {
    const skipped = expect.stringContaining('skipped "/web/servers/a"');
    expect(await run('put --check /web/servers/a http')).toMatchObject({ code: 1, stdout: skipped });
    expect(await apply({ web: { servers: { a: 'http' } } }, '')).toMatchObject({ code: 1, stdout: skipped });
    expect(await stored('/web/servers/a')).toBe('');
    expect(await run('put --wait --check=false /web/servers/a http')).toMatchObject({
      code: 1,
      stderr: skipped,
    });
    // Repeating a change doesn't make it a success.
    expect(await apply({ web: { servers: { a: 'http' } } }, '--wait')).toMatchObject({
      code: 1,
      stderr: skipped,
    });
    expect(await run('put --check --wait --strict /web/servers/b 80')).toMatchObject({
      code: 0,
      stderr: skipped,
    });
    expect(await run('del --wait --strict /web/servers/a')).toMatchObject({ code: 0 });
  });

  test('so is a key that a for_each skips', async () => {
    const skipped = expect.stringContaining('for_each skips the key "/sites/a*"');
    expect(await run('put --check /sites/a*/v 1')).toMatchObject({ code: 1, stdout: skipped });
    expect(await run('put --wait --check=false /sites/a*/v 1')).toMatchObject({ code: 1, stderr: skipped });
    expect(await run('put --check --wait --strict /sites/b 1')).toMatchObject({ code: 0 });
    expect(await run('del --wait /sites/a*/v')).toMatchObject({ code: 0 });
  });

  test('a key that nothing reads is named, and fails --strict', async () => {
    const unread = expect.stringMatching(/no file or hook on .* reads "\/web\/mod"\n/);
    expect(await run('put --wait /web/mod x')).toMatchObject({ code: 0, stderr: unread });
    expect(await run('put --wait --strict /web/mod y')).toMatchObject({ code: 1, stderr: unread });
    expect(await apply({ web: { mod: 'z', mode: 'z' } }, '--strict')).toMatchObject({
      code: 1,
      stdout: unread,
    });
    expect(await stored('/web/mode')).toBe('');
    expect(await apply({ web: { mod: 'z', mode: 'z' } }, '--wait')).toMatchObject({
      code: 0,
      stderr: unread,
    });
    expect(await run('put --wait --strict /web/mode z')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('no file changed: the contents are the same'),
    });
  });

  test('deleting a key that nothing reads passes --strict', async () => {
    for (const flags of ['', ' --prefix']) {
      await run('put /web/retired x');
      expect(await run(`del --wait --strict${flags} /web/retired`)).toMatchObject({
        code: 0,
        stderr: expect.not.stringContaining('reads'),
      });
    }
  });

  test('a deletion of no key fails --strict', async () => {
    const stderr = expect.stringContaining('there is no key to delete at "/web/servers/typo"');
    expect(await run('del --wait /web/servers/typo')).toMatchObject({ code: 0, stderr });
    for (const flags of ['--wait', '--wait --prefix', '--drain=127.0.0.1:1'])
      expect(await run(`del --strict ${flags} /web/servers/typo`)).toMatchObject({ code: 1, stderr });
  });

  test('a put without the leading slash warns if a template reads the key', async () => {
    expect(await run('put web/servers/c 80')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('"web/servers/c" has no leading slash'),
    });
    expect(await run('put web/unread 80')).toMatchObject({ code: 0, stderr: '' });
  });

  test('a check shows an edit that the change would overwrite, and --strict keeps it', async () => {
    const path = join(directory, 'plain.out');
    await run('put --wait /plain/v old');
    writeFileSync(path, 'old\nby hand\n');
    const stdout = expect.stringContaining('was edited by hand, and the edit would be overwritten');
    for (const value of ['old', 'new'])
      expect(await run(`put --check --wait --strict /plain/v ${value}`)).toMatchObject({ code: 1, stdout });
    expect([await stored('/plain/v'), readFileSync(path, 'utf8')]).toEqual(['old', 'old\nby hand\n']);
    expect(await run('put --check --wait /plain/v old')).toMatchObject({ code: 0, stdout });
    expect(await run('put --check --wait --strict /plain/v new')).toMatchObject({ code: 0 });
  });

  test('a change that has overwritten an edit fails --strict, but a later apply of the same keys passes', async () => {
    await run('put --wait /plain/v before');
    writeFileSync(join(directory, 'plain.out'), 'by hand\n');
    expect(await run('put --wait --strict --check=false /plain/v after')).toMatchObject({ code: 1 });
    const keys = join(directory, 'same.yaml');
    writeFileSync(keys, 'plain: {v: after}');
    expect(await run(`apply --wait --strict ${keys}`)).toMatchObject({ code: 0 });
  });

  test('put --check keeps a lease if asked to, and writes nothing after a concurrent write to its key', async () => {
    await run('put --ttl 600 /plain/leased 1');
    expect(await run('put --check --ignore-lease /plain/leased 2')).toMatchObject({ code: 0 });
    expect(await stored('/plain/leased')).toBe('2');
    // The command waits for its output to be written, which is after it has read the key.
    const stdout = async (output: string | Buffer) => {
      if (output.includes('nothing was checked')) await run('put /plain/v theirs');
    };
    const args = ['--endpoints', daemon.endpoint, 'put', '--check', '/plain/v', 'ours'];
    expect(await new RunningCommand(args, {}, { stdout }).result).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('keys were changed meanwhile'),
    });
    expect(await stored('/plain/v')).toBe('theirs');
  });

  test('a stopped service is named, and fails --strict', async () => {
    const stopped = expect.stringMatching(NOT_RUNNING);
    expect(await run('put --wait /app/v 1')).toMatchObject({ code: 0, stderr: stopped });
    expect(await run('put --wait --strict /app/v 2')).toMatchObject({ code: 1, stderr: stopped });
    expect(readFileSync(join(directory, 'app.out'), 'utf8')).toBe('2\n');
  });

  test("a check that can't run fails --check and --strict, and is only reported without them", async () => {
    expect(await run('put --check /lone/v 1')).toMatchObject({ code: 1 });
    for (const flag of ['--check', '--strict'])
      expect(await apply({ lone: { v: 1 } }, flag)).toMatchObject({ code: 1 });
    expect(await stored('/lone/v')).toBe('');
    expect(await apply({ lone: { v: 1 } }, '--wait')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('not checked'),
    });
    expect(await run('put --wait --strict /lone/v 2')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(reasonPattern({ code: 'CheckSkipped', program: ANY })),
    });
  });
});

test.each([
  ['--onetime --backend file --file keys.json', { app: { v: 1 } }, 0, NOT_RUNNING],
  ['validate --mock keys.json', { web: { mod: 1 } }, 0, 'no file or hook reads "/web/mod"'],
  ['validate --mock keys.json', { web: { servers: { a: 'http' } } }, 1, 'skipped "/web/servers/a"'],
])('confetd %s with %j exits with %i, and fails with --strict', async (command, keys, code, message) => {
  const cwd = scratch();
  writeFiles(cwd, { ...FILES, 'keys.json': JSON.stringify(keys) });
  for (const [flags, expected] of [
    [[], code],
    [['--strict'], 1],
  ] as const) {
    const result = await runConfetd([...command.split(' '), '--confdir', '.', ...flags], { cwd });
    expect([result.code, result.stdout + result.stderr]).toEqual([expected, expect.stringMatching(message)]);
  }
});
