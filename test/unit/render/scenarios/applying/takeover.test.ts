import { describe, expect, test } from 'vitest';
import { systemError } from '../support/memory-files.js';
import { Rig, resource, sourceOf } from '../support/rig.js';

const COPY = '/state/backup/out/x.orig';

function withFile(): Rig {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  rig.files.put('/out/x', 'by hand');
  return rig;
}

describe('the first takeover of an existing file', () => {
  test('keeps a copy that later changes and backups leave alone, and says once where it is', async () => {
    const rig = await withFile().start(resource('x', { backup: 1 }));
    await rig.put({ '/a': '2' });
    expect([rig.out('x'), rig.files.text(COPY)]).toEqual(['2', 'by hand']);
    expect(rig.log.filter((line) => line.includes(COPY))).toHaveLength(1);
    expect(rig.events.filter((event) => JSON.stringify(event).includes(COPY))).toHaveLength(1);
  });

  test('does not replace the copy if the record of the file is lost', async () => {
    const rig = await withFile().start(resource('x'));
    await rig.renderer.shutdown();
    for (const path of rig.files.paths('/state')) if (path !== COPY) await rig.files.remove(path);
    const again = await new Rig({ source: sourceOf({ '/a': '2' }, 2), files: rig.files }).start(
      resource('x'),
    );
    expect([again.out('x'), again.files.text(COPY)]).toEqual(['2', 'by hand']);
  });

  test('waits until the copy can be written', async () => {
    const rig = withFile();
    rig.files.fail = (step, path) =>
      step === 'create' && path.startsWith(COPY) ? systemError('ENOSPC', path) : undefined;
    await rig.start(resource('x'));
    expect([rig.out('x'), rig.status('x').state]).toEqual(['by hand', 'failed']);
    rig.files.fail = () => undefined;
    await rig.advance(2_000);
    expect([rig.out('x'), rig.files.text(COPY)]).toEqual(['1', 'by hand']);
  });

  test('keeps no copy of a file that confetd has created', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    await rig.put({ '/a': '2' });
    expect(rig.files.text(COPY)).toBeUndefined();
  });
});
