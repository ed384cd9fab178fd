import { describe, expect, test } from 'vitest';
import {
  RenderPreviewResponse,
  RenderStatusResponse,
  RenderWaitResponse,
  ServiceStatus_Result,
  Status,
  Status_State,
} from '../../../../src/proto/generated/render.ts';
import type { Warning } from '../../../../src/render/model/index.ts';
import { encodeReason } from '../../../../src/render/status/encode.ts';
import { listProblems } from '../../../../src/render/status/problem-list.ts';
import { Redactor, redactPreview, redactStatus } from '../../../../src/server/methods/render-redaction.ts';
import { judgeRevision } from '../../../support/judged-wait.ts';

test('a public status keeps its state and codes, but no text of a reason or a warning', () => {
  const cause = { code: 'CheckFailed', message: 'secret', output: 'secret', exit: { program: 'secret' } };
  const status = Status.fromPartial({
    state: Status_State.BLOCKED,
    reason: { code: 'GroupBlocked', message: 'secret', by: '/secret', cause },
    warnings: [{ code: 'ReloadLoop', message: 'secret', keys: ['/secret'] }],
  });
  const redacted = redactStatus(status, 'hidden');
  expect(JSON.stringify(redacted)).not.toContain('secret');
  expect(redacted).toMatchObject({
    state: Status_State.BLOCKED,
    reason: { code: 'GroupBlocked', message: 'hidden' },
    warnings: [{ code: 'ReloadLoop' }],
  });
});

describe('for a user who may read only /web', () => {
  const redactor = new Redactor(
    {
      mayRead: (subtrees) => subtrees.every((one) => one.startsWith('/web') || one === '/_confetd'),
      isUser: true,
      isOperator: false,
      hasPageToken: false,
      asksForSecrets: false,
    },
    {
      files: new Map([
        ['/etc/web', { subtrees: ['/web'], isPrivate: false, groups: ['nginx'] }],
        ['/etc/db', { subtrees: ['/db'], isPrivate: false, groups: ['nginx'] }],
      ]),
      groups: new Map([['nginx', [['/web'], ['/db']]]]),
    },
  );

  test("the rollback of a deployment is left out if it names another file's keys", () => {
    const steps = ['/web/a', '/db/a'].map((key) => ({
      command: 'rollback',
      operands: ['/_templates/p/a', key],
    }));
    const reason = { code: 'TemplateFailed', steps };
    const status = RenderStatusResponse.fromPartial({
      resources: [{ dest: '/etc/web', subtrees: ['/web'], status: { reason } }],
    });
    expect(redactor.status(status).resources[0]?.status?.reason?.steps).toMatchObject(steps.slice(0, 1));
  });

  const noticesFor = (dest: string, warning: Warning) =>
    redactor.wait(
      RenderWaitResponse.fromPartial({
        notices: [{ subject: dest, reason: encodeReason(warning, { dest }) }],
      }),
      [],
    ).notices;

  test('whoever sees a file learns where its overwritten edit is kept, even if it shares a service with hidden files', () => {
    expect(noticesFor('/etc/web', { code: 'EditOverwritten', path: '/state/copy' })).toMatchObject([
      { reason: { message: expect.stringContaining('/state/copy') } },
    ]);
    expect(noticesFor('/etc/db', { code: 'OtherWriter' })).toEqual([]);
    const hidden = noticesFor('/etc/db', { code: 'EditOverwritten', path: '/state/copy' });
    expect(JSON.stringify(hidden)).not.toContain('/state/copy');
  });

  test("confetd's own finding about the user's file is shown, although the service has hidden files", () => {
    const warning = { code: 'LastServerRemoved', service: 'nginx', detail: 'upstream web' } as const;
    expect(noticesFor('/etc/web', warning)[0]?.reason?.message).toContain('upstream web');
    expect(JSON.stringify(noticesFor('/etc/db', warning))).not.toContain('upstream web');
  });

  test("a service's success has no reason that would have to be redacted", () => {
    const reasonAfter = (result: ServiceStatus_Result) => {
      const resources = [{ dest: '/etc/web', subtrees: ['/web'], service: { result, reason: 'secret' } }];
      return redactor.status(RenderStatusResponse.fromPartial({ resources })).resources[0]?.service?.reason;
    };
    expect(reasonAfter(ServiceStatus_Result.ACTIVE)).toBe('');
    expect(reasonAfter(ServiceStatus_Result.REJECTED)).toContain('[redacted');
  });

  test('the list of problems has no hidden file, and no text that the status withholds', () => {
    const crashed = (dest: string) => ({
      dest,
      subtrees: [dest.replace('/etc', '')],
      status: {
        reason: encodeReason({ code: 'ServiceCrashed', service: 'nginx', detail: 'secret' }, { dest }),
      },
    });
    const status = RenderStatusResponse.fromPartial({
      resources: [crashed('/etc/web'), crashed('/etc/db')],
      configErrors: ['secret'],
      warnings: ['secret'],
      sourceState: 'lost',
    });
    const { problems } = redactor.status({ ...status, problems: listProblems(status) });
    expect(JSON.stringify(problems)).not.toContain('secret');
    expect(problems).toMatchObject([
      { subject: '/etc/web', reason: { code: 'ServiceCrashed', severity: 'critical', isError: true } },
      { subject: '', reason: { code: 'SourceLost' } },
    ]);
  });

  test('the writer of a key learns that the service of a hidden file is stopped, and no more', () => {
    expect(noticesFor('/etc/db', { code: 'NotRunning', service: 'db', detail: 'secret' })).toMatchObject([
      { reason: { code: 'NotRunning', message: "its service isn't running" } },
    ]);
  });

  test.each([
    [
      'failure',
      { state: Status_State.FAILED, reason: { code: 'CheckFailed', message: 'secret' } },
      ['failed'],
    ],
    ['unanswered lookup', { warnings: [{ code: 'LookupUnanswered', message: 'secret' }] }, ['failed']],
    ['warning', { warnings: [{ code: 'KeysRetained', message: 'secret' }] }, ['warning']],
    ['new text', {}, []],
  ])(
    'the %s of a hidden file counts in a wait for all files as it does for root',
    (_name, fields, findings) => {
      const status = Status.fromPartial({ state: Status_State.UP_TO_DATE, ...fields });
      const dest = '/etc/db';
      const judged = judgeRevision(
        RenderWaitResponse.fromPartial({
          problems: status.reason ? [{ subject: dest, state: status.state, reason: status.reason }] : [],
          notices: status.warnings.map((reason) => ({ subject: dest, reason })),
          files: [{ dest, revision: 9 }],
        }),
      );
      const redacted = redactor.wait(judged, [], true);
      expect(redacted.verdict).toEqual({ ...judged.verdict, findings });
      expect([redacted.problems.length, redacted.files]).toEqual([judged.problems.length, []]);
      expect(JSON.stringify(redacted)).not.toContain('secret');
    },
  );

  test('a wait names only those stale lists that the user may read', () => {
    const staleLists = ['/web/', '/db/'].map((item) => ({
      prefix: item,
      reason: { code: 'ListSyncGone', item, message: item },
    }));
    const status = RenderStatusResponse.fromPartial({ staleLists });
    const redacted = redactor.wait(judgeRevision(RenderWaitResponse.fromPartial({}), status), [], true);
    expect(redacted).toMatchObject({
      verdict: { findings: ['stale'] },
      notices: [
        { reason: { message: '/web/' } },
        { reason: { message: expect.stringContaining('is stale') } },
      ],
    });
    expect(JSON.stringify(redacted)).not.toContain('/db');
  });

  test('the status names only those skipped keys and resources that the user may read', () => {
    const status = RenderStatusResponse.fromPartial({
      skippedKeys: ['/web/a', '/db/a'],
      declared: [
        { dest: '/etc/db', subtrees: ['/db'] },
        { dest: '/etc/web', subtrees: ['/web'] },
      ],
    });
    expect(redactor.status(status)).toMatchObject({
      skippedKeys: ['/web/a'],
      declared: [{ dest: '/etc/web' }],
    });
  });
});

