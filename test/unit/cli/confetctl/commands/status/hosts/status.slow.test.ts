// `status`, `why` and `forget`, against a real member that has no history service.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { sendUnaryData, UntypedServiceImplementation } from '@grpc/grpc-js';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { blankRecord } from '../../../../../../../src/fleet/rollout/record.ts';
import { Mutex } from '../../../../../../../src/lib/index.ts';
import {
  ClusterViewResponse,
  ClusterViewService,
} from '../../../../../../../src/proto/generated/cluster_view.ts';
import {
  AlarmResponse,
  AlarmType,
  CompactionRequest,
  KVService,
  MaintenanceService,
  type RangeRequest,
  StatusResponse,
  type TxnRequest,
  TxnResponse,
} from '../../../../../../../src/proto/generated/etcd_rpc.ts';
import {
  RenderHostResponse,
  RenderService,
  RenderStatusResponse,
  RenderWhyResponse,
  Status_State,
} from '../../../../../../../src/proto/generated/render.ts';
import { putOp } from '../../../../../../../src/proto/index.ts';
import { problemOf } from '../../../../../../../src/server/problems/reasons.ts';
import { confetctl } from '../../../../../../support/confetctl.ts';
import { reportedFile } from '../../../../../../support/file-status.ts';
import { type FakeHost, fakeKeys } from '../../../../../../support/fleet-records.ts';
import { STORE_FULL } from '../../../../../../support/messages.ts';
import { serve } from '../../../../../client/servers.ts';
import { fleetStore } from '../../../../../fleet/support.ts';
import { put } from '../../../../../store/member/single-member.ts';

const LEASE = 7n;
const FILES = ['/a', '/b', '/c', '/d'];

/** By default, hosts have four files that read /web, and are at revision 5. With `own`, the server renders files too. */
async function fleet(
  hosts: readonly FakeHost[],
  own?: RenderStatusResponse,
  view?: () => ClusterViewResponse,
) {
  const { clock, member, api } = await fleetStore();
  const mutex = new Mutex();
  const run = <Result>(task: () => Promise<Result>) => mutex.run(() => clock.until(task()));
  const store = { isFull: false, dbSize: 0, bytesRead: 0, hangs: false };
  const set = (key: string, value: string, lease = 0n) =>
    run(async () => await member.put(put(key, value, lease)));
  await run(() => api.leaseGrant({ ID: LEASE, TTL: 3_600 }));
  for (let revision = 2; revision <= 5; revision++) await set('/web/key', '');
  await run(() => member.compact(CompactionRequest.fromPartial({ revision: 2 })));
  const puts = hosts
    .flatMap((host) => [...fakeKeys({ files: FILES, revision: 5, ...host })])
    .flatMap(([key, value]) =>
      value === undefined ? [] : putOp({ key: Buffer.from(key), value: Buffer.from(value), lease: LEASE }),
    );
  while (puts.length > 0)
    await run(() => api.txn({ compare: [], success: puts.splice(0, 128), failure: [] }));

  const handler =
    <Request, Response>(handle: (request: Request) => Promise<Response>) =>
    ({ request }: { readonly request: Request }, respond: sendUnaryData<Response>): void =>
      void run(() => handle(request)).then((response) => respond(null, response), respond);
  const unlessHanging =
    <Args extends unknown[]>(handle: (...args: Args) => void) =>
    (...args: Args): void => {
      if (!store.hangs) handle(...args);
    };
  const kv: UntypedServiceImplementation = {
    range: handler((request: RangeRequest) => api.range(request)),
    txn: unlessHanging(
      handler(async (request: TxnRequest) => {
        const response = await api.txn(request);
        store.bytesRead += TxnResponse.encode(response).finish().length;
        return response;
      }),
    ),
  };
  const maintenance: UntypedServiceImplementation = {
    alarm: handler(async () =>
      AlarmResponse.fromPartial({ alarms: store.isFull ? [{ alarm: AlarmType.Nospace }] : [] }),
    ),
    status: handler(async () => StatusResponse.fromPartial({ dbSize: store.dbSize, dbSizeQuota: 1_000_000 })),
  };
  const render: UntypedServiceImplementation =
    own === undefined
      ? {}
      : {
          host: handler(async () =>
            RenderHostResponse.fromPartial({ name: own.host, isOnly: hosts.length === 0 }),
          ),
          status: handler(async () => own),
          why: handler(async () => RenderWhyResponse.fromPartial({ status: own.resources[0], known: true })),
        };
  const server = await serve([
    [RenderService, render],
    [KVService, kv],
    [ClusterViewService, view === undefined ? {} : { get: handler(async () => view()) }],
    [MaintenanceService, maintenance],
  ]);
  onTestFinished(() => server.stop());
  const ctl = (...args: readonly string[]) => confetctl(['--endpoints', server.endpoint, ...args]);
  return { ctl, set, store, endpoint: server.endpoint };
}

