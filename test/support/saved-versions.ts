// Saves and unpacks the directories of released builds: see fixtures/versions/README.md.
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { expect, onTestFinished } from 'vitest';
import { Child, run } from './child.ts';
import {
  Daemon,
  directoryWith,
  eventually,
  scratch,
  waitForFile,
  withArguments,
  writeFiles,
} from './daemon.ts';
import { CONFETCTL, CONFETD, type CommandLine } from './programs.ts';

const ARCHIVES = 'test/support/fixtures/versions';

type Kind = 'single' | 'blocked' | 'cluster' | 'default';
const ENDINGS: Readonly<Record<Kind, string>> = {
  single: '.tar.br',
  blocked: '-blocked.tar.br',
  cluster: '-cluster.tar.br',
  default: '-default.tar.br',
};

export interface Build {
  readonly confetd: CommandLine;
  readonly confetctl: CommandLine;
}

export const CHECKOUT: Build = { confetd: CONFETD, confetctl: CONFETCTL };

/** The programs of a built checkout. */
export function programsOf(directory: string): Build {
  const program = (file: string): CommandLine => [process.execPath, resolve(directory, 'bin', file)];
  return { confetd: program('confetd.cjs'), confetctl: program('confetctl.cjs') };
}

/** A file's record belongs to an absolute path. This directory has the same one wherever the archive is unpacked. */
export const HERE = '/proc/self/cwd';
export const RENDER = ['--confdir', HERE, '--state-dir', 'state'];

/** While this file exists, the commands of the cluster's host fail or hang. Archives leave out `*.log`. */
const TROUBLE = 'trouble.log';

/** The files of a resource that renders the key `/NAME/port` to `NAME.conf`. */
function resource(name: string, reloadCommand = `echo ${name} >> reloads.log`): Record<string, string> {
  return {
    [`conf.d/${name}.toml`]: `[template]
src = "${name}.hbs"
dest = "${HERE}/${name}.conf"
keys = ["/${name}"]
reload_cmd = "${reloadCommand}"
`,
    [`templates/${name}.hbs`]: `port {{${name}.port}}\n`,
  };
}

const hook = (command: string): Record<string, string> => ({
  'conf.d/events.toml': `[[hook]]\nkeys = ["/events"]\ncommand = "${command}"\n`,
});

const SINGLE_FILES = { ...resource('app'), ...hook('echo $CONFETD_KEY >> hook.log') };

const CLUSTER_FILES = {
  ...resource('app'),
  ...resource('paused'),
  ...resource('due', `test ! -e ${TROUBLE} && echo due >> reloads.log`),
  ...resource('swapped', `echo swapped >> reloads.log; while test -e ${TROUBLE}; do sleep 0.1; done`),
  ...hook(`test ! -e ${TROUBLE} && echo $CONFETD_KEY >> hook.log`),
};

/** The confdir of the host with a default state directory. */
export const FIRST_RELEASE = 'releases/1';

const RELEASE_FILES = {
  ...SINGLE_FILES,
  ...resource('paused'),
  'conf.d/users.toml': `[template]\nsrc = "user.hbs"\ndest = "${HERE}/{{name}}.conf"\nfor_each = "/users/*"\n`,
  'templates/user.hbs': 'user {{@name}}\n',
};

const STORE_FLAGS = '--bcrypt-cost 4 --auto-compaction-retention 0'.split(' ');

function stoppedAfterTest(daemon: Daemon): Daemon {
  onTestFinished(async () => {
    await daemon.kill();
  });
  return daemon;
}

/** Starts the only member of a store. */
export async function startSingle(cwd: string, args: readonly string[], build = CHECKOUT): Promise<Daemon> {
  const daemon = await spawnSingle(cwd, args, build);
  await daemon.healthy();
  return daemon;
}

/** Like {@link startSingle}, for a start that may fail. */
export async function spawnSingle(cwd: string, args: readonly string[], build = CHECKOUT): Promise<Daemon> {
  return stoppedAfterTest(
    await Daemon.spawn({
      program: build.confetd,
      cwd,
      dataDir: 'data',
      advertise: { client: 'http://localhost:2379', peer: 'http://localhost:2380' },
      args: ['--name', 'saved', ...STORE_FLAGS, ...args],
    }),
  );
}

/** Starts three members that don't render. The peer URLs are stored, so they name sockets in `cwd` instead of ports. */
export async function startMembers(cwd: string, build = CHECKOUT): Promise<[Daemon, Daemon, Daemon]> {
  const peerOf = (name: string): string => `unix://${name}:2380`;
  const cluster = ['a', 'b', 'c'].map((name) => `${name}=${peerOf(name)}`).join(',');
  const start = async (name: string): Promise<Daemon> => {
    const member = await Daemon.spawn({
      program: build.confetd,
      cwd,
      dataDir: name,
      peerUrl: peerOf(name),
      advertise: { client: `http://${name}.invalid:2379`, peer: peerOf(name) },
      args: [...['--name', name, '--initial-cluster', cluster], ...['--no-render', ...STORE_FLAGS]],
    });
    await stoppedAfterTest(member).healthy();
    return member;
  };
  return await Promise.all([start('a'), start('b'), start('c')]);
}

