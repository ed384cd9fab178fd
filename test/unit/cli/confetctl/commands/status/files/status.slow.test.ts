import type { sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  Problem,
  Reason,
  RenderService,
  RenderStatusResponse,
  ResourceStatus,
  type Status,
} from '../../../../../../../src/proto/generated/render.ts';
import { listProblems } from '../../../../../../../src/render/index.ts';
import { confetctl } from '../../../../../../support/confetctl.ts';
import {
  blocked,
  failed,
  paused,
  pending,
  UNVERIFIED,
  upToDate,
} from '../../../../../../support/file-status.ts';
import { freezeDate } from '../../../../../../support/frozen-date.ts';
import { NO_RENDERER, UNKNOWN_DEST } from '../../../../../../support/messages.ts';
import { type FakeServer, serve, UNREACHABLE } from '../../../../../client/servers.ts';

const NOW = freezeDate();

/** A daemon with a source that was seen 90 s ago, and has been in its state for 30 s. */
async function daemon(source: Partial<RenderStatusResponse>): Promise<FakeServer> {
  const status = RenderStatusResponse.fromPartial({
    source: 'etcdv3',
    sourceRevision: 57,
    sourceRevisionAt: NOW - 90_000,
    sourceSince: NOW - 30_000,
    sourceWhere: 'h1:2379',
    ...source,
  });
  const problems = source.problems ?? listProblems(status);
  return await serve([
    [
      RenderService,
      {
        status: (_call: unknown, callback: sendUnaryData<RenderStatusResponse>) =>
          callback(null, { ...status, problems }),
        wait: () => {},
      },
    ],
  ]);
}

/** Returns the output of `status` for a source. */
async function printed(source: Partial<RenderStatusResponse>, ...args: readonly string[]): Promise<string> {
  const server = await daemon(source);
  try {
    const { stdout, stderr } = await confetctl([
      'status',
      '--local',
      ...args,
      '--endpoints',
      server.endpoint,
    ]);
    expect(stderr).toBe('');
    return stdout;
  } finally {
    server.stop();
  }
}

const cutOff = { sourceState: 'lost', sourceError: 'cut off\nfrom the leader' };

test('shows the source, the age of its revision, and since when it is lost', async () => {
  expect(await printed({ sourceState: 'connected' }, '-w', 'table')).toMatch(
    /^source etcdv3 at revision 57, seen 1m3\ds ago: connected to h1:2379\n/,
  );
  expect(await printed(cutOff, '-w', 'table')).toMatch(
    /^source etcdv3 at revision 57, seen 1m3\ds ago: lost since \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ \(3\ds\): cut off; from the leader\n/,
  );
  expect(
    await printed({ sourceState: 'connecting', sourceRevision: 0, sourceRevisionAt: 0 }, '-w', 'table'),
  ).toMatch(/^source etcdv3 at revision 0: connecting since \S+ \(3\ds\)\n/);
});

test('shows an idle source if no resource needs a key', async () => {
  expect(await printed({ sourceState: 'idle' })).toMatch(/^source etcdv3: no keys are needed\n/);
});

test('shows the source as JSON and as fields', async () => {
  const time = expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
  expect(JSON.parse(await printed(cutOff, '-w', 'json'))).toMatchObject({
    source: 'etcdv3',
    source_revision: 57,
    source_seen: time,
    source_state: 'lost',
    source_since: time,
    source_where: 'h1:2379',
    source_error: 'cut off\nfrom the leader',
  });
  expect(JSON.parse(await printed({ sourceRevisionAt: 0 }, '-w', 'json'))).toMatchObject({
    source_seen: null,
  });
  const fields = await printed(cutOff, '-w', 'fields');
  expect(fields).toContain('"SourceState" : "lost"\n');
  expect(fields).toMatch(/"SourceSince" : "\d{4}-.*Z"\n/);
  expect(fields).toContain('"SourceWhere" : "h1:2379"\n');
});

test('shows only the files that are named, by path or resource, and says which there are', async () => {
  const resources = ['/etc/a', '/etc/b', '/etc/c'].map((dest) =>
    ResourceStatus.fromPartial({ dest, name: dest.slice(-1), status: upToDate({ appliedRevision: 3 }) }),
  );
  const source = { source: 'embedded', resources };
  expect(await printed(source, '/etc/a', 'c')).toBe('up to date /etc/a  rev 3\nup to date /etc/c  rev 3\n');
  const server = await daemon(source);
  const run = await confetctl(['status', '--local', '/etc/x', '--endpoints', server.endpoint]);
  server.stop();
  expect(run).toMatchObject({
    exitCode: 1,
    stderr: `Error: ${UNKNOWN_DEST} /etc/x; there are: /etc/a, /etc/b, /etc/c\n`,
  });
});

