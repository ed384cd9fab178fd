import { type sendUnaryData, status } from '@grpc/grpc-js';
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
  const halted = { revision: OLD, state: 'halted', reason: 'exit 1', failed: 'm1', slotHolders: [] };
  if (args[0] === 'rollout')
    keys.push({ key: '/_confetd/rollouts/web', value: JSON.stringify(halted), delay: 0 });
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

test('fleet wait: a problem of many lines, with control characters, takes one line', async () => {
  const errors = ['/etc/confetd/conf.d/a.toml:1:1: \u001b[2Jbad\n1 | bad'];
  const { stdout, exitCode } = await fleet({ m1: {}, m2: { errors } }, 'fleet', 'wait');
  expect(exitCode).toBe(1);
  expect(Buffer.from(stdout, 'latin1').toString()).toBe(
    'm1  up to date\nm2  failed: /etc/confetd/conf.d/a.toml:1:1: \ufffd[2Jbad\n',
  );
});

test('fleet wait: if hosts are still working, the error refers to rollout status', async () => {
  const { stderr } = await fleet({ m1: {}, m2: { revision: 3 } }, 'fleet', 'wait', '--timeout', '0s');
  expect(stderr).toContain('see `confetctl rollout status`');
});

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
  expect(await fleet(hosts, 'fleet', 'wait', '--timeout', '0s')).toMatchObject({
    exitCode: 1,
    stdout: `m1  up to date\nm2  pending: /a: ${reason}\nm3  pending: /a: ${reason}\n`,
  });
});

test('put --wait --fleet waits for the first report of a host that has just been started', async () => {
  expect(await fleet({ 'restarted!': {} }, 'put', '--wait', '--fleet', '/web', '1')).toMatchObject({
    exitCode: 0,
    stdout: 'OK\nrestarted  up to date\n',
  });
});

test('put --wait --fleet does not take a new cluster, whose hosts have yet to report, for a single host', async () => {
  const hosts = { 'm1+': {}, 'm2++': { errors: ['bad'], revision: 3 } };
  expect(await fleet(hosts, 'put', '--wait', '--fleet', '--wait-timeout=1s', '/web', '1')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/m1 +up to date\nm2 .*bad/),
  });
});

test('put --wait --fleet -w json prints one document', async () => {
  const { stdout } = await fleet({ m1: {} }, 'put', '--wait', '--fleet', '-w', 'json', '/web', '1');
  expect(JSON.parse(stdout)).toEqual({
    header: { revision: REVISION },
    wait: { hosts: [{ name: 'm1', state: 'up_to_date', message: 'up to date' }] },
  });
});

test('put --check masks a value that a sensitive file of another host reads', async () => {
  const { stdout } = await fleet({ m1: { sensitive: ['/db'] } }, 'put', '--check', '/db/password', 'hunter2');
  expect(stdout).toMatch(/^. \/db\/password {2}\(sensitive\)\n/);
});

test('put --wait --fleet: a file that failed earlier does not fail the change of another key', async () => {
  const failed = reportedFile('/old.conf', 'failed', 'CheckFailed', 'bad', {
    revision: 40,
    subtrees: ['/old'],
  });
  const m1 = { subtrees: ['/old', '/web'], files: [failed], problemCount: 1 };
  expect(await fleet({ m1 }, 'put', '--wait', '--fleet', '/web', '1')).toMatchObject({
    exitCode: 0,
    stdout: 'OK\nm1  up to date\n',
  });
  expect(await fleet({ m1 }, 'fleet', 'wait')).toMatchObject({
    exitCode: 1,
    stdout: 'm1  failed: /old.conf\n',
  });
});

test.each([
  ['status', 'fleet', 'status'],
  ['wait', 'fleet', 'wait', '--timeout', '0s'],
])('fleet %s fits on 80 columns', async (_name, ...args) => {
  const { stdout } = await fleet(
    { 'web-17.frontend.eu-west-1.example.com!': { revision: 3, problemCount: 2 } },
    ...args,
  );
  expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
  expect(stdout).toContain('not running, or cut off');
});

test('put --wait --fleet: a user who may not see other hosts gets an error that names the permission', async () => {
  const server = await serve([
    [
      KVService,
      {
        put: (_call: unknown, done: sendUnaryData<PutResponse>) =>
          done(null, PutResponse.fromPartial({ header: { revision: REVISION } })),
        range: (_call: unknown, done: sendUnaryData<RangeResponse>) =>
          done({ code: status.PERMISSION_DENIED, details: 'etcdserver: permission denied' }),
      },
    ],
  ]);
  const { stdout, stderr, exitCode } = await confetctl([
    'put',
    '--wait',
    '--fleet',
    '/web/a',
    '1',
    '--endpoints',
    server.endpoint,
  ]);
  server.stop();
  expect(exitCode).toBe(1);
  expect(stdout).toBe('OK\n');
  expect(stderr).toContain('this user may not see what other hosts have applied');
});

