// The executable has no directory, so a command that reads confetd's own files or code by path fails only in that form.
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { type CommandSet, findCommand } from '../../../src/cli/command-set.ts';
import { API_2 } from '../../../src/cli/confetctl/etcdctl-v2/registry.ts';
import { API_3 } from '../../../src/cli/confetctl/registry.ts';
import { SUBCOMMAND_SUMMARIES } from '../../../src/config/subcommand-summaries.ts';
import { blankRecord, ROLLOUTS_PREFIX } from '../../../src/fleet/rollout/record.ts';
import { BUILD_TIMEOUT_MS, testedExecutable } from '../../support/builds.ts';
import { Child, run } from '../../support/child.ts';
import { claimPort, Daemon, directoryWith, eventually, scratch } from '../../support/daemon.ts';

const CONFETD_COMMANDS: CommandSet = {
  flags: {},
  commands: Object.fromEntries(
    Object.entries(SUBCOMMAND_SUMMARIES).map(([name, summary]) => [name, { summary }]),
  ),
};

const FILES = {
  'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a.out"\ncheck_cmd = "test -s {{.src}}"\n',
  'templates/a.hbs': 'a is {{getv "/a" "missing"}}\n',
  'services/nginx.toml': 'title = "Our nginx"\n',
  'keys.yaml': '/b: applied\n',
};

let executable: string;
beforeAll(async () => {
  executable = await testedExecutable();
}, BUILD_TIMEOUT_MS);

/** Runs the commands of one registry, and knows which of them haven't run. A line is split at its spaces. */
class Commands {
  readonly notRun: Set<string>;
  readonly #set: CommandSet;
  readonly #program: string;
  readonly #options: { readonly cwd: string; readonly env: Readonly<Record<string, string>> };

