import { expect, test } from 'vitest';
import type { Rollout } from '../../../../src/fleet/rollout/list.ts';
import { blankRecord, type RolloutRecord } from '../../../../src/fleet/rollout/record.ts';
import { describeQueue, isActiveRollout } from '../../../../src/ui/model/rollouts.ts';

const IDLE: Rollout = { name: 'web', record: blankRecord(''), modRevision: 1, changing: [], waiting: [] };

test.each<[Partial<RolloutRecord>, boolean]>([
  [{}, false],
  [{ phase: { state: 'open' } }, false],
  [{ phase: { state: 'aborted' } }, true],
  [{ pause: { author: 'alice', at: 0 } }, true],
])('with an empty queue, a rollout with %j is displayed: %s', (fields, expected) => {
  expect(isActiveRollout({ ...IDLE, record: { ...IDLE.record, ...fields } })).toBe(expected);
});

test.each([
  [['a'], [], 'now a'],
  [[], ['b'], '1 host waiting'],
  [['a'], ['b', 'c'], 'now a, 2 hosts waiting'],
])('a rollout is displayed while %j change and %j wait', (changing, waiting, text) => {
  const rollout = { ...IDLE, changing, waiting };
  expect([isActiveRollout(rollout), describeQueue(rollout)]).toEqual([true, text]);
});
