import type { sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import type { HostReport } from '../../../../../src/fleet/report.js';
import {
  ClusterService,
  KVService,
  MemberListResponse,
  PutResponse,
  RangeResponse,
} from '../../../../../src/proto/generated/etcd_rpc.js';
import {
  type ChangesRequest,
  ChangesResponse,
  HistoryService,
  KeyChange,
} from '../../../../../src/proto/generated/history.js';
import { confetctl } from '../../../../support/confetctl.js';
import { reportedFile } from '../../../../support/file-status.js';
import { serve } from '../../../client/servers.js';

const REVISION = 57;
/** The revision of the newest change below /old. */
const OLD = 50;
const HEALTHY: HostReport = {
  revision: REVISION,
  total: 4,
  subtrees: ['/web'],
  files: [],
  problemCount: 0,
  waiting: [],
  pending: 0,
  errors: [],
};

/**
 * Runs the command against a cluster in which these hosts have reported; a name with a `!` is that of an offline host.
 * The host `restarted` is back at the second poll. Each `+` delays a host's first report by one poll.
 */
async function fleet(hosts: Readonly<Record<string, Partial<HostReport>>>, ...args: readonly string[]) {
  let reads = 0;
  const keys = Object.entries(hosts).flatMap(([host, report]) => {
    const name = host.replace(/[!+]/g, '');
    const delay = host.split('+').length - 1;
    return [
      { key: `/_confetd/hosts/${name}`, value: JSON.stringify({ ...HEALTHY, ...report }), delay },
      ...(host.includes('!') ? [] : [{ key: `/_confetd/alive/${name}`, value: '1', delay }]),
    ];
  });
  keys.push({ key: '/_confetd/alive/restarted', value: '1', delay: 1 });
  const memberList = (_call: unknown, done: sendUnaryData<MemberListResponse>): void =>
    done(null, MemberListResponse.fromPartial({ members: Object.keys(hosts).map(() => ({})) }));
  const range = (_call: unknown, done: sendUnaryData<RangeResponse>): void => {
    const kvs = keys
      .filter(({ delay }) => delay <= reads)
      .map(({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) }));
    reads++;
    done(null, RangeResponse.fromPartial({ header: { revision: REVISION }, kvs }));
  };
  const put = (_call: unknown, done: sendUnaryData<PutResponse>): void =>
    done(null, PutResponse.fromPartial({ header: { revision: REVISION } }));
  const changes = (
    { request }: { readonly request: ChangesRequest },
    done: sendUnaryData<ChangesResponse>,
  ): void => {
    const revision = /^\/?old/.test(request.key.toString()) ? OLD : REVISION;
    done(null, ChangesResponse.fromPartial({ changes: [KeyChange.fromPartial({ revision })] }));
  };
  const server = await serve([
    [KVService, { range, put }],
    [HistoryService, { changes }],
    [ClusterService, { memberList }],
  ]);
  try {
    return await confetctl([...args, '--endpoints', server.endpoint]);
  } finally {
    server.stop();
  }
}

test('fleet status: a host that lacks a change of its keys is pending, and all others show the same revision', async () => {
  const hosts = { m1: {}, m2: { revision: OLD }, m3: { revision: OLD, subtrees: ['/old'] } };
  expect((await fleet(hosts, 'fleet', 'status')).stdout).toBe(
    'pending    m2  4 files, rev 50, wanted 57\nup to date m1  4 files, rev 57\nup to date m3  4 files, rev 57\n',
  );
});

test('files that wait are named with their reason, also if their host has reported the revision before', async () => {
  const reason = 'waits for a slot in the rollout of web';
  const late = {
    waiting: [
      { dest: '/a', name: 'a', revision: 40, reason: { code: 'RolloutWait' as const, message: reason } },
    ],
    pending: 1,
  };
  const hosts = { m1: {}, m2: late, m3: late };
  expect((await fleet(hosts, 'fleet', 'status')).stdout).toContain(
    `pending    m2  1 of 4 files not up to date, rev 57\n    /a, rev 40: ${reason}\n`,
  );
  expect((await fleet(hosts, 'fleet', 'why')).stdout).toContain(`/a is pending on m2, m3\n    ${reason}\n`);
});