  constructor(set: CommandSet, name: 'confetd' | 'confetctl', cwd: string, env = {}) {
    this.notRun = new Set(Object.keys(set.commands));
    this.#set = set;
    this.#program = join(scratch(), name);
    this.#options = { cwd, env };
    symlinkSync(executable, this.#program);
  }

  /** Expects that a command ends with this code, and returns its output. */
  async run(line: string, { code = 0, input = '' } = {}): Promise<string> {
    const result = await run(this.#program, this.#arguments(line), { ...this.#options, input });
    const output = result.stdout + result.stderr;
    expect(result.code, `${line}\n${output}`).toBe(code);
    return output;
  }

  async runAll(...lines: readonly string[]): Promise<void> {
    for (const line of lines) await this.run(line);
  }

  /** For a command that doesn't end by itself: repeats `provoke` until the command has printed the text. */
  async runUntil(line: string, text: string, provoke?: string): Promise<void> {
    const child = new Child(this.#program, this.#arguments(line), this.#options);
    await eventually(async () => {
      if (provoke !== undefined) await this.run(provoke);
      expect(child.stdout, `${line}\n${child.stderr}`).toContain(text);
    });
    await child.end('SIGTERM');
  }

  #arguments(line: string): readonly string[] {
    const words = line.split(' ');
    this.notRun.delete(findCommand(this.#set, words).name ?? '');
    return words;
  }
}

async function start(cwd: string, ...args: readonly string[]): Promise<Daemon> {
  const daemon = await Daemon.start({ program: [executable], cwd, args });
  onTestFinished(async () => {
    await daemon.kill();
  });
  return daemon;
}

const idIn = (output: string) => /\b[0-9a-f]{12,16}\b/.exec(output)?.[0];

test('every command of confetd runs', async () => {
  const confetd = new Commands(CONFETD_COMMANDS, 'confetd', directoryWith(FILES), { A: '1' });
  for (const kind of ['nginx', 'haproxy', 'env', 'hook']) await confetd.run(`init ${kind} ${kind}`);
  expect(await confetd.run('render env --confdir .')).toContain('a is 1');
  expect(await confetd.run('schema')).toContain('check_cmd');
  await confetd.runAll('validate --confdir .', 'completion bash', '--help-all', '--version');
  expect([...confetd.notRun], 'add these commands to this test').toEqual([]);
});

test('every command of confetctl runs', async () => {
  const cwd = directoryWith(FILES);
  const daemon = await start(cwd, '--name', 'one', '--confdir', '.');
  const ctl = new Commands(API_3, 'confetctl', cwd, { ETCDCTL_ENDPOINTS: daemon.url });
  await ctl.runAll('version', 'completion bash', '--help-all');
  await useServices(ctl);
  await useKeys(ctl);
  await useFiles(ctl);
  await useLeases(ctl);
  await useMaintenance(ctl);
  await useMembers(ctl, daemon);
  await useAccess(ctl);
  expect([...ctl.notRun], 'add these commands to this test').toEqual([]);
}, 300_000);

async function useKeys(ctl: Commands): Promise<void> {
  const { header } = JSON.parse(await ctl.run('put /a 1 -w json'));
  await ctl.runAll('apply keys.yaml', 'history /a', 'put /a 2', `rollback /a --revision ${header.revision}`);
  expect(await ctl.run('get /a')).toBe('/a\n1\n');
  expect(await ctl.run('export /')).toContain('applied');
  expect(await ctl.run('txn', { input: '\nput /c 1\n\n\n' })).toContain('SUCCESS');
  await ctl.runUntil('watch /c', 'PUT', 'put /c 2');
  await ctl.runUntil('exec-watch /c -- echo changed', 'changed', 'put /c 3');
  await ctl.run('del /c');
}

async function useFiles(ctl: Commands): Promise<void> {
  await ctl.runAll('put --wait /a 3', 'wait --local', 'status --local', 'why --local a.out', 'retry');
  await ctl.runAll('pause', 'resume', 'accept --all');
  // A real rollout would need a service.
  await ctl.run(`put ${ROLLOUTS_PREFIX}a ${JSON.stringify(blankRecord(''))}`);
  await ctl.runAll(
    'rollout status',
    'rollout pause a',
    'rollout abort a',
    'rollout resume a',
    'rollout now a',
  );
}

async function useServices(ctl: Commands): Promise<void> {
  expect(await ctl.run('service list --confdir .')).toContain('haproxy');
  const shown = await ctl.run('service show nginx --confdir .');
  expect(shown).toContain(readFileSync('src/assets/recipes/nginx.toml', 'utf8'));
  expect(shown).toContain(FILES['services/nginx.toml']);
  const tried = await ctl.run('service try nginx --confdir . --set config=/missing.conf', { code: 1 });
  expect(tried).toContain('/missing.conf');
}

async function useLeases(ctl: Commands): Promise<void> {
  const id = idIn(await ctl.run('lease grant 600'));
  await ctl.runAll('lease list', `lease timetolive ${id}`, `lease keep-alive --once ${id}`);
  await ctl.runAll(`lease revoke ${id}`, 'lock name true', 'register /servers/a up -- true');
  await ctl.runUntil('elect name proposal', 'proposal');
}

async function useMaintenance(ctl: Commands): Promise<void> {
  await ctl.runAll('endpoint health', 'endpoint status', 'endpoint hashkv', 'alarm list', 'alarm disarm');
  await ctl.runAll('compact 2', 'compaction 3', 'defrag');
  await ctl.runAll('snapshot save db', 'snapshot status db', 'snapshot restore db --data-dir restored');
}

async function useMembers(ctl: Commands, first: Daemon): Promise<void> {
  const url = `http://127.0.0.1:${await claimPort()}`;
  const id = idIn(await ctl.run(`member add two --learner --peer-urls ${url}`));
  await start(
    scratch(),
    ...['--name', 'two', '--no-render', '--listen-peer-urls', url, '--initial-advertise-peer-urls', url],
    ...['--initial-cluster', `one=http://127.0.0.1:${first.peerPort},two=${url}`],
    ...['--initial-cluster-state', 'existing'],
  );
  await eventually(() => ctl.run(`member promote ${id}`));
  // A single member writes no reports.
  await eventually(() => ctl.run('wait'));
  await ctl.runAll('status', 'why');
  expect(await ctl.run('forget one', { code: 1 })).toContain('running');
  await ctl.runAll('member list', `member update ${id} --peer-urls ${url}`, `move-leader ${id}`);
  await eventually(() => ctl.run(`member remove ${id}`));
  await first.healthy();
}

async function useAccess(ctl: Commands): Promise<void> {
  await ctl.runAll('certs init a=127.0.0.1', 'certs user app', 'certs renew');
  await ctl.runAll('role add r', 'role grant-permission r read /a', 'role get r', 'role list');
  await ctl.runAll('user add u:secret', 'user grant-role u r', 'user get u', 'user list');
  await ctl.run('user passwd u --interactive=false', { input: 'other\n' });
  await ctl.runAll('user revoke-role u r', 'role revoke-permission r /a', 'role delete r', 'user delete u');
  await ctl.runAll('user add root:secret', 'auth status', 'auth enable', 'auth disable --user root:secret');
}

test('every command of confetctl for the v2 API runs', async () => {
  const cwd = scratch();
  const { url } = await start(cwd, '--no-render');
  const ctl = new Commands(API_2, 'confetctl', cwd, { ETCDCTL_API: '2', ETCDCTL_ENDPOINTS: url });
  await ctl.runAll('mk /a 1', 'set /a 2', 'update /a 3', 'ls /', 'export /');
  expect(await ctl.run('get /a')).toBe('3\n');
  await ctl.runUntil('watch /a', 'watched', 'set /a watched');
  await ctl.runUntil('exec-watch /a -- echo changed', 'changed', 'set /a 4');
  await ctl.runAll('rm /a', 'mkdir /d', 'setdir /e', 'updatedir /d --ttl 600', 'rmdir /d', 'cluster-health');

  const id = idIn(await ctl.run('member list'));
  await ctl.run(`member update ${id} http://127.0.0.1:1`);
  expect(await ctl.run('member remove 1', { code: 1 })).toContain('member');
  // The last change: the cluster has no majority afterwards.
  await ctl.run('member add two http://127.0.0.1:2');

  for (const name of ['auth', 'role', 'user']) expect(await ctl.run(name, { code: 1 })).toContain('v3 API');
  for (const name of ['backup', 'import']) expect(await ctl.run(name, { code: 1 })).toContain('snapshot');
  expect([...ctl.notRun], 'add these commands to this test').toEqual([]);
});
