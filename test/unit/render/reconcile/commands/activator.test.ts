import { expect, test } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.js';
import { runActivation } from '../../../../../src/render/reconcile/commands/activator.js';
import type { Activation, Next } from '../../../../../src/render/service/service.js';

/** Runs an activation that asks for `needs`, one after the other. Returns all that was done, in order. */
async function run(needs: string, check: () => boolean, checksFirst = false) {
  const calls: string[] = [];
  const [first = 'end', ...later] = needs.split(' ') as Next[];
  const operation = (name: string) => async (): Promise<Next> => {
    calls.push(name);
    return later.shift() ?? 'end';
  };
  const effects = { output: '', notified: true, steps: [] };
  const activation: Activation = {
    checksFirst,
    first,
    update: operation('update'),
    reload: operation('reload'),
    restart: operation('restart'),
    stopAndStart: operation('stopAndStart'),
    start: operation('start'),
    prove: operation('prove'),
    monitor: async () => void calls.push('monitor'),
    setCheckMs: () => {},
    end: () => operation('end')().then(() => ({ ...effects, status: 'active', reason: '' })),
    cancel: () => operation('cancel')().then(() => effects),
  };
  const steps = {
    check: () => Promise.resolve(calls.push('CHECK')).then(() => (check() ? undefined : 'refused')),
    onRestart: async () => void calls.push('RECORD'),
  };
  const { result, verdict } = await runActivation(activation, steps, new NodeClock());
  return { calls: calls.join(' '), status: result.status, isRefused: typeof verdict === 'object' };
}

test.each([
  ['reload prove monitor', true, 'CHECK reload prove monitor end'],
  ['reload prove monitor', false, 'reload CHECK prove monitor end'],
  ['reload prove reload prove end', true, 'CHECK reload prove reload prove end'],
  ['update reload prove monitor', false, 'update CHECK reload prove monitor end'],
  ['update restart prove monitor', false, 'update CHECK restart prove monitor end'],
  ['reload start prove monitor', false, 'reload CHECK start prove monitor end'],
  ['reload stopped', false, 'reload CHECK end'],
  ['restart stopAndStart prove end', true, 'CHECK restart RECORD stopAndStart prove end'],
])('an activation that needs %s, checked first: %s', async (needs, checksFirst, calls) => {
  expect(await run(needs, () => true, checksFirst)).toEqual({ calls, status: 'active', isRefused: false });
  expect(await run(needs, () => false, checksFirst)).toEqual({
    calls: calls.replace(/CHECK.*/, 'CHECK cancel'),
    status: 'rejected',
    isRefused: true,
  });
});

test('a runtime update that succeeds needs no check', async () => {
  expect((await run('update monitor', () => false)).calls).toBe('update monitor end');
});

test('a check that throws releases the service, and refuses nothing', async () => {
  const outcome = await run('reload prove monitor', () => {
    throw new Error('too many open files');
  });
  expect(outcome).toEqual({ calls: 'reload CHECK cancel', status: 'rejected', isRefused: false });
});
