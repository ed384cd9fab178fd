// What confetd does about secrets when no setting mentions them.
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, eventually, runConfetd, writeFiles } from '../../support/daemon.ts';
import { replayServer } from '../../unit/backends/replay-server.ts';

const MARKER = 'hunter2';
/** Indented, so that the guard for certificates doesn't try to parse it. */
const KEY = `  -----BEGIN EC PRIVATE KEY-----\n${MARKER}\n-----END EC PRIVATE KEY-----\n`;
const EXPOSED = 'every account can read it';

const resource = (name: string, more = ''): string =>
  `[[template]]\nsrc = "${name}.tmpl"\ndest = "${name}"\nsyntax = "none"\n${more}\n`;
const modeOf = (...path: string[]): string => (statSync(join(...path)).mode & 0o777).toString(8);

/** A directory with the template `a`, and a function that runs confetd there with the keys in a file. */
function oneShot(template: string, settings = '') {
  const cwd = directoryWith({ 'templates/a.tmpl': template, 'conf.d/a.toml': resource('a', settings) });
  const run = async (keys: object, line = '--onetime', env = {}): Promise<string> => {
    writeFileSync(join(cwd, 'keys.json'), JSON.stringify(keys));
    const args = [...line.split(' '), '--backend', 'file', '--file', 'keys.json', '--confdir', '.'];
    const { stdout, stderr } = await runConfetd(args, { cwd, env });
    return stdout + stderr;
  };
  return { cwd, run };
}
const WITH_STATE = '--onetime --state-dir state';

describe('a file with a private key', () => {
  test.each([
    ['', '600'],
    [`gid = ${process.getgid?.()}`, '640'],
    ['sensitive = false', '600'],
    ['mode = "0644"', '644'],
  ])('with %j is created with mode %s', async (settings, mode) => {
    const { cwd, run } = oneShot('{{toJson (getv "/k")}}', settings);
    const output = await run({ k: KEY });
    expect(modeOf(cwd, 'a')).toBe(mode);
    expect(output.includes(`private: mode 0${mode}`)).toBe(mode !== '644');
    expect(output).not.toContain(EXPOSED);
  });

  test('is private as the OUT of --template, and printed without an OUT', async () => {
    const { cwd, run } = oneShot('{{getv "/k" | raw}}');
    expect(await run({ k: KEY }, 'render --template templates/a.tmpl:out')).toContain('private: mode 0600');
    expect(modeOf(cwd, 'out')).toBe('600');
    chmodSync(join(cwd, 'out'), 0o644);
    expect(await run({ k: KEY }, 'render --template templates/a.tmpl:out')).toContain(EXPOSED);
    expect(await run({ k: KEY }, 'render --template templates/a.tmpl')).toContain(KEY);
  });

  test('is narrowed, with its backup, if the record says that confetd has created it', async () => {
    const { cwd, run } = oneShot('{{getv "/k"}}', 'backup = 1');
    for (const k of ['one', 'two']) await run({ k }, WITH_STATE);
    expect(modeOf(cwd, 'a')).toBe('644');
    expect(await run({ k: KEY }, `render --diff --state-dir state`)).toContain('mode 0644 becomes 0600');
    await run({ k: KEY }, WITH_STATE);
    expect([modeOf(cwd, 'a'), modeOf(cwd, 'state/backup', cwd, 'a.1')]).toEqual(['600', '600']);
  });

  test('keeps its mode, with a warning, if the record is of an earlier release', async () => {
    const { cwd, run } = oneShot('{{getv "/k"}}');
    await run({ k: 'plain' }, WITH_STATE);
    for (const name of readdirSync(join(cwd, 'state')).filter((one) => one.endsWith('.json'))) {
      const path = join(cwd, 'state', name);
      writeFileSync(path, readFileSync(path, 'utf8').replace(',"isCreated":true', ''));
    }
    expect(await run({ k: KEY }, WITH_STATE)).toContain(EXPOSED);
    expect([modeOf(cwd, 'a'), readFileSync(join(cwd, 'a'), 'utf8')]).toEqual(['644', KEY]);
    chmodSync(join(cwd, 'a'), 0o640);
    expect(await run({ k: KEY }, WITH_STATE)).not.toContain(EXPOSED);
  });

  test('is in no diff to a file without one', async () => {
    const { run } = oneShot('{{getv "/k"}}', 'mode = "0644"');
    await run({ k: KEY });
    expect(await run({ k: 'plain' }, 'render --diff')).toContain('differs, and is sensitive');
  });
});

