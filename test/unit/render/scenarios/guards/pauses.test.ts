import { EventEmitter, once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { UNKNOWN_DEST } from '../../../../support/messages.ts';
import { type MemoryFiles, systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

async function rigOf(): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
  return rig.start(resource('x', { reloadCmd: 'reload x' }), resource('y'));
}

const both = (rig: Rig): (string | undefined)[] => [rig.out('x'), rig.out('y')];

describe('a paused destination', () => {
  test('is left alone, says so, and catches up when it is resumed', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/a': '2' });
    expect(both(rig)).toEqual(['1', '2']);
    expect(rig.status('x')).toMatchObject({ state: 'paused' });
    expect(rig.status('x').commands).toEqual(['confetctl resume /out/x']);
    rig.files.put('/out/x', 'by hand');
    await rig.renderer.resync();
    expect(rig.out('x')).toBe('by hand');
    await rig.renderer.controls.resume('/out/x');
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['2', '2']);
    expect(rig.commands).toEqual(['reload x', 'reload x']);
  });

  test('is pending, not paused, for a caller that waits right after it is resumed', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0);
    const revision = await rig.put({ '/a': '2' });
    await rig.renderer.controls.resume('/out/x');
    const { problems } = await rig.renderer.wait(revision, 1_000);
    expect([problems, rig.out('x')]).toEqual([[], '2']);
  });

  test('is pending in the status while it catches up after it is resumed', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/a': '2' });
    await rig.renderer.controls.resume('/out/x');
    expect(rig.status('x')).toMatchObject({ state: 'pending' });
  });

  test('emits an event when it is resumed without a change, so that reports of the host follow', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.renderer.idle();
    const before = rig.events.length;
    await rig.renderer.controls.resume('/out/x');
    await rig.renderer.idle();
    expect(rig.events.slice(before)).toMatchObject([
      { type: 'pending' },
      { type: 'unchanged', dests: ['/out/x'] },
    ]);
  });

  test('goes on by itself when its time is over', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause(undefined, 3_600_000);
    await rig.put({ '/a': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.status('y').lastError).toMatch(/^paused at \S+, until \d{4}-.*Z$/);
    expect(rig.status('x').commands).toEqual(['confetctl resume']);
    await rig.advance(3_599_000);
    expect(both(rig)).toEqual(['1', '1']);
    await rig.advance(1_000);
    await rig.clock.yield();
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['2', '2']);
  });

  test('has the end of its pause saved before a shutdown resolves', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 1_000);
    await rig.renderer.idle();
    const disk = new EventEmitter();
    const remove = rig.files.remove.bind(rig.files);
    rig.files.remove = async (path) => {
      if (path === '/state/pauses') await once(disk, 'ready');
      return remove(path);
    };
    await rig.advance(1_000);
    const saved = rig.renderer.shutdown().then(() => rig.files.read('/state/pauses'));
    await rig.clock.yield();
    disk.emit('ready');
    expect(await saved).toBeUndefined();
  });

  test('stays paused across a restart, and in a one-shot of the same state directory', async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0);
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    again.source.put({ '/a': '3' });
    await again.start(resource('x', { reloadCmd: 'reload x' }), resource('y'));
    expect(both(again)).toEqual(['1', '3']);
    await again.renderer.controls.resume(undefined);
    await again.renderer.idle();
    expect(both(again)).toEqual(['3', '3']);
    const third = new Rig({ source: rig.source, files: again.files.reboot('all') });
    third.source.put({ '/a': '4' });
    await third.start(resource('x'));
    expect(third.out('x')).toBe('4');
  });

  test('is not reloaded either, and its reload stays due', async () => {
    const rig = await rigOf();
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    const before = rig.commands.length;
    await rig.renderer.controls.pause('/out/x', 0);
    rig.onRun = () => 0;
    await rig.advance(600_000);
    expect(rig.commands.length).toBe(before);
    await rig.renderer.controls.resume(undefined);
    await rig.renderer.idle();
    expect(rig.commands.length).toBe(before + 1);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', pending: '' });
  });

  test.each(['create', 'sync directory'])(
    'is not paused, not even after a restart, if the step %s fails',
    async (failing) => {
      const rig = await rigOf();
      rig.files.fail = (step, path) => (step === failing ? systemError('ENOSPC', path) : undefined);
      await expect(rig.renderer.controls.pause('/out/x', 0)).rejects.toThrow('nothing was paused');
      rig.files.fail = () => undefined;
      await rig.put({ '/a': '2' });
      expect([rig.out('x'), rig.files.text('/state/pauses')]).toEqual(['2', undefined]);
    },
  );

  test('stays paused if resuming it fails, but ending the last pause needs no free space', async () => {
    const rig = await rigOf();
    await Promise.all([rig.renderer.controls.pause('/out/x', 0), rig.renderer.controls.pause('/out/y', 0)]);
    await rig.put({ '/a': '2' });
    rig.files.fail = (step, path) =>
      step === 'create' && path.startsWith('/state/pauses') ? systemError('ENOSPC', path) : undefined;
    await expect(rig.renderer.controls.resume('/out/y')).rejects.toThrow('nothing was resumed');
    await rig.renderer.resync();
    expect(both(rig)).toEqual(['1', '1']);
    await rig.renderer.controls.resume(undefined);
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['2', '2']);
  });

  test("isn't resumed alone while everything is paused", async () => {
    const rig = await rigOf();
    await rig.renderer.controls.pause('/out/x', 0, 'alice');
    await rig.renderer.controls.pause(undefined, 0, 'bob');
    await expect(rig.renderer.controls.resume('/out/x')).rejects.toThrow('/out/x stays paused');
    await rig.renderer.idle();
    expect(rig.status('x').lastError).toMatch(/^paused by bob at /);
    expect(rig.status('x').commands).toEqual(['confetctl resume']);
  });

  test('must exist, and must be paused to be resumed', async () => {
    const rig = await rigOf();
    await expect(rig.renderer.controls.pause('/out/z', 0)).rejects.toThrow(
      `${UNKNOWN_DEST} /out/z; there are: /out/x`,
    );
    await expect(rig.renderer.controls.resume('/out/x')).rejects.toThrow('/out/x is not paused');
    await expect(rig.renderer.controls.resume(undefined)).rejects.toThrow('nothing is paused');
  });
});

