import type { ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  DeleteRangeResponse,
  KVService,
  PutResponse,
  TxnResponse,
} from '../../../../src/proto/generated/etcd_rpc.js';
import {
  RenderService,
  type RenderStatusRequest,
  RenderStatusResponse,
  type RenderWaitRequest,
  RenderWaitResponse,
} from '../../../../src/proto/generated/render.js';
import { confetctl } from '../../../support/confetctl.js';
import { type FakeServer, serve } from '../../client/servers.js';

describe('without a server', () => {
  test('help: everything, a group, a command', async () => {
    const all = await confetctl(['--help']);
    expect(all).toMatchObject({ exitCode: 0, stderr: '' });
    expect(all.stdout).toMatch(/lease grant .*\n/);
    expect((await confetctl(['lease'])).stdout).toMatch(/Usage: confetctl \[flags\] lease <command>/);
    const put = await confetctl(['put', '--help']);
    expect(put.stdout).toContain('--wait-timeout=30s');
    expect(await confetctl(['help', 'put'])).toEqual(put);
    expect((await confetctl(['help', 'lease', 'grant'])).stdout).toContain('confetctl lease grant');
  });

  test('a flag that is not known: usage and the reason on standard error', async () => {
    const run = await confetctl(['get', '--nonsense', 'k']);
    expect(run).toMatchObject({ exitCode: 1, stdout: '' });
    expect(run.stderr).toMatch(/Usage: confetctl get[\s\S]*Error: unknown flag: --nonsense\n$/);
  });

  test.each([
    [['ptu', 'k', 'v'], 'unknown command "ptu k" for "confetctl": did you mean put?'],
    [['member', 'lsit'], 'unknown command "member lsit" for "confetctl": did you mean member list?'],
    [['memer', 'list'], 'unknown command "memer list" for "confetctl": did you mean member list?'],
    [['member', 'frobnicate'], 'unknown command "member frobnicate" for "confetctl": see confetctl --help'],
    [['put', '--leese', '1'], 'unknown flag: --leese: did you mean --lease?'],
    [['completion', 'constructor'], 'completion needs the name of a shell: bash, zsh, fish'],
  ])('%j: %s', async (argv, sentence) => {
    const { exitCode, stderr } = await confetctl(argv);
    expect(stderr).toContain(`Error: ${sentence}\n`);
    expect(exitCode).toBe(1);
  });

  test.each([
    [['check', 'perf', '--load', 's'], '`check perf` or `check datascale`'],
    [['check', 'datascale'], '`check perf` or `check datascale`'],
    [['make-mirror', '--prefix', '/a', 'other:2379'], '`make-mirror`'],
    [['help', 'make-mirror'], '`make-mirror`'],
    [['--endpoints=127.0.0.1:1', 'put', 'k', 'v', '-w', 'protobuf'], '`-w protobuf`'],
  ])('%j refers to etcdctl', async (argv, feature) => {
    expect(await confetctl(argv)).toEqual({
      exitCode: 4,
      stdout: '',
      stderr: `Error: confetctl has no ${feature}: use stock etcdctl, which works with confetd\n`,
    });
  });

  test.each([
    [['user', 'add', 'web', '--interactive=false'], ''],
    [['user', 'add', 'web', '--interactive=false'], '\n'],
    [['user', 'add', 'web:'], ''],
    [['user', 'passwd', 'web', '--interactive=false'], ' '],
  ])('no user gets an empty password: %j, %j', async (argv, input) => {
    const run = await confetctl(['--endpoints', '127.0.0.1:1', ...argv], input);
    expect(run).toMatchObject({ exitCode: 128, stderr: 'Error: empty password\n' });
  });

  test('flags may stand before the command, too', async () => {
    expect((await confetctl(['-w', 'json', '--endpoints', 'h:1', 'version'])).stdout).toMatch(
      /^confetctl version: \d/,
    );
  });

  test('where nothing listens: exit 1, and the sentence names endpoint and reason', async () => {
    const run = await confetctl([
      '--endpoints=127.0.0.1:1',
      '--dial-timeout=10s',
      '--command-timeout=2s',
      'get',
      'k',
    ]);
    expect(run.exitCode).toBe(1);
    expect(run.stderr).toMatch(/^Error: can't connect: 127\.0\.0\.1:1: .*ECONNREFUSED.*\n$/);
  });

  test('CONFETCTL_ goes before ETCDCTL_, a flag before both; what is unknown warns', async () => {
    const env = {
      ETCDCTL_ENDPOINTS: '127.0.0.1:1',
      CONFETCTL_ENDPOINTS: '127.0.0.1:2',
      ETCDCTL_DIAL_TIMEOUT: '20ms',
    };
    expect((await confetctl(['get', 'k'], '', env)).stderr).toContain('127.0.0.1:2:');
    expect((await confetctl(['get', 'k', '--endpoints=127.0.0.1:3'], '', env)).stderr).toContain(
      '127.0.0.1:3:',
    );
    expect((await confetctl(['version'], '', { ETCDCTL_FOO: 'x', ETCDCTL_API: '3' })).stderr).toMatch(
      /^warning: ETCDCTL_FOO .*\n$/,
    );
  });
});

describe('a daemon that renders', () => {
  let server: FakeServer;
  let answer: RenderWaitResponse;
  let asked: RenderWaitRequest | undefined;
  const run = (...argv: string[]) => confetctl([...argv, '--endpoints', server.endpoint]);

  beforeAll(async () => {
    server = await serve([
      [
        KVService,
        {
          put: (_call: unknown, callback: sendUnaryData<PutResponse>) =>
            callback(null, PutResponse.fromPartial({ header: { revision: 7 } })),
          range: () => {},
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
          wait: (
            call: ServerUnaryCall<RenderWaitRequest, RenderWaitResponse>,
            callback: sendUnaryData<RenderWaitResponse>,
          ) => {
            asked = call.request;
            callback(null, answer);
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
                    state: 'in_sync',
                    appliedRevision: 12,
                    wantedRevision: 12,
                    check: { at: Date.now() - 12_000, ok: true, outcome: 'exit 0', durationMs: 4.5 },
                  },
                  {
                    name: 'haproxy',
                    dest: 'out/haproxy.cfg',
                    state: 'failed',
                    appliedRevision: 9,
                    wantedRevision: 12,
                    lastError: 'line one\nline two',
                    pending: 'retry in 4s',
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
    answer = RenderWaitResponse.fromPartial({ files: [{ dest: 'a', revision: 8, latencyMs: 1 }] });
    expect(await run('del', '--wait', '/a')).toMatchObject({ exitCode: 0, stdout: '1\na  rev 8  1.0 ms\n' });
    expect([asked?.revision, String(asked?.key)]).toEqual([8, '/a']);
    await run('del', '--wait', '--prefix', '/a');
    expect(asked?.key).toEqual(Buffer.alloc(0));
    const txn = ['txn', '--wait', '--endpoints', server.endpoint];
    expect(await confetctl(txn, '\nput a 1\n\n\n')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('a  rev 8'),
    });
    expect(asked?.revision).toBe(9);
  });

  test('put --wait prints OK and a line for each file that changed', async () => {
    answer = RenderWaitResponse.fromPartial({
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
    expect(asked).toEqual({
      revision: 7,
      timeoutMs: 30_000,
      key: Buffer.from('/services/web/a'),
      reveal: true,
    });
    expect((await run('put', '--wait', '--wait-timeout=2s', 'k', 'v', '-w', 'json')).stdout).toContain(
      '{"files":[{"dest":"out/nginx.conf","revision":7,"latency_ms":1.7}',
    );
    expect(asked?.timeoutMs).toBe(2_000);
  });

  test('it says plainly when no file changed', async () => {
    answer = RenderWaitResponse.fromPartial({ latencyMs: 0.4 });
    const { stdout, exitCode } = await run('put', '--wait', '/nobody', 'v');
    expect([stdout, exitCode]).toEqual([
      'OK\nno file changed: none depends on /nobody, or their contents are the same  0.4 ms\n',
      0,
    ]);
  });

  test('what is wrong elsewhere in the configuration is a warning', async () => {
    answer = RenderWaitResponse.fromPartial({ warnings: ['conf.d/b.toml:1:1: bad'] });
    expect(await run('put', '--wait', 'k', 'v')).toMatchObject({
      exitCode: 0,
      stderr: 'warning: conf.d/b.toml:1:1: bad\n',
    });
  });

  test('a resource that failed, or time that ran out, is exit 1', async () => {
    answer = RenderWaitResponse.fromPartial({ errors: ['nginx: check failed: exit 1'] });
    const failed = await run('put', '--wait', 'k', 'v');
    expect(failed).toMatchObject({
      exitCode: 1,
      stdout: 'OK\n',
      stderr: expect.stringContaining('nginx: check failed: exit 1\n'),
    });
    answer = RenderWaitResponse.fromPartial({ timedOut: true });
    expect(await run('put', '--wait', 'k', 'v')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('not rendered within 30s'),
    });
  });

  test('render status as text, as a table, as JSON, as fields', async () => {
    expect((await run('render', 'status')).stdout).toBe(
      [
        'ok      out/nginx.conf   rev 12',
        'FAILED  out/haproxy.cfg  rev 9, wanted 12; retry in 4 s',
        '    line one',
        '    line two',
        'config error: conf.d/bad.toml:3: unknown key "dset"',
        '',
      ].join('\n'),
    );
    const { stdout, exitCode } = await run('render', 'status', '-w', 'table');
    expect(exitCode).toBe(0);
    expect(stdout).toBe(
      [
        'source embedded at revision 12',
        '+----------+-----------------+---------+---------+--------+-----------------+-------------+--------------------+-------------+',
        '| RESOURCE |      DEST       |  STATE  | APPLIED | WANTED |   LAST CHECK    | LAST RELOAD |     LAST ERROR     |   PENDING   |',
        '+----------+-----------------+---------+---------+--------+-----------------+-------------+--------------------+-------------+',
        '| nginx    | out/nginx.conf  | in_sync | 12      | 12     | exit 0, 12s ago | -           |                    |             |',
        '| haproxy  | out/haproxy.cfg | failed  | 9       | 12     | -               | -           | line one; line two | retry in 4s |',
        '+----------+-----------------+---------+---------+--------+-----------------+-------------+--------------------+-------------+',
        'config error: conf.d/bad.toml:3: unknown key "dset"',
        '',
      ].join('\n'),
    );
    const json: unknown = JSON.parse((await run('render', 'status', '-w', 'json')).stdout);
    expect(json).toMatchObject({
      source_revision: 12,
      resources: [{ name: 'nginx', check: { ok: true }, reload: null }, { pending: 'retry in 4s' }],
    });
    expect((await run('render', 'status', '-w', 'fields')).stdout).toContain(
      '"LastError" : "line one\\nline two"\n',
    );
    expect((await run('render', 'status', '-w', 'protobuf')).exitCode).toBe(4);
  });
});
