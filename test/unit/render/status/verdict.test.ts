import { expect, test } from 'vitest';
import { RenderWaitResponse, Status_State } from '../../../../src/proto/generated/render.js';
import { encodeProblem, encodeProblems, type Notice } from '../../../../src/render/status/problems.js';
import { judgeChange } from '../../../../src/render/status/verdict.js';

const NOTHING = RenderWaitResponse.fromPartial({});

test('a wait that has timed out is pending, although it has found no problem', () => {
  expect(judgeChange({ ...NOTHING, timedOut: true }).verdict?.state).toBe(Status_State.PENDING);
});

test('leaving out notices changes no finding', () => {
  const notices: readonly Notice[] = [
    ...Array.from(
      { length: 150 },
      (_, at): Notice => ({
        dest: `/${at}`,
        warning: { code: 'Unverified', service: 'web', detail: '' },
      }),
    ),
    { dest: '/last', warning: { code: 'ServerNotUp', service: 'web', detail: '' } },
  ];
  const listed = encodeProblems([], notices, (one) => encodeProblem(one, { dest: one.dest }));
  expect(listed.moreNotices).toBe(50);
  expect(judgeChange({ ...NOTHING, ...listed }).verdict?.findings).toEqual(['unconfirmed', 'unhealthy']);
});
