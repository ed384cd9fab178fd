import { Session } from 'node:inspector/promises';
import { resolve } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { MAX_ITEMS } from '../../../../../src/render/desired/definitions/expansion.ts';
import type { Template } from '../../../../../src/templates/types.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

/** Each item can see the keys of all others, but reads only its own and a shared one. */
const SITE: Template = {
  files: ['/c/templates/web.hbs'],
  render: ({ keys, item }) => {
    const pairs = [keys.get('/sites/default'), ...keys.glob(`${item?.key}/*`)];
    if (pairs.some((pair) => pair?.value === 'broken')) throw new Error('broken');
    return { text: pairs.map((pair) => pair?.value ?? '').join(''), warnings: [] };
  },
};

async function start(items: number, more: Partial<Resource>): Promise<Rig> {
  const keys = Array.from({ length: items }, (_, at) => [`/sites/s${at}/port`, '80']);
  const rig = new Rig({ source: sourceOf(Object.fromEntries(keys)) }).template('web', 'unused');
  rig.engine.compile = () => Promise.resolve(SITE);
  // A file that never appears keeps the renderer waiting for all files.
  rig.source.keys.set('/sites/s50/port', 'broken');
  const forEach = { glob: '/sites/s*', root: '/sites', subtrees: ['/sites'], prune: true };
  return rig.start(resource('web', { dest: '/out/{{name}}', subtrees: ['/sites'], forEach, ...more }));
}

/** Counts the calls of all functions in src/ during `work`. */
async function countCalls(work: () => Promise<void>): Promise<number> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
    await work();
    const { result } = await session.post('Profiler.takePreciseCoverage');
    return result
      .filter(({ url }) => url.includes(resolve('src')))
      .flatMap(({ functions }) => functions)
      .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
  } finally {
    session.disconnect();
  }
}

/** The work for a changed key and for a new item. */
async function callsWith(items: number, more: Partial<Resource>): Promise<number> {
  const rig = await start(items, more);
  return countCalls(async () => {
    for (const [name, value] of Object.entries({ s7: '81', site: '82' })) {
      rig.clock.wallOffsetMs += 1_000;
      const revision = await rig.put({ [`/sites/${name}/port`]: value });
      expect(rig.out(name)).toBe(value);
      expect(rig.events.findLast(({ type }) => type === 'processed')).toMatchObject({ revision });
    }
  });
}

test.each([
  ['one reload command', { reloadCmd: 'reload' }],
  ['no reload command', {}],
])(
  'a changed key and a new item take hardly more work with 10,000 files than with 100: %s',
  async (_, more) => {
    const [few, many] = [await callsWith(99, more), await callsWith(MAX_ITEMS - 1, more)];
    expect(few).toBeGreaterThan(0);
    // Trees get deeper, which adds about 1,000 calls. A single visit of all files would add 10,000.
    expect(many).toBeLessThan(few + MAX_ITEMS / 2);
  },
);

/** The work for a change and its wait, and for the question of a hook with `after_files`. */
async function costOfWaits(items: number, more: Partial<Resource>) {
  const rig = await start(items, more);
  await rig.put({ '/sites/s50/port': '80' });
  const keys = ['/sites/s7/port'];
  const operations = (['version', 'read', 'resolve', 'list'] as const).map((name) =>
    vi.spyOn(rig.files, name),
  );
  const steps = rig.files.steps;
  const calls = await countCalls(async () => {
    rig.clock.wallOffsetMs += 1_000;
    const revision = await rig.put({ '/sites/s7/port': '81' });
    expect(await rig.wait(revision, 1_000, { keys })).toMatchObject({
      files: [{ dest: '/out/s7' }],
      errors: [],
    });
    const verdict = await rig.renderer.forHooks.verdict(keys, { from: revision, to: revision });
    expect(verdict).toEqual({ is: 'applied', revision });
  });
  return { calls, operations: [rig.files.steps - steps, ...operations.map(({ mock }) => mock.calls.length)] };
}

test('a wait makes as many file operations beside 5,000 files as beside 100, and hardly more calls', async () => {
  const more = { reloadCmd: 'reload' };
  const [few, many] = [await costOfWaits(100, more), await costOfWaits(5_000, more)];
  expect(many.operations).toEqual(few.operations);
  expect(many.calls).toBeLessThan(few.calls + 2_500);
});

test('one item too many is reported once, and the other files still follow their keys', async () => {
  const rig = await start(MAX_ITEMS, { reloadCmd: 'reload' });
  const logged = rig.lines.length;
  const revision = await rig.put({ '/sites/site/port': '1' });
  await rig.put({ '/sites/second/port': '1' });
  expect(rig.lines.slice(logged)).toEqual([
    { level: 'error', message: expect.stringContaining('more than 10000 items') },
  ]);
  expect((await rig.wait(revision, 1, { keys: ['/sites/site/port'] })).errors).toHaveLength(1);

  const next = await rig.put({ '/sites/s7/port': '81' });
  expect(await rig.wait(next, 1, { keys: ['/sites/s7/port'] })).toMatchObject({ errors: [] });
  expect([rig.out('s7'), rig.out('site')]).toEqual(['81', undefined]);
});
