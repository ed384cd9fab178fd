import type { sendUnaryData } from '@grpc/grpc-js';
import { describe, expect, test } from 'vitest';
import {
  ChangedKey,
  RenderReconcile,
  RenderService,
  RenderStatusResponse,
  type RenderWhyRequest,
  RenderWhyResponse,
  ResourceStatus,
  ServiceStatus,
  ServiceStatus_Result,
  ServiceStep_Kind,
  Status_State,
} from '../../../../../../../src/proto/generated/render.ts';
import { confetctl } from '../../../../../../support/confetctl.ts';
import { blocked, failed, UNVERIFIED } from '../../../../../../support/file-status.ts';
import { freezeDate } from '../../../../../../support/frozen-date.ts';
import { serve } from '../../../../../client/servers.ts';

const NOW = freezeDate();

const behind = ResourceStatus.fromPartial({
  name: 'web',
  src: 'w.hbs',
  dest: '/etc/web',
  status: blocked('too few\nkeys', { appliedRevision: 5, retryAt: NOW + 3_600_000, warnings: [UNVERIFIED] }),
  wantedRevision: 7,
});
const response = RenderWhyResponse.fromPartial({
  file: '/c/conf.d/web.toml',
  line: 3,
  templateFiles: ['/c/templates/w.hbs'],
  known: true,
  hasRevisions: true,
});

const hook = {
  name: 'notify#1',
  status: failed('exit 3', { appliedRevision: 5, retryAt: NOW + 3_600_000 }),
  subtrees: ['/h'],
  wantedRevision: 7,
  backlog: 2,
  runs: 4,
  failures: 3,
};

async function why(more: Partial<RenderWhyResponse>, ...args: readonly string[]) {
  const requests: RenderWhyRequest[] = [];
  const server = await serve([
    [
      RenderService,
      {
        status: (_call: unknown, callback: sendUnaryData<RenderStatusResponse>) =>
          callback(null, RenderStatusResponse.fromPartial({ hooks: [hook] })),
        why: (call: { request: RenderWhyRequest }, callback: sendUnaryData<RenderWhyResponse>) => {
          requests.push(call.request);
          callback(null, { ...response, status: behind, ...more });
        },
      },
    ],
  ]);
  try {
    const run = await confetctl(['why', '--local', ...args, '--endpoints', server.endpoint]);
    return { ...run, requests };
  } finally {
    server.stop();
  }
}

