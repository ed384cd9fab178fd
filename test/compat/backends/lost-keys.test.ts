// Files and hooks, daemons and one-shots agree on whether keys that are gone were deleted, or may have been lost.
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ctl, spawn } from '../../e2e/render/etcd-host.ts';
import { run } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import { directoryWith, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { startConsul, startVault } from '../../support/hashicorp.ts';
import { hashicorp, peer } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import { startRedis } from '../../support/redis.ts';

/** `kept`: the file stays and the hook is blocked. `taken`: both go on with the keys as they are. */
type Verdict = 'kept' | 'taken';

/** A source with the keys `/two/a` and `/two/b`. An event gets a function that waits for a running daemon. */
interface Backend {
  args: readonly string[];
  readonly events: Readonly<Record<string, (catchUp: () => Promise<unknown>) => unknown>>;
}

/** The backend, the event, and the verdicts of a daemon that runs meanwhile, and of a daemon or one-shot that starts later. */
const TABLE: readonly (readonly [keyof typeof BACKENDS, string, Verdict | undefined, Verdict | undefined])[] =
  [
    ['redis', 'flush', 'kept', 'kept'],
    ['redis', 'restart', 'kept', 'kept'],
    ['redis', 'deletion', 'taken', 'kept'],
    ['redis', 'expiry', 'taken', 'kept'],
    ['redis', 'another source', undefined, 'kept'],
    ['polled redis', 'flush', 'kept', 'kept'],
    ['polled redis', 'deletion', 'kept', 'kept'],
    ['polled redis', 'deletion one by one', 'taken', 'kept'],
    ['etcd', 'deletion', 'taken', 'taken'],
    ['etcd', 'expiry', 'taken', 'taken'],
    ['etcd', 'deletion and compaction', 'taken', 'kept'],
    ['etcd', 'restart', 'kept', 'kept'],
    ['etcd', 'restore', 'kept', 'kept'],
    ['etcd', 'another source', 'kept', 'kept'],
    ['polled etcd', 'deletion', 'taken', undefined],
    ['polled etcd', 'restore', 'kept', 'kept'],
    ['consul', 'deletion', 'taken', 'kept'],
    ['consul', 'restart', 'kept', 'kept'],
    ['vault', 'deletion', 'kept', 'kept'],
    ['file', 'deletion', 'taken', 'taken'],
    ['file', '{}', 'taken', 'taken'],
    ['file', 'one blank file of two', 'kept', 'kept'],
    ['file', 'a blank file that becomes {}', 'taken', 'taken'],
    ['directory', 'deletion', 'taken', 'kept'],
    ['command', 'deletion', 'taken', 'kept'],
    ['command', '{}', 'taken', 'taken'],
  ];

const BACKENDS = {
  redis: [peer('redis-server'), () => redis()],
  'polled redis': [peer('redis-server'), () => redis('--notify-keyspace-events', '')],
  etcd: [peer('etcdutl'), () => etcd()],
  'polled etcd': [peer('etcdutl'), () => etcd('--watch=false', '--interval=1')],
  consul: [hashicorp('consul'), consul],
  vault: [hashicorp('vault'), vault],
  file: [true, file],
  directory: [true, directory],
  command: [true, command],
} as const;

async function redis(...settings: readonly string[]): Promise<Backend> {
  const server = await startRedis(...settings);
  onTestFinished(() => server.stop());
  await server.command('MSET', '/two/a', '1', '/two/b', '2');
  const backend: Backend = {
    args: ['--backend=redis', `--node=${server.node}`],
    events: {
      flush: () => server.command('FLUSHALL'),
      restart: () => server.kill().then(() => server.restart()),
      deletion: () => server.command('DEL', '/two/a', '/two/b'),
      async 'deletion one by one'(catchUp) {
        await server.delete('/two/a');
        await catchUp();
        await server.delete('/two/b');
      },
      async expiry() {
        const script = "for _, key in ipairs(KEYS) do redis.call('PEXPIRE', key, 50) end";
        await server.command('EVAL', script, '2', '/two/a', '/two/b');
        await eventually(async () => expect(await server.command('KEYS', '*')).toEqual([]));
      },
      'another source'() {
        backend.args = ['--backend=redis', `--node=${server.node}/1`];
      },
    },
  };
  return backend;
}

async function etcd(...flags: readonly string[]): Promise<Backend> {
  const server = await startEtcd('--heartbeat-interval', '10', '--election-timeout', '100');
  onTestFinished(() => server.stop());
  const call = async (path: string, body: object): Promise<{ header: { revision: string } }> => {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`http://${server.endpoint}/v3/${path}`, request);
    expect(response.status).toBe(200);
    return (await response.json()) as { header: { revision: string } };
  };
  const put = (key: string, value: string, lease = 0) =>
    call('kv/put', { key: btoa(key), value: btoa(value), lease });
  const deletion = () => call('kv/deleterange', { key: btoa('/two/'), range_end: btoa('/two0') });
  const backup = join(scratch(), 'backup');
  await put('/two/a', 'old');
  await ctl(server.endpoint, 'snapshot', 'save', backup);
  await call('lease/grant', { ID: 1, TTL: 600 });
  await put('/two/a', '1', 1);
  await put('/two/b', '2', 1);
  return {
    args: ['--backend=etcdv3', `--node=${server.endpoint}`, ...flags],
    events: {
      deletion,
      expiry: () => call('lease/revoke', { ID: 1 }),
      async 'deletion and compaction'(catchUp) {
        const { revision } = (await deletion()).header;
        await catchUp();
        await put('/other', '');
        await call('kv/compaction', { revision: Number(revision) + 1 });
      },
      restart: () => server.restart({ token: 'first' }),
      'another source': () => server.restart({ token: 'second' }),
      async restore() {
        await server.kill();
        rmSync(server.dataDir, { recursive: true });
        const url = `http://127.0.0.1:${server.peerPort}`;
        const { code } = await run(peer('etcdutl') ?? '', [
          ...['snapshot', 'restore', backup, '--data-dir', server.dataDir, '--initial-cluster-token=first'],
          ...[`--initial-cluster=default=${url}`, `--initial-advertise-peer-urls=${url}`],
        ]);
        expect(code).toBe(0);
        await server.restart();
        // The revision alone no longer shows the restore.
        for (let count = 0; count < 10; count++) await put('/other', '');
      },
    },
  };
}

