import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import type { MemoryFiles } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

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
  expect([journals(files), files.paths('/state/previous')]).toEqual([[], []]);
  return rig;
}

describe('a journal that an earlier process has left, even without keys,', () => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };

  test.each([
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

  test('is rolled back if the file has moved to another group, which then reloads', async () => {
    const rig = await startWithoutKeys(
      await killed(resource('x', SETTINGS)),
      resource('x', { reloadCmd: 'other' }),
    );
    expect([rig.out('x'), rig.commands]).toEqual(['old\nline', ['other']]);
  });

  test('is deleted if its files are no longer declared', async () => {
    const rig = await startWithoutKeys(await killed(resource('x', SETTINGS)));
    expect([rig.out('x'), rig.commands]).toEqual(['new', []]);
  });

  const damage = (files: MemoryFiles, paths: readonly string[], edit: (text: string) => string): void => {
    expect(paths).toHaveLength(1);
    for (const path of paths) files.put(path, edit(files.text(path) ?? ''));
  };
  const misspell = (text: string): string => text.replace('old\nline', 'odd\nline');

  test.each([
    ['is cut short', (text: string) => text.slice(0, -1)],
    ['has another previous file', misspell],
    ['has another path', (text: string) => text.replace('"path":"/out/x"', '"path":"/out/y"')],
  ])('is ignored if it %s: the file is restored from its copy, and reloaded', async (_what, edit) => {
    const files = await killed(resource('x', SETTINGS));
    damage(files, journals(files), edit);
    const rig = await startWithoutKeys(files, resource('x', SETTINGS));
    expect([rig.out('x'), files.paths('/out'), rig.commands]).toEqual(['old\nline', ['/out/x'], ['reload']]);
    expect(rig.log.join()).toContain('a journal is damaged');
  });

  test('restores the file if its copy is damaged', async () => {
    const files = await killed(resource('x', SETTINGS));
    damage(files, files.paths('/state/previous'), misspell);
    const rig = await startWithoutKeys(files, resource('x', { reloadCmd: 'other' }));
    expect(rig.out('x')).toBe('old\nline');
  });

  test('leaves a file that has to pass its verification if both are damaged', async () => {
    const files = await killed(resource('x', SETTINGS));
    damage(files, journals(files), misspell);
    damage(files, files.paths('/state/previous'), misspell);
    const rig = new Rig({ files, source: sourceOf({ '/s/x': 'new' }, 2) });
    rig.onRun = (command) => (command === 'verify' ? 1 : 0);
    await rig.start(resource('x', SETTINGS));
    expect([rig.out('x'), rig.status('x').state]).toEqual(['new', 'failed']);
  });
});