const broken = (dest = '/a', message = 'bad') => [reportedFile(dest, 'failed', 'CheckFailed', message)];
const numbered = (length: number, fields: (index: number) => Partial<FakeHost>): readonly FakeHost[] =>
  Array.from({ length }, (_, index) => ({ name: `web${index + 1}`, ...fields(index + 1) }));

describe('status', () => {
  test("shows the halt in the hosts' reports once, and only while the rollout is halted", async () => {
    const reason = { code: 'RolloutHalted', message: 'by an operator', rollout: 'web', isError: true };
    const details = { problems: [{ dest: '', state: 'blocked', subject: 'web', reason }] } as const;
    const { ctl, set } = await fleet(numbered(2, () => ({ details })));
    expect((await ctl('status')).exitCode).toBe(0);
    await set('/_confetd/rollouts/web', JSON.stringify({ ...blankRecord(''), phase: { state: 'aborted' } }));
    const { exitCode, stdout } = await ctl('status');
    expect(stdout.match(/the rollout web is halted\n {4}by an operator/g)).toHaveLength(1);
    expect(exitCode).toBe(1);
  });

  test.each([
    ['failed', 1],
    ['paused', 0],
  ] as const)('says where to look if a host of the previous release is %s', async (state, exitCode) => {
    const details = { unlisted: undefined };
    const { ctl } = await fleet([{ name: 'old', details, summary: { state } }]);
    expect(await ctl('status')).toMatchObject({
      exitCode,
      stdout: expect.stringContaining('details not shown: see `confetctl status` on old'),
    });
    expect((await ctl('why', 'old')).stdout).toContain('run this command there');
  });

  test('has totals, then problems, then the other hosts, and shows which hosts differ', async () => {
    const warnings = [{ dest: '/a', reason: { code: 'Unverified', message: 'no proof' } }] as const;
    const { ctl } = await fleet([
      { name: 'm1', details: { warnings } },
      { name: 'm2', presence: 'stopped', problemFiles: broken(), summary: { version: '0.9.0' } },
      { name: 'm3', presence: 'offline' },
      { name: 'm4', problemFiles: broken(), summary: { digest: '000000000000' } },
    ]);
    expect(await ctl('status')).toEqual({
      exitCode: 1,
      stderr: '',
      stdout: `4 hosts: 1 failed, 1 offline, 1 stopped, 1 up to date

FAILED     m4  1 of 4 files not up to date, rev 5
OFFLINE    m3  not running, or cut off; last report: 4 files, rev 5
stopped    m2
up to date m1  4 files, rev 5

/a failed on m4
    bad

/a has a warning on m1
    no proof

version of confetd: 1.0.0
DIFFERENT: the hosts have 2 configurations
    3f2a9c1b7d40  m1, m3
    000000000000  m4
`,
    });
  });

  test('compares the version of a host without files and hooks, but not its configuration', async () => {
    const { ctl } = await fleet([
      { name: 'lb' },
      { name: 'member', files: [], summary: { digest: '000000000000', version: '0.9.0' } },
    ]);
    expect((await ctl('status')).stdout).toMatch(
      /DIFFERENT: the hosts have 2 versions.*\ndigest of the configuration: 3f2a9c1b7d40\n$/s,
    );
  });

  test('compares the configuration of a host that has only hooks', async () => {
    const { ctl } = await fleet([
      { name: 'lb' },
      { name: 'app', files: [], summary: { digest: '000000000000', hooks: 1 } },
    ]);
    expect((await ctl('status')).stdout).toContain('DIFFERENT: the hosts have 2 configurations');
  });

  test('fails for a list without a valid key, unless the arguments name something else', async () => {
    const warnings = [
      { dest: '/a', reason: { code: 'ListInvalid', isError: true, message: 'no key is valid' } },
      { dest: '/a', reason: { code: 'KeysSkipped', message: 'skipped' } },
    ];
    const { ctl } = await fleet([
      { name: 'm1' },
      { name: 'm2', details: { warnings }, summary: { state: 'failed' } },
    ]);
    expect((await ctl('status')).stdout).toContain('/a has a problem on m2\n    no key is valid\n');
    for (const [args, exitCode] of [
      [[], 1],
      [['/a'], 1],
      [['/b'], 0],
      [['m1'], 0],
    ] as const)
      expect((await ctl('status', ...args)).exitCode, args.join()).toBe(exitCode);
  });

  test('shows each report as it is, with its revision', async () => {
    const { ctl } = await fleet([
      { name: 'm1' },
      { name: 'm2', revision: 4 },
      { name: 'm3', problemFiles: [reportedFile('/a', 'pending', 'Applying', 'is being checked')] },
    ]);
    const { stdout, exitCode } = await ctl('status');
    expect(stdout).toMatch(/^pending +m3 .* rev 5\n +\/a.*: is being checked\n/m);
    expect(stdout).toContain('up to date m1  4 files, rev 5\nup to date m2  4 files, rev 4\n');
    expect(exitCode).toBe(0);
  });

  test.each<[string, Partial<FakeHost>, number]>([
    ['failed', { details: { errors: ['bad'] } }, 1],
    ['blocked', { problemFiles: [reportedFile('/a', 'blocked', 'Modified', '')] }, 1],
    ['paused', { problemFiles: [reportedFile('/a', 'paused', 'Paused', '')] }, 0],
    ['offline', { presence: 'offline', problemFiles: broken() }, 0],
    ['stopped', { presence: 'stopped', problemFiles: broken() }, 0],
  ])('has its exit code if a host is %s', async (state, host, exitCode) => {
    const { ctl } = await fleet([{ name: 'm1' }, { name: 'm2', ...host }]);
    const run = await ctl('status', '-w', 'json');
    expect(run.exitCode).toBe(exitCode);
    expect(JSON.parse(run.stdout)).toMatchObject({
      totals: { up_to_date: 1, [state]: 1 },
      hosts: [{ state: 'up_to_date', report: { version: '1.0.0', digest: '3f2a9c1b7d40' } }, { state }],
    });
  });

  test('fits on 80 columns, and prints no control characters', async () => {
    const { ctl } = await fleet([
      {
        name: 'web-17.frontend.eu-west-1.example.com',
        presence: 'offline',
        details: { errors: ['\u001b[2Jbad'] },
      },
    ]);
    const { stdout } = await ctl('status');
    expect(stdout.split('\n').filter((line) => line.length > 80 || line.includes('\u001b'))).toEqual([]);
  });

  test('reads little of 1,000 hosts with 2,000 files, and says which details it leaves out', async () => {
    const { ctl, store } = await fleet(
      numbered(1_000, (number) => ({
        summary: { files: 2_000 },
        problemFiles:
          number <= 100 ? broken() : number <= 400 ? broken('/b', `${number} ${'x '.repeat(400)}`) : [],
      })),
    );
    const { stdout } = await ctl('status');
    expect(store.bytesRead).toBeLessThan(400_000);
    expect(stdout).toMatch(/^1000 hosts: 400 failed, 600 up to date\n\nFAILED +web1, web2, web3 and 97 more/);
    expect(stdout).toContain('up to date web401, web402, web403 and 597 more  2000 files, rev 5\n');
    expect(stdout).toContain("and 278 more aren't shown");
    expect((await ctl('status', '--all')).stdout.match(/^(FAILED|up to date) /gm)).toHaveLength(1_000);
    expect((await ctl('why')).stdout).toContain(
      "the problems of web200, web201, web202 and 198 more aren't shown",
    );
    expect((await ctl('why', 'web400')).stdout).toMatch(/^\/b failed on web400\n +400 x/);
  });

  test('warns of records that make no sense, and never calls their hosts up to date', async () => {
    const { ctl, set } = await fleet([
      { name: 'a' },
      { name: 'b', revision: 1_000 },
      { name: 'c', problemFiles: broken() },
    ]);
    await set('/_confetd/alive/ghost', '1');
    await set('/_confetd/details/c', '{', LEASE);
    const { stdout, stderr } = await ctl('status');
    expect(stdout).toMatch(/^3 hosts: 1 failed, 1 pending, 1 up to date\n/);
    expect(stderr.match(/^warning: \S+ is ignored/gm)).toEqual(
      ['alive/ghost', 'hosts/b', 'details/c'].map((key) => `warning: /_confetd/${key} is ignored`),
    );
  });

  test('warns of a store that is nearly full, and fails if it is full', async () => {
    const { ctl, store } = await fleet([{ name: 'a' }]);
    store.dbSize = 900_000;
    expect(await ctl('status')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('nearly full, with 900 kB of 1.0 MB'),
    });
    store.isFull = true;
    expect(await ctl('status')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(`^error: ${STORE_FULL}`),
    });
  });
});

