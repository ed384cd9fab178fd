// A rolling upgrade from the previous release to this checkout, as docs/how-to/install.md describes it.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { MESSAGE_NOT_KEPT } from '../../../src/lib/change-message.ts';
import { Backend, Balancer } from '../../e2e/fleet/balancers.ts';
import { BUILD_TIMEOUT_MS, buildOf, releasedBuild } from '../../support/builds.ts';
import { Child, run } from '../../support/child.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, waitForFile, withArguments } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, type CommandLine } from '../../support/programs.ts';
import { type Build, programsOf } from '../../support/saved-versions.ts';

const MEMBERS = ['m1', 'm2', 'm3'];
/** The last host only renders, and has a default state directory. */
const HOSTS = [...MEMBERS, 'renderer'];
const REQUEST_INTERVAL_MS = 20;
/** Version 0.1.0, the last release that keeps no messages of changes. */
const COMMIT_WITHOUT_MESSAGES = '2d564e5fddc87c3abe3e2ee2be92b37118f04797';

let released: Build;

beforeAll(async () => {
  released = programsOf(await releasedBuild());
}, BUILD_TIMEOUT_MS);

const server = ({ address }: Backend): string => JSON.stringify({ address, off: false });
const configOf = ({ directory }: Balancer): string => join(directory, 'config');

/** Hosts of the previous release, each with an nginx whose only server is `steady`. */
async function startFleet(steady: Backend) {
  const balancers = new Map<string, Balancer>();
  for (const name of HOSTS) balancers.set(name, await Balancer.create('nginx'));
  const directoryOf = (name: string): string => balancers.get(name)?.directory ?? '';
  const flagsOf = (name: string) => [
    '--confdir',
    directoryOf(name),
    '--state-dir',
    join(directoryOf(name), 'state'),
  ];
  const cluster = await Cluster.create({
    kind: 'confetd',
    renders: true,
    heartbeatMs: 100,
    electionMs: 1_000,
    args: flagsOf,
  });
  onTestFinished(() => cluster.close());
  for (const member of cluster.members) member.start('new', released.confetd);
  await cluster.waitForStableLeader();

  const nodes = cluster.members.flatMap(({ endpoint }) => ['--node', `http://${endpoint}`]);
  const startRenderer = (confetd: CommandLine): Child => {
    const flags = ['--backend', 'etcdv3', ...nodes, '--name', 'renderer', '--confdir', '.'];
    return new Child(...withArguments(confetd, flags), { cwd: directoryOf('renderer') });
  };
  let renderer = startRenderer(released.confetd);
  onTestFinished(async () => {
    await renderer.end('SIGKILL');
  });

  const commandLine = (confetctl: CommandLine, args: readonly string[]) =>
    withArguments(confetctl, ['--endpoints', cluster.endpoints, ...args]);
  /** Returns the output of a command that has to succeed. */
  const succeed = async (confetctl: CommandLine, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(...commandLine(confetctl, args), { timeoutMs: 90_000 });
    const context = `${confetctl.at(-1)} ${args.join(' ')}\n${stdout}${stderr}`;
    expect(code, context).toBe(0);
    expect(stderr, context).not.toMatch(/is ignored|not counted/);
    return stdout;
  };
  await succeed(released.confetctl, 'put', '/web/steady', server(steady));
  for (const balancer of balancers.values()) {
    await waitForFile(configOf(balancer), (text) => text.includes(steady.address));
    await balancer.start();
  }

  /** Waits until the host's running process has reported, and returns the summary. */
  const summaryOf = (name: string) =>
    eventually(async () => {
      const summary: Record<string, unknown> = JSON.parse(
        await succeed(CONFETCTL, 'get', '--print-value-only', `/_confetd/hosts/${name}`),
      );
      expect(summary.stopped).toBeUndefined();
      return summary;
    });
  for (const name of HOSTS) await summaryOf(name);

  async function upgrade(name: string): Promise<void> {
    if (MEMBERS.includes(name)) {
      expect(await cluster.member(name).stop()).toMatchObject({ code: 0 });
      await cluster.member(name).restart();
      await cluster.waitForStableLeader();
    } else {
      expect(await renderer.end('SIGTERM')).toMatchObject({ code: 0 });
      renderer = startRenderer(CONFETD);
    }
    await summaryOf(name);
  }
  return { balancers: [...balancers.values()], directoryOf, commandLine, succeed, upgrade };
}

type Fleet = Awaited<ReturnType<typeof startFleet>>;

