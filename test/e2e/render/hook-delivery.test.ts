import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  Daemon,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { startEtcdProgram } from '../../support/etcd.ts';
import { HOOK_BLOCKED } from '../../support/messages.ts';
import { eachEtcd } from '../../support/stores.ts';

/**
 * A configuration directory with a hook on /h. It logs one line per event or gap, fails while the file `broken` exists,
 * and hangs once if `hang` exists, for as long as its daemon lives.
 */
function hookDirectory(settings = '') {
  const directory = scratch();
  writeFiles(directory, {
    'hook.sh': `cd "${directory}"
test -e broken && { echo >> failed; exit 1; }
if rm hang 2>/dev/null; then echo $PPID > hanging; while kill -0 $PPID; do sleep 0.1; done; exit 1; fi
{ test -z "$CONFETD_GAP" || echo "gap $CONFETD_GAP"; sed -E 's/.*"type":"([a-z]+)".*"key":"([^"]*)".*/\\1 \\2/'; } >> log
`,
    'conf.d/notify.toml': `[[hook]]\nkeys = ["/h"]\ncommand = ["sh", "${directory}/hook.sh"]\n${settings}`,
    'templates/.keep': '',
    log: '',
  });
  const path = (name: string) => join(directory, name);
  return {
    directory,
    path,
    create: (name: string) => writeFiles(directory, { [name]: '' }),
    /** Resolves with the lines of the log, once it contains `last`. */
    logUntil: async (last: string) =>
      (await waitForFile(path('log'), (text) => text.includes(`${last}\n`))).trim().split('\n'),
  };
}

async function ctl(endpoint: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await confetctl(['--endpoints', endpoint, ...args]);
  expect([exitCode, stderr]).toEqual([0, '']);
  return stdout;
}

async function put(endpoint: string, key: string): Promise<number> {
  return Number(JSON.parse(await ctl(endpoint, 'put', key, 'v', '-w', 'json')).header.revision);
}

/** Resolves once a hook has saved a checkpoint of at least this revision. */
function saved(stateDirectory: string, revision = 1): Promise<string> {
  const isSaved = (text: string) => JSON.parse(text).hooks[0].checkpoint.revision >= revision;
  return waitForFile(join(stateDirectory, 'hooks.json'), isSaved);
}

test('after kill -9, a hook on the embedded store gets what it had failed on, or is told of a compaction', async () => {
  const { directory, path, create, logUntil } = hookDirectory('batch = true');
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  const state = join(daemon.dataDir, 'render');
  await saved(state);
  await saved(state, await put(daemon.endpoint, '/h/1'));
  create('broken');
  await put(daemon.endpoint, '/h/2');
  await ctl(daemon.endpoint, 'del', '/h/2');
  const revision = await put(daemon.endpoint, '/h/3');
  await waitForFile(path('failed'), Boolean);
  await daemon.kill();
  rmSync(path('broken'));
  await daemon.restart();
  expect(await logUntil('put /h/3')).toEqual(['put /h/1', 'put /h/2', 'delete /h/2', 'put /h/3']);

  await saved(state, revision);
  rmSync(path('failed'));
  create('broken');
  await put(daemon.endpoint, '/h/4');
  await ctl(daemon.endpoint, 'compact', '--physical', String(await put(daemon.endpoint, '/other')));
  // A hook that is just starting would outlive its daemon, find `broken` removed, and succeed.
  await waitForFile(path('failed'), Boolean);
  await daemon.kill();
  rmSync(path('broken'));
  await daemon.restart();
  expect((await logUntil('put /h/4')).slice(4)).toEqual(['gap compacted', 'put /h/4']);
  await daemon.stop();
});

