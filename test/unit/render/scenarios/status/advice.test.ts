import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

function adviceOf(rig: Rig): string {
  const steps = rig.renderer.status().resources[0]?.status?.reason?.steps ?? [];
  return steps.map(({ text }) => text).join('\n');
}

test('the other changes of a file are said to wait only once the file exists', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a $/b');
  await rig.start(resource('x'));
  expect(rig.status('x').state).toBe('failed');
  expect([adviceOf(rig), ...rig.log].join()).not.toContain('other changes');
  await rig.put({ '/b': '1' });
  await rig.put({ '/b': null });
  expect(adviceOf(rig)).toContain('other changes');
});

test('an edit by hand is overwritten within the time that its status names', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 300_000 }).template('x', '$/a');
  await rig.start(resource('x'));
  rig.files.put('/out/x', 'by hand');
  await rig.renderer.look('cheap');
  expect(adviceOf(rig)).toContain('overwrites the edit within 5 minutes');
  expect(rig.status('x').commands).toContain('confetctl pause /out/x');
  await rig.advance(300_000);
  expect(rig.out('x')).toBe('1');
});

test('an edit of a paused file is not said to be overwritten', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 300_000 }).template('x', '$/a');
  await rig.start(resource('x'));
  await rig.renderer.controls.pause('/out/x', 0);
  await rig.renderer.idle();
  rig.files.put('/out/x', 'by hand');
  await rig.renderer.look('cheap');
  await rig.advance(300_000);
  expect([adviceOf(rig), ...rig.log].join()).not.toContain('overwrites');
  expect(rig.out('x')).toBe('by hand');
});