test('the preview of a private file keeps the number of its warnings, but not their text', () => {
  const viewer = {
    mayRead: () => true,
    isUser: false,
    isOperator: false,
    hasPageToken: false,
    asksForSecrets: false,
  };
  const preview = RenderPreviewResponse.fromPartial({
    files: [{ diffIsPrivate: true, warnings: ['hunter2'] }],
  });
  expect(redactPreview(viewer, preview).files[0]?.warnings).toEqual([expect.not.stringContaining('hunter2')]);
});

test('a user learns the prefix and the cause only of the stale lists whose keys it may read', () => {
  const viewer = {
    mayRead: ([subtree]: readonly string[]) => subtree === '/web',
    isUser: true,
    isOperator: false,
    hasPageToken: false,
    asksForSecrets: false,
  };
  const status = RenderStatusResponse.fromPartial({
    staleLists: ['/web/', '/secret/'].map((prefix) => ({
      prefix,
      reason: { message: prefix, steps: [{ operands: [prefix] }] },
    })),
  });
  const { staleLists } = new Redactor(viewer, { files: new Map(), groups: new Map() }).status(status);
  expect(staleLists.map(({ prefix }) => prefix)).toEqual(['/web/', '']);
  expect(JSON.stringify(staleLists)).not.toContain('secret');
});

test('a user sees of a halt what it sees of the files in that rollout', () => {
  const viewer = {
    mayRead: ([subtree]: readonly string[]) => subtree === '/web' || subtree === '/_confetd',
    isUser: true,
    isOperator: false,
    hasPageToken: false,
    asksForSecrets: false,
  };
  const file = (subtree: string, rollout: string) =>
    [`${subtree}/${rollout}`, { subtrees: [subtree], groups: [], rollout }] as const;
  const files = new Map([
    file('/web', 'own'),
    file('/web', 'mixed'),
    file('/db', 'mixed'),
    file('/db', 'other'),
  ]);
  const redactor = new Redactor(viewer, { files, groups: new Map() });
  const halt = { code: 'RolloutHalted', severity: 'warning', summary: 'halted', message: 'keys', host: 'a' };
  const status = RenderStatusResponse.fromPartial({
    halts: ['own', 'mixed', 'other'].map((rollout) => ({ ...halt, rollout })),
  });
  const visible = [
    { reason: { rollout: 'mixed', message: expect.stringContaining('halted: [redacted') } },
    { reason: { rollout: 'own', message: 'keys' } },
  ];
  expect(redactor.status(status).problems).toMatchObject(visible);
  const waited = judgeRevision(RenderWaitResponse.fromPartial({}), status);
  expect(redactor.wait(waited, [], true).notices).toMatchObject(visible.toReversed());
});
