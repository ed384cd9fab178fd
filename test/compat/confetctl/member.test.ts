import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confetctl, program, type Run } from '../../support/confetctl.ts';
import { maskDurations } from '../../support/durations.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { peer, peers } from '../../support/peers.ts';
import { Harness } from '../../unit/server/harness.ts';

const FORMATS = ['simple', 'json', 'fields', 'table'];

/** Commands that fail in the client, or that the server rejects. */
const FAILURES: readonly string[] = [
  'member add',
  'member add x',
  'member add x y --peer-urls=http://127.0.0.1:1',
  'member add x --peer-urls=nonsense',
  'member add x --peer-urls=http://127.0.0.1/x',
  'member add x --peer-urls=http://127.0.0.1:1/x',
  'member add x --peer-urls=http://127.0.0.1:1,',
  'member remove',
  'member remove zz',
  'member remove 1 2',
  'member remove 11112222333344445',
  'member remove 1',
  'member update',
  'member update zz',
  'member update 1',
  'member update 1 --peer-urls=foo',
  'member update 1 --peer-urls=http://127.0.0.1:1',
  'member promote',
  'member promote zz',
  'member promote 1',
  'member promote {MEMBER}',
  'move-leader',
  'move-leader zz',
  'move-leader 1 2',
  'move-leader 1',
];

