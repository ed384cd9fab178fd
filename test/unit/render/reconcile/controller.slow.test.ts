import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const COUNT = 1_000;

describe.each<[string, Partial<Resource>]>([
  ['one reload command', { reloadCmd: 'reload' }],
  ['no reload command', {}],
])('a restart with many files and %s', (_what, more) => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s/{{name}}'], prune: true };
  const sites = resource('web', { dest: '/out/{{name}}', subtrees: ['/s'], forEach, ...more });
  const keys = (value: string) =>
    Object.fromEntries(Array.from({ length: COUNT }, (_, at) => [`/s/${at}/port`, value]));

  async function restarting(change: Record<string, string> = {}): Promise<Rig> {
    const first = new Rig({ source: sourceOf(keys('1')) }).template('web', '~port');
    first.files.syncDirectory = async () => {};
    await (await first.start(sites)).renderer.shutdown();
    first.source.put(change);
    const rig = new Rig({ source: first.source, files: first.files });
    await rig.renderer.start();
    await rig.configure(sites);
    rig.source.sendSnapshot();
    return rig;
  }

  test('applies a change before it has compared the other files', async () => {
    const rig = await restarting();
    const renders = (): number => rig.statuses().filter((file) => file.renders > 0).length;
    while (renders() === 0) await rig.clock.yield();
    rig.source.put({ '/s/999/port': '2' });
    while (rig.out('999') !== '2') await rig.clock.yield();
    expect(renders()).toBeLessThan(COUNT / 2);
    await rig.renderer.idle();
    expect(rig.events.filter(({ type }) => type === 'ready')).toMatchObject([
      { written: 1, upToDate: COUNT - 1 },
    ]);
  });

  test('reloads once for all that has changed meanwhile', async () => {
    const rig = await restarting({ '/s/100/port': '2', '/s/900/port': '2' });
    await rig.renderer.idle();
    expect([rig.out('100'), rig.out('900'), rig.commands]).toEqual([
      '2',
      '2',
      more.reloadCmd ? ['reload'] : [],
    ]);
  });
});

test('a group that hangs delays neither a new conf.d nor other groups, and gets its own part afterwards', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
  await rig.start(resource('x', { reloadCmd: 'hangs' }), resource('y'));
  let end = (): void => {};
  rig.onRun = () => new Promise((resolve) => (end = () => resolve(0)));
  rig.source.put({ '/a': '2' });
  while (rig.commands.length < 2) await rig.clock.yield();
  await rig.template('x', 'new $/a').template('y', 'new $/a').configure(resource('x'), resource('y'));
  while (rig.out('y') !== 'new 2') await rig.clock.yield();
  expect([rig.out('x'), rig.status('x').state]).toEqual(['2', 'pending']);
  end();
  await rig.renderer.idle();
  expect(rig.out('x')).toBe('new 2');
});

test('a file that is removed from conf.d while its reconcile ends is gone afterwards', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
  const y = resource('y', { groupName: 'g', checkCmd: 'check' });
  await rig.start(resource('x', { groupName: 'g' }), y);
  rig.onRun = () => 1;
  const remove = rig.files.remove.bind(rig.files);
  rig.files.remove = async (path) => {
    if (path.startsWith('/out/.x')) await rig.configure(y);
    return remove(path);
  };
  await rig.put({ '/a': '2' });
  rig.onRun = () => 0;
  const { timedOut } = await rig.wait(await rig.put({ '/a': '3' }), 0);
  expect([timedOut, rig.out('x'), rig.out('y')]).toEqual([false, '1', '3']);
});

test('the checks of one group delay neither the check nor the reload of another', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  rig.onRun = (command) => (command === 'hangs' ? new Promise(() => {}) : 0);
  const many = Array.from({ length: 200 }, (_, at) =>
    resource(`${at}`, { srcPath: '/c/templates/x.hbs', checkCmd: 'hangs', reloadCmd: 'other' }),
  );
  void rig.start(...many, resource('x', { checkCmd: 'check', reloadCmd: 'reload' }));
  await expect.poll(() => rig.commands).toContain('reload');
});
