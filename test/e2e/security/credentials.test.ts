// The variables with the passwords and tokens of confetd and confetctl.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  Daemon,
  directoryWith,
  eventually,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';

const MARKER = 'marker-of-the-password';
const ENV = { CONFETD_USERNAME: 'root', CONFETD_PASSWORD: MARKER, OTHER: 'inherited' };
/** Prints the password if there is one, and proves that the other variables have arrived. */
const PRINT = 'echo "<$OTHER:$CONFETD_PASSWORD>"';
const PASS = ['--pass-env', 'CONFETD_PASSWORD'];

function confdir(settings: string): string {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{getv "/a" "none"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/a"\nkeys = ["/a"]\n${settings}`,
  });
  return cwd;
}

async function storeWithUsers(): Promise<Daemon> {
  const store = await Daemon.start({ args: ['--no-render', '--bcrypt-cost=4'] });
  onTestFinished(async () => {
    await store.stop();
  });
  for (const line of [`user add root:${MARKER}`, 'user grant-role root root', 'auth enable'])
    expect(await store.confetctl(...line.split(' '))).toMatchObject({ code: 0 });
  return store;
}

test.each([
  [[], ''],
  [PASS, MARKER],
])('the commands of a one-shot and the program after -- with %j get %j', async (flags, password) => {
  const commands = ['check_cmd', 'verify_cmd', 'reload_cmd'].map((name) => `${name} = '${PRINT} >> seen'`);
  const cwd = confdir(commands.join('\n'));
  const run = async (...args: readonly string[]) =>
    (await runConfetd([...args, ...flags, '--', 'sh', '-c', PRINT], { cwd, env: ENV })).stdout;
  const line = `<inherited:${password}>\n`;
  expect(await run('env', '--onetime', '--confdir=.')).toContain(line);
  expect(readFileSync(join(cwd, 'seen'), 'utf8')).toBe(line.repeat(3));
  expect(await run('render', 'env', '--template=templates/a.tmpl:b')).toContain(line);
});

test.each([
  [[], ''],
  [PASS, '[CONFETD_PASSWORD]'],
])('the check of a preview with %j shows %j', async (flags, password) => {
  const cwd = confdir(`check_cmd = 'cat {{.src}}; ${PRINT}; false'`);
  const args = ['validate', 'env', '--check-backend', '--confdir=.', ...flags];
  const { stdout, stderr } = await runConfetd(args, { cwd, env: ENV });
  expect(stdout + stderr).toContain(`<inherited:${password}>`);
});

test('the backend `command` and templates get the password, but no diff shows it', async () => {
  const cwd = confdir('');
  const args = ['--backend', 'command=echo "a: $CONFETD_PASSWORD"', '--confdir=.'];
  const { stdout } = await runConfetd(['render', '--diff', ...args], { cwd, env: ENV });
  expect(stdout).toContain('+[CONFETD_PASSWORD]');
  writeFiles(cwd, { 'templates/a.tmpl': '{{getv "/a"}} {{getenv "CONFETD_PASSWORD"}}' });
  await runConfetd(['--onetime', ...args], { cwd, env: ENV });
  expect(readFileSync(join(cwd, 'a'), 'utf8')).toBe(`${MARKER} ${MARKER}`);
});

test.each([
  [[], ''],
  [PASS, '[CONFETD_PASSWORD]'],
])("no log, report or answer has the daemon's password, with %j", async (flags, shown) => {
  const store = await storeWithUsers();
  const fail = `'${PRINT}; test ! -e broken'`;
  const cwd = confdir(`check_cmd = ${fail}`);
  writeFiles(cwd, {
    'templates/b.tmpl': '{{getv "/b" "none"}}',
    'conf.d/b.toml': `[template]\nsrc = "b.tmpl"\ndest = "${cwd}/b"\nkeys = ["/b"]\nreload_cmd = ${fail}`,
    'conf.d/hook.toml': `[[hook]]\nkeys = ["/c"]\ncommand = ${fail}`,
  });
  const program = ['--', 'sh', '-c', `${PRINT} > seen; exec sleep 600`];
  const own = ['--confdir=.', '--state-dir=state', '--debug'];
  const args = ['--backend=etcdv3', '--node', store.url, ...own, ...flags, ...program];
  const host = spawnConfetd(args, { cwd, env: ENV });
  onTestFinished(async () => {
    await host.end('SIGTERM');
  });
  const asRoot = async (...words: readonly string[]) => {
    const { stdout, stderr } = await store.confetctl('--user', `root:${MARKER}`, ...words);
    return stdout + stderr;
  };
  await eventually(() =>
    expect(readFileSync(join(cwd, 'seen'), 'utf8')).toBe(`<inherited:${shown && MARKER}>\n`),
  );
  await eventually(async () => expect(await asRoot('get', '--prefix', '/_confetd/')).toContain('hosts/'));
  writeFiles(cwd, { broken: '' });
  let everything = '';
  for (const key of ['/a', '/b', '/c']) {
    const answer = await asRoot('put', '--wait', '--check=false', key, 'x');
    expect(answer).toContain(`<inherited:${shown}>`);
    everything += answer;
  }
  await eventually(async () => {
    // This prefix also has the private texts.
    const records = await asRoot('get', '--prefix', '/_confetd');
    expect(records).toContain(`<inherited:${shown}>`);
    everything += records;
  });
  expect(host.output).toContain(`<inherited:${shown}>`);
  expect(everything + (await asRoot('status')) + host.output).not.toContain(MARKER);
});

test.each([
  ['lock a', ''],
  ['register /web/a 127.0.0.1:1', ''],
  ['lock --pass-env ETCDCTL_USER a', `root:${MARKER}`],
])('the program of confetctl %s gets the login %j', async (line, login) => {
  const { endpoint } = await storeWithUsers();
  const args = [
    '--endpoints',
    endpoint,
    ...line.split(' '),
    '--',
    'sh',
    '-c',
    'echo "<$OTHER:$ETCDCTL_USER>"',
  ];
  const env = { ETCDCTL_USER: `root:${MARKER}`, OTHER: 'inherited' };
  const { stdout } = await runConfetctl(args, { cwd: directoryWith({}), env });
  expect(stdout).toContain(`<inherited:${login}>`);
});