describe.each(eachEtcd())('with $name', ({ etcd: program = '' }) => {
  test("after kill -9, a hook gets what was changed meanwhile, or is told why it can't", async () => {
    const { directory, path, logUntil } = hookDirectory('batch = true');
    const etcd = await startEtcdProgram(program);
    onTestFinished(() => etcd.stop());
    const args = ['--backend', 'etcdv3', '--node', etcd.endpoint, '--watch', '--confdir', directory];
    const start = () => spawnConfetd([...args, '--state-dir', path('state')], { cwd: directory });
    await put(etcd.endpoint, '/h/before');
    let daemon = start();
    await saved(path('state'));
    await daemon.end('SIGKILL');
    await put(etcd.endpoint, '/h/1');
    await ctl(etcd.endpoint, 'del', '/h/1');
    const revision = await put(etcd.endpoint, '/h/2');
    daemon = start();
    expect(await logUntil('put /h/2')).toEqual(['put /h/1', 'delete /h/1', 'put /h/2']);

    await saved(path('state'), revision);
    await daemon.end('SIGKILL');
    await put(etcd.endpoint, '/h/3');
    const compacted = await put(etcd.endpoint, '/other');
    await ctl(etcd.endpoint, 'compact', String(compacted));
    daemon = start();
    expect((await logUntil('put /h/3')).slice(3)).toEqual(['gap compacted', 'put /h/3']);

    await etcd.restart({ token: 'another' });
    await daemon.printed(HOOK_BLOCKED);
    expect(await runConfetctl(['accept', '--all'])).toMatchObject({ code: 0 });
    await logUntil('gap replaced');
    await put(etcd.endpoint, '/h/4');
    expect((await logUntil('put /h/4')).slice(5)).toEqual(['gap replaced', 'put /h/4']);
    await daemon.end('SIGTERM');
  });

  test('once = "cluster": three hosts deliver each change once', async () => {
    const { directory, path } = hookDirectory('once = "cluster"\n');
    const etcd = await startEtcdProgram(program);
    onTestFinished(() => etcd.stop());
    const args = ['--backend', 'etcdv3', '--node', etcd.endpoint, '--watch', '--confdir', directory];
    const daemons = ['a', 'b', 'c'].map((name) =>
      spawnConfetd([...args, '--name', name, '--state-dir', path(name)], { cwd: directory }),
    );
    await eventually(async () => {
      const { stdout } = await confetctl(['--endpoints', etcd.endpoint, 'status']);
      expect(stdout.match(/1 hook/g)).toHaveLength(3);
    });
    await Promise.all(['a', 'b', 'c'].map((name) => saved(path(name))));
    const keys = Array.from({ length: 10 }, (_, at) => `/h/${at}`);
    for (const key of keys) await put(etcd.endpoint, key);
    expect(await ctl(etcd.endpoint, 'wait')).toBe('a  up to date\nb  up to date\nc  up to date\n');
    expect(readFileSync(path('log'), 'utf8')).toBe(keys.map((key) => `put ${key}\n`).join(''));
    await Promise.all(daemons.map((daemon) => daemon.end('SIGTERM')));
  });
});

test('once = "cluster": three hosts deliver each change once, also if one dies during a run', async () => {
  const { directory, path, create, logUntil } = hookDirectory('once = "cluster"\n');
  const cluster = await Cluster.start({
    kind: 'confetd',
    renders: true,
    args: () => ['--confdir', directory],
  });
  onTestFinished(() => cluster.close());
  await Promise.all(cluster.members.map(({ dataDir }) => saved(join(dataDir, 'render'))));
  const keys = Array.from({ length: 20 }, (_, at) => `/h/${at}`);
  for (const key of keys) await put(cluster.endpoints, key);
  await logUntil('put /h/19');

  create('hang');
  await put(cluster.endpoints, '/h/interrupted');
  const pid = Number(await waitForFile(path('hanging'), Boolean));
  await cluster.members.find((member) => member.pid === pid)?.kill();
  await logUntil('put /h/interrupted');
  await put(cluster.endpoints, '/h/last');
  await logUntil('put /h/last');
  await eventually(async () =>
    expect(await ctl(cluster.endpoints, 'get', '--prefix', '/_confetd/hooks/locks/')).toBe(''),
  );
  const expected = [...keys, '/h/interrupted', '/h/last'].map((key) => `put ${key}\n`);
  expect(readFileSync(path('log'), 'utf8')).toBe(expected.join(''));
  expect(existsSync(path('failed'))).toBe(false);
}, 60_000);
