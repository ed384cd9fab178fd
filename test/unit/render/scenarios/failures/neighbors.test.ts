import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';

/** `x` and `y` are in one directory, but in different reload groups. `x` has failed its verification. */
async function failed(): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', '$/a')
    .template('y', '$/b');
  rig.onRun = (name) => (rig.out(name) === 'broken' ? 1 : 0);
  await rig.start(resource('x', { ...WEB, verifyCmd: 'x' }), resource('y', { verifyCmd: 'y' }));
  await rig.put({ '/a': 'broken' });
  rig.ran.length = 0;
  return rig;
}

async function isRetried(rig: Rig): Promise<boolean> {
  for (let poll = 0; poll < 24; poll++) await rig.advance(5_000);
  return rig.commands.includes('x');
}

test('a file that has failed is tried again after a change of its neighbor', async () => {
  const rig = await failed();
  await rig.put({ '/b': '2' });
  expect(await isRetried(rig)).toBe(true);
});

test("a file that has failed isn't tried again because its neighbor was rolled back", async () => {
  const rig = await failed();
  await rig.put({ '/b': 'broken' });
  expect(await isRetried(rig)).toBe(false);
});
