import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';

const SCRIPT = { ...WEB, role: 'script' };

function start(settings: Parameters<typeof resource>[1]): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
  return rig.template('x', '$/a').start(resource('x', settings));
}

test.each([
  ['script', ['change x=1']],
  ['fragment', []],
])('after a %s has failed its verification, the reloads are %j', async (role, reloads) => {
  const rig = await start({ ...WEB, role, verifyCmd: 'verify' });
  rig.onRun = () => Number(rig.out('x') === '2');
  await rig.put({ '/a': '2' });
  expect([rig.out('x'), rig.status('x').state]).toEqual(['1', 'failed']);
  expect(rig.service.applied.slice(1)).toEqual(reloads);
});

test("a service isn't reloaded for a restored script until its files pass their verification", async () => {
  const rig = await start({ ...SCRIPT, verifyCmd: 'verify' });
  rig.onRun = () => 1;
  await rig.put({ '/a': '2' });
  await rig.put({ '/a': '1' });
  expect(rig.service.applied.slice(1)).toEqual([]);
  expect(rig.status('x').state).not.toBe('up_to_date');
  rig.onRun = () => 0;
  await rig.advance(60_000);
  expect([rig.service.applied.slice(1), rig.status('x').state]).toEqual([['change x=1'], 'up_to_date']);
});

test('a script is unverified until conf.d gives it a check', async () => {
  const rig = await start(SCRIPT);
  const { warnings } = await rig.wait(await rig.put({ '/a': '2' }), 1);
  expect(warnings).toEqual([expect.stringContaining("doesn't compile this script")]);
  await rig.configure(resource('x', { ...SCRIPT, checkCmd: 'compile', ownCommands: ['compile'] }));
  await rig.renderer.idle();
  expect(rig.status('x').status?.warnings).toEqual([]);
});
