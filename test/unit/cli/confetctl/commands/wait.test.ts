import { status as grpcStatus, type sendUnaryData } from '@grpc/grpc-js';
import { describe, expect, test } from 'vitest';
import {
  type DeepPartial,
  type RenderRefreshResponse,
  RenderService,
  RenderStatusResponse,
  type RenderWaitRequest,
  RenderWaitResponse,
  ResourceStatus,
} from '../../../../../src/proto/generated/render.ts';
import { confetctl } from '../../../../support/confetctl.ts';
import { failed, paused, pending, START_WOULD_FAIL, upToDate } from '../../../../support/file-status.ts';
import { judgeRevision } from '../../../../support/judged-wait.ts';
import { NOTHING_CHANGED, RENDERER_AT_REVISION } from '../../../../support/messages.ts';
import { serve } from '../../../client/servers.ts';

/** A file that is up to date at revision 7. */
const good = ResourceStatus.fromPartial({ dest: '/etc/a', status: upToDate({ appliedRevision: 7 }) });
const unchanged = { after: [good] };

interface Daemon {
  readonly response?: DeepPartial<RenderWaitResponse>;
  /** The files of its status. */
  readonly after?: readonly ResourceStatus[];
  /** The newest revision of the renderer, and of the store; undefined: the store can't be read. */
  readonly seen?: number;
  readonly newest?: number | undefined;
}

async function wait(daemon: Daemon, ...args: readonly string[]) {
  const { response = {}, after = [good], seen = 7 } = daemon;
  const newest = 'newest' in daemon ? daemon.newest : 7;
  const requests: RenderWaitRequest[] = [];
  const status = RenderStatusResponse.fromPartial({
    resources: [...after],
    sourceRevision: seen,
  });
  const server = await serve([
    [
      RenderService,
      {
        refresh: (_call: unknown, callback: sendUnaryData<RenderRefreshResponse>) => {
          if (newest === undefined) callback({ code: grpcStatus.FAILED_PRECONDITION, details: 'no keys' });
          else callback(null, { revision: newest, beganAt: 6 });
        },
        wait: (call: { request: RenderWaitRequest }, callback: sendUnaryData<RenderWaitResponse>) => {
          requests.push(call.request);
          callback(null, judgeRevision(RenderWaitResponse.fromPartial(response)));
        },
        status: (_call: unknown, callback: sendUnaryData<RenderStatusResponse>) => {
          callback(null, status);
        },
      },
    ],
  ]);
  try {
    const run = await confetctl(['wait', '--local', ...args, '--endpoints', server.endpoint]);
    return { ...run, requests };
  } finally {
    server.stop();
  }
}