/** Starts a host that only renders. With a `confdir`, relative to `cwd`, it has a default state directory in `state`. */
export function spawnHost(cwd: string, member: Daemon, build = CHECKOUT, confdir?: string): Child {
  const render = confdir === undefined ? RENDER : ['--confdir', `${HERE}/${confdir}`];
  const args = ['--name', 'edge', '--backend', 'etcdv3', '--node', member.url, '--watch', ...render];
  const env = { CONFETD_STATE_HOME: join(cwd, 'state') };
  const host = new Child(...withArguments(build.confetd, args), { cwd, env });
  onTestFinished(async () => {
    await host.end('SIGKILL');
  });
  return host;
}

/** Runs a build's confetctl, expects success, and returns the output. */
async function ctl(build: Build, daemon: Daemon, command: string, input?: string): Promise<string> {
  const args = ['--endpoints', daemon.endpoint, ...command.split(' ')];
  const result = await run(...withArguments(build.confetctl, args), {
    cwd: daemon.cwd,
    ...(input !== undefined && { input }),
  });
  expect(result.code, `${command}\n${result.stdout}${result.stderr}`).toBe(0);
  return result.stdout;
}

async function putV2Keys(daemon: Daemon): Promise<void> {
  const body = new URLSearchParams({ value: 'from v2' });
  await fetch(`${daemon.url}/v2/keys/old/key`, { method: 'PUT', body });
  await fetch(`${daemon.url}/v2/keys/old/empty?dir=true`, { method: 'PUT' });
}

/** Returns the commands that add a leased key, a user and a role. */
async function leaseAndUser(build: Build, daemon: Daemon): Promise<string[]> {
  const [, lease] = (await ctl(build, daemon, 'lease grant 86400')).split(' ');
  return [
    `put /leased yes --lease ${lease}`,
    'role add app',
    'role grant-permission app read /app/ --prefix',
    'user add app:hidden',
    'user grant-role app app',
  ];
}

/** Saves a single member that has users and renders, after a graceful stop. */
async function saveSingle(build: Build): Promise<string> {
  const cwd = directoryWith(SINGLE_FILES);
  const daemon = await startSingle(cwd, RENDER, build);
  await putV2Keys(daemon);
  for (const command of [
    ...(await leaseAndUser(build, daemon)),
    'user add root:secret',
    'user grant-role root root',
    'auth enable',
  ])
    await ctl(build, daemon, command);
  for (const change of ['/app/port 80', '/app/port 8080', '/events/delivered 1'])
    await ctl(build, daemon, `--user root:secret put --wait ${change}`);
  await daemon.stop();

  // Only its saved position can tell the hook that it has missed this change.
  const store = await startSingle(cwd, ['--no-render'], build);
  await ctl(build, store, '--user root:secret put /events/missed 1');
  await store.stop();
  return cwd;
}

/** Saves a host whose store was restored, and whose operator hasn't accepted the older keys yet. */
async function saveBlocked(build: Build): Promise<string> {
  const cwd = directoryWith(SINGLE_FILES);
  const snapshot = join(scratch(), 'snapshot.db');
  const daemon = await startSingle(cwd, RENDER, build);
  for (const command of ['put --wait /app/port 80', `snapshot save ${snapshot}`, 'put --wait /app/port 8080'])
    await ctl(build, daemon, command);
  await daemon.stop();

  rmSync(join(cwd, 'data/member'), { recursive: true });
  await ctl(build, daemon, `snapshot restore ${snapshot} --name saved --data-dir data`);
  const restored = await startSingle(cwd, RENDER, build);
  await eventually(() => expect(existsSync(join(cwd, 'state/source.blocked'))).toBe(true));
  await restored.stop();
  return cwd;
}

/** Saves three members and a host that only renders, all killed at work, with a snapshot and a list of all keys. */
async function saveCluster(build: Build): Promise<string> {
  const cwd = directoryWith(CLUSTER_FILES);
  const [a, b, c] = await startMembers(cwd, build);
  // The build that opens this member has to apply all log entries that follow.
  await c.stop();
  const all = async (...commands: readonly string[]): Promise<void> => {
    for (const command of commands) await ctl(build, a, command);
  };
  await all(
    'put /deleted 1',
    'put /deleted 2',
    'compact 3',
    'del /deleted',
    ...(await leaseAndUser(build, a)),
  );
  await putV2Keys(a);
  const ports = ['app', 'paused', 'due', 'swapped'].map((name) => `put /${name}/port 80\n`);
  await ctl(build, a, 'txn', `\n${ports.join('')}\n\n`);

  const host = spawnHost(cwd, a, build);
  await waitForFile(join(cwd, 'reloads.log'), (text) => text.split('\n').length > ports.length);
  await eventually(() => all('wait'));
  await all('put --wait /app/port 8080', 'put --wait /events/delivered 1');
  await all(`pause ${HERE}/paused.conf --hosts edge`);
  writeFiles(cwd, { 'paused.conf': 'edited by hand\n', [TROUBLE]: '' });
  await all('put /paused/port 8080', 'put /due/port 8080', 'put /events/1 1', 'put /events/2 2');
  await all('del /events/delivered', 'put /swapped/port 8080');
  await waitForFile(join(cwd, 'reloads.log'), (text) => text.split('swapped').length > 2);
  await waitForFile(join(cwd, 'due.conf'), (text) => text === 'port 8080\n');
  await waitForFile(join(cwd, 'state/fingerprints.json'), (text) => text.includes('/swapped/port'));
  await eventually(() => expect(journalsIn(cwd)).toHaveLength(1));
  await host.end('SIGKILL');
  rmSync(join(cwd, TROUBLE));

  writeFileSync(join(cwd, 'keys.json'), await ctl(build, a, 'get / --prefix -w json'));
  await all('snapshot save snapshot.db');
  await Promise.all([a.kill(), b.kill()]);
  return cwd;
}

