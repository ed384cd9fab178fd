// Breaks a file in several ways in each kind of set-up, and runs what confetd suggests, through a shell and as printed.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { REASONS } from '../../../src/render/model/reasons/table.ts';
import { type Child, run } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, inShell } from '../../support/programs.ts';
import { NGINX, resourceFiles } from '../services/proxies.ts';

/** A daemon with a directory for sockets of its own, as if it had a machine to itself. */
class Host {
  readonly cwd = scratch();
  readonly env = { CONFETD_RUNTIME_DIR: scratch() };
  readonly dest = join(this.cwd, 'my app.conf');
  daemon: Child | undefined;

  start(...flags: readonly string[]): void {
    this.daemon = spawnConfetd(['--confdir', '.', ...flags], { cwd: this.cwd, env: this.env });
  }

  ctl(...args: readonly string[]) {
    return confetctl(args, '', this.env);
  }

  /** Repeats a command until its output matches, and returns that. */
  until(expected: RegExp, ...args: readonly string[]): Promise<string> {
    return eventually(async () => {
      const { stdout } = await this.ctl(...args);
      expect(stdout).toMatch(expected);
      return stdout;
    });
  }

  async type(command: string | undefined): Promise<void> {
    const script = `confetctl() { ${inShell(CONFETCTL)} "$@"; }\n${command}`;
    expect(await run('sh', ['-c', script], { env: this.env, timeoutMs: 60_000 }), command).toMatchObject({
      code: 0,
    });
  }
}

const commandsIn = (text: string): string[] => text.match(/(?<=^ +)confetctl .*/gm) ?? [];

/** Starts a member on each host, and returns the flag for the first. */
async function startMembers(hosts: readonly Host[]): Promise<string> {
  const url = async () => `http://127.0.0.1:${await claimPort()}`;
  const members = await Promise.all(
    hosts.map(async (host, index) => ({
      host,
      name: `m${index + 1}`,
      client: await url(),
      peer: await url(),
    })),
  );
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join();
  for (const { host, name, client, peer } of members)
    host.start(
      ...['--name', name, '--initial-cluster', cluster],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    );
  return `--endpoints=${members[0]?.client}`;
}

const stopAll = (hosts: readonly Host[]) =>
  Promise.all(hosts.flatMap(({ daemon }) => daemon?.end('SIGKILL') ?? []));

const TEMPLATE = '{{getv "/app/port" "80"}} {{getv "/app/port2" "-"}}';