/** Runs each command that involves all hosts, and compares what it says with the hosts' files. */
async function useCommands(fleet: Fleet, confetctl: CommandLine, extra: Backend): Promise<void> {
  const ctl = (...args: string[]) => fleet.succeed(confetctl, ...args);
  const expectRouted = (isRouted: boolean): void =>
    expect(
      fleet.balancers.map((one) => readFileSync(configOf(one), 'utf8').includes(`${extra.address} `)),
    ).toEqual(HOSTS.map(() => isRouted));
  const expectEach = (output: string, state: string): void => {
    for (const name of HOSTS) expect(output).toMatch(new RegExp(`^${name} .*${state}`, 'm'));
  };

  expectEach(await ctl('put', '--wait', '/web/extra', server(extra)), '');
  expectRouted(true);
  expectEach(await ctl('del', '--drain', '/web/extra'), 'drained');
  expectRouted(false);

  expectEach(await ctl('pause', '--hosts=*'), 'paused');
  await ctl('put', '/web/extra', server(extra));
  await eventually(async () => expect(await ctl('status')).toContain('4 hosts: 4 paused'));
  expectRouted(false);
  expectEach(await ctl('resume', '--hosts=*'), 'resumed');
  await ctl('wait');
  expectRouted(true);
  await ctl('del', '--drain', '/web/extra');

  const register = new Child(...fleet.commandLine(confetctl, ['register', '/web/extra', server(extra)]));
  await register.printed('registered');
  await ctl('wait');
  expectRouted(true);
  expect(await register.end('SIGTERM'), register.output).toMatchObject({ code: 0 });
  expect(register.stderr).toContain('/web/extra: drained');
  expectRouted(false);
  await eventually(async () => expect(await ctl('status')).toContain('4 hosts: 4 up to date'));
}

/** Breaks conf.d on a host other than the one that is asked. Whichever release that runs, `status` has to fail. */
async function reportFailure(fleet: Fleet, name: string): Promise<void> {
  const path = join(fleet.directoryOf(name), 'conf.d', 'broken.toml');
  const expectStatus = async (code: number, totals: string): Promise<void> => {
    for (const confetctl of [released.confetctl, CONFETCTL])
      await eventually(async () =>
        expect(await run(...fleet.commandLine(confetctl, ['status']))).toMatchObject({
          code,
          stdout: expect.stringContaining(`4 hosts: ${totals}`),
          stderr: '',
        }),
      );
  };
  writeFileSync(path, '[');
  await expectStatus(1, '1 failed, 3 up to date');
  rmSync(path);
  await expectStatus(0, '4 up to date');
}

/** Sends requests through the balancers. The returned function ends that, and counts each balancer's results. */
function sendRequests(balancers: readonly Balancer[]): () => Promise<Record<string, number>[]> {
  let isRunning = true;
  const results = balancers.map(async (balancer) => {
    const counts: Record<string, number> = {};
    while (isRunning) {
      const result = await balancer.get('/').catch(String);
      counts[result] = (counts[result] ?? 0) + 1;
      await delay(REQUEST_INTERVAL_MS);
    }
    return counts;
  });
  const stop = () => {
    isRunning = false;
    return Promise.all(results);
  };
  onTestFinished(async () => {
    await stop();
  });
  return stop;
}

test.skipIf(!peers('nginx'))(
  'both releases of confetctl work in each state of an upgrade, and no request fails',
  { timeout: 900_000 },
  async () => {
    const [steady, extra] = [await Backend.start(), await Backend.start()];
    const fleet = await startFleet(steady);
    const stopRequests = sendRequests(fleet.balancers);
    const useBoth = async (): Promise<void> => {
      for (const confetctl of [released.confetctl, CONFETCTL]) await useCommands(fleet, confetctl, extra);
      await reportFailure(fleet, 'm3');
    };
    await useBoth();
    for (const name of HOSTS) {
      await fleet.upgrade(name);
      await useBoth();
    }
    expect(await stopRequests()).toEqual(HOSTS.map(() => ({ well: expect.any(Number) })));
  },
);

test('a message is kept only once all members are upgraded', { timeout: BUILD_TIMEOUT_MS }, async () => {
  const old = programsOf(await buildOf(COMMIT_WITHOUT_MESSAGES));
  const cluster = await Cluster.create({ kind: 'confetd' });
  onTestFinished(() => cluster.close());
  for (const member of cluster.members) member.start('new', old.confetd);
  await cluster.waitForStableLeader();
  const ctl = (name: string, ...args: string[]) =>
    run(...withArguments(CONFETCTL, ['--endpoints', cluster.member(name).endpoint, ...args]));
  const restart = async (name: string, confetd: CommandLine): Promise<void> => {
    await cluster.member(name).stop();
    cluster.member(name).start('existing', confetd);
    await cluster.waitForStableLeader();
  };
  const expectNotKept = async (): Promise<void> => {
    for (const name of MEMBERS)
      expect(await ctl(name, 'put', '/a', name, '--message=dropped')).toMatchObject({
        code: 0,
        stderr: `warning: ${MESSAGE_NOT_KEPT}\n`,
      });
  };
  for (const name of MEMBERS) {
    await expectNotKept();
    await restart(name, CONFETD);
  }
  for (const name of MEMBERS)
    await eventually(async () =>
      expect((await ctl(name, 'put', '/a', name, '--message=kept')).stderr).toBe(''),
    );
  for (const name of MEMBERS)
    expect((await ctl(name, 'history', '/a')).stdout.match(/> .*/g)).toEqual(MEMBERS.map(() => '> kept'));

  // The old release opens a data directory that has messages.
  await restart('m3', old.confetd);
  await eventually(expectNotKept);
  expect((await ctl('m3', 'history', '/a')).code).toBe(0);
  const hashes = await Promise.all(MEMBERS.map((name) => ctl(name, 'endpoint', 'hashkv')));
  expect(new Set(hashes.map(({ stdout }) => stdout.replace(/^\S+/, ''))).size).toBe(1);
});