describe.skipIf(!peers('etcd', 'etcdctl'))(
  'member commands match etcdctl against a real etcd cluster of three',
  () => {
    let cluster: EtcdCluster;
    let endpoints: string;
    let port = 10_000;
    const env = () => ({ ETCDCTL_ENDPOINTS: endpoints });
    const etcdctl = (...argv: readonly string[]) => program(peer('etcdctl') ?? '', argv, '', env());
    const ours = (...argv: readonly string[]) => confetctl(argv, '', env());
    const clients = [etcdctl, ours] as const;

    beforeAll(async () => {
      cluster = await EtcdCluster.start();
      // With a single endpoint, the same member serves both clients. move-leader needs it to be the leader.
      endpoints = await leader();
      // etcd rejects a new member until its members have been connected for five seconds.
      for (const until = Date.now() + 20_000; Date.now() < until;) {
        const run = await etcdctl('member', 'add', 'probe', '--peer-urls=http://127.0.0.1:9', '--learner');
        if (run.exitCode === 0) break;
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
      await etcdctl('member', 'remove', await findMemberId('http://127.0.0.1:9'));
    }, 60_000);
    afterAll(() => cluster?.stop());

    async function list(): Promise<string[][]> {
      const { stdout } = await etcdctl('member', 'list');
      return stdout
        .trim()
        .split('\n')
        .map((line) => line.split(', '));
    }

    /** Returns the ID of the member with this peer URL or client URL. */
    async function findMemberId(url: string): Promise<string> {
      const row = (await list()).find((cells) => cells.slice(3, 5).some((cell) => cell.includes(url)));
      if (row?.[0] === undefined) throw new Error(`no member has ${url}`);
      return row[0];
    }

    async function leader(): Promise<string> {
      for (const { endpoint } of cluster.members) {
        const run = await confetctl(['--endpoints', endpoint, 'endpoint', 'status', '-w', 'json']);
        const [{ Status: status }] = JSON.parse(run.stdout);
        if (status.leader === status.header.member_id) return endpoint;
      }
      throw new Error('the cluster has no leader');
    }

    test.each(FAILURES)('%s', async (line) => {
      const [member] = await list();
      const args = line.replace('{MEMBER}', member?.[0] ?? '').split(' ');
      const [expected, actual] = [await etcdctl(...args), await ours(...args)];
      expect(actual.exitCode).toBe(expected.exitCode);
      expect(actual.stdout).toBe(expected.stdout);
      expect(errorLines(actual)).toBe(errorLines(expected));
      expect(expected.exitCode).toBeGreaterThan(0);
    });

    test.each(FORMATS)('adding, updating and removing a member in format %s', async (format) => {
      const runs: Run[][] = [];
      for (const ctl of clients) {
        // Use a new URL each time: within one second, the same URL would yield the ID of the removed member.
        const url = `http://127.0.0.1:${port++}`;
        const other = `http://127.0.0.1:${port++}`;
        const added = await ctl('member', 'add', 'x"y', `--peer-urls=${url}`, '--learner', '-w', format);
        const id = await findMemberId(url);
        const updated = await ctl('member', 'update', id, `--peer-urls=${other},${url}`, '-w', format);
        const promoted = await ctl('member', 'promote', id, '-w', format);
        const removed = await ctl('member', 'remove', id, '-w', format);
        runs.push([added, updated, promoted, removed].map((run) => maskMember(run, id, [url, other])));
      }
      expect(runs[1]).toEqual(runs[0]);
    });

    test.each(FORMATS)('member list and the endpoint commands in format %s', async (format) => {
      for (const args of [
        ['member', 'list'],
        ['endpoint', 'status', '--cluster'],
        ['endpoint', 'hashkv', '--cluster'],
      ]) {
        const argv = [...args, '-w', format];
        const [expected, actual] = [await etcdctl(...argv), await ours(...argv)];
        expect([actual.exitCode, actual.stdout], argv.join(' ')).toEqual([
          expected.exitCode,
          expected.stdout,
        ]);
      }
      const health = ['endpoint', 'health', '--cluster', '-w', format];
      const [expected, actual] = [await etcdctl(...health), await ours(...health)];
      expect(withoutTimes(actual)).toEqual(withoutTimes(expected));
    });

    test.each(['simple', 'json'])('move-leader in format %s', async (format) => {
      const runs: unknown[] = [];
      for (const ctl of clients) {
        endpoints = await leader();
        const from = await findMemberId(endpoints);
        const to = await findMemberId(cluster.endpoints.find((endpoint) => endpoint !== endpoints) ?? '');
        const { exitCode, stdout, stderr } = await ctl('move-leader', to, '-w', format);
        expect(await leader()).not.toBe(endpoints);
        runs.push({ exitCode, stdout: stdout.replace(from, 'FROM').replace(to, 'TO'), stderr });
      }
      expect(runs[1]).toEqual(runs[0]);
    });

    test('move-leader finds the leader if it is not among the endpoints', async () => {
      const leaderEndpoint = await leader();
      const [follower = '', another = ''] = cluster.endpoints.filter(
        (endpoint) => endpoint !== leaderEndpoint,
      );
      const from = await findMemberId(leaderEndpoint);
      const to = await findMemberId(another);
      const { stdout } = await confetctl(['--endpoints', follower, 'move-leader', to]);
      expect(stdout).toBe(`Leadership transferred from ${from} to ${to}\n`);
      expect(await leader()).toBe(another);
    });
  },
);

/** Returns only the `Error:` lines, without etcdctl's log and usage text. */
function errorLines({ stderr }: Run): string {
  return stderr
    .split('\n')
    .filter((line) => line.startsWith('Error:'))
    .join('\n');
}

function maskMember(run: Run, id: string, urls: readonly string[]): Run {
  const decimal = BigInt(`0x${id}`).toString();
  const mask = (text: string): string => {
    const named = text.replaceAll(id, 'ID').replaceAll(decimal, 'ID');
    return urls.reduce((all, url, at) => all.replaceAll(url, `URL${at}`), named);
  };
  // Members are listed by ID, and the new member's ID is unpredictable.
  const sortTokens = (text: string): string =>
    mask(text)
      .split(/(?:[,{}]|\s|(?<==)"|"(?=\s))+/)
      .sort()
      .join('\n');
  return { exitCode: run.exitCode, stdout: sortTokens(run.stdout), stderr: errorLines(run) };
}

function withoutTimes({ exitCode, stdout, stderr }: Run) {
  const text = maskDurations(`${stdout}${stderr}`).replace(/[ -]+/g, ' ');
  return {
    exitCode,
    lines: text
      .split(/\n|(?<=\}),/)
      .map((line) => line.replace(/[[\]]/g, ''))
      .sort(),
  };
}