test('a host that keeps its file because a rollout was halted has not failed, and comes after the one that has', async () => {
  const reason = 'the rollout was halted at m2; `confetctl rollout resume web` continues it';
  const hosts = {
    m1: { files: [reportedFile('/a', 'blocked', 'RolloutHalted', reason)], problemCount: 1 },
    m2: { files: [reportedFile('/a', 'failed', 'CheckFailed', 'bad')], problemCount: 1 },
  } as const;
  expect((await fleet(hosts, 'fleet', 'wait')).stdout).toBe('m1  blocked: /a\nm2  failed: /a\n');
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

test('fleet wait: a host that can’t get the change says why', async () => {
  const m2 = { revision: 0, errors: ['permission denied'] };
  const { stdout, stderr } = await fleet({ m1: {}, m2 }, 'fleet', 'wait', '--timeout', '0s');
  expect(stdout).toBe('m1  up to date\nm2  pending at revision 0: permission denied\n');
  expect(stderr).toContain('see `confetctl fleet why`');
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

test.each(['status', 'wait'])('fleet %s shows the warnings of files, which are no failure', async (verb) => {
  const warnings = [{ dest: '/a', reason: { code: 'Unverified', message: 'no proof' } }] as const;
  expect(await fleet({ m1: { warnings } }, 'fleet', verb)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('\n    warning: /a: no proof\n'),
  });
});

test('rollout status says HALTED only as long as that affects a host', async () => {
  const status = async (hosts: Parameters<typeof fleet>[0]) =>
    (await fleet(hosts, 'rollout', 'status')).stdout;
  const blocked = reportedFile('/a', 'blocked', 'RolloutHalted', 'halted');
  const files = [{ ...blocked, reason: { ...blocked.reason, rollout: 'web' } }];
  const unverified = { dest: '/a', reason: { code: 'Unverified', message: '' } } as const;
  for (const hosts of [
    { m1: {}, m2: { files, problemCount: 1 } },
    { m1: {}, m2: { problemCount: 21 } },
    { m1: { files: [{ ...blocked, state: 'failed' as const }], problemCount: 1 }, m2: {} },
    { m1: { warnings: [unverified] }, m2: {} },
    { m1: { revision: OLD - 1 }, m2: {} },
  ])
    expect(await status(hosts)).toMatch(/HALTED\n +m1: exit 1/);
  expect(await status({ m1: {}, m2: {} })).toMatch(
    /^web +rev 50 +was halted, but no longer affects any host\n$/,
  );
});

const WAITING = {
  dest: '/slow',
  name: 'slow',
  revision: OLD,
  reason: { code: 'RateLimited', message: 'later' },
} as const;
const HELD_BACK = { revision: OLD, received: REVISION, subtrees: ['/web', '/db'], pending: 1 };

test.each<[string, Partial<HostReport>, number, number]>([
  ['an unrelated file is pending', { ...HELD_BACK, waiting: [{ ...WAITING, subtrees: ['/db'] }] }, 0, 0],
  ['its file is pending', { ...HELD_BACK, waiting: [{ ...WAITING, subtrees: ['/web'] }] }, 1, 1],
  [
    'its file waits for a reload',
    { pending: 1, waiting: [{ ...WAITING, revision: REVISION, reloadDue: true }] },
    1,
    1,
  ],
  ['an unrelated template is broken', { errors: ['broken'], errorSubtrees: ['/db'] }, 0, 0],
  ['its template is broken', { errors: ['broken'], errorSubtrees: ['/web'] }, 1, 1],
  ['its file may be among the unlisted problems', { problemCount: 1, omittedSubtrees: ['/web'] }, 1, 1],
  ['its value is skipped', { skipped: ['/web/a'] }, 1, 1],
  ['its directory is skipped', { skipped: ['/web/'] }, 1, 1],
  ['another value is skipped', { skipped: ['/web/ab'] }, 0, 0],
  ['its service is stopped', { caveats: [{ caveat: 'unconfirmed', subtrees: ['/web'] }] }, 0, 1],
  ['an unrelated service is stopped', { caveats: [{ caveat: 'unconfirmed', subtrees: ['/db'] }] }, 0, 0],
  [
    'its service has a new warning',
    { caveats: [{ caveat: 'warned', subtrees: ['/web'], since: REVISION }] },
    0,
    1,
  ],
  [
    'its service has an old warning',
    { caveats: [{ caveat: 'warned', subtrees: ['/web'], since: OLD }] },
    0,
    0,
  ],
  ['no file reads the key', { subtrees: ['/db'] }, 0, 1],
])('put --wait --fleet, if %s', async (_name, report, byDefault, ifStrict) => {
  const put = async (...flags: string[]) =>
    (await fleet({ m1: report }, 'put', '--wait', '--fleet', '--timeout=1ms', '/web/a', '1', ...flags))
      .exitCode;
  expect([await put(), await put('--strict')]).toEqual([byDefault, ifStrict]);
});