describe('members that are down', () => {
  const view = (problem: ReturnType<typeof problemOf>, ...connected: readonly boolean[]) =>
    ClusterViewResponse.fromPartial({
      name: 'm1',
      problems: [problem],
      members: connected.map((isConnected, index) => ({ name: `m${index + 1}`, isConnected })),
    });
  const down = problemOf('MemberDown', { detail: 'member m3 is down' }, 'm3');
  const noLeader = problemOf('NoLeader', { name: 'm1', lostMajority: 'no majority' });
  const busy = (): never => {
    throw new Error('busy');
  };

  test.each([
    [
      'MemberDown',
      vi.fn(() => view(down, true, true, false)).mockImplementationOnce(busy),
      /member m3 is down/,
    ],
    ['an error', busy, /busy/],
  ])('a failed request for the members ends in %s, not in success', async (_name, respond, text) => {
    const { ctl } = await fleet([{ name: 'm1' }], undefined, respond);
    const { exitCode, stdout, stderr } = await ctl('status');
    expect([exitCode, stdout + stderr]).toEqual([1, expect.stringMatching(text)]);
  });

  test("a member without files doesn't claim to show its host", async () => {
    const { ctl, store } = await fleet([], undefined, () => view(noLeader, true, false, false));
    store.hangs = true;
    const { stdout } = await ctl('status', '--command-timeout=500ms');
    expect(stdout).toMatch(/no majority.*reports can't be read\n/s);
  });
});

describe('why', () => {
  test("doesn't call a stopped host free of problems", async () => {
    const { ctl } = await fleet([
      { name: 'm1' },
      { name: 'm2', presence: 'stopped', problemFiles: broken() },
    ]);
    expect((await ctl('why', 'm2')).stdout).toBe('confetd is stopped on m2, so no file is updated there\n');
  });

  test('groups hosts, and shows a failure before the files that it blocks', async () => {
    const reason = { code: 'RolloutHalted', message: 'halted', rollout: 'web', host: 'm3' };
    const halted = [reportedFile('/a', 'blocked', '', '', { reason })];
    const { ctl } = await fleet([
      { name: 'm1', problemFiles: halted },
      { name: 'm2', problemFiles: halted },
      { name: 'm3', problemFiles: broken() },
      { name: 'm4' },
      { name: 'm5', presence: 'stopped', problemFiles: broken() },
    ]);
    expect((await ctl('why')).stdout).toBe(
      '/a failed on m3\n    bad\n    As a result, /a is blocked on m1, m2: halted\n',
    );
  });

  test('shows a step that rarely helps, which status leaves out', async () => {
    const steps = [{ text: 'Likely' }, { text: 'Unlikely', isDetail: true }];
    const reason = { code: 'CheckFailed', message: 'bad', steps };
    const { ctl } = await fleet([
      { name: 'm1', problemFiles: [reportedFile('/a', 'failed', '', '', { reason })] },
    ]);
    expect((await ctl('why')).stdout).toContain('    Likely.\n    Unlikely.\n');
    const { stdout } = await ctl('status');
    expect([stdout.includes('Likely'), stdout.includes('Unlikely')]).toEqual([true, false]);
  });

  test('prints the commands to run, with names quoted for a shell', async () => {
    const dest = '/a b;$(touch marker)';
    const steps = [{ text: 'Again', command: 'retry', operands: [dest] }] as const;
    const reason = { code: 'CheckFailed', message: 'bad', steps };
    const { ctl } = await fleet([
      { name: 'm1', problemFiles: [reportedFile(dest, 'failed', '', '', { reason })] },
      { name: '--m 2', presence: 'offline' },
    ]);
    const { stdout } = await ctl('why');
    expect(stdout).toContain(
      "    Again:\n      confetctl retry '/a b;$(touch marker)' --hosts m1 --endpoints=127.0.0.1:",
    );
    expect(stdout).toContain(" forget -- '--m 2'\n");
  });

  test('takes a path, a relative path or the name of a resource', async () => {
    const file = reportedFile(`${process.cwd()}/lb.cfg`, 'failed', 'Unspecified', 'because', {
      name: 'haproxy',
    });
    const { ctl } = await fleet([{ name: 'm1', problemFiles: [file] }]);
    for (const name of [file.dest, 'lb.cfg', 'haproxy'])
      expect((await ctl('why', name)).stdout).toContain('/lb.cfg failed on m1\n');
    expect((await ctl('why', '/a')).stdout).toBe('no host reports a problem with /a\n');
    expect(await ctl('why', 'nginx')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('nginx is neither a host'),
    });
  });
});