describe("member commands against confetd's API", () => {
  let harness: Harness;
  const run = (...argv: readonly string[]) =>
    confetctl(['--endpoints', `127.0.0.1:${harness.port}`, ...argv]);
  beforeAll(async () => {
    harness = await Harness.start();
  });
  afterAll(() => harness?.stop());

  test('member add prints the environment for starting the new member', async () => {
    const { stdout } = await run('member', 'add', 'b', '--peer-urls=http://127.0.0.2:2380', '--learner');
    expect(stdout).toBe(
      [
        'Member 8e9e05c52164694e added as learner to cluster cdf818194e3a8c32',
        '',
        'ETCD_NAME="b"',
        'ETCD_INITIAL_CLUSTER="default=http://localhost:2380,b=http://127.0.0.2:2380"',
        'ETCD_INITIAL_ADVERTISE_PEER_URLS="http://127.0.0.2:2380"',
        'ETCD_INITIAL_CLUSTER_STATE="existing"',
        '',
      ].join('\n'),
    );
  });

  test('member add refuses another host while a member has only a loopback address', async () => {
    const before = harness.member.members.length;
    const { exitCode, stderr } = await run('member', 'add', 'c', '--peer-urls=http://10.0.0.3:2380');
    expect([exitCode, harness.member.members.length]).toEqual([1, before]);
    expect(stderr).toContain('c could not reach the member default at http://localhost:2380');
  });

  test('member add leaves unstarted members out of ETCD_INITIAL_CLUSTER, since they have no name', async () => {
    harness.member.members.push({
      ID: 3n,
      name: '',
      peerURLs: ['http://x:1'],
      clientURLs: [],
      isLearner: false,
    });
    const { stdout } = await run('member', 'add', 'd', '--peer-urls=http://127.0.0.4:2380');
    expect(stdout).toContain('ETCD_INITIAL_CLUSTER="default=http://localhost:2380,d=http://127.0.0.4:2380"');
  });

  test('member add --auto-promote fails if the store ignores it, as etcd does', async () => {
    const { exitCode, stderr } = await run(
      'member',
      'add',
      'e',
      '--peer-urls=http://127.0.0.5:2380',
      '--auto-promote',
    );
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('confetctl member promote')]);
  });

  test('member promote, update and remove pad IDs like etcdctl', async () => {
    harness.member.members.push({ ID: 7n, name: 'c', peerURLs: [], clientURLs: [], isLearner: true });
    const id = '               7';
    const cluster = 'cluster cdf818194e3a8c32';
    expect((await run('member', 'promote', '7')).stdout).toBe(`Member ${id} promoted in ${cluster}\n`);
    expect((await run('member', 'update', '7', '--peer-urls=http://y:1')).stdout).toBe(
      `Member ${id} updated in ${cluster}\n`,
    );
    expect((await run('member', 'remove', '7')).stdout).toBe(`Member ${id} removed from ${cluster}\n`);
    expect(await run('member', 'remove', '7')).toMatchObject({
      exitCode: 1,
      stderr: 'Error: etcdserver: member not found\n',
    });
  });

  test('a member can be named, but an ID takes precedence, and a shared name is refused', async () => {
    for (const [ID, name] of [
      [0x21n, 'db1'],
      [0x22n, '23'],
      [0x23n, 'twin'],
      [0x24n, 'twin'],
    ] as const)
      harness.member.members.push({ ID, name, peerURLs: [], clientURLs: [], isLearner: true });
    expect((await run('member', 'promote', 'db1')).stdout).toMatch(/^Member +21 promoted/);
    expect(await run('member', 'remove', 'twin')).toMatchObject({
      exitCode: 128,
      stderr: expect.stringContaining('use one of the IDs 23, 24'),
    });
    expect((await run('member', 'remove', '23')).stdout).toMatch(/^Member +23 removed/);
    expect((await run('member', 'remove', 'twin')).stdout).toMatch(/^Member +24 removed/);
    expect(await run('member', 'remove', '')).toMatchObject({ exitCode: 128 });
  });

  test('move-leader lists the endpoints that it tried if there is no leader', async () => {
    harness.member.leader = 0n;
    const { exitCode, stderr } = await run('move-leader', '7');
    harness.member.leader = harness.member.identity.memberId;
    expect(exitCode).toBe(128);
    expect(stderr).toBe(`Error: no leader endpoint given at [127.0.0.1:${harness.port}]\n`);
  });
});
