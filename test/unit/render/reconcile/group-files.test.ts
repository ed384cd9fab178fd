import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

/** Five items, each of which has been reloaded. Every file reads all keys of its own item. */
async function start(more: Partial<Resource> = {}, ...others: readonly Resource[]): Promise<Rig> {
  const keys = Object.fromEntries(Array.from('abcde', (name) => [`/sites/${name}/port`, '80']));
  const rig = new Rig({ source: sourceOf(keys) }).template('web', '*/sites/*/port').template('main', 'main');
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/sites/{{name}}'], prune: true };
  const sites = { dest: '/out/{{name}}', subtrees: ['/sites'], forEach, reloadCmd: 'reload', ...more };
  await rig.start(resource('web', sites), ...others);
  // The first reload may be postponed, and then starts an interval of its own.
  await rig.advance(60_000);
  await rig.advance(60_000);
  rig.ran.length = 0;
  return rig;
}

describe('idle members are left out of a reconcile, but', () => {
  test.each([
    ['their last reload', () => start({ minReloadIntervalMs: 5_000 })],
    [
      'their settings',
      () => start({}, resource('main', { reloadCmd: 'reload', minReloadIntervalMs: 5_000 })),
    ],
  ])('the next reload still waits because of %s', async (_, begin) => {
    const rig = await begin();
    await rig.put({ '/sites/c/port': '81' });
    await rig.put({ '/sites/d/port': '81' });
    await rig.put({ '/sites/e/port': '81' });
    expect(rig.commands).toHaveLength(1);
    const waiting = rig.renderer.wait(rig.source.revision, 60_000);
    await rig.advance(5_000);
    expect(rig.commands).toHaveLength(2);
    expect(await waiting).toMatchObject({ timedOut: false });
    expect([rig.status('web[/sites/d]').reloads, rig.status('web[/sites/e]').reloads]).toEqual([2, 2]);
  });

  test('their files still show that one written by another host is new, whichever of them are deleted', async () => {
    const rig = await start();
    await rig.put({ '/sites/a/port': null });
    rig.ran.length = 0;
    rig.files.put('/out/f', '80');
    await rig.put({ '/sites/f/port': '80' });
    expect(rig.commands).toEqual(['reload']);
  });
});
