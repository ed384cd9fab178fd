import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const COMMANDS = { verifyCmd: 'verify', reloadCmd: 'reload' };

test('a restart reloads nothing after a rollback, also if the last reload was for a file that has left', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', '$/a')
    .template('y', '$/b');
  rig.onRun = () => (rig.out('x') === 'broken' ? 1 : 0);
  await rig.start(resource('x', COMMANDS), resource('y', COMMANDS));
  await rig.advance(1_000);
  await rig.put({ '/b': '2' });
  await rig.configure(resource('x', COMMANDS));
  await rig.put({ '/a': 'broken' });
  await rig.put({ '/a': '1' });
  await rig.renderer.shutdown();

  const next = new Rig({ source: rig.source, files: rig.files.reboot('all') });
  next.clock.advance(2_000);
  await next.start(resource('x', COMMANDS));
  expect(next.commands).toEqual([]);
  expect(next.status('x').state).toBe('up_to_date');
});