test('put --check masks a value that a sensitive file of another host reads', async () => {
  const { stdout } = await fleet({ m1: { sensitive: ['/db'] } }, 'put', '--check', '/db/password', 'hunter2');
  expect(stdout).toMatch(/^. \/db\/password {2}\(sensitive\)\n/);
});

test.each([['status', 'fleet', 'status']])('fleet %s fits on 80 columns', async (_name, ...args) => {
  const { stdout } = await fleet(
    { 'web-17.frontend.eu-west-1.example.com!': { revision: 3, problemCount: 2 } },
    ...args,
  );
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
  expect(stdout).toContain('not running, or cut off');
});

test('a host that keeps its file because a rollout was halted has not failed, and comes after the one that has', async () => {
  const reason = 'the rollout was halted at m2; `confetctl rollout resume web` continues it';
  const hosts = {
    m1: { files: [reportedFile('/a', 'blocked', 'RolloutHalted', reason)], problemCount: 1 },
    m2: { files: [reportedFile('/a', 'failed', 'CheckFailed', 'bad')], problemCount: 1 },
  } as const;
  expect((await fleet(hosts, 'fleet', 'why')).stdout).toMatch(/^\/a failed on m2\n.*\/a is blocked on m1\n/s);
});

test('fleet why prints the commands to run on the host of a file, with names quoted for a shell', async () => {
  const file = reportedFile('/a b;$(touch marker)', 'failed', 'CheckFailed', 'bad');
  const { stdout } = await fleet({ m1: { files: [file], problemCount: 1 }, '--m 2!': {} }, 'fleet', 'why');
  expect(stdout).toContain(
    "  run on m1:\n    confetctl render why '/a b;$(touch marker)'\n    confetctl render retry '/a b;$(touch marker)'\n",
  );
  expect(stdout).toContain("`confetctl fleet forget -- '--m 2'`");
});

const withFile = (state: 'failed' | 'blocked' | 'paused') => ({
  files: [reportedFile(`${process.cwd()}/lb.cfg`, state, 'Unspecified', 'because', { name: 'haproxy' })],
  problemCount: 1,
});

test.each([
  ['failed', { m2: withFile('failed') }, 1],
  ['failed', { m2: { errors: ['bad'] } }, 1],
  ['blocked', { m2: withFile('blocked') }, 1],
  ['paused', { m2: withFile('paused') }, 0],
  ['pending', { m2: { revision: OLD } }, 0],
  ['offline', { 'm2!': withFile('failed') }, 0],
  ['up_to_date', { m2: {} }, 0],
])('fleet status: the exit code if a host is %s', async (state, hosts, exitCode) => {
  const run = await fleet({ m1: {}, ...hosts }, 'fleet', 'status', '-w', 'json');
  expect(run.exitCode).toBe(exitCode);
  expect(JSON.parse(run.stdout)).toMatchObject({ hosts: [{ state: 'up_to_date' }, { state }] });
});

test('fleet why takes a path, a relative path or the name of a resource', async () => {
  const why = async (name: string) => (await fleet({ m1: withFile('failed') }, 'fleet', 'why', name)).stdout;
  for (const name of [`${process.cwd()}/lb.cfg`, 'lb.cfg', 'haproxy'])
    expect(await why(name)).toContain('/lb.cfg failed on m1\n');
  expect(await why('nginx')).toBe('nginx: no host reports a problem with it\n');
});

test.each(['status'])('fleet %s shows the warnings of files, which are no failure', async (verb) => {
  const warnings = [{ dest: '/a', reason: { code: 'Unverified', message: 'no proof' } }] as const;
  expect(await fleet({ m1: { warnings } }, 'fleet', verb)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('\n    warning: /a: no proof\n'),
  });
});
