import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { started, WEB } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

async function servedAfter(rig: Rig): Promise<readonly string[]> {
  await rig.renderer.shutdown();
  return (await rig.renderer.servedSubtrees()).toSorted();
}

test('a running service uses the keys that its files have read, not all that they may see', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1', '/c': '1' }) });
  await rig
    .template('x', '$/a')
    .template('y', '$/b')
    .start(resource('x', WEB), resource('y', { reloadCmd: 'reload' }));
  expect(await servedAfter(rig)).toEqual(['/a']);
});

test('it would use new items too', async () => {
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  const rig = new Rig({ source: sourceOf({ '/sites/a/text': '1' }) });
  await rig.template('site', '~text').start(resource('site', { ...WEB, dest: '/out/{{name}}', forEach }));
  expect(await servedAfter(rig)).toEqual(['/sites']);
});

test('a service that has just stopped uses none, and neither does one that stops with confetd', async () => {
  const rig = await started();
  rig.service.status = 'is stopped';
  expect(await servedAfter(rig)).toEqual([]);
  expect(await servedAfter(await started({}, { service: { ...SPEC, isSupervised: true } }))).toEqual([]);
});
