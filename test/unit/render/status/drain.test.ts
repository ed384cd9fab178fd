import { expect, test } from 'vitest';
import { Mutex } from '../../../../src/lib/index.ts';
import { combine, observeService } from '../../../../src/render/status/drain.ts';
import type { DrainObservation, DrainRequest, DrainState } from '../../../../src/services/index.ts';

const STOPPED = { state: 'drained', reason: "haproxy isn't running" } as const;

test('a stopped load balancer is the reason for a drain only if no other one was observed', () => {
  expect(combine([STOPPED])).toEqual(STOPPED);
  expect(combine([STOPPED, { state: 'drained' }])).toEqual({ state: 'drained', reason: '' });
});

const BUSY = { state: 'pending', reason: '', connections: 1 } as const;
const ROUTED = { state: 'routed', reason: '' } as const;
const DRAINED = { state: 'drained' } as const;
const FAILED = { state: 'pending', reason: 'a read has failed' } as const;

const noLookups = () => Promise.reject(new Error('no name has to be looked up'));

/** Returns the states of a drain's observations. Each has one outcome during a change, and one between two changes. */
async function observe(...polls: readonly (readonly [during: DrainState, between?: DrainState])[]) {
  const states: DrainState[] = [];
  let baseline: DrainObservation | undefined;
  for (const [during, between] of polls) {
    let current = during;
    const exclusively = <T>(task: () => Promise<T>): Promise<T> => {
      if (between === undefined) throw new Error('the drain has held up the changes');
      current = between;
      return task();
    };
    const service = { drainState: async () => ({ state: current }), lookUp: noLookups };
    const request = { addresses: [], since: undefined, dests: [] };
    const found = await observeService({ exclusively, isIdle: true }, service, request, baseline);
    baseline = found?.baseline;
    states.push(found?.state ?? FAILED);
  }
  return states;
}

test('a drain judges the routes between two changes, and then ends beside them', async () => {
  expect(await observe([DRAINED, BUSY], [BUSY], [DRAINED])).toEqual([BUSY, BUSY, DRAINED]);
});

test("a route that appears or vanishes during a change counts only once it's seen between two", async () => {
  expect(await observe([BUSY, BUSY], [ROUTED, BUSY], [ROUTED, ROUTED], [DRAINED, ROUTED])).toEqual([
    BUSY,
    BUSY,
    ROUTED,
    ROUTED,
  ]);
});

test("an observation that hasn't judged the routes is no baseline", async () => {
  expect(await observe([FAILED, FAILED], [DRAINED, ROUTED])).toEqual([FAILED, ROUTED]);
});

test("a change doesn't wait for the lookups of a drain's host names", async () => {
  const mutex = new Mutex();
  const group = { isIdle: true, exclusively: <T>(task: () => Promise<T>) => mutex.run(task) };
  const service = {
    drainState: async ({ lookups }: DrainRequest) =>
      lookups?.has('slow') ? { state: DRAINED } : { state: FAILED, unresolved: ['slow'] },
    // DNS answers only after a change has had its turn.
    lookUp: (names: readonly string[]) =>
      group.exclusively(async () => new Map(names.map((name) => [name, []]))),
  };
  const found = await observeService(group, service, { addresses: [], since: 1, dests: [] }, undefined);
  expect(found?.state).toEqual(DRAINED);
});

test('a group that has stalled is never drained', async () => {
  const group = { isIdle: false, exclusively: <T>(task: () => Promise<T>) => task() };
  const service = { drainState: async () => ({ state: DRAINED }), lookUp: noLookups };
  const found = await observeService(group, service, { addresses: [], since: 1, dests: [] }, undefined);
  expect(found?.state.state).toBe('pending');
});
