// Two ways in which a member's keys part from those of its cluster: --force-new-cluster, and a reinstalled first host.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../../compat/etcd/rpc.ts';
import { killChildren } from '../../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster, NO_RECONFIG_CHECK } from '../../../support/cluster.ts';
import type { ClusterMember } from '../../../support/cluster-member.ts';
import { eventually, runConfetctl, scratch, spawnConfetctl, writeFiles } from '../../../support/daemon.ts';

const timeout = CLUSTER_TEST_TIMEOUT_MS;
const SLOWLY = { timeoutMs: 30_000 };

let cluster: Cluster;
/** Has a directory for each host. */
let hosts: string;
/** Flags for the next start of any member. */
let flags: readonly string[] = [];

afterEach(async () => {
  flags = [];
  await cluster?.close();
  await killChildren();
});

const ctl = ({ endpoint }: ClusterMember, ...args: readonly string[]) =>
  runConfetctl(['--endpoints', endpoint, ...args]);

/** Starts a cluster of one member. Each host has the file `list`, and a hook that appends to `events`. */
async function found(): Promise<ClusterMember> {
  hosts = scratch();
  const confdir = (name: string): string => {
    const cwd = join(hosts, name);
    writeFiles(cwd, {
      'conf.d/app.toml': `[template]\nsrc = "list"\ndest = "${cwd}/list"\nkeys = ["/app"]\n`,
      'conf.d/hook.toml': `[[hook]]\nkeys = ["/app"]\ncommand = 'echo "$CONFETD_GAP$CONFETD_KEY" >>${cwd}/events'\n`,
      'templates/list': '{{range gets "/app/*"}}{{.Key}} {{end}}',
    });
    return cwd;
  };
  const args = (name: string) => ['--confdir', confdir(name), ...NO_RECONFIG_CHECK, ...flags];
  cluster = await Cluster.create({ kind: 'confetd', size: 1, renders: true, args });
  const first = cluster.member('m1');
  first.start('new');
  await first.ready();
  return first;
}

async function grow(first: ClusterMember, name: string): Promise<ClusterMember> {
  const member = await cluster.add(name, first);
  await member.restart();
  return member;
}

async function force(member: ClusterMember): Promise<void> {
  flags = ['--force-new-cluster'];
  await member.restart();
  flags = [];
}

const read = ({ name }: ClusterMember, file: string) => readFileSync(join(hosts, name, file), 'utf8');

test('--force-new-cluster blocks every host, and hooks and exec-watch notice it', { timeout }, async () => {
  const a = await found();
  const [b, c] = [await grow(a, 'm2'), await grow(a, 'm3')];
  expect(await ctl(a, 'put', '--wait', '/app/kept', '1')).toMatchObject({ code: 0 });
  await a.stop();
  await cluster.waitForStableLeader();
  const watch = ['exec-watch', '--prefix', '--rev=1', '/app/', '--', 'printenv', 'ETCD_WATCH_KEY'];
  const watcher = spawnConfetctl(['--endpoints', `${b.endpoint},${a.endpoint}`, ...watch]);
  for (let number = 0; number < 10; number++) await b.call(KVService.put, put('/app/lost', `${number}`));
  expect(await ctl(b, 'put', '--wait', '--local', '/app/last', '1')).toMatchObject({ code: 0 });
  await watcher.printed('/app/last');
  // The watcher must not see the store until its revision is past the lost ones.
  watcher.signal('SIGSTOP');
  for (const lost of [b, c]) {
    await lost.kill();
    rmSync(join(lost.dataDir, 'member'), { recursive: true });
  }
  cluster.forget(c);
  await c.close();

  await force(a);
  for (let number = 0; number < 60; number++) await a.call(KVService.put, put('/app/new', `${number}`));
  watcher.signal('SIGCONT');
  expect(await watcher.exited, watcher.output).toMatchObject({ code: 5 });
  expect(await ctl(a, 'member', 'add', 'm2', '--peer-urls', b.peerUrl)).toMatchObject({ code: 0 });
  await b.restart();
  for (const host of [a, b]) {
    const status = async () => (await ctl(host, 'status', '--local')).stdout;
    await eventually(async () => expect(await status()).toContain('with --force-new-cluster'), SLOWLY);
    expect(read(host, 'list') + read(host, 'events')).not.toContain('/app/new');
    expect(await ctl(host, 'accept', '--all', '--local')).toMatchObject({ code: 0 });
    await eventually(() => expect(read(host, 'events')).toContain('replaced'), SLOWLY);
  }
  await a.call(KVService.put, put('/app/next', '1'));
  for (const host of [a, b]) {
    await eventually(() => {
      expect(read(host, 'list')).toBe('/app/kept /app/new /app/next ');
      expect(read(host, 'events')).toMatch(/replaced.*\/app\/next\n$/s);
    }, SLOWLY);
  }
});