describe('asked at a host', () => {
  const own = (state: Status_State = Status_State.UP_TO_DATE) => {
    const reason = state === Status_State.FAILED ? { code: 'CheckFailed', message: 'bad' } : undefined;
    const resources = [{ name: 'a#1', dest: '/a', status: { state, reason, appliedRevision: 5 } }];
    return RenderStatusResponse.fromPartial({
      host: 'm1',
      source: 'embedded',
      filesKnown: true,
      servesKeys: true,
      changedRevision: 5,
      resources,
    });
  };

  test('its files come first, and a problem that other hosts share is explained once', async () => {
    const { ctl } = await fleet(
      [{ name: 'm1' }, { name: 'm2', problemFiles: broken() }],
      own(Status_State.FAILED),
    );
    expect((await ctl('status')).stdout).toMatch(/^host m1\nFAILED +\/a .*\n +bad\n\n2 hosts: 2 failed\n/);
    for (const command of ['status', 'why']) {
      const { stdout } = await ctl(command);
      expect(stdout.match(/bad/g)).toHaveLength(1);
      expect(stdout).toContain('\n/a failed on m2\n    for the same reason as above, on m1\n');
      expect((await ctl(command, '--local')).stdout).not.toContain('m2');
    }
  });

  test('arguments select files and hosts, also those that only others have', async () => {
    const { ctl } = await fleet([{ name: 'm1' }, { name: 'm2', problemFiles: broken('/b') }], own());
    for (const name of ['/a', '/c', 'm1', '--local'])
      expect(await ctl('status', name)).toMatchObject({
        exitCode: 0,
        stdout: expect.not.stringContaining('bad'),
      });
    for (const name of ['/b', 'm2']) {
      expect((await ctl('why', name)).stdout).toBe('host m1\n/b failed on m2\n    bad\n');
      for (const format of ['simple', 'table', 'fields', 'json'])
        expect(await ctl('status', name, '-w', format)).toMatchObject({
          exitCode: 1,
          stdout: expect.stringContaining('bad'),
        });
    }
    expect(await ctl('status', '/typo')).toMatchObject({ exitCode: 1, stdout: '' });
  });

  test("a file isn't called fine if it may be among the failures that a report leaves out", async () => {
    const details = { unlisted: { count: 1, state: 'failed' } } as const;
    const { ctl } = await fleet([{ name: 'm1' }, { name: 'm2', problemFiles: broken('/b'), details }], own());
    expect((await ctl('status', '/a')).exitCode).toBe(1);
    expect((await ctl('why', '/a')).stdout).toContain('not all failures of m2 are reported');
  });

  test('the JSON has the same fields for one host as for several, and a full store fails both', async () => {
    const fields = [];
    for (const hosts of [[], [{ name: 'm1' }, { name: 'm2' }]]) {
      const { ctl, store } = await fleet(hosts, own());
      store.isFull = true;
      const { stdout, exitCode } = await ctl('status', '-w', 'json');
      const json = JSON.parse(stdout);
      expect([exitCode, json.troubles[0].code, json.hosts[0].name]).toEqual([1, 'StoreFull', 'm1']);
      fields.push(Object.keys(json));
    }
    expect(fields[0]).toEqual(fields[1]);
  });

  test("an endpoint that hangs doesn't hide the hosts", async () => {
    const { endpoint } = await fleet([{ name: 'm1' }, { name: 'm2' }], own());
    const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const { port } = silent.address() as AddressInfo;
    const { stdout } = await confetctl(['status', `--endpoints=127.0.0.1:${port},${endpoint}`]);
    expect(stdout).toContain('2 hosts: 2 up to date');
  });

  test("the host is shown although the store doesn't answer", async () => {
    const { ctl, store } = await fleet([{ name: 'm1' }, { name: 'm2' }], own());
    store.hangs = true;
    expect((await ctl('status', '--local')).exitCode).toBe(0);
    for (const run of await Promise.all(['status', 'why'].map((name) => ctl(name, '--command-timeout=1h'))))
      expect(run).toMatchObject({
        exitCode: 1,
        stdout: expect.stringMatching(
          /^error: .*only this host is shown.*\nhost m1\nup to date \/a {2}rev 5\n$/s,
        ),
      });
  });
});

