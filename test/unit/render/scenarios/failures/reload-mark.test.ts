import { expect, test } from 'vitest';
import type { RenderOptions } from '../../../../../src/render/model/index.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const X = resource('x', { reloadCmd: 'reload' });

async function once(rig: Rig, stateDirectory: string | undefined, options: Partial<RenderOptions>) {
  const { signal } = new AbortController();
  const settings = { stateDirectory, options, templates: '/c/templates', signal };
  return (await renderOnce([X], rig.source, rig.deps, settings)).ok;
}

/** A one-shot has replaced `x`, and its reload has failed. */
async function failed(stateKind: 'default' | 'named' | 'none' = 'default'): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  rig.files.put('/out/x', 'old');
  rig.onRun = () => 1;
  expect(await once(rig, stateKind === 'none' ? undefined : '/state', { stateKind })).toBe(false);
  return rig;
}

test.each([
  ['default', 'default', '/state'],
  ['default', 'default', '/other'],
  ['named', 'default', '/other'],
  ['default', 'unavailable', undefined],
  ['default', 'none', undefined],
] as const)('a failed reload (%s) is repeated until it succeeds (%s, %s)', async (first, stateKind, path) => {
  const rig = await failed(first);
  const next = () => once(rig, path, { stateKind });
  expect([await next(), await next(), (await rig.files.list('/out')).length]).toEqual([false, false, 2]);
  rig.onRun = () => 0;
  expect([await next(), await next(), rig.commands.length]).toEqual([true, true, 4]);
  expect([rig.out('x'), await rig.files.list('/out')]).toEqual(['1', ['x']]);
});

test('--sync-only succeeds, and leaves the reload to the next run', async () => {
  const rig = await failed();
  expect(await once(rig, '/other', { stateKind: 'default', syncOnly: true })).toBe(true);
  expect(await once(rig, '/third', { stateKind: 'default' })).toBe(false);
});

test('a daemon with another directory reloads once, and removes the mark at once', async () => {
  const { source, files } = await failed();
  const rig = await new Rig({ source, files, stateDirectory: '/other' }).start(X);
  expect([rig.commands, await files.list('/out')]).toEqual([['reload'], ['x']]);
});

test('a run that opts out leaves no mark', async () => {
  expect(await (await failed('none')).files.list('/out')).toEqual(['x']);
});