async function consul(): Promise<Backend> {
  const server = await startConsul(hashicorp('consul') ?? '');
  onTestFinished(async () => {
    await server.stop();
  });
  await server.call('PUT', 'kv/two/a', '1');
  await server.call('PUT', 'kv/two/b', '2');
  return {
    args: ['--backend=consul', `--node=${server.url}`, '--auth-token=root'],
    events: { deletion: () => server.call('DELETE', 'kv/two?recurse'), restart: () => server.restart() },
  };
}

async function vault(): Promise<Backend> {
  const server = await startVault(hashicorp('vault') ?? '');
  onTestFinished(async () => {
    await server.stop();
  });
  await eventually(() => server.call('POST', 'secret/data/two', { data: { a: '1', b: '2' } }));
  return {
    args: ['--backend=vault', `--node=${server.url}`, '--auth-token=root', '--prefix=/secret'],
    events: { deletion: () => server.call('DELETE', 'secret/metadata/two') },
  };
}

/** A directory with `two.yaml`, which `write` replaces. */
function keyFiles() {
  const path = directoryWith({ 'two.yaml': 'two: {a: 1, b: 2}' });
  const write = (text: string): void => {
    writeFiles(path, { '.new': text });
    renameSync(join(path, '.new'), join(path, 'two.yaml'));
  };
  return { path, write, events: { deletion: () => write('other: 1'), '{}': () => write('{}') } };
}

