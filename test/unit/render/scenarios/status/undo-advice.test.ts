import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const advisedBy = (rig: Rig) =>
  (rig.renderer.status().resources[0]?.status?.reason?.steps ?? [])
    .filter(({ command }) => command === 'rollback')
    .map(({ operands }) => operands.join(' '));

/** The template fails at the first of its keys that is missing. */
async function setUp() {
  const reload = { ok: true };
  const run = async () => ({
    ...reload,
    exit: { type: 'exited', code: reload.ok ? 0 : 1 } as const,
    output: '',
    durationMs: 1,
  });
  const rig = new Rig({
    deps: { run },
    source: sourceOf({ '/a': '1', '/b': '1' }),
    options: { storeFlags: [] },
  });
  await rig.template('x', '$/a $/b').start(resource('x', { reloadCmd: 'reload' }));
  return { rig, reload, advised: () => advisedBy(rig) };
}

test.each([
  ['/a', '/b'],
  ['/b', '/a'],
])('after mistakes in %s and %s, the advice moves on when the first is undone', async (first, second) => {
  const { rig, advised } = await setUp();
  await rig.put({ [first]: null });
  await rig.put({ [second]: null });
  expect(advised()[0]).toBe(first);
  await rig.put({ [first]: '1' });
  expect(advised()).toEqual(['/a /b']);
});

test("a rollback that hasn't helped an edited template isn't advised again", async () => {
  const { rig, advised } = await setUp();
  await rig.put({ '/a': null });
  await rig.template('x', '$/a $/c').configure(resource('x'));
  await rig.renderer.idle();
  await rig.put({ '/a': '1' });
  expect(advised()).toEqual([]);
});

test("a rollback after which the reload still fails isn't advised again", async () => {
  const { rig, reload, advised } = await setUp();
  reload.ok = false;
  await rig.put({ '/a': '2' });
  expect(advised()).toEqual(['/a']);
  await rig.put({ '/a': '1' });
  await rig.advance(60_000);
  expect([rig.status('x').state, advised()]).toEqual(['failed', []]);
});

test("a change that arrives during a restart isn't blamed for an earlier one", async () => {
  const { rig: before } = await setUp();
  await before.renderer.shutdown();
  const { source, files } = before;
  source.put({ '/a': 'bad' });
  const rig = new Rig({ source, files, options: { storeFlags: [] } });
  rig.onRun = () => 1;
  await rig.renderer.start();
  await rig.configure(resource('x', { checkCmd: 'check', reloadCmd: 'reload' }));
  source.sendSnapshot();
  await rig.put({ '/b': '2' });
  expect(advisedBy(rig)).toEqual(['/a', '/a /b']);
});
