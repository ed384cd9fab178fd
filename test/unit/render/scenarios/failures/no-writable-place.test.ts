import { describe, expect, test } from 'vitest';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const X = resource('x', { reloadCmd: 'reload' });
const SETTINGS = { stateDirectory: undefined, options: { stateKind: 'unavailable' } } as const;

function rigOf(old: string | undefined): Rig {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), ...SETTINGS }).template('x', '$/a');
  if (old !== undefined) rig.files.put('/out/x', old);
  return rig;
}

async function once(rig: Rig, syncOnly = false): Promise<boolean> {
  const { signal } = new AbortController();
  const options = { ...SETTINGS.options, syncOnly };
  const settings = { ...SETTINGS, options, templates: '/c/templates', signal };
  return (await renderOnce([X], rig.source, rig.deps, settings)).ok;
}

function restarted({ source, files }: Rig): Promise<Rig> {
  return new Rig({ source, files, ...SETTINGS }).start(X);
}

describe('a one-shot without a writable place', () => {
  test.each([
    ['restores the old file', 'old', 'old'],
    ['keeps a new file', undefined, '1'],
  ])('%s after a failed reload, and each run tries again', async (_, old, left) => {
    const rig = rigOf(old);
    rig.onRun = () => 1;
    expect([await once(rig), rig.out('x')]).toEqual([false, left]);
    expect([await once(rig), rig.out('x')]).toEqual([false, left]);
    rig.onRun = () => 0;
    expect([await once(rig), await once(rig), rig.out('x')]).toEqual([true, true, '1']);
    expect(rig.commands).toEqual(['reload', 'reload', 'reload']);
    expect(await rig.files.list('/out')).toEqual(['x']);
  });

  test('keeps what --sync-only has written', async () => {
    const rig = rigOf('old');
    expect([await once(rig, true), rig.out('x')]).toEqual([true, '1']);
    expect(await rig.files.list('/out')).toEqual(['x']);
  });
});

describe('a daemon without a writable place', () => {
  async function failing(): Promise<Rig> {
    const rig = await rigOf('old').start(X);
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    await rig.put({ '/a': '3' });
    await rig.advance(60_000);
    expect(rig.out('x')).toBe('3');
    return rig;
  }

  test('restores the last loaded file at its exit, so that the next one reloads', async () => {
    const rig = await failing();
    await rig.renderer.shutdown();
    expect(rig.out('x')).toBe('1');
    const next = await restarted(rig);
    expect([next.out('x'), next.commands]).toEqual(['3', ['reload']]);
  });

  test('restores nothing once the reload has succeeded', async () => {
    const rig = await failing();
    rig.onRun = () => 0;
    await rig.advance(600_000);
    await rig.renderer.shutdown();
    expect([rig.out('x'), await rig.files.list('/out')]).toEqual(['3', ['x']]);
  });

  test('leaves an edit by hand alone', async () => {
    const rig = await failing();
    rig.files.put('/out/x', 'by hand');
    await rig.renderer.shutdown();
    expect(rig.out('x')).toBe('by hand');
  });

  test('has the next one repeat a reload that its exit has interrupted', async () => {
    const rig = await rigOf('old').start(X);
    const stopped = new Promise<void>((resolve) => {
      rig.onRun = async (_, { signal }) => {
        resolve(rig.renderer.shutdown(1));
        rig.clock.advance(1);
        expect(signal?.aborted).toBe(true);
        return 1;
      };
    });
    rig.source.put({ '/a': '2' });
    await stopped;
    const next = await restarted(rig);
    expect([next.out('x'), next.commands]).toEqual(['2', ['reload']]);
  });
});
