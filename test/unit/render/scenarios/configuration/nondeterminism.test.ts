import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const rigWith = (template: string) => new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', template);

test('a template that reads the time is named with the function, once in the log and always in the status', async () => {
  const rig = await rigWith('$/a @now').start(resource('x'));
  await rig.put({ '/a': '2' });
  const { warning } = rig.status('x');
  expect(warning).toMatch(/^x\.hbs renders differently each time, because it calls datetime: /);
  expect(rig.log.filter((line) => line === warning)).toHaveLength(1);
  await rig.template('x', '$/a').configure(resource('x'));
  await rig.renderer.idle();
  expect(rig.status('x').warning).toBe('');
});

test('a lookup may change once, but one that keeps changing is named until it stops', async () => {
  const rig = rigWith('$/a !db');
  let address = 1;
  rig.resolve = () => Promise.resolve([`10.0.0.${address}`]);
  await rig.start(resource('x'));
  const warningWith = async (next: number) => {
    address = next;
    await rig.renderer.resync();
    return rig.status('x').warning;
  };
  expect(await warningWith(2)).toBe('');
  expect(await warningWith(3)).toContain('what it looks up (address) keeps changing');
  expect(await warningWith(3)).toBe('');
});
