import { expect, test } from 'vitest';
import {
  RenderStatusResponse,
  RenderWaitResponse,
  Status_State,
} from '../../../../src/proto/generated/render.js';
import { encodeProblem, encodeProblems, type Notice } from '../../../../src/render/status/problems.js';
import { judgeChange, judgeRevision } from '../../../../src/render/status/verdict.js';
import { verdictOf } from '../../../../src/success/index.js';
import { failed } from '../../../support/file-status.js';

const NOTHING = RenderWaitResponse.fromPartial({});

test('a file that has matched the revision fails a wait for all files, unless a later change is the cause', () => {
  const stateWith = (causeRevision: number | undefined) => {
    const cause = causeRevision === undefined ? undefined : { revision: causeRevision };
    const resources = [{ dest: '/a', status: failed('exit 1', { appliedRevision: 9 }), cause }];
    return verdictOf(judgeRevision(9, NOTHING, RenderStatusResponse.fromPartial({ resources }))).state;
  };
  expect([stateWith(undefined), stateWith(10)]).toEqual(['failed', 'up_to_date']);
});

test.each([
  [{}, ['/a', 'hook#1'], []],
  [{ skipsHooks: true }, ['/a'], ['hook#1']],
  [{ acceptsOldFiles: true }, ['hook#1'], ['/a']],
])('with %o, %o fail a wait for all files, and %o are only mentioned', (options, failing, mentioned) => {
  const status = RenderStatusResponse.fromPartial({
    resources: [{ dest: '/a', status: failed('exit 1') }],
    hooks: [{ name: 'hook#1', status: failed('exit 1') }],
  });
  const waited = RenderWaitResponse.fromPartial({
    notices: ['/a', 'hook#1'].map((dest) => ({ dest, state: Status_State.FAILED })),
  });
  const { problems, notices } = judgeRevision(9, waited, status, options);
  expect([problems, notices].map((list) => list.map(({ dest }) => dest))).toEqual([failing, mentioned]);
});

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

test('a failed hook fails a wait for all files although it has been renamed meanwhile', () => {
  const status = RenderStatusResponse.fromPartial({ hooks: [{ name: 'new#1' }] });
  const waited = RenderWaitResponse.fromPartial({
    problems: [{ dest: 'old#1', state: Status_State.FAILED }],
  });
  expect(verdictOf(judgeRevision(9, waited, status)).state).toBe('failed');
});