describe('a file that has read something private', () => {
  test('is created private, and says so, but is never narrowed or held back', async () => {
    const { cwd, run } = oneShot('{{base64Encode (getv "/k")}}');
    expect(await run({ k: KEY }, WITH_STATE)).toMatch(
      /private: mode 0600; for a program under another account/,
    );
    expect(modeOf(cwd, 'a')).toBe('600');

    const old = oneShot('{{base64Encode (getv "/k")}}');
    await old.run({ k: 'plain' }, WITH_STATE);
    expect(await old.run({ k: KEY }, `${WITH_STATE} --strict`)).toContain(EXPOSED);
    expect([modeOf(old.cwd, 'a'), readFileSync(join(old.cwd, 'a'), 'utf8')]).toEqual(['644', btoa(KEY)]);
  });

  test('fails each run with --strict while it is open to all, but is written, until it has a mode', async () => {
    const cwd = directoryWith({ in: MARKER, 'a.tmpl': '{{file "in"}}', out: 'old' });
    chmodSync(join(cwd, 'in'), 0o600);
    chmodSync(join(cwd, 'out'), 0o644);
    const run = (...flags: string[]) =>
      runConfetd(['render', 'env', '--template', 'a.tmpl:out', ...flags], { cwd });
    const warned = { stderr: expect.stringContaining(EXPOSED) };
    expect(await run('--strict')).toMatchObject({ code: 1, ...warned });
    expect([modeOf(cwd, 'out'), readFileSync(join(cwd, 'out'), 'utf8')]).toEqual(['644', MARKER]);
    expect(await run('--strict')).toMatchObject({ code: 1, ...warned });
    expect(await run()).toMatchObject({ code: 0, ...warned });
    expect(await run('--strict', '--mode', '0644')).toMatchObject({ code: 0 });
  });

  test("goes by the input's own mode, through `file` and the backend `directory`", async () => {
    const names = ['a', 'b', 'c', 'd'];
    const cwd = directoryWith({
      'in/closed': MARKER,
      'in/open': 'x',
      'templates/a.tmpl': '{{file "in/closed"}}',
      'templates/b.tmpl': '{{getv "/closed"}}',
      'templates/c.tmpl': '{{file "in/open"}}',
      'templates/d.tmpl': '{{getv "/open"}}',
      'conf.d/a.toml': names.map((name) => resource(name)).join(''),
    });
    chmodSync(join(cwd, 'in/closed'), 0o640);
    chmodSync(join(cwd, 'in'), 0o700);
    await runConfetd(['--onetime', '--confdir', '.', '--backend', 'env', '--backend', 'directory=in'], {
      cwd,
    });
    expect(names.map((name) => modeOf(cwd, name))).toEqual(['600', '600', '644', '644']);
    expect(readFileSync(join(cwd, 'a'), 'utf8')).toBe(MARKER);
  });

  test('gets the mode of --mode', async () => {
    const { cwd, run } = oneShot('{{base64Encode (getv "/k")}}');
    const line = 'render --template templates/a.tmpl:out --mode';
    expect(await run({ k: KEY }, `${line} 0644`)).not.toMatch(/private|every account/);
    expect(modeOf(cwd, 'out')).toBe('644');
    expect(await run({ k: KEY }, `${line} rw`)).toContain('expected octal permissions');
  });
});

test.each(['--onetime', '--onetime --reveal'])(
  'under umask 027, %s makes only sensitive files private',
  async (line) => {
    const { cwd, run } = oneShot('{{getv "/api_key"}}');
    writeFiles(cwd, { 'templates/b.tmpl': 'b', 'conf.d/b.toml': resource('b') });
    const umask = process.umask(0o027);
    await run({ api_key: MARKER }, line).finally(() => process.umask(umask));
    expect([modeOf(cwd, 'a'), modeOf(cwd, 'b')]).toEqual(['600', '644']);
  },
);

test('of the files beside a layer of Vault, those that read it are private', async () => {
  const vault = await replayServer([
    {
      request: 'GET /v1/sys/internal/ui/mounts/kv/db',
      body: { data: { type: 'kv', path: 'kv/', options: { version: '1' } } },
    },
    { request: 'GET /v1/auth/token/lookup-self', body: { data: { ttl: 0, renewable: false } } },
    { request: 'GET /v1/sys/internal/ui/mounts', body: { data: { secret: { 'kv/': { type: 'kv' } } } } },
    { request: 'GET /v1/kv/db', body: { data: { dsn: MARKER } } },
    { request: 'GET /v1/kv/db/?list=true', status: 404, body: { errors: [] } },
  ]);
  const cwd = directoryWith({
    'keys.yaml': 'kv: { db: { port: 1 } }',
    'templates/a.tmpl': '{{getv "/kv/db/dsn"}}',
    'templates/b.tmpl': '{{getv "/kv/db/port"}}',
    'conf.d/a.toml': resource('a', 'keys = ["/kv/db"]') + resource('b', 'keys = ["/kv/db"]'),
  });
  const layers = ['--backend', 'file=keys.yaml', '--backend', `vault=http://${vault.node}`];
  const args = ['--onetime', '--strict', '--confdir', '.', '--auth-type', 'token', '--auth-token', 't'];
  expect(await runConfetd([...args, ...layers], { cwd })).toMatchObject({ code: 0 });
  expect([modeOf(cwd, 'a'), modeOf(cwd, 'b')]).toEqual(['600', '644']);
});