test("shows every host in --endpoints, and fails if one doesn't respond", async () => {
  const servers = [await daemon({ sourceRevision: 3 }), await daemon({ sourceRevision: 4 }), await serve([])];
  const [a = '', b = '', etcd = ''] = servers.map(({ endpoint }) => endpoint);
  const status = (...args: readonly string[]) =>
    confetctl(['status', '--local', '--endpoints', [a, UNREACHABLE, b, etcd].join(), ...args]);
  try {
    const { exitCode, stdout } = await status();
    expect(stdout).toMatch(
      new RegExp(
        `^${a}\nsource etcdv3 at revision 3,.*\n\n${UNREACHABLE}\n.*ECONNREFUSED.*\n\n${b}\nsource etcdv3 at revision 4,.*\n\n${etcd}\n${NO_RENDERER}: .*\n$`,
        's',
      ),
    );
    expect(exitCode).toBe(1);
    expect(JSON.parse((await status('-w', 'json')).stdout)).toEqual([
      expect.objectContaining({ endpoint: a, source_revision: 3 }),
      { endpoint: UNREACHABLE, error: expect.stringContaining('ECONNREFUSED') },
      expect.objectContaining({ endpoint: b, source_revision: 4 }),
      { endpoint: etcd, error: expect.stringContaining('renders no files') },
    ]);
    expect((await confetctl(['status', '--local', '--endpoints', `${a},${b},${etcd}`])).exitCode).toBe(0);
  } finally {
    for (const server of servers) server.stop();
  }
});

const HALT = {
  code: 'RolloutHalted',
  severity: 'warning',
  isError: true,
  rollout: 'web',
  message: 'halted at a',
};

const withStatus = (status: Status, configError = '') => ({
  resources: [
    ResourceStatus.fromPartial({ dest: '/a', status }),
    ResourceStatus.fromPartial({ dest: '/b', status: upToDate() }),
  ],
  configErrors: configError === '' ? [] : [configError],
});

test.each([
  ['is up to date, with a warning', withStatus(upToDate({ warnings: [UNVERIFIED] })), [0, 0, 0]],
  ['is pending', withStatus(pending()), [0, 0, 0]],
  ['is paused', withStatus(paused()), [0, 0, 0]],
  ['is blocked', withStatus(blocked()), [1, 1, 0]],
  ['has failed', withStatus(failed()), [1, 1, 0]],
  ['is up to date beside an error in conf.d', withStatus(upToDate(), 'bad'), [1, 0, 0]],
  [
    'is up to date in a halted rollout',
    { ...withStatus(upToDate()), halts: [Reason.fromPartial(HALT)] },
    [1, 0, 0],
  ],
  ['has lost its source', { ...withStatus(upToDate()), ...cutOff }, [1, 1, 1]],
])('the exit code for all files, for /a and for /b, if /a %s', async (_name, response, exitCodes) => {
  const server = await daemon(response);
  const exitCode = async (endpoints: string, ...args: readonly string[]) =>
    (await confetctl(['status', '--local', ...args, '--endpoints', endpoints])).exitCode;
  try {
    for (const endpoints of [server.endpoint, `${server.endpoint},${server.endpoint}`])
      expect([
        await exitCode(endpoints),
        await exitCode(endpoints, '/a'),
        await exitCode(endpoints, '/b'),
      ]).toEqual(exitCodes);
  } finally {
    server.stop();
  }
});

test("has the daemon's list of problems in JSON", async () => {
  const reason = {
    code: 'NotRunning',
    severity: 'warning',
    message: 'stopped',
    steps: [{ text: 'Start it' }],
  };
  const problems = [Problem.fromPartial({ subject: '/etc/a', more: 2, reason })];
  expect(JSON.parse(await printed({ problems }, '-w', 'json')).daemon_problems).toEqual([
    { ...reason, is_error: false, subject: '/etc/a', more: 2, steps: [{ text: 'Start it', command: null }] },
  ]);
});

test('shows a halt once, whether or not it blocks a file', async () => {
  const halts = [Reason.fromPartial(HALT)];
  for (const status of [upToDate(), blocked(HALT)])
    for (const format of ['simple', 'table', 'fields'])
      expect(
        (await printed({ ...withStatus(status), halts }, '-w', format)).match(/halted at a/g),
      ).toHaveLength(1);
});
