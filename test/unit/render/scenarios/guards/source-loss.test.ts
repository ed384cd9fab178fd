import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

async function started(keys: Readonly<Record<string, string>>, template: string, more: Partial<Resource>) {
  const source = Object.assign(sourceOf(keys), { origin: 'consul:a' });
  return await new Rig({ source }).template('x', template).start(resource('x', more));
}

/** The source delivers a snapshot without these keys. */
async function lose(rig: Rig, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) rig.source.keys.delete(key);
  rig.source.revision++;
  rig.source.sendSnapshot();
  await rig.renderer.idle();
}

describe('keys that are gone without a deletion', () => {
  test('block a file until its first key is back', async () => {
    const rig = await started({ '/a/1': 'a', '/b/1': 'b' }, '*/a/* */b/* */c/*', {
      subtrees: ['/a', '/b', '/c'],
    });
    await lose(rig, '/a/1', '/b/1');
    expect(rig.out('x')).toBe('a b ');
    expect(rig.status('x').lastError).toMatch(
      /^its keys under \/a, \/b are gone.* consul .*\/out\/x is kept/,
    );
    await rig.put({ '/b/2': 'new' });
    expect(rig.out('x')).toBe(' new ');
  });

  test('block it although its entry of keys has others, until that is accepted', async () => {
    const rig = await started({ '/a/1': 'a', '/other': '' }, '*/a/*', { subtrees: [''] });
    await lose(rig, '/a/1');
    expect(rig.out('x')).toBe('a');
    expect(await rig.renderer.controls.accept(undefined)).toEqual(['/out/x']);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('');
  });

  test('do not block it if some are left, nor prevent a later deletion of the last one', async () => {
    const rig = await started({ '/a/1': '1', '/a/2': '2' }, '*/a/*', { subtrees: ['/a'] });
    await lose(rig, '/a/1');
    expect(rig.out('x')).toBe('2');
    await rig.put({ '/a/2': null });
    expect(rig.out('x')).toBe('');
    expect(rig.status('x').warning).toMatch(/put them into the consul backend/);
  });

  test('prune the file of an item only if another item is left', async () => {
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s/{{name}}'], prune: true };
    const more = { dest: '/out/{{name}}', subtrees: ['/s'], minEntries: 0, forEach };
    const rig = await started({ '/s/a/1': '1', '/s/b/1': '2' }, '*/s/*/1', more);
    await lose(rig, '/s/a/1');
    expect(rig.files.paths('/out')).toEqual(['/out/b']);
    await lose(rig, '/s/b/1');
    expect(rig.out('b')).toBe('2');
    await rig.put({ '/s/c/1': '3' });
    expect(rig.files.paths('/out')).toEqual(['/out/c']);
  });
});
