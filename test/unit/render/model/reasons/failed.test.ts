import { expect, test } from 'vitest';
import { FAILED } from '../../../../../src/render/model/reasons/failed.ts';
import { exited } from '../../../../support/reasons.ts';

const undos = [{ keys: ['/weight'], revision: 4 }];

test.each([
  ['names a line after a change of keys', true, undos, ['rollback']],
  ['names no line', false, undos, ['rollback', 'retry']],
  ['fails without a change of keys', true, [], ['retry']],
])('the commands for a check that %s', (_, isLocated, undos, commands) => {
  const situation = { dest: '/x', isDaemon: true, storeFlags: [], undos };
  const steps = FAILED.CheckFailed.steps?.({ ...exited(1), isLocated }, situation);
  expect(steps?.flatMap(({ command }) => command ?? [])).toEqual(commands);
});
