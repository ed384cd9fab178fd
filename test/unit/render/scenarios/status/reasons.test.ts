import { describe, expect, test } from 'vitest';
import { buildReport } from '../../../../../src/fleet/hosts/report.ts';
import {
  Exit_Type,
  RenderReconcile_Trigger,
  ServiceStatus_Result,
  Status_State as State,
} from '../../../../../src/proto/generated/render.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { started } from '../support/service-pair.ts';

/** A file that is up to date with `/a`. From then on, every command exits with 3. */
async function withFailingCommands(settings: Partial<Resource>): Promise<Rig> {
  const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
    .template('x', '$/a')
    .start(resource('x', settings));
  rig.onRun = () => 3;
  rig.output = () => 'no\n';
  return rig;
}

const EXIT_3 = { exit: { type: Exit_Type.EXITED, code: 3 }, output: 'no' };

describe('the status, the last reconcile and a caller who waits get the same reason', () => {
  test.each<[string, Partial<Resource>, string | null, State, object]>([
    ['check_cmd', { checkCmd: 'check' }, '2', State.FAILED, { code: 'CheckFailed', ...EXIT_3 }],
    [
      'verify_cmd',
      { verifyCmd: 'verify' },
      '2',
      State.FAILED,
      { code: 'VerifyFailed', rolledBack: true, ...EXIT_3 },
    ],
    [
      'a rollback',
      { reloadCmd: 'reload', rollbackOnReloadFailure: true },
      '2',
      State.FAILED,
      { code: 'ReloadFailed', rolledBack: true, ...EXIT_3 },
    ],
    ['a template', {}, null, State.FAILED, { code: 'TemplateFailed' }],
    ['min_entries', { minEntries: 1 }, null, State.BLOCKED, { code: 'TooFewKeys', count: 0, minimum: 1 }],
    ['refuse_empty', { refuseEmpty: true }, ' ', State.BLOCKED, { code: 'EmptyOutput' }],
  ])('%s', async (_name, settings, value, state, reason) => {
    const rig = await withFailingCommands(settings);
    const revision = await rig.put({ '/a': value });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').status).toMatchObject({ state, reason, appliedRevision: 1 });
    expect((await rig.renderer.wait(revision, 1_000)).problems).toMatchObject([
      { subject: '/out/x', state, reason },
    ]);
    const { caused } = await rig.renderer.why('/out/x', '', 0);
    expect(caused).toMatchObject({
      startedBy: RenderReconcile_Trigger.CHANGE,
      state,
      problem: reason,
      written: false,
    });
  });
});

test('a file whose reload has failed is failed, not pending, until a retry succeeds', async () => {
  const rig = await withFailingCommands({ reloadCmd: 'reload' });
  await rig.put({ '/a': '2' });
  const { status, reloadDue } = rig.status('x');
  expect(reloadDue).toBe(true);
  expect(status).toMatchObject({
    state: State.FAILED,
    reason: { code: 'ReloadFailed', rolledBack: false, ...EXIT_3 },
  });
  const delayMs = (status?.retryAt ?? 0) - rig.clock.wallMs();
  expect(delayMs).toBeGreaterThan(0);
  rig.onRun = () => 0;
  await rig.advance(delayMs + 1);
  expect(rig.status('x').status).toMatchObject({ state: State.UP_TO_DATE, reason: undefined, retryAt: 0 });
});

test('a failed file is reported as pending while it tries a newer change, but not during a retry', async () => {
  const rig = await withFailingCommands({ checkCmd: 'check' });
  await rig.put({ '/a': '2' });
  const reported = () => buildReport(rig.renderer.status()).summary.state;
  const duringChecks: string[] = [];
  rig.onRun = () => duringChecks.push(reported());
  await rig.advance(60_000);
  expect(new Set(duringChecks.splice(0))).toEqual(new Set(['failed']));
  await rig.put({ '/a': '3' });
  expect([duringChecks, reported()]).toEqual([['pending'], 'failed']);
});

test('a file that an operator retries is announced as pending', async () => {
  const rig = await withFailingCommands({ checkCmd: 'check' });
  await rig.put({ '/a': '2' });
  rig.events.length = 0;
  rig.renderer.controls.retry('/out/x');
  expect(rig.events).toContainEqual({ type: 'pending' });
  await rig.renderer.idle();
});

test('a paused file says until when, and which pause it is', async () => {
  const rig = await withFailingCommands({});
  const until = rig.clock.wallMs() + 5_000;
  await rig.renderer.controls.pause(undefined, 5_000);
  await rig.put({ '/a': '2' });
  expect(rig.status('x').status).toMatchObject({
    state: State.PAUSED,
    reason: { code: 'Paused', until, all: true },
  });
});

test('a file that its group blocks names the other file and its reason', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', '$/a')
    .template('y', '$/b');
  await rig.start(resource('x', { groupName: 'g' }), resource('y', { groupName: 'g' }));
  await rig.put({ '/a': '2', '/b': null });
  expect(rig.status('x').status).toMatchObject({
    state: State.BLOCKED,
    reason: { code: 'GroupBlocked', by: '/out/y', cause: { code: 'TemplateFailed' } },
  });
});

test('a file that its service rejects says that it was rolled back', async () => {
  const rig = await started();
  await rig.put({ '/a': 'bad' });
  expect(rig.status('x').status).toMatchObject({
    state: State.FAILED,
    reason: {
      code: 'ServiceRejected',
      service: 'web',
      output: 'web: [emerg] bad line',
      rolledBack: true,
      cause: undefined,
    },
  });
});

test('a change without proof is up to date with a warning, until one is proved', async () => {
  const rig = await started();
  rig.service.status = 'shows nothing';
  const revision = await rig.put({ '/a': '2' });
  const warning = { code: 'Unverified', service: 'web' };
  expect(rig.status('x')).toMatchObject({
    status: { state: State.UP_TO_DATE, warnings: [warning] },
    service: { result: ServiceStatus_Result.UNVERIFIED },
  });
  expect(await rig.renderer.wait(revision, 1_000)).toMatchObject({
    problems: [],
    notices: [{ subject: '/out/x', state: State.UNSPECIFIED, reason: warning }],
  });
  rig.service.status = 'runs';
  await rig.put({ '/a': '3' });
  expect(rig.status('x').status?.warnings).toEqual([]);
});
