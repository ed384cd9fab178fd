import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.js';
import type { MemoryFiles } from '../memory-files.js';
import { Rig, resource, sourceOf } from '../rig.js';

const SETTINGS = { verifyCmd: 'verify', reloadCmd: 'reload' };
const journals = (files: MemoryFiles): string[] =>
  files.paths('/state').filter((path) => path.endsWith('.journal'));

/** The files of a host that was killed after it had swapped in the value `new`, and before the verification. */
async function killed(...resources: readonly Resource[]): Promise<MemoryFiles> {
  const rig = new Rig({ source: sourceOf({ '/s/x': 'old\nline' }) }).template('x', '$/s/x');
  await rig.start(...resources);
  rig.files.fail = (step, path) => {
    if (step === 'sync directory' && path === '/out') rig.files.crashAt = 0;
    return undefined;
  };
  rig.source.put({ '/s/x': 'new' });
  await rig.files.crashed;
  return rig.files.reboot('all');
}

async function startWithoutKeys(files: MemoryFiles, ...resources: readonly Resource[]): Promise<Rig> {
  const rig = new Rig({ files });
  await rig.renderer.start();
  await rig.configure(...resources);
  await rig.renderer.idle();
  expect(journals(files)).toEqual([]);
  return rig;
}

describe('a journal that an earlier process has left, even without keys,', () => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };

  it.each([
    ['a file', resource('x', SETTINGS)],
    ['an item', resource('x', { ...SETTINGS, dest: '/out/{{name}}', forEach })],
  ])('is resumed for %s, which stays pending', async (_what, declared) => {
    const rig = await startWithoutKeys(await killed(declared), declared);
    expect([rig.out('x'), rig.commands, rig.statuses()[0]?.state]).toEqual([
      'new',
      ['verify', 'reload'],
      'pending',
    ]);
  });

  it('is rolled back if the file has moved to another group, which then reloads', async () => {
    const rig = await startWithoutKeys(
      await killed(resource('x', SETTINGS)),
      resource('x', { reloadCmd: 'other' }),
    );
    expect([rig.out('x'), rig.commands]).toEqual(['old\nline', ['other']]);
  });

  it('is deleted if its files are no longer declared', async () => {
    const rig = await startWithoutKeys(await killed(resource('x', SETTINGS)));
    expect([rig.out('x'), rig.commands]).toEqual(['new', []]);
  });

  it('keeps the files and reloads once if it is damaged', async () => {
    const files = await killed(resource('x', SETTINGS));
    for (const path of journals(files)) files.put(path, files.text(path)?.slice(0, -1) ?? '');
    const rig = await startWithoutKeys(files, resource('x', SETTINGS));
    expect([rig.out('x'), rig.commands]).toEqual(['new', ['reload']]);
  });
});