test('status and why name the file whose template differs between hosts', async () => {
  const { ctl } = await fleet([
    { name: 'm1', templates: { '/a': 'same', '/b': 'new' }, summary: { digest: 'other' } },
    ...['m2', 'm3'].map((name) => ({ name, templates: { '/a': 'same', '/b': 'old' } })),
  ]);
  const text = 'the template of /b differs between hosts\n    one version on m2, m3\n    another on m1\n';
  expect((await ctl('status')).stdout).toContain(text);
  expect((await ctl('why')).stdout).toBe(text);
  expect((await ctl('why', '/a')).stdout).not.toContain('differs');
});

test('forget removes several hosts and copied records, or nothing if one of them runs', async () => {
  const { ctl, set } = await fleet([
    { name: 'a' },
    { name: 'b', presence: 'offline', problemFiles: broken() },
    { name: 'c', presence: 'stopped' },
  ]);
  await set('/_confetd/alive/ghost', '1');
  for (const other of ['a', 'unknown'])
    expect(await ctl('forget', 'b', other)).toMatchObject({ exitCode: 1, stdout: '' });
  expect((await ctl('forget', 'b', 'c', 'ghost')).stdout).toBe('b removed\nc removed\nghost removed\n');
  expect((await ctl('get', '--prefix', '--keys-only', '/_confetd/')).stdout.match(/\S+/g)).toEqual(
    ['alive', 'hosts', 'resources'].map((kind) => `/_confetd/${kind}/a`),
  );
});

test('put --check masks a value that a sensitive file of another host reads', async () => {
  const { ctl } = await fleet([{ name: 'm1', sensitive: ['/db'] }]);
  expect((await ctl('put', '--check', '/db/password', 'hunter2')).stdout).toMatch(
    /^. \/db\/password {2}\(sensitive\)\n/,
  );
});
