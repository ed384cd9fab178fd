import { describe, expect, test } from 'vitest';
import { reasonText } from '../../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { wiped } from '../support/wiped.ts';

describe('accepting the source', () => {
  const both = [resource('x'), resource('y')];

  /** `x` is blocked for want of keys, `y` since its source is behind; `z` is up to date. */
  async function blocked(options: ConstructorParameters<typeof Rig>[0] = {}): Promise<Rig> {
    const before = new Rig({ source: sourceOf({ '/y': '1' }, 60) })
      .template('y', '*/y')
      .template('z', '@rev');
    await before.start(resource('y'));
    await before.renderer.shutdown();
    const source = sourceOf({ '/z': '' }, 50);
    const files = before.files.reboot('all');
    await files.remove('/state/source.json');
    const rig = wiped({}, { source, files, ...options });
    return rig.start(...both, resource('z'));
  }

  test('releases one file, or all', async () => {
    const rig = await blocked();
    expect([rig.out('x'), rig.out('y')]).toEqual(['servers: 10.0.0.1', '1']);
    expect(await rig.renderer.controls.accept('/out/x')).toEqual(['/out/x']);
    // Whoever asks next doesn't see the old state.
    expect(rig.status('x')).toMatchObject({ state: 'pending', lastError: '', pending: 'render' });
    await rig.renderer.idle();
    expect([rig.out('x'), rig.out('y')]).toEqual(['servers: ', '1']);
    await rig.put({ '/other': '1' });
    expect(await rig.renderer.controls.accept(undefined)).toEqual(['/out/y']);
    await rig.renderer.idle();
    expect([rig.out('y'), rig.out('z')]).toEqual(['', '50']);
    expect(await rig.renderer.controls.accept(undefined)).toEqual([]);
  });

  test('does nothing, and names no file, unless the file is blocked', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x', { checkCmd: 'check' }));
    expect(await rig.renderer.controls.accept('/out/x')).toEqual([]);
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    rig.ran.length = 0;
    expect(await rig.renderer.controls.accept('/out/x')).toEqual([]);
    await rig.renderer.idle();
    expect([rig.commands, rig.status('x').state]).toEqual([[], 'failed']);
  });

  test('is needed after a restore, which leaves the ID of the cluster as it is', async () => {
    const before = new Rig({ source: sourceOf({ '/y': 'new' }, 5) }).template('y', '*/y');
    before.source.origin = 'c1';
    await before.start(resource('y'));
    await before.renderer.shutdown();
    const source = sourceOf({ '/y': 'old' }, 50);
    source.origin = 'c1-271828';
    const rig = new Rig({ source, files: before.files.reboot('all') }).template('y', '*/y');
    await rig.start(resource('y'));
    expect(rig.out('y')).toBe('new');
    expect(rig.status('y').lastError).toMatch(/^the store was restored from a snapshot/);
  });

  test('is remembered until the file can be written', async () => {
    const rig = wiped();
    rig.onRun = () => 1;
    await rig.start(resource('x', { checkCmd: 'check' }));
    await rig.renderer.controls.accept(undefined);
    await rig.renderer.idle();
    expect(rig.status('x').state).toBe('failed');
    await rig.renderer.shutdown();
    const again = new Rig({ source: sourceOf({}), files: rig.files.reboot('all') });
    await again.start(resource('x', { checkCmd: 'check' }));
    expect(again.out('x')).toBe('servers: ');
  });

  test('from the start on releases all, and what becomes of the source later is blocked again', async () => {
    const rig = await blocked({ options: { acceptSource: true } });
    expect([rig.out('x'), rig.out('y')]).toEqual(['servers: ', '']);
    await rig.put({ '/y': '3' });
    rig.source.origin = 'c3';
    rig.source.keys.clear();
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('y')).toBe('3');
    expect(rig.status('y').lastError).toContain(
      reasonText({ code: 'SourceChanged', kind: 'otherCluster', before: 'c1', now: 'c3' }),
    );
  });

  test('is suggested for each file', async () => {
    const rig = await blocked();
    for (const name of ['x', 'y'])
      expect(rig.status(name).commands).toEqual([`confetctl accept /out/${name}`]);
  });
});
