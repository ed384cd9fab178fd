import { expect, test } from 'vitest';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { started } from '../support/service-pair.ts';

function fillStateDirectory(rig: Rig, hasRoom = (_path: string): boolean => false): void {
  rig.files.fail = (step, path) =>
    step === 'create' && path.startsWith('/state') && !hasRoom(path)
      ? systemError('ENOSPC', path)
      : undefined;
}

test("a file that was replaced although its record can't be saved isn't said to be the previous one", async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
  rig.template('x', '$/a');
  await rig.start(resource('x'));
  fillStateDirectory(rig, (path) => path.includes('.journal'));
  for (const value of ['2', '3']) {
    const revision = await rig.put({ '/a': value });
    // The retries find nothing to write, and the next change waits until the first one is recorded.
    for (const delayMs of [0, 60_000]) {
      await rig.advance(delayMs);
      const { problems } = await rig.renderer.wait(revision, 1);
      expect(rig.out('x')).toBe('2');
      expect(problems).toMatchObject([{ reason: { code: 'StateFailed' }, previousFile: 'unconfirmed' }]);
      expect(JSON.stringify(problems)).not.toContain('other changes wait');
    }
  }
  rig.files.fail = () => undefined;
  await rig.advance(120_000);
  expect(rig.out('x')).toBe('3');
});

test("a file that isn't replaced because its journal can't be saved still serves", async () => {
  const rig = await started();
  fillStateDirectory(rig);
  const { problems } = await rig.renderer.wait(await rig.put({ '/a': '2' }), 1);
  expect(rig.out('x')).toBe('1');
  expect(problems).toMatchObject([{ reason: { code: 'WriteFailed' }, previousFile: 'serving' }]);
});