/** Saves a store, and a stopped host with a default state directory that has missed a deleted item and an event. */
async function saveDefault(build: Build): Promise<string> {
  const cwd = scratch();
  writeFiles(join(cwd, FIRST_RELEASE), RELEASE_FILES);
  const store = await startSingle(cwd, ['--no-render'], build);
  const all = async (...commands: readonly string[]): Promise<void> => {
    for (const command of commands) await ctl(build, store, command);
  };
  await all('put /app/port 80', 'put /paused/port 80', 'put /users/alice 1', 'put /users/bob 1');
  const host = spawnHost(cwd, store, build, FIRST_RELEASE);
  await waitForFile(join(cwd, 'bob.conf'), () => true);
  await eventually(() => all('wait'));
  await all('put --wait /events/delivered 1', `pause ${HERE}/paused.conf --hosts edge`);
  await host.end('SIGTERM');
  await all('put /app/port 8080', 'put /paused/port 8080', 'del /users/bob', 'put /events/missed 1');
  await store.stop();
  return cwd;
}

/** Has the build in `directory` write the archives `NAME*.tar.br`. Fails rather than replace one. */
export async function saveVersion(directory: string, name: string): Promise<void> {
  const build = programsOf(directory);
  const cwds = {
    single: await saveSingle(build),
    blocked: await saveBlocked(build),
    cluster: await saveCluster(build),
    default: await saveDefault(build),
  };
  const options = ['--owner=0', '--group=0', '--numeric-owner', '--exclude=*.log'];
  for (const [kind, cwd] of Object.entries(cwds)) {
    const tar = execFileSync('tar', ['-c', ...options, '.'], { cwd, maxBuffer: 2 ** 29, stdio: 'pipe' });
    const archive = brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } });
    writeFileSync(join(ARCHIVES, name + ENDINGS[kind as Kind]), archive, { flag: 'wx' });
  }
}

/** The names of the archives of a kind. */
export function archivesOf(kind: Kind): string[] {
  const kindOf = (name: string) => /-(blocked|cluster|default)\./.exec(name)?.[1] ?? 'single';
  return readdirSync(ARCHIVES).filter((name) => name.endsWith('.tar.br') && kindOf(name) === kind);
}

/** The paths of the journals in the state directory below `cwd`. */
export function journalsIn(cwd: string): string[] {
  const names = readdirSync(join(cwd, 'state')).filter((name) => name.endsWith('.journal'));
  return names.map((name) => join(cwd, 'state', name));
}

/** A journal has the real paths of its files, which lead to where it was saved. Replaces them, and its checksum. */
function relocateJournal(path: string, cwd: string): void {
  const [, header = '', ...contents] = readFileSync(path, 'utf8').split('\n');
  const savedIn = dirname(JSON.parse(header).entries[0].path);
  const body = [header.replaceAll(savedIn, realpathSync(cwd)), ...contents].join('\n');
  writeFileSync(path, `${hash('sha256', body)}\n${body}`);
}

/** The name of a default state directory depends on the account. Gives it the name that its build has for this one. */
export function adoptDefaultDirectory(cwd: string): void {
  const [name = ''] = readdirSync(join(cwd, 'state'));
  const identity = [process.geteuid?.(), `${HERE}/${FIRST_RELEASE}`, ['etcd'], ''];
  const own = name.slice(0, -16) + hash('sha256', JSON.stringify(identity)).slice(0, 16);
  // Root has saved the archives.
  if (process.geteuid?.() !== 0) renameSync(join(cwd, 'state', name), join(cwd, 'state', own));
}

/** Returns a new directory with the content of an archive. */
export function unpack(name: string): string {
  const cwd = scratch();
  const input = brotliDecompressSync(readFileSync(join(ARCHIVES, name)));
  execFileSync('tar', ['-x', '--no-same-owner'], { cwd, input });
  for (const path of journalsIn(cwd)) relocateJournal(path, cwd);
  return cwd;
}