describe('a file that reads a password', () => {
  test.each([
    ['{{atoi (getv "/db/password")}}', ''],
    ['{{atoi (getenv "DB_PASSWORD")}}', ''],
    ['{{getv "/db/password"}}', 'check_cmd = "cat {{.src}}; exit 1"'],
    ['{{getv "/db/password"}}', 'reload_cmd = "cat a; exit 1"'],
  ])('hides it when %s fails with %j', async (template, settings) => {
    const { run } = oneShot(template, settings);
    const output = await run({ db: { password: MARKER } }, '--onetime', { DB_PASSWORD: MARKER });
    expect(output).toContain('[redacted');
    expect(output).not.toContain(MARKER);
  });

  test('stays readable without a warning, and is in no diff after the template has dropped it', async () => {
    const { cwd, run } = oneShot('{{getv "/apiToken"}}');
    expect(await run({ apiToken: MARKER })).not.toContain(EXPOSED);
    expect(modeOf(cwd, 'a')).toBe('644');
    writeFileSync(join(cwd, 'templates/a.tmpl'), 'nothing');
    expect(await run({ apiToken: MARKER }, 'render --diff')).toContain('differs, and is sensitive');
  });

  test("is hidden from its service's output if its render fails before it reads the password", async () => {
    const reload = 'reload_cmd = "cat a b; ! grep -q bad b"';
    const { cwd, run } = oneShot('{{atoi (getv "/port")}} {{getv "/password"}}', reload);
    writeFiles(cwd, { 'templates/b.tmpl': '{{getv "/b"}}', 'conf.d/b.toml': resource('b', reload) });
    const line = '--onetime --state-dir none';
    await run({ port: 1, password: MARKER, b: 'good' }, line);
    const keys = { port: 'x', password: MARKER, b: 'bad' };
    expect(await run(keys, line)).not.toContain(MARKER);
    expect(await run({ ...keys, b: 'bad too' }, `${line} --reveal`)).toContain(MARKER);
  });

  test('is shown with sensitive = false', async () => {
    const { run } = oneShot('{{getv "/password"}}', 'sensitive = false');
    expect(await run({ password: MARKER }, 'render --diff')).toContain(MARKER);
  });
});

test('a daemon hides secrets, and nothing else', async () => {
  const hook = (keys: string): string =>
    `[[hook]]\nkeys = ["${keys}"]\ncommand = "echo said $CONFETD_VALUE"\n`;
  const confdir = directoryWith({
    'templates/db.tmpl': '{{getv "/db/password" ""}} {{getv "/web/port" ""}}',
    'templates/kube.tmpl': '{{base64Encode (getv "/kube/pem" "none")}}',
    'templates/tls.tmpl': '{{getv "/tls/pem" ""}}',
    'conf.d/a.toml':
      resource('db') +
      resource('kube') +
      resource('tls', 'verify_cmd = "cat tls; ! grep -q bad tls"') +
      hook('/db') +
      hook('/db/host') +
      hook('/web'),
  });
  const daemon = await Daemon.start({ args: ['--confdir', confdir], cwd: confdir });
  onTestFinished(async () => {
    await daemon.stop();
  });
  let shown = '';
  const ctl = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await daemon.confetctl(...args);
    shown += stdout + stderr;
    return stdout + stderr;
  };
  await ctl('put', '--wait', '/tls/pem', 'plain');
  await daemon.confetctl('put', '--wait', '--check=false', '--', '/tls/pem', `${KEY}bad`);
  expect([modeOf(confdir, 'tls'), readFileSync(join(confdir, 'tls'), 'utf8')]).toEqual(['644', 'plain']);
  expect(await ctl('put', '--check', '--wait', '--', '/tls/pem', KEY)).not.toContain(EXPOSED);
  expect(modeOf(confdir, 'tls')).toBe('600');
  await daemon.confetctl('put', '--wait', '--check=false', '/tls/pem', 'bad');
  expect([modeOf(confdir, 'tls'), readFileSync(join(confdir, 'tls'), 'utf8')]).toEqual(['600', KEY]);
  expect(await ctl('put', '--check', '--wait', '--strict', '--', '/kube/pem', KEY)).toMatch(
    /is stored, but a file has a warning/,
  );
  expect([modeOf(confdir, 'kube'), readFileSync(join(confdir, 'kube'), 'utf8')]).toEqual(['644', btoa(KEY)]);
  await ctl('put', '--check', '/db/password', MARKER);
  await ctl('put', '--wait', '/db/password', MARKER);
  await ctl('put', '--check', '/web/port', '8080');
  await ctl('put', '--wait', '/web/port', '8080');
  await ctl('put', '--wait', '/db/host', 'db1');
  await ctl('put', '--', '/unread', KEY);
  await ctl('status');
  await ctl('why', join(confdir, 'db'));
  expect(await ctl('history', '--prefix', '/')).toContain('"8080"');
  await eventually(() => expect(daemon.process.output).toContain('said 8080'));
  // Of the two hooks for this key, only the one that also gets the password is hidden.
  await eventually(() => expect(daemon.process.output.match(/said db1/g)).toHaveLength(1));
  expect(shown + daemon.process.output).not.toContain(MARKER);
  expect((await daemon.confetctl('history', '--reveal', '/db/password')).stdout).toContain(MARKER);
});