describe('why', () => {
  test('sends the argument both as an absolute path and as a resource name', async () => {
    const { requests } = await why({}, 'web', '--limit', '7');
    expect(requests).toEqual([
      { dest: `${process.cwd()}/web`, resource: 'web', limit: 7, reveal: false, texts: false },
    ]);
  });

  test('says why a file is blocked, and how far it is behind', async () => {
    const { stdout } = await why({}, 'web');
    expect(stdout).toMatch(
      /^\/etc\/web: blocked; it has revision 5, the keys are at 7\n {2}because {5}too few; keys \(TooFewKeys\)\n {2}next {8}retry in \d+ s\n {2}warning {5}nginx: .* \(Unverified\)\n/,
    );
  });

  test('explains a hook', async () => {
    const { stdout } = await why({}, 'notify#1');
    expect(stdout.split('\n')).toEqual([
      'hook notify#1: failed; it has revision 5, the keys are at 7',
      expect.stringMatching(/^ {2}because {5}exit 3 /),
      expect.stringMatching(/^ {2}next {8}retry in \d+ s$/),
      '  keys        /h',
      '  backlog     2 changes to deliver',
      '  runs        4 on this host since the renderer started, of which 3 failed',
      '',
    ]);
    const json = JSON.parse((await why({}, 'notify#1', '-w', 'json')).stdout);
    expect(json).toMatchObject({ name: 'notify#1', state: 'failed', subtrees: ['/h'], backlog: 2 });
  });

  test('takes a name that no hook has for that of a resource', async () => {
    expect((await why({}, 'web#2')).requests).toMatchObject([{ resource: 'web#2' }]);
  });

  test('shows each step of a service, and its output', async () => {
    const reload = { kind: ServiceStep_Kind.RELOAD, ok: true, text: 'SIGHUP to 12', durationMs: 1 };
    const proof = { kind: ServiceStep_Kind.PROOF, ok: false, text: 'no new workers', durationMs: 3001 };
    const service = ServiceStatus.fromPartial({
      name: 'nginx',
      at: NOW - 12_000,
      result: ServiceStatus_Result.REJECTED,
      reason: 'no new workers after 3 s',
      output: 'bind() failed\nstill could not bind()',
      steps: [reload, proof],
      restored: {
        name: 'nginx',
        result: ServiceStatus_Result.ACTIVE,
        reason: '2 new workers',
        steps: [reload],
      },
    });
    const { stdout } = await why(
      { status: { ...behind, service, lines: { added: 2, removed: 0, revision: 7 } } },
      'web',
    );
    expect(stdout).toContain(
      [
        '    reload    SIGHUP to 12, took 1.0 ms',
        '    proof     no new workers (failed), took 3.0 s',
        '  output      bind() failed',
        '              still could not bind()',
        '  restored    nginx uses the file: 2 new workers',
        '    reload    SIGHUP to 12, took 1.0 ms',
        '',
      ].join('\n'),
    );
    expect(stdout).toMatch(/^ {2}nginx {7}did not take the file, 1\ds ago: no new workers after 3 s$/m);
  });

  test('keeps attempts of different revisions apart, and names the commands', async () => {
    const run = { at: NOW - 12_000, ok: true, outcome: 'exit 0', durationMs: 2 };
    const service = {
      name: 'nginx',
      at: NOW - 12_000,
      result: ServiceStatus_Result.ACTIVE,
      reason: '2 new workers',
      revision: 5,
    };
    const status = ResourceStatus.fromPartial({
      ...behind,
      check: { ...run, outcome: 'exit 1', command: 'nginx -t -c /etc/web', revision: 7 },
      service,
      lines: { added: 2, removed: 0, revision: 7 },
    });
    const caused = RenderReconcile.fromPartial({
      at: NOW,
      durationMs: 1,
      revision: 7,
      state: Status_State.FAILED,
    });
    const cause = { revision: 7, at: NOW, count: 0, keys: [] };
    const verify = { ...run, command: 'test -f a', revision: 5, exit: undefined, skipped: false };
    const { stdout } = await why({ status, verify, cause, caused }, 'web');
    expect(stdout).toMatch(
      new RegExp(
        [
          ' {2}then {8}failed at revision 7, .*',
          ' {2}lines {7}2 added, 0 removed',
          ' {2}check {7}nginx -t -c /etc/web: exit 1, 1\\ds ago, took 2.0 ms',
          'before that, at revision 5:',
          ' {2}verify {6}test -f a: exit 0, 1\\ds ago, took 2.0 ms',
          ' {2}nginx {7}uses the file, 1\\ds ago: 2 new workers',
        ].join('\n'),
      ),
    );
  });

  test('counts the entries that are omitted from lists and causes', async () => {
    const { stdout } = await why(
      {
        keys: { count: 100_000, list: [{ key: '/a', exists: true, revision: 3 }] },
        cause: {
          revision: 7,
          at: NOW - 90_000,
          count: 12,
          keys: [
            ChangedKey.fromPartial({
              key: '/a',
              revision: 7,
              changedBy: { user: 'alice', member: 'm1' },
              changedAt: 1_798_000_327_000,
            }),
          ],
        },
      },
      'web',
    );
    expect(stdout).toContain('keys: 100000\n  /a  revision 3\n  and 99999 more (--limit)\n');
    expect(stdout).toMatch(
      /last change: revision 7, \S+ \(1m3\ds ago\)\n {2}put {9}\/a {2}revision 7, by alice at 2026-12-23T04:32:07Z\n {14}and 11 more\n/,
    );
  });

  test('replaces control characters in names', async () => {
    const key = '/\u001b[2J\nkeys: 0';
    const { stdout } = await why({ keys: { count: 1, list: [{ key, exists: false, revision: 0 }] } }, 'web');
    expect(Buffer.from(stdout, 'latin1').toString('utf8')).toContain(
      "  /\u{fffd}[2J\u{fffd}keys: 0  doesn't exist\n",
    );
  });

  test('lists whole subtrees as dependencies before the first render', async () => {
    const { stdout } = await why({ known: false, subtrees: ['/app', ''] }, 'web');
    expect(stdout).toContain('not rendered yet: every key of /app/, / counts\n');
  });

  test('omits revisions if the source has none', async () => {
    const keys = { count: 1, list: [{ key: '/a', exists: true, revision: 0 }] };
    const globs = { count: 1, list: [{ glob: '/b/*', matches: 2, revision: 0 }] };
    const { stdout } = await why({ hasRevisions: false, keys, globs }, 'web');
    expect(stdout).toContain('keys: 1\n  /a\n');
    expect(stdout).toContain('key patterns: 1\n  /b/*  2 keys\n');
  });

  test('rejects an empty path, a second one, and unsupported formats', async () => {
    expect((await why({}, '')).stderr).toContain('why needs the path of a file');
    expect((await why({}, 'a', 'b')).stderr).toContain('why takes one file, hook or host');
    expect((await why({}, 'a', '-w', 'fields')).stderr).toContain('fields not supported as output format');
  });
});