describe('wait', () => {
  test('asks the daemon for the newest revision, and reports that no file changed', async () => {
    const run = await wait(unchanged);
    expect(run).toMatchObject({
      exitCode: 0,
      stdout: `${NOTHING_CHANGED} 7\n`,
      stderr: '',
      requests: [{ revision: 7, listsSince: 6 }],
    });
    expect(run.requests[0]?.timeoutMs).toBeLessThanOrEqual(60_000);
  });

  test('configuration errors fail the command', async () => {
    expect(
      await wait({
        response: {
          problems: [
            { subject: '', ...failed({ code: 'ConfigInvalid', message: 'conf.d/b.toml:1:1: bad' }) },
          ],
        },
      }),
    ).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(
        /^conf.d\/b.toml:1:1: bad\nError: there are errors: see confetctl status /,
      ),
    });
  });

  test('the error of a template is shown once, as the reason of its file', async () => {
    const status = failed({ code: 'TemplateFailed', message: 'in other words' });
    const { stderr } = await wait({ response: { problems: [{ subject: '/etc/a', ...status }] } });
    expect(stderr).toMatch(/^\/etc\/a: in other words\nError: /);
  });

  test('an explicit revision is waited for only once the inputs have been read', async () => {
    expect(await wait({ ...unchanged, newest: undefined }, '5')).toMatchObject({ exitCode: 1, requests: [] });
    const run = await wait({ ...unchanged, newest: 9 }, '5', '--timeout', '2s');
    expect(run).toMatchObject({ exitCode: 0, requests: [{ revision: 5 }] });
    expect(run.requests[0]?.timeoutMs).toBeLessThanOrEqual(2_000);
  });

  test("fails if the daemon can't read its newest revision", async () => {
    expect(await wait({ ...unchanged, newest: undefined })).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('no keys'),
      requests: [],
    });
  });

  test('prints what the revision changed, and what earlier ones changed during the wait', async () => {
    const daemon = {
      response: {
        files: [
          { dest: '/etc/a', revision: 7, latencyMs: 1.72 },
          { dest: '/etc/bb', revision: 7 },
        ],
        latencyMs: 3,
      },
    };
    expect(await wait(daemon)).toMatchObject({
      exitCode: 0,
      stdout: '/etc/a   rev 7  1.7 ms\n/etc/bb  rev 7\n',
    });
    const json: unknown = JSON.parse((await wait(daemon, '-w', 'json')).stdout);
    expect(json).toEqual({
      wait: {
        revision: 7,
        timed_out: false,
        uncounted: [],
        unread: null,
        hosts: [
          {
            name: '',
            state: 'up_to_date',
            message: 'up to date',
            activation: null,
            latency_ms: 3,
            files: [
              { dest: '/etc/a', revision: 7, latency_ms: 1.72, activation: null },
              { dest: '/etc/bb', revision: 7, latency_ms: null, activation: null },
            ],
            hooks: [],
            findings: [],
            errors: [],
            warnings: [],
          },
        ],
      },
    });
  });

  test('files that failed, now or before, that are paused, or whose reload failed cause exit code 1', async () => {
    const problems = [
      { subject: '/etc/a', ...failed('check failed: exit 1') },
      { subject: '/etc/b', ...paused('paused') },
      { subject: '/etc/c', ...failed('reload failed: exit 2') },
    ];
    const run = await wait({ response: { problems } });
    expect(run).toMatchObject({ exitCode: 1, stdout: '' });
    expect(run.stderr).toContain(
      '/etc/a: check failed: exit 1\n/etc/c: reload failed: exit 2\n/etc/b: paused\n',
    );
  });

  test('a warning of several lines that many files share is printed once', async () => {
    const notices = ['/a', '/b', '/c'].map((dest) => ({ subject: dest, reason: START_WOULD_FAIL }));
    const { stderr } = await wait({ response: RenderWaitResponse.fromPartial({ notices }) });
    expect(stderr).toBe('warning: /a, /b, /c: unknown directive\nthe test has failed\n    Repair it.\n');
  });

  test('a timeout has its own message, which lists the pending files', async () => {
    const after = [good, { ...good, dest: '/etc/b', status: pending() }];
    const daemon = { response: { timedOut: true }, after, seen: 6 };
    expect(await wait(daemon, '--timeout', '50ms')).toMatchObject({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringContaining(
        `revision 7 was not rendered within 50ms, ${RENDERER_AT_REVISION} 6, still pending: /etc/b: see confetctl status --endpoints=`,
      ),
    });
    expect(JSON.parse((await wait(daemon, '-w', 'json')).stdout)).toMatchObject({
      wait: { timed_out: true, hosts: [{ state: 'pending', message: expect.stringContaining('/etc/b') }] },
    });
  });

  test('a wait that the daemon ends early is not retried', async () => {
    const { requests } = await wait({ ...unchanged, response: { timedOut: true } }, '7', '--timeout', '1h');
    expect(requests).toMatchObject([{ revision: 7, timeoutMs: 600_000 }]);
  });

  test.each([
    [['x'], '"x" is not a revision'],
    [['0'], '"0" is not a revision'],
    [['--hosts', 'a'], '--local and --hosts exclude each other'],
    [['1', '2'], 'wait takes one revision'],
    [['--timeout', '-1s'], '--timeout must not be negative'],
  ])('%j is rejected', async (args, message) => {
    const run = await wait(unchanged, ...args);
    expect(run).toMatchObject({ exitCode: 128, requests: [] });
    expect(run.stderr).toContain(message);
  });

  test('another output format than text and JSON is rejected before any request', async () => {
    expect(await wait(unchanged, '-w', 'protobuf')).toMatchObject({ exitCode: 4, requests: [] });
  });
});
