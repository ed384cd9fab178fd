import { expect, test } from 'vitest';
import { sleep } from '../../../../../src/lib/io/clock.ts';
import { Status_State as State } from '../../../../../src/proto/generated/render.ts';
import type { Health } from '../../../../../src/services/types.ts';
import type { Rig } from '../support/rig.ts';
import { started } from '../support/service-pair.ts';

async function statusWhen(rig: Rig, status: Health['status']) {
  rig.service.reportedHealth = { status, reason: `it is ${status}` };
  await rig.renderer.look('cheap');
  return rig.status('x').status;
}

test.each([
  ['running', { state: State.UP_TO_DATE, warnings: [] }],
  ['stopped', { state: State.UP_TO_DATE, warnings: [{ code: 'NotRunning' }] }],
  ['unknown', { state: State.UP_TO_DATE, warnings: [{ code: 'Unverified' }] }],
  ['crashed', { state: State.FAILED, reason: { code: 'ServiceCrashed', service: 'web' } }],
] as const)('the status shows that a service is %s, until it runs', async (status, expected) => {
  const rig = await started();
  expect(await statusWhen(rig, status)).toMatchObject(expected);
  expect(rig.status('x').loaded === true).toBe(status === 'running');
  expect(await statusWhen(rig, 'running')).toMatchObject({ state: State.UP_TO_DATE, warnings: [] });
});

test.each([
  ['is stopped', []],
  ['shows nothing', [{ code: 'Unverified' }]],
] as const)('a service that %s at a change, and runs now', async (atChange, warnings) => {
  const rig = await started();
  rig.service.status = atChange;
  await rig.put({ '/a': '2' });
  expect((await statusWhen(rig, 'running'))?.warnings).toMatchObject(warnings);
  expect(rig.status('x').loaded === true).toBe(warnings.length === 0);
});

test.each([true, false])(
  'the warning that a service was stopped ends for good with its start (seen before the next change: %s)',
  async (isSeen) => {
    const rig = await started();
    const running = rig.service.status;
    rig.service.status = 'is stopped';
    await rig.put({ '/a': '2' });
    rig.service.status = running;
    if (isSeen) await rig.renderer.look('cheap');
    for (const value of ['2', '3']) {
      await rig.advance(1_000);
      await rig.put({ '/b': value });
      expect(rig.status('x').status?.warnings).toEqual([]);
      await rig.renderer.look('cheap');
    }
    expect(rig.events.filter(({ type }) => type === 'service').length).toBeLessThan(2);
  },
);

test.each([
  ['stopped', 'is stopped', { warnings: [{ code: 'NotRunning' }] }],
  ['unknown', 'shows nothing', { warnings: [{ code: 'Unverified' }] }],
  ['crashed', 'shows nothing', { reason: { code: 'ServiceCrashed' } }],
] as const)(
  'a file still shows that its service is %s after a change of another file',
  async (status, atChange, expected) => {
    const rig = await started();
    rig.service.status = atChange;
    await statusWhen(rig, status);
    await rig.put({ '/b': '2' });
    expect(rig.out('y')).toBe('2');
    expect(rig.status('x').status).toMatchObject(expected);
  },
);

test('a wait fails if the service was stopped at the change, and has crashed since', async () => {
  const rig = await started();
  rig.service.status = 'is stopped';
  const revision = await rig.put({ '/a': '2' });
  await statusWhen(rig, 'crashed');
  const { problems, notices } = await rig.renderer.wait(revision, 1);
  expect(problems).toMatchObject([{ subject: '/out/x', reason: { code: 'ServiceCrashed' } }]);
  expect(notices).not.toContainEqual(expect.objectContaining({ subject: '/out/x' }));
});

test.each([
  ['running', 'serving'],
  ['stopped', 'in_place'],
  ['unknown', 'in_place'],
  ['crashed', 'unconfirmed'],
] as const)(
  'if the service is %s, a failed wait reports the previous file as %s',
  async (status, previousFile) => {
    const rig = await started();
    await rig.renderer.controls.pause('/out/x', 0);
    const revision = await rig.put({ '/a': '2' });
    rig.service.reportedHealth = { status, reason: '' };
    const { problems } = await rig.renderer.wait(revision, 1);
    expect(problems[0]).toMatchObject({ subject: '/out/x', previousFile });
  },
);

test('a crash is reported once within seconds, without anybody asking', async () => {
  const rig = await started();
  rig.service.reportedHealth = { status: 'crashed', reason: 'it has exited' };
  for (let poll = 0; poll < 3; poll++) {
    await rig.advance(5_000);
    await rig.clock.yield();
  }
  expect(rig.events.filter(({ type }) => type === 'service')).toMatchObject([{ status: 'crashed' }]);
});

test('a retry starts a service that has crashed', async () => {
  const rig = await started();
  rig.service.running = undefined;
  await rig.renderer.look('cheap');
  expect(rig.status('x').state).toBe('failed');
  expect(rig.renderer.controls.retry(undefined)).toEqual(['/out/x', '/out/y']);
  await rig.renderer.idle();
  expect([rig.service.reloads, rig.status('x').state]).toEqual([2, 'up_to_date']);
});

test('a service that does not answer delays the status by a second at most', async () => {
  const rig = await started();
  rig.service.health = () => new Promise(() => {});
  const checked = rig.renderer.look('cheap');
  rig.clock.advance(1_000);
  await expect(checked).resolves.toBeUndefined();
});

test("a mount that hangs during one health check doesn't hide a crash from the next", async () => {
  const rig = await started();
  rig.service.status = 'needs a restart';
  await rig.put({ '/a': '2' });
  // The health check reads a file that needs a restart, to see whether it still does.
  await new Promise<void>((isReading) => {
    rig.service.recheck = () => new Promise(() => isReading());
    void rig.renderer.look('cheap');
  });
  rig.service.reportedHealth = { status: 'crashed', reason: 'it has exited' };
  const checked = rig.renderer.look('cheap');
  await rig.clock.yield();
  rig.clock.advance(1_000);
  await checked;
  expect(rig.status('y').status).toMatchObject({ reason: { code: 'ServiceCrashed' } });
});

test.each([
  [3_000, { timedOut: false, problems: [{ reason: { code: 'ServiceCrashed' } }] }],
  [60_000, { timedOut: true }],
])("a wait doesn't succeed if it takes %i ms to find a crash", async (delayMs, expected) => {
  const rig = await started();
  const revision = await rig.put({ '/a': '2' });
  rig.service.health = () =>
    sleep(rig.clock, delayMs).then(() => ({ status: 'crashed', reason: 'it has exited' }));
  const waited = rig.renderer.wait(revision, 4_000);
  for (let second = 0; second < 5; second++) {
    await rig.clock.yield();
    rig.clock.advance(1_000);
  }
  expect(await waited).toMatchObject(expected);
});
