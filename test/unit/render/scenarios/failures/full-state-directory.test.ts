import { expect, test } from 'vitest';
import { systemError } from '../support/memory-files.js';
import { Rig, resource, sourceOf } from '../support/rig.js';
import { started } from '../support/service-pair.js';

function fillStateDirectory(rig: Rig): void {
  rig.files.fail = (step, path) =>
    step === 'create' && path.startsWith('/state') ? systemError('ENOSPC', path) : undefined;
}

test("a file that was replaced although its record can't be saved isn't said to be the previous one", async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
  rig.template('x', '$/a');
  await rig.start(resource('x'));
  fillStateDirectory(rig);
  for (const value of ['2', '3']) {
    const revision = await rig.put({ '/a': value });
    // The retries find nothing to write.
    for (const delayMs of [0, 60_000]) {
      await rig.advance(delayMs);
      const { problems } = await rig.renderer.wait(revision, 1);
      expect(rig.out('x')).toBe(value);
      expect(problems).toMatchObject([{ reason: { code: 'StateFailed' }, previousFile: 'unconfirmed' }]);
      expect(JSON.stringify(problems)).not.toContain('other changes wait');
    }
  }
});

test("a file that isn't replaced because its journal can't be saved still serves", async () => {
  const rig = await started();
  fillStateDirectory(rig);
  const { problems } = await rig.renderer.wait(await rig.put({ '/a': '2' }), 1);
  expect(rig.out('x')).toBe('1');
  expect(problems).toMatchObject([{ reason: { code: 'WriteFailed' }, previousFile: 'serving' }]);
});