describe.each<[string, (files: MemoryFiles) => void]>([
  ['is empty', (files) => files.put('/state/pauses', '')],
  [
    'is on a failing disk',
    (files) => {
      const read = files.read.bind(files);
      files.read = (path) =>
        path === '/state/pauses' && files.text(path) ? Promise.reject(systemError('EIO', path)) : read(path);
    },
  ],
])('if the list of pauses %s', (_, damage) => {
  test('all files and hooks are paused until `resume`, also after another restart', async () => {
    const first = await rigOf();
    const { files, source } = first;
    await first.renderer.controls.pause('/out/x', 0);
    await first.renderer.shutdown();
    files.put('/out/x', 'by hand');
    source.put({ '/a': '2' });
    damage(files);
    const start = () => new Rig({ source, files }).start(resource('x'), resource('y'));
    await (await start()).renderer.shutdown();
    const rig = await start();
    expect(both(rig)).toEqual(['by hand', '1']);
    expect(rig.status('y')).toMatchObject({ state: 'paused', commands: ['confetctl resume'] });
    expect(rig.renderer.pauses.reason('notify#1')).toMatchObject({
      author: expect.stringContaining("/state/pauses can't be read"),
    });
    await rig.renderer.controls.resume(undefined);
    await rig.renderer.idle();
    expect([rig.out('y'), files.text('/state/pauses')]).toEqual(['2', undefined]);
  });
});

test('without a state directory, a pause is refused', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined }).template('x', '$/a');
  await rig.start(resource('x'));
  await expect(rig.renderer.controls.pause('/out/x', 0)).rejects.toThrow(/nothing was paused.*--state-dir/);
  await rig.put({ '/a': '2' });
  expect(rig.out('x')).toBe('2');
});
