import { describe, expect, test } from 'vitest';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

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

describe('a file that is already right', () => {
  async function takenOver(changedAtMs: number, workersStartedAt: number | undefined): Promise<Rig> {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', '1', 0o644, changedAtMs);
    rig.service.workersStartedAt = workersStartedAt;
    return await rig.start(resource('x', { service: SPEC }));
  }

  test.each([
    ['is reloaded if it is newer than the workers', 1_000, 1],
    ['is not reloaded if it is older', 3_000, 0],
    ['is not reloaded if the times are too close to tell', 1_995, 0],
    ["is not reloaded if the service's processes show nothing", undefined, 0],
  ])('%s', async (_what, workersStartedAt, reloads) => {
    const rig = await takenOver(2_000, workersStartedAt);
    expect([rig.service.reloads, rig.status('x').state]).toEqual([reloads, 'up_to_date']);
  });

  // After a runtime update, too, a file is newer than the workers.
  test('is not reloaded at the next start, when its record says that it is loaded', async () => {
    const { renderer, files, source, service } = await takenOver(2_000, 1_000);
    await renderer.shutdown();
    await new Rig({ files, source, service }).start(resource('x', { service: SPEC }));
    expect(service.reloads).toBe(1);
  });
});
