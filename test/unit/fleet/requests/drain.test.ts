import { expect, test } from 'vitest';
import { type DrainedRenderer, drainHandler } from '../../../../src/fleet/requests/drain.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { RenderWaitResponse } from '../../../../src/proto/generated/render.ts';
import { judgeChange } from '../../../support/judged-wait.ts';
import { fleetStore } from '../support.ts';

test('a host whose first observation is slow says that it is working', async () => {
  const { clock } = await fleetStore();
  const renderer: DrainedRenderer = {
    wait: async () => judgeChange(RenderWaitResponse.fromPartial({})),
    drainState: () => sleep(clock, 10_000).then(() => ({ state: 'drained' })),
  };
  const told: string[] = [];
  const answer = drainHandler(renderer, clock)(
    { hosts: '', addresses: ['a:1'] },
    1,
    new AbortController().signal,
    async ({ state }) => void told.push(state),
  );
  await clock.advance(2_000);
  expect(told).toEqual(['pending']);
  expect(await clock.until(answer)).toMatchObject({ state: 'drained' });
});

test('a drain that waits for another configuration asks the renderer less and less often', async () => {
  const { clock } = await fleetStore();
  let waits = 0;
  const renderer: DrainedRenderer = {
    wait: async () => judgeChange(RenderWaitResponse.fromPartial({ timedOut: ++waits <= 20 })),
    drainState: async () => ({ state: 'drained' }),
  };
  const request = { hosts: '', addresses: ['a:1'], digest: 'other' };
  const answer = drainHandler(renderer, clock)(request, 1, new AbortController().signal, async () => {});
  await clock.advance(10_000);
  expect(waits).toBeLessThan(15);
  expect(await clock.until(answer)).toMatchObject({ state: 'drained' });
});

test.each([
  [false, 1, []],
  [true, 3, ['a route']],
])(
  'stopsAnyway: %s, a failure is reported after %d observations',
  async (stopsAnyway, expected, warnings) => {
    const { clock } = await fleetStore();
    let observations = 0;
    const renderer: DrainedRenderer = {
      wait: async () => judgeChange(RenderWaitResponse.fromPartial({})),
      drainState: async () => ({ state: 'routed', reason: 'a route', connections: 3 - ++observations }),
    };
    const told: unknown[] = [];
    const answer = drainHandler(renderer, clock)(
      { hosts: '', addresses: ['a:1'], stopsAnyway },
      1,
      new AbortController().signal,
      async ({ failure }) => void told.push(failure),
    );
    expect(await clock.until(answer)).toMatchObject({ state: 'routed', reason: 'a route' });
    expect([observations, told]).toEqual([expected, warnings]);
  },
);

test.each([
  [false, 3, 'outage', 'backend web'],
  [false, 100, 'drained', undefined],
  [true, 100, 'outage', 'backend web'],
])(
  'strict: %s, a drain that leaves only a server that is found dead at observation %d ends as %s',
  async (strict, checkedAt, state, expected) => {
    const { clock } = await fleetStore();
    let observations = 0;
    const renderer: DrainedRenderer = {
      wait: async () => judgeChange(RenderWaitResponse.fromPartial({})),
      drainState: async () => ({
        state: 'drained',
        [++observations < checkedAt ? 'uncheckedBackends' : 'downBackends']: ['web'],
      }),
    };
    const request = { hosts: '', addresses: ['a:1'], strict };
    const answer = drainHandler(renderer, clock)(request, 1, new AbortController().signal, async () => {});
    const result = await clock.until(answer);
    expect([result?.state, result?.downBackends]).toEqual([state, expected]);
  },
);

test.each([
  ['was down before the change', { strict: true }, ['web']],
  ['loses a server that stops anyway', { stopsAnyway: true }, []],
])('a drain only warns of a backend that %s', async (_name, options, downBefore) => {
  const { clock } = await fleetStore();
  const renderer: DrainedRenderer = {
    wait: async () => judgeChange(RenderWaitResponse.fromPartial({})),
    drainState: async () => ({ state: 'drained', downBackends: ['web'], downBefore }),
  };
  const request = { hosts: '', addresses: ['a:1'], ...options };
  const answer = drainHandler(renderer, clock)(request, 1, new AbortController().signal, async () => {});
  expect(await clock.until(answer)).toMatchObject({ state: 'drained', downBackends: 'backend web' });
});