describe('a sole member that others contact', { timeout }, () => {
  const MESSAGE = 'error: m1 is a cluster of its own';

  /** Starts the member, and waits until it has rejected a peer. */
  async function startAndReject(member: ClusterMember): Promise<void> {
    await member.start('new').printed('rejected a peer', 30_000);
    await member.ready();
  }

  async function expectNoMessage(member: ClusterMember): Promise<void> {
    const { stdout } = await eventually(async () => {
      const result = await ctl(member, 'status', '--local');
      expect(result.stdout).toContain('/list');
      return result;
    });
    expect(stdout).not.toContain(MESSAGE);
  }

  test('fails the status after a reinstallation, until the contacts stop', async () => {
    const a = await found();
    const others = [await grow(a, 'm2'), await grow(a, 'm3')];
    await cluster.waitForStableLeader();
    // With another token, the new cluster and its member have other IDs than before.
    for (flags of [[], ['--initial-cluster-token=other']]) {
      await a.kill();
      rmSync(a.dataDir, { recursive: true });
      a.start('new');
      for (const args of [['status'], ['status', '--local']]) {
        const expected = { code: 1, stdout: expect.stringContaining(MESSAGE) };
        await eventually(async () => expect(await ctl(a, ...args)).toMatchObject(expected), SLOWLY);
      }
    }
    expect((await ctl(a, 'status')).stdout).toMatch(/127\.0\.0\.1:\d+.*right keys.*join/s);
    for (const member of others) await member.kill();
    await eventually(async () => expect(await ctl(a, 'status')).toMatchObject({ code: 0 }), SLOWLY);
  });

  test('does not if it was restored, or forced', async () => {
    const a = await found();
    await grow(a, 'm2');
    await grow(a, 'm3');
    const snapshot = join(scratch(), 'snapshot');
    expect(await ctl(a, 'snapshot', 'save', snapshot)).toMatchObject({ code: 0 });
    await a.stop();
    // Suspended members can't learn that they were removed before the second half of this test.
    for (const member of cluster.others(a)) member.pause();
    await force(a);
    cluster.member('m2').resume();
    await a.process?.printed('rejected a peer', 30_000);
    await expectNoMessage(a);

    await a.kill();
    rmSync(a.dataDir, { recursive: true });
    const restore = [
      ...['snapshot', 'restore', snapshot, '--data-dir', a.dataDir, '--name', 'm1'],
      ...['--initial-cluster', `m1=${a.peerUrl}`, '--initial-advertise-peer-urls', a.peerUrl],
      ...['--initial-cluster-token', 'cluster-of-a-test'],
    ];
    expect(await runConfetctl(restore)).toMatchObject({ code: 0 });
    cluster.member('m3').resume();
    await startAndReject(a);
    await expectNoMessage(a);
  });

  test('does not for a host that asks to join, or a member that was removed', async () => {
    const a = await found();
    const removed = await grow(a, 'm2');
    await grow(a, 'm3');
    await removed.stop();
    await cluster.waitForStableLeader();
    for (const member of cluster.others(a)) await cluster.remove(member, a);
    removed.start('existing');
    await a.process?.printed(/"reason":"REMOVED"/, 30_000);
    await expectNoMessage(a);

    const joiner = await cluster.createMember('m4');
    await joiner.start('existing').printed(/member add/, 60_000);
    await expectNoMessage(a);
    await joiner.close();
    cluster.forget(joiner);

    // A host that starts while the member is down takes its list of members for that of a new cluster.
    await a.stop();
    const early = await cluster.createMember('m5');
    await early.start('new').printed(/"peer":"m1"|no leader/, 30_000);
    await startAndReject(a);
    await expectNoMessage(a);
  });
});
