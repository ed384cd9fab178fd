import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type FleetRequest, toKeyBitmap, unreadByAll } from '../../../../src/fleet/requests/records.ts';
import { waitHandler } from '../../../../src/fleet/requests/wait.ts';
import { type Code, carriedGrades } from '../../../../src/grading/index.ts';
import { Problem, RenderWaitResponse, Status_State } from '../../../../src/proto/generated/render.ts';
import { judgeChange } from '../../../support/judged-wait.ts';

const { signal } = new AbortController();
const CHANGE = { revision: 5, change: { keys: ['/a', '/b'], since: 5 } };

function handler(response: Partial<RenderWaitResponse>, judge = judgeChange) {
  return waitHandler({ wait: async () => judge(RenderWaitResponse.fromPartial(response)) });
}

const answer = (request: Partial<FleetRequest<'wait'>>, ...args: Parameters<typeof handler>) =>
  handler(...args)({ hosts: '', ...request }, 9, signal);

const problem = (dest: string, state: Status_State, code: Code, message = 'why') =>
  Problem.fromPartial({ subject: dest, state, reason: { code, message, ...carriedGrades({ code }) } });

test('there is no answer while a file is pending', async () => {
  expect(await answer(CHANGE, { timedOut: true })).toBeUndefined();
  expect(await answer({}, { timedOut: true })).toBeUndefined();
});

test('the answer to an ordinary change has nothing but its state', async () => {
  expect(await answer(CHANGE, {})).toEqual({ state: 'up_to_date' });
});

test('a response without a verdict is no answer', async () => {
  await expect(answer(CHANGE, {}, (response) => response)).rejects.toThrow('no verdict');
});

test('a host counts as updated only if none of its files took a reload', async () => {
  const answerTo = (...methods: readonly (string | undefined)[]) =>
    answer(CHANGE, {
      files: methods.map((activation) => ({ dest: '/a', revision: 5, latencyMs: 1, activation })),
    });
  expect(await answerTo(undefined, 'updated')).toMatchObject({ activation: 'updated' });
  expect(await answerTo('updated', 'reloaded')).toMatchObject({ activation: 'reloaded' });
});

test('the size of an answer is bounded, and its state and findings are complete', async () => {
  const many = (state: Status_State, code: Code) =>
    Array.from({ length: 2_000 }, (_, at) => problem(`/${at}`.repeat(500), state, code, 'x'.repeat(9_000)));
  const result = await answer(CHANGE, {
    problems: [
      ...many(Status_State.PAUSED, 'Paused'),
      problem('/last', Status_State.FAILED, 'CheckFailed'),
      problem('/skips', Status_State.UNSPECIFIED, 'KeysSkipped'),
    ],
    notices: [
      ...many(Status_State.FAILED, 'CheckFailed'),
      problem('/stopped', Status_State.UNSPECIFIED, 'NotRunning'),
    ],
  });
  expect(result).toMatchObject({
    state: 'failed',
    findings: ['failed', 'skipped', 'unconfirmed'],
    more: 3_993,
  });
  expect([result?.problems?.[0]?.dest, result?.warnings?.[0]?.dest]).toEqual(['/last', '/stopped']);
  expect(JSON.stringify(result).length).toBeLessThan(13_000);
});

test('an answer has only the name and the state of a hook that the change does not concern', async () => {
  const failed = (dest: string) =>
    Problem.fromPartial({
      subject: dest,
      state: Status_State.FAILED,
      reason: { code: 'HookFailed', summary: 'hook failed', message: `${dest} failed on /pay/4711: output` },
    });
  const result = await answer(CHANGE, { problems: [failed('own#1')], notices: [failed('pay#1')] });
  expect(result?.problems?.[0]?.reason.message).toBe('own#1 failed on /pay/4711: output');
  expect(result?.warnings).toEqual([
    { dest: 'pay#1', state: 'warning', reason: { code: 'HookFailed', message: 'hook failed' } },
  ]);
});

test('a key is unread only if every host says so', async () => {
  const keys = Array.from({ length: 20 }, (_, at) => `/${at}`);
  await fc.assert(
    fc.property(fc.array(fc.subarray(keys), { minLength: 1 }), (unreadByHost) => {
      const answers = unreadByHost.map((unread) => ({
        state: 'up_to_date' as const,
        ...(unread.length > 0 && {
          unread: unread.length === keys.length || toKeyBitmap(keys, (key) => unread.includes(key)),
        }),
      }));
      const expected = keys.filter((key) => unreadByHost.every((unread) => unread.includes(key)));
      expect(unreadByAll(keys, answers)).toEqual(expected);
    }),
  );
});
