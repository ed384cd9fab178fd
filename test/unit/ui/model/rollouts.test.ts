import { expect, test } from 'vitest';
import type { PendingFile } from '../../../../src/fleet/report.js';
import type { Rollout } from '../../../../src/fleet/rollout/record.js';
import type { HostView } from '../../../../src/ui/model/host.js';
import { activeRollouts } from '../../../../src/ui/model/rollouts.js';

const host = (
  name: string,
  revision: number,
  isBehind = false,
  isAlive = true,
  waiting: readonly PendingFile[] = [],
): HostView => ({
  host: {
    name,
    isAlive,
    report: {
      revision,
      total: 1,
      subtrees: [''],
      files: [],
      problemCount: 0,
      waiting,
      pending: waiting.length,
      errors: [],
    },
    files: [],
  },
  isBehind,
  badges: new Map(),
});
const rollout = (state: Rollout['state'], slotHolders: readonly string[] = []): Rollout => ({
  name: 'nginx',
  revision: 10,
  state,
  reason: '',
  failed: '',
  slotsGranted: 0,
  slotHolders,
});

test('a running rollout is shown until all affected hosts have applied it', () => {
  const views = [host('a', 10), host('b', 9, true), host('c', 9), host('d', 1, false, false)];
  expect(activeRollouts([rollout('running')], views)).toMatchObject([{ hosts: 3, done: 1 }]);
  expect(activeRollouts([rollout('running', ['c'])], [host('c', 9)])).toMatchObject([{ hosts: 1, done: 0 }]);
  expect(activeRollouts([rollout('running')], [host('a', 10), host('c', 9)])).toEqual([]);
});

test('a rollout that was resumed is shown as long as hosts wait for a slot', () => {
  const waits = (reason: PendingFile['reason']) => [
    host('a', 10),
    host('b', 10, true, true, [{ dest: '/x', name: 'x', revision: 3, reason }]),
  ];
  const running = [rollout('running')];
  expect(
    activeRollouts(running, waits({ code: 'RolloutWait', message: '', rollout: 'nginx' })),
  ).toMatchObject([{ done: 1 }]);
  expect(activeRollouts(running, waits({ code: 'RateLimited', message: '' }))).toEqual([]);
  expect(activeRollouts(running, waits({ code: 'RolloutWait', message: '', rollout: 'other' }))).toEqual([]);
});

test('a rollout that an operator has to release stays on the page', () => {
  const views = [host('a', 10)];
  expect(activeRollouts([rollout('halted'), rollout('paused'), rollout('open')], views)).toHaveLength(2);
});

test('a halted rollout is no longer shown after its change was undone', () => {
  const halted = [{ ...rollout('halted'), failed: 'a' }];
  expect(activeRollouts(halted, [host('a', 12), host('b', 12), host('unrelated', 1)])).toEqual([]);
  // The host hasn't reported its failure yet.
  expect(activeRollouts(halted, [host('a', 9), host('b', 12)])).toHaveLength(1);
});
