import type { ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  DeleteRangeResponse,
  KVService,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import {
  Exit_Type,
  type RenderedFile,
  RenderHostResponse,
  RenderService,
  type RenderStatusRequest,
  RenderStatusResponse,
  type RenderWaitRequest,
  RenderWaitResponse,
  Status_State,
} from '../../../../../src/proto/generated/render.ts';
import { confetctl } from '../../../../support/confetctl.ts';
import { failed, UNVERIFIED, upToDate } from '../../../../support/file-status.ts';
import { freezeDate } from '../../../../support/frozen-date.ts';
import { judgeChange } from '../../../../support/judged-wait.ts';
import { type FakeServer, serve } from '../../../client/servers.ts';

const NOW = freezeDate();

describe('a daemon that renders', () => {
  let server: FakeServer;
  let response: RenderWaitResponse;
  let judge = judgeChange;
  let lastRequest: RenderWaitRequest | undefined;
  const run = (...argv: string[]) => confetctl([...argv, '--endpoints', server.endpoint]);

  beforeAll(async () => {
    server = await serve([
      [
        KVService,
        {
          put: (_call: unknown, callback: sendUnaryData<PutResponse>) =>
            callback(null, PutResponse.fromPartial({ header: { revision: 7 } })),
          range: (_call: unknown, callback: sendUnaryData<RangeResponse>) =>
            callback(null, RangeResponse.fromPartial({})),
          deleteRange: (_call: unknown, callback: sendUnaryData<DeleteRangeResponse>) =>
            callback(null, DeleteRangeResponse.fromPartial({ header: { revision: 8 }, deleted: 1 })),
          txn: (_call: unknown, callback: sendUnaryData<TxnResponse>) =>
            callback(null, TxnResponse.fromPartial({ header: { revision: 9 }, succeeded: true })),
          compact: () => {},
        },
      ],
      [
        RenderService,
        {
          host: (_call: unknown, callback: sendUnaryData<RenderHostResponse>) =>
            callback(null, RenderHostResponse.fromPartial({ isOnly: true })),
          wait: (
            call: ServerUnaryCall<RenderWaitRequest, RenderWaitResponse>,
            callback: sendUnaryData<RenderWaitResponse>,
          ) => {
            lastRequest = call.request;
            callback(null, judge(response));
          },
          status: (
            _call: ServerUnaryCall<RenderStatusRequest, RenderStatusResponse>,
            callback: sendUnaryData<RenderStatusResponse>,
          ) =>
            callback(
              null,
              RenderStatusResponse.fromPartial({
                source: 'embedded',
                sourceRevision: 12,
                configErrors: ['conf.d/bad.toml:3: unknown key "dset"'],
                resources: [
                  {
                    name: 'nginx',
                    dest: 'out/nginx.conf',
                    status: upToDate({ appliedRevision: 12 }),
                    wantedRevision: 12,
                    check: { at: NOW - 12_000, ok: true, outcome: 'exit 0', durationMs: 4.5 },
                  },
                  {
                    name: 'haproxy',
                    dest: 'out/haproxy.cfg',
                    status: failed(
                      { message: 'line one\nline two', exit: { type: Exit_Type.EXITED, code: 1 } },
                      { appliedRevision: 9, retryAt: NOW + 4_000 },
                    ),
                    wantedRevision: 12,
                  },
                ],
              }),
            ),
        },
      ],
    ]);
  });

  afterAll(() => server?.stop());

  test('del and txn wait as put does', async () => {
    response = RenderWaitResponse.fromPartial({ files: [{ dest: 'a', revision: 8, latencyMs: 1 }] });
    expect(await run('del', '--wait', '/a')).toMatchObject({ exitCode: 0, stdout: '1\na  rev 8  1.0 ms\n' });
    expect([lastRequest?.revision, String(lastRequest?.keys)]).toEqual([8, '/a']);
    await run('del', '--wait', '--prefix', '/a/');
    expect(lastRequest?.keys).toEqual([]);
    const txn = ['txn', '--wait', '--endpoints', server.endpoint];
    expect(await confetctl(txn, '\nput a 1\n\n\n')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('a  rev 8'),
    });
    expect(lastRequest?.revision).toBe(9);
  });

  test('a removed file is printed as such', async () => {
    const file = { revision: 8, latencyMs: 1, activation: 'reloaded' };
    const files = [
      { ...file, dest: 'a', removed: true },
      { ...file, dest: 'b' },
    ];
    response = RenderWaitResponse.fromPartial({ files });
    const { stdout } = await run('del', '--wait', '/a');
    expect(stdout).toBe('1\na  rev 8  1.0 ms  removed\nb  rev 8  1.0 ms  reloaded\n');
    const { wait } = JSON.parse((await run('del', '--wait', '/a', '-w', 'json')).stdout);
    expect(wait.hosts[0].files.map(({ removed }: RenderedFile) => removed)).toEqual([true, undefined]);
  });

  test('put --wait prints OK and a line for each file that changed', async () => {
    response = RenderWaitResponse.fromPartial({
      files: [
        { dest: 'out/nginx.conf', revision: 7, latencyMs: 1.7 },
        { dest: 'out/haproxy.cfg', revision: 7, latencyMs: 2.04 },
      ],
      latencyMs: 3,
    });
    expect(await run('put', '--wait', '/services/web/a', '127.0.0.1:8001')).toEqual({
      exitCode: 0,
      stdout: 'OK\nout/nginx.conf   rev 7  1.7 ms\nout/haproxy.cfg  rev 7  2.0 ms\n',
      stderr: '',
    });
    expect(lastRequest).toEqual({
      revision: 7,
      timeoutMs: 30_000,
      keys: [Buffer.from('/services/web/a')],
      since: 7,
      includesEarlier: false,
      skipsHooks: false,
      awaitsServers: false,
      reveal: true,
    });
    const { stdout: json } = await run('put', '--wait', '--timeout=2s', 'k', 'v', '-w', 'json');
    const { header, wait } = JSON.parse(json);
    expect([header.revision, wait.hosts[0].files[0]]).toEqual([
      7,
      { dest: 'out/nginx.conf', revision: 7, latency_ms: 1.7, activation: null },
    ]);
    expect(lastRequest?.timeoutMs).toBe(2_000);
  });

  test('put --wait reports that no file changed', async () => {
    response = RenderWaitResponse.fromPartial({ latencyMs: 0.4 });
    const { stdout, exitCode } = await run('put', '--wait', '/nobody', 'v');
    expect([stdout, exitCode]).toEqual(['OK\nno file changed: the contents are the same\n', 0]);
  });

  test('an error in another resource is only a warning', async () => {
    response = RenderWaitResponse.fromPartial({
      notices: [{ state: Status_State.FAILED, reason: { message: 'conf.d/b.toml:1:1: bad' } }],
    });
    expect(await run('put', '--wait', '/k', 'v')).toMatchObject({
      exitCode: 0,
      stderr: 'warning: conf.d/b.toml:1:1: bad\n',
    });
  });

  test('the failure of another file takes one line', async () => {
    response = RenderWaitResponse.fromPartial({
      notices: [
        {
          subject: '/b',
          state: Status_State.FAILED,
          reason: { summary: 'check failed', message: 'exit 1: a notice\nthe cause' },
        },
      ],
    });
    expect(await run('put', '--wait', '/k', 'v')).toMatchObject({
      stderr: 'warning: /b: check failed (confetctl why has the details)\n',
    });
  });

  test('a file whose service gives no proof is a success, with a warning', async () => {
    response = RenderWaitResponse.fromPartial({
      notices: [{ subject: '/a', reason: UNVERIFIED }],
      moreNotices: 2,
    });
    expect(await run('put', '--wait', '/k', 'v')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(
        `^warning: /a: ${UNVERIFIED.message}\nwarning: and 2 more: see confetctl status --endpoints=\\S+\n$`,
      ),
    });
  });

  test('files with the same problem are named if their previous versions have fared differently', async () => {
    const problem = { state: Status_State.FAILED, reason: { message: 'exit 1' } };
    response = RenderWaitResponse.fromPartial({
      problems: [
        { ...problem, subject: '/a', previousFile: 'serving' },
        { ...problem, subject: '/b', previousFile: 'missing' },
      ],
    });
    expect((await run('put', '--wait', 'k', 'v')).stderr).toContain(
      '/a, /b: exit 1\n    The previous file still serves: /a\n    There is no previous file: /b\n',
    );
  });

  test('a failed resource or a timeout exits with 1', async () => {
    response = RenderWaitResponse.fromPartial({
      problems: [
        { subject: 'nginx', state: Status_State.FAILED, reason: { message: 'check failed: exit 1' } },
      ],
    });
    expect(await run('put', '--wait', 'k', 'v')).toMatchObject({
      exitCode: 1,
      stdout: 'OK\n',
      stderr: expect.stringContaining('nginx: check failed: exit 1\n'),
    });
    response = RenderWaitResponse.fromPartial({ timedOut: true });
    expect(await run('put', '--wait', 'k', 'v')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('not rendered within 30s'),
    });
  });

  test.each([
    ['no verdict', undefined, 'has no verdict'],
    ['a failure without messages', { state: Status_State.FAILED, findings: [] }, 'there are errors'],
    ['an unknown finding', { state: Status_State.UP_TO_DATE, findings: ['newer'] }, 'there are errors'],
    ['an unknown state', { state: Status_State.UNSPECIFIED, findings: [] }, 'not rendered'],
  ])('an answer with %s fails', async (_name, verdict, message) => {
    response = RenderWaitResponse.fromPartial({});
    judge = (waited) => ({ ...waited, verdict });
    onTestFinished(() => {
      judge = judgeChange;
    });
    expect(await run('put', '--wait', 'k', 'v')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(message),
    });
  });

  test('status as text, as a table, as JSON, as fields', async () => {
    expect((await run('status', '--local')).stdout).toBe(
      [
        'config error: conf.d/bad.toml:3: unknown key "dset"',
        'FAILED     out/haproxy.cfg  rev 9, wanted 12; retry in 4 s',
        '    line one',
        '    line two',
        'up to date out/nginx.conf   rev 12',
        '',
      ].join('\n'),
    );
    const { stdout, exitCode } = await run('status', '--local', '-w', 'table');
    expect(exitCode).toBe(1);
    expect(stdout).toBe(
      [
        'source embedded at revision 12',
        '+----------+-----------------+------------+---------+--------+-----------------+-------------+--------------------+--------------+',
        '| RESOURCE |      DEST       |   STATE    | APPLIED | WANTED |   LAST CHECK    | LAST RELOAD |       REASON       |     NEXT     |',
        '+----------+-----------------+------------+---------+--------+-----------------+-------------+--------------------+--------------+',
        '| nginx    | out/nginx.conf  | up to date | 12      | 12     | exit 0, 12s ago | -           |                    |              |',
        '| haproxy  | out/haproxy.cfg | failed     | 9       | 12     | -               | -           | line one; line two | retry in 4 s |',
        '+----------+-----------------+------------+---------+--------+-----------------+-------------+--------------------+--------------+',
        'config error: conf.d/bad.toml:3: unknown key "dset"',
        '',
      ].join('\n'),
    );
    const json: unknown = JSON.parse((await run('status', '--local', '-w', 'json')).stdout);
    expect(json).toMatchObject({
      source_revision: 12,
      resources: [
        { name: 'nginx', state: 'up_to_date', reason: null, check: { ok: true }, reload: null },
        {
          state: 'failed',
          reason: { code: 'CheckFailed', exit: { type: 'exited', code: 1 } },
          retry_at: expect.any(String),
        },
      ],
    });
    expect((await run('status', '--local', '-w', 'fields')).stdout).toContain(
      '"Reason" : "CheckFailed"\n"Message" : "line one\\nline two"\n',
    );
    expect((await run('status', '--local', '-w', 'protobuf')).exitCode).toBe(4);
  });
});
