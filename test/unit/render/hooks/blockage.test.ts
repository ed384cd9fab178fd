import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../src/lib/io/clock.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { fleetStore } from '../../fleet/support.ts';
import { HistorySource, Host, hook } from './rig.ts';

const A = hook('a', ['/a'], { minEntries: 3 });

async function withThreeKeys(source: HistorySource): Promise<HistorySource> {
  for (const key of ['/a/1', '/a/2', '/a/3']) await source.put(key);
  return source;
}

/** A hook that the deletion of /a/1 has blocked, after which /a/2 was changed. */
async function blocked(settings: Partial<Hook> = {}) {
  const source = await withThreeKeys(new HistorySource());
  const host = await new Host(source).set({ ...A, ...settings });
  await source.put('/a/1', null);
  const revision = await source.put('/a/2', 'w');
  await source.clock.advance(60_000);
  const wait = async (on: Host, at: number, change = {}) =>
    (await source.clock.until(on.hooks.wait(at, change, new AbortController().signal))).map(
      ({ outcome }) => outcome,
    );
  return { source, clock: source.clock, host, revision, wait };
}

test.each([
  [true, ['a: (blocked) /a/2']],
  [false, ['a: /a/2', 'a: (blocked)']],
])('a blocked hook gets no change of another key until it resumes, with batch = %s', async (batch, runs) => {
  const { source, clock, host } = await blocked({ batch });
  expect(host.attempts).toEqual([]);
  expect(host.hooks.reports()).toMatchObject([{ block: { kind: 'tooFew' }, deliveredRevision: 4 }]);
  await source.put('/a/1');
  await clock.advance(1_000);
  expect(host.attempts).toEqual(runs);
});

test('a hook stays blocked across restarts, until its run with the gap has succeeded', async () => {
  const { source, clock, host, revision, wait } = await blocked();
  const second = await host.crash().set(A);
  expect([await wait(second, revision), second.attempts]).toEqual([['failed'], []]);
  second.fails = () => true;
  await source.put('/a/4');
  await clock.advance(500);
  expect(second.attempts).toEqual(['a: (blocked) /a/2 /a/4']);
  const third = await second.crash().set(A);
  expect([await wait(third, revision), third.succeeded]).toEqual([['delivered'], second.attempts]);
  expect((await third.crash().set(A)).attempts).toEqual([]);
});

describe('a wait', () => {
  test.each([{ keys: ['/a/2'] }, {}, { includesEarlier: true }])(
    'fails while the hook is blocked, and then includes the run with the gap: %j',
    async (change) => {
      const { host, revision, wait } = await blocked();
      expect(await wait(host, revision, change)).toEqual(['failed']);
      expect(host.hooks.accept(undefined)).toEqual(['a']);
      expect(await wait(host, revision, change)).toEqual(['delivered']);
      expect(host.succeeded).toEqual(['a: (blocked) -/a/1 /a/2']);
    },
  );

  test.each([{ keys: ['/b/1'] }, {}])('for other keys ignores a blocked hook: %j', async (change) => {
    const { source, host, wait } = await blocked();
    expect(await wait(host, await source.put('/b/1'), change)).toEqual([]);
  });
});

test("after_files: a value that was replaced during a block isn't delivered", async () => {
  const source = await withThreeKeys(new HistorySource());
  const { clock } = source;
  const host = await new Host(source).set({ ...A, afterFiles: true });
  host.verdict = () => sleep(clock, 500).then(() => ({ is: 'applied', revision: source.revision }));
  await source.put('/a/2', 'w');
  await source.put('/a/2', null);
  await clock.advance(5_000);
  expect(host.attempts).toEqual([]);
  await source.put('/a/4');
  await clock.advance(5_000);
  expect(host.attempts).toEqual(['a: (blocked) -/a/2 /a/4']);
});

describe('once = "cluster"', () => {
  async function cluster() {
    const source = await withThreeKeys(new HistorySource(await fleetStore()));
    const [first, second] = [new Host(source, new Map(), 'h1'), new Host(source, new Map(), 'h2')];
    for (const host of [first, second]) await host.set({ ...A, once: 'cluster' });
    await source.put('/a/1', null);
    await source.put('/a/2', 'w');
    // Long enough for idle hosts to publish their positions.
    await source.clock.advance(700_000);
    return { source, first, second, runs: () => [...first.attempts, ...second.attempts] };
  }

  test('one host runs the hook when the keys are back', async () => {
    const { source, runs } = await cluster();
    await source.put('/a/1');
    await source.clock.advance(5_000);
    expect(runs()).toEqual(['a: (blocked) /a/2']);
  });

  test('the host on which the loss is accepted runs the hook, and the other stays blocked', async () => {
    const { source, first, second, runs } = await cluster();
    second.hooks.accept('a');
    await source.clock.advance(5_000);
    expect(runs()).toEqual(['a: (blocked) -/a/1 /a/2']);
    expect(first.hooks.reports()[0]?.block?.kind).toBe('tooFew');
  });
});
