import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import type { Child } from '../../support/child.ts';
import {
  claimPort,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { EtcdCluster, type EtcdMember } from '../../support/etcd-cluster.ts';
import { SOURCE_LOST } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';

interface SourceStatus {
  readonly source_state: string;
  readonly source_where: string;
  readonly source_since: string;
  readonly source_error: string;
  readonly resources: readonly { readonly state: string; readonly swaps: number }[];
}

describe.skipIf(peer('etcd') === undefined)('a daemon that renders from a cluster of three', () => {
  const directory = scratch();
  const values: string[] = [];
  let cluster: EtcdCluster;
  let daemon: Child;
  let endpoint: string;
  let client: Client;

  beforeAll(async () => {
    cluster = await EtcdCluster.start();
    client = new Client({
      endpoints: cluster.endpoints,
      clock: new NodeClock(),
      random: new NodeRandom(),
      requestTimeoutMs: 1_500,
    });
    writeFiles(directory, {
      'templates/app.hbs': '{{#each (gets "/app/*") as |pair|}}{{pair.value}}{{/each}}\n',
      'conf.d/app.toml': `[template]
src = "app.hbs"
dest = "${directory}/app.out"
keys = ["/app"]
reload_cmd = "cat ${directory}/app.out >> ${directory}/reloads"
min_reload_interval = "0s"
`,
    });
    endpoint = `127.0.0.1:${await claimPort()}`;
    // List one member twice, once without a scheme, as users do.
    const nodes = [
      ...cluster.endpoints.map((candidate) => `http://${candidate}`),
      cluster.endpoints[0] ?? '',
    ];
    daemon = spawnConfetd([
      ...['--backend', 'etcdv3', ...nodes.flatMap((node) => ['--node', node])],
      ...['--confdir', directory, '--state-dir', join(directory, 'state')],
      ...['--listen-client-urls', `http://${endpoint}`],
    ]);
    await put('first');
    await rendered();
  });

  afterAll(async () => {
    await daemon?.end('SIGKILL');
    client?.close();
    await cluster?.stop();
  });

  /** Retries until the put succeeds. A duplicate put changes no file, so it causes no extra reload. */
  async function put(value: string): Promise<void> {
    values.push(value);
    await eventually(() => client.put({ key: Buffer.from('/app/v'), value: Buffer.from(value) }), {
      what: () => `put ${value}`,
    });
  }

  const reloads = (): string[] =>
    existsSync(join(directory, 'reloads'))
      ? readFileSync(join(directory, 'reloads'), 'utf8')
          .split('\n')
          .filter((line) => line !== '')
      : [];

  /** Waits until the file has the last value, and expects one reload per value, in order. */
  async function rendered(timeoutMs = 15_000): Promise<void> {
    const waitOptions = { timeoutMs, what: () => daemon.output };
    await waitForFile(join(directory, 'app.out'), (text) => text === `${values.at(-1)}\n`, waitOptions);
    await waitForFile(join(directory, 'reloads'), () => reloads().length >= values.length, waitOptions);
    expect(reloads()).toEqual(values);
  }

  async function status(): Promise<SourceStatus> {
    const { stdout } = await runConfetctl(['--endpoints', endpoint, 'status', '--local', '-w', 'json']);
    return JSON.parse(stdout) as SourceStatus;
  }

  /** Resolves once the daemon has failed over from this member, and returns the new one. */
  function waitForFailover(member: EtcdMember): Promise<EtcdMember> {
    return eventually(
      async () => {
        const { source_state, source_where } = await status();
        if (source_state !== 'connected') throw new Error(`it is ${source_state}`);
        const now = cluster.members.find((candidate) => source_where.endsWith(candidate.endpoint));
        if (now === undefined || now === member) throw new Error(`it follows ${source_where}`);
        return now;
      },
      { timeoutMs: 15_000, what: () => daemon.output },
    );
  }

  async function currentMember(): Promise<EtcdMember> {
    const { source_where } = await status();
    const member = cluster.members.find((candidate) => source_where.endsWith(candidate.endpoint));
    if (member === undefined) throw new Error(`nobody is ${source_where}`);
    return member;
  }

  test('fails over after kill -9 of its member, without a spurious reload', async () => {
    const member = await currentMember();
    await member.kill();
    await waitForFailover(member);
    expect(reloads()).toEqual(values);
    await put('after a kill');
    await rendered();
    member.start();
    await member.healthy();
  });

  test('fails over from a partitioned member', async () => {
    const member = await currentMember();
    cluster.isolate(member);
    await put('told by the others');
    await rendered();
    expect(await waitForFailover(member)).not.toBe(member);
    cluster.heal();
    await cluster.healthy();
  });

  test('fails over from a hanging member', async () => {
    const member = await currentMember();
    member.freeze();
    await put('while one hangs');
    await rendered();
    member.thaw();
    await cluster.healthy();
  });

  test('with all members down, keeps the file and reports since when, then catches up when they return', async () => {
    const beforeMs = Date.now();
    await Promise.all(cluster.members.map((member) => member.kill()));
    const lost = await eventually(async () => {
      const now = await status();
      if (now.source_state !== 'lost') throw new Error(now.source_state);
      return now;
    });
    expect(lost.source_error).not.toBe('');
    // The time may have been cut to seconds.
    expect(Date.parse(lost.source_since)).toBeGreaterThan(beforeMs - 1_000);
    expect(lost.resources).toMatchObject([{ state: 'up_to_date', swaps: values.length }]);
    expect(readFileSync(join(directory, 'app.out'), 'utf8')).toBe(`${values.at(-1)}\n`);
    for (const member of cluster.members) member.start();
    await cluster.healthy();
    await put('all are back');
    await rendered();
    // Each outage is logged once when it starts and once when it ends.
    const lines = daemon.output.split('\n');
    const count = (text: string): number => lines.filter((line) => line.includes(text)).length;
    expect(count(SOURCE_LOST)).toBe(count('the source is back'));
    expect(count(SOURCE_LOST)).toBeLessThanOrEqual(6);
  });
});