describe.each([
  { name: 'a single member', kind: 'members', size: 1 },
  { name: 'a cluster', kind: 'members', size: 3 },
  ...(peer('etcd') === undefined ? [] : [{ name: 'an external etcd', kind: 'etcd', size: 1 }]),
  { name: 'a daemon without a store', kind: 'file', size: 1 },
])('with $name', ({ kind, size }) => {
  const host = new Host();
  const hosts = [host, ...Array.from({ length: size - 1 }, () => new Host())];
  const hasStore = kind !== 'file';
  let store = '';
  let stopStore: (() => Promise<unknown>) | undefined;

  beforeAll(async () => {
    for (const { cwd, dest } of hosts)
      writeFiles(cwd, {
        'keys.json': '{"app":{"port":"80"}}',
        'templates/app.tmpl': TEMPLATE,
        'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${dest}"\nkeys = ["/app"]\non_drift = "report"
check_cmd = "! grep bad '{{.src}}' && test ! -e ${cwd}/broken"`,
      });
    if (kind === 'members') store = await startMembers(hosts);
    else if (kind === 'file') host.start('--backend', 'file=keys.json', '--watch');
    else {
      const etcd = await startEtcd();
      [store, stopStore] = [`--endpoints=${etcd.endpoint}`, () => etcd.stop()];
      host.start('--backend', 'etcdv3', '--node', etcd.endpoint, '--watch');
    }
    await isRepaired('80 -');
    if (hasStore) await put('port', '80');
  });
  afterAll(() => Promise.all([stopAll(hosts), stopStore?.()]));

  async function put(name: string, value: string): Promise<void> {
    if (hasStore) expect(await host.ctl(store, 'put', `/app/${name}`, value)).toMatchObject({ exitCode: 0 });
    else writeFiles(host.cwd, { 'keys.json': JSON.stringify({ app: { [name]: value } }) });
    for (const one of hosts) await one.ctl('wait', '--local');
  }

  async function isRepaired(beginning: string): Promise<void> {
    for (const one of hosts)
      await eventually(async () => {
        expect((await one.ctl('status', '--local')).stdout).toMatch(/^up to date/m);
        expect(readFileSync(one.dest, 'utf8').slice(0, beginning.length)).toBe(beginning);
      });
  }

  /** Returns the commands of `why`, after checking that `status` has the same, apart from that for a fault of the host. */
  async function suggestionsFor(cause: RegExp): Promise<string[]> {
    const commands = commandsIn(await host.until(cause, 'status', '--local'));
    const why = await host.until(cause, 'why', '--local');
    expect(why.split('\n').slice(0, 3).join('\n')).toMatch(cause);
    expect(commandsIn(why.replace(/If the host is at fault.*\n.*/, ''))).toEqual(commands);
    return commandsIn(why);
  }

  test.runIf(hasStore)('the rollback of a bad value keeps a later change of another key', async () => {
    await put('port', 'bad');
    await put('port2', 'kept');
    const [rollback = ''] = await suggestionsFor(/check failed/);
    await host.daemon?.printed(rollback);
    if (size > 1) {
      const { stderr } = await host.ctl(store, 'put', '--wait', '/unrelated', '1');
      expect(stderr).toMatch(/^note: no file .*\n$/);
    }
    await host.type(rollback);
    await isRepaired('80 kept');
  });

  test.runIf(hasStore)('why tells two bad values once, and its second rollback undoes both', async () => {
    await put('port', 'bad');
    await put('port2', 'bad');
    // The other hosts may still report the failure of the first value.
    const expected = size > 1 ? /bad bad.*failed on m2, m3\n +for the same reason/s : /bad bad/;
    const why = await host.until(expected, store, 'why');
    expect(why.match(/^ +(because +)?\w+ check failed/gm), why).toHaveLength(1);
    await host.type(commandsIn(why)[1]);
    await isRepaired('80 kept');
  });

  test('a fault of the host is retried, and keys that no command can restore get no rollback', async () => {
    writeFiles(host.cwd, { broken: '' });
    await put('port', '81');
    const commands = await suggestionsFor(/check failed/);
    expect(commands).toHaveLength(hasStore ? 2 : 1);
    rmSync(join(host.cwd, 'broken'));
    await host.type(commands.at(-1));
    await isRepaired('81');
  });

  test('an edit by hand is discarded', async () => {
    writeFiles(host.cwd, { 'my app.conf': 'edited' });
    await host.type((await suggestionsFor(new RegExp(REASONS.Modified.summary)))[0]);
    await isRepaired('81');
  });

  test.runIf(!hasStore)('a broken file of keys is the first thing that is said about a file', async () => {
    writeFiles(host.cwd, { 'keys.json': '{' });
    await host.until(/^host .*\nsource .*lost .*keys\.json/, 'why', '--local', host.dest);
    await put('port', '81');
  });

  test('a pause is ended', async () => {
    await host.ctl('pause', 'app');
    await put('port', '82');
    await host.type((await suggestionsFor(/resume|because +paused/))[0]);
    await isRepaired('82');
  });

  test.runIf(hasStore)('a command of why reaches its host from anywhere', async () => {
    await hosts.at(-1)?.ctl('pause');
    await put('port', '83');
    await new Host().type(commandsIn(await host.until(/confetctl resume --/, store, 'why'))[0]);
    await isRepaired('83');
  });
});

test.skipIf(peer('nginx') === undefined)(
  'a halted rollout is told once, and its first command undoes the key',
  async () => {
    const [first, last] = [new Host(), new Host()];
    const hosts = [first, last];
    for (const { cwd } of hosts) {
      const port = await claimPort();
      const config = (answer: string) =>
        NGINX.config(`server { listen 127.0.0.1:${port}; return ${answer}; }`);
      const settings = `service = ${NGINX.service(cwd)}
probe = { http = "http://127.0.0.1:${port}/", host = "localhost", timeout = "2s" }
rollout = { name = "nginx", parallel = 1, healthy_for = "100ms" }`;
      const template = config('{{getv "/web/status" "200"}} "{{getv "/web/text" "old"}}"');
      writeFiles(cwd, {
        [NGINX.file]: config('200 "old"'),
        ...resourceFiles(cwd, NGINX.file, template, ['/web'], settings),
      });
      const master = NGINX.start(cwd);
      onTestFinished(async () => {
        await master.end('SIGTERM');
      });
      await eventually(() => fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }));
    }
    const store = await startMembers(hosts);
    onTestFinished(async () => {
      await stopAll(hosts);
    });
    await first.until(/^2 hosts/m, store, 'status');
    expect(await first.ctl(store, 'put', '--wait', '/web/text', 'new')).toMatchObject({ exitCode: 0 });
    expect(await first.ctl(store, 'put', '--wait', '/web/status', '500')).toMatchObject({ exitCode: 1 });

    const why = await first.until(/as a result/i, store, 'why');
    expect(why).not.toMatch(/rollout resume/);
    const blocked = why.includes('failed on m2') ? first : last;
    const status = await blocked.until(/the change of \/web\/status/, 'status', '--local');
    for (const text of [why, status, (await first.ctl(store, 'rollout', 'status')).stdout])
      expect(commandsIn(text)[0]).toMatch(/^confetctl rollback \/web\/status --revision /);
    await blocked.type(commandsIn(status)[0]);
    expect(await first.ctl(store, 'wait')).toMatchObject({ exitCode: 0 });
  },
);