function file(): Backend {
  const { path, write, events } = keyFiles();
  writeFiles(path, { 'one.yaml': 'one: {c: 3}' });
  return {
    args: ['--backend=file', `--file=${path}`],
    events: {
      ...events,
      'one blank file of two': () => write(''),
      async 'a blank file that becomes {}'(catchUp) {
        write('');
        await catchUp();
        write('{}');
      },
    },
  };
}

function command(): Backend {
  const { path, events } = keyFiles();
  return { args: [`--backend=command=cat ${path}/two.yaml`], events };
}

function directory(): Backend {
  const path = directoryWith({ 'two/a': '1', 'two/b': '2' });
  const deletion = () => renameSync(join(path, 'two'), join(scratch(), 'two'));
  return { args: [`--backend=directory=${path}`], events: { deletion } };
}

/** A host with a file and a hook on the same keys. */
function newHost(backend: Backend) {
  const keys = 'keys = ["/one", "/two"]';
  const cwd = directoryWith({
    'templates/t.tmpl': '{{range getvs "/two/*"}}{{.}}{{end}}{{range getvs "/one/*"}}{{end}}',
    'conf.d/hook.toml': `[[hook]]\n${keys}\nbatch = true\ncommand = "true"\n`,
  });
  writeFiles(cwd, { 'conf.d/t.toml': `[template]\nsrc = "t.tmpl"\ndest = "${cwd}/out"\n${keys}\n` });
  const runtime = scratch();
  const ask = (...args: string[]) => confetctl([...args, '--local'], '', { CONFETD_RUNTIME_DIR: runtime });
  const text = () => readFileSync(join(cwd, 'out'), 'utf8');
  const args = () => [`--confdir=${cwd}`, ...backend.args];
  const verdictOf = (isBlocked: boolean): string => {
    if (isBlocked) return text() === '12' ? 'kept' : `blocked with ${text()}`;
    return text() === '' ? 'taken' : `up to date with ${text()}`;
  };
  return {
    start: () => spawn(cwd, ['env', `CONFETD_RUNTIME_DIR=${runtime}`, ...CONFETD, '--watch', ...args()]),
    catchUp: () => ask('wait'),
    async ofDaemon() {
      const { exitCode: code } = await ask('wait', '--timeout=5s');
      const { resources, hooks } = JSON.parse((await ask('status', '-w', 'json')).stdout);
      const hook = { blocked: 'kept', up_to_date: 'taken' }[hooks[0].state as string];
      return { file: verdictOf(resources[0].state === 'blocked'), hook, code };
    },
    ofOneShot: async () => verdictOf((await runConfetd(['--onetime', ...args()])).code !== 0),
  };
}

const UNCHANGED = { file: 'up to date with 12', hook: 'taken', code: 0 };

for (const [name, event, whileRunning, afterwards] of TABLE) {
  const [program, open] = BACKENDS[name];
  const title = `${name}, ${event}: ${whileRunning ?? 'no verdict'} while running, ${afterwards ?? 'no verdict'} afterwards`;
  test.skipIf(program === undefined)(title, async () => {
    const backend = await open();
    const [running, stopped, script] = [newHost(backend), newHost(backend), newHost(backend)];
    const expectOf = (host: typeof running, verdict: Verdict | undefined) =>
      verdict &&
      eventually(async () =>
        expect(await host.ofDaemon()).toEqual({
          file: verdict,
          hook: verdict,
          code: Number(verdict === 'kept'),
        }),
      );
    const [, earlier] = [running.start(), stopped.start()];
    expect(await script.ofOneShot()).toBe(UNCHANGED.file);
    for (const host of [running, stopped])
      await eventually(async () => expect(await host.ofDaemon()).toEqual(UNCHANGED));
    await earlier.end('SIGTERM');

    await backend.events[event]?.(running.catchUp);
    stopped.start();
    await expectOf(running, whileRunning);
    await expectOf(stopped, afterwards);
    expect(await script.ofOneShot()).toBe(afterwards ?? whileRunning);
  });
}
