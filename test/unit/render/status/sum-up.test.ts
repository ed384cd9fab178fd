import { expect, test } from 'vitest';
import { RenderWaitResponse, Status_State } from '../../../../src/proto/generated/render.ts';
import { encodeProblem, type RawProblem } from '../../../../src/render/status/encode.ts';
import { listNotes } from '../../../../src/render/status/sum-up.ts';
import { judgeChange } from '../../../support/judged-wait.ts';

const NOTHING = RenderWaitResponse.fromPartial({});

test('a wait that has timed out is pending, although it has found no problem', () => {
  expect(judgeChange({ ...NOTHING, timedOut: true }).verdict?.state).toBe(Status_State.PENDING);
});

test('leaving out notices changes no finding', () => {
  const notices: readonly RawProblem[] = [
    ...Array.from(
      { length: 150 },
      (_, at): RawProblem => ({
        subject: `/${at}`,
        reason: { code: 'Unverified', service: 'web', detail: '' },
      }),
    ),
    { subject: '/last', reason: { code: 'ServerNotUp', service: 'web', detail: '' } },
  ];
  const { listed, more } = listNotes(notices, []);
  expect(more).toBe(50);
  const encoded = listed.map((one) => encodeProblem(one, { dest: one.subject }));
  expect(judgeChange({ ...NOTHING, notices: encoded }).verdict?.findings).toEqual([
    'unconfirmed',
    'unhealthy',
  ]);
});
