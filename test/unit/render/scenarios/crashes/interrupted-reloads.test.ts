import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { reasonText } from '../../../../support/reasons.ts';
import type { MemoryFiles } from '../support/memory-files.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';

const REPEATED = reasonText({ code: 'ReloadInterrupted', isRepeated: true });

const RESTARTS = { reloadCmd: 'restart confetd' };

/** One life of a daemon whose reload command waits for the daemon's end, if there is a reload to run. */
async function live(
  source: ManualSource,
  files: MemoryFiles | undefined,
  more: Partial<Resource> = RESTARTS,
): Promise<Rig> {
  const rig = new Rig(files === undefined ? { source } : { source, files: files.reboot('all') });
  rig.template('x', '$/a');
  rig.onRun = (command, { signal }) =>
    command === 'restart confetd'
      ? new Promise((resolve) => {
          signal?.addEventListener('abort', () => resolve(1));
          void rig.renderer.shutdown(0).then(() => resolve(1));
          rig.clock.advance(0);
        })
      : 0;
  await rig.start(resource('x', more));
  return rig;
}

describe('a reload that the end of confetd interrupts', () => {
  test.each([
    ['', false, [1, 1, 0, 0, 0]],
    // The reload of the previous version gets two attempts of its own.
    [', after a rollback if the resource asks for that', true, [1, 1, 1, 1, 0]],
  ])(
    'is repeated once at the next start; cut off again, it waits for a change and says why%s',
    async (_, rollbackOnReloadFailure, runs) => {
      const source = sourceOf({ '/a': '1' });
      const more = { ...RESTARTS, rollbackOnReloadFailure };
      const lives = [await live(source, undefined, more)];
      for (let start = 0; start < 4; start++) lives.push(await live(source, lives.at(-1)?.files, more));
      expect(lives.map(({ commands }) => commands.length)).toEqual(runs);
      const last = lives.at(-1);
      expect(last?.status('x')).toMatchObject({
        state: 'failed',
        pending: 'reload at the next change',
        lastError: expect.stringContaining(REPEATED),
      });
      expect(last?.log.join()).toContain(REPEATED);
      // The key is written again, with the same value: the file is as wanted, but not in use.
      const again = await last?.put({ '/a': '1' });
      const { errors } = (await last?.wait(again ?? 0, 1)) ?? {};
      expect(errors?.join()).toContain(REPEATED);
      await last?.put({ '/a': '2' });
      expect(last?.commands).toEqual(['restart confetd']);
    },
  );

  test('runs when conf.d has another command', async () => {
    const source = sourceOf({ '/a': '1' });
    let rig = await live(source, undefined);
    for (let start = 0; start < 2; start++) rig = await live(source, rig.files);
    expect(rig.commands).toEqual([]);
    rig = await live(source, rig.files, { reloadCmd: 'reload' });
    expect(rig.commands).toEqual(['reload']);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
  });

  test('is given up too where the command kills confetd at once', async () => {
    const source = sourceOf({ '/a': '1' });
    let files: MemoryFiles | undefined;
    const runs: number[] = [];
    for (let start = 0; start < 5; start++) {
      const rig = new Rig(files === undefined ? { source } : { source, files: files.reboot('all') });
      rig.template('x', '$/a');
      let killed = (): void => {};
      const end = new Promise<void>((resolve) => {
        killed = resolve;
      });
      rig.onRun = () => {
        killed();
        return new Promise(() => {});
      };
      await Promise.race([end, rig.start(resource('x', { reloadCmd: 'kill -9' }))]);
      runs.push(rig.commands.length);
      files = rig.files;
    }
    expect(runs).toEqual([1, 1, 0, 0, 0]);
  });

  test('that the stop of the whole unit has killed counts as interrupted, even if the signal arrives later', async () => {
    const source = sourceOf({ '/a': '1' });
    const runs: number[] = [];
    let files: MemoryFiles | undefined;
    for (let start = 0; start < 4; start++) {
      const rig = new Rig(files === undefined ? { source } : { source, files: files.reboot('all') });
      rig.template('x', '$/a');
      rig.exit = { type: 'killed', signal: 'SIGTERM' };
      const started = rig.start(resource('x', { reloadCmd: 'systemctl restart confetd' }));
      for (let turn = 0; turn < 100; turn++) await rig.clock.yield();
      await rig.renderer.shutdown();
      await started;
      runs.push(rig.commands.length);
      files = rig.files;
    }
    expect(runs).toEqual([1, 1, 0, 0]);
  });
});

describe('a file that another host has written', () => {
  const reloads = { reloadCmd: 'reload' };

  test('is reloaded here too, although it is as wanted', async () => {
    const source = sourceOf({ '/a': '1' });
    const rig = new Rig({ source }).template('x', '$/a');
    rig.files.put('/out/x', '1');
    await rig.start(resource('x', reloads));
    // Nothing is known of the file, and it is as it should be: as in confd.
    expect(rig.commands).toEqual([]);
    rig.files.put('/out/x', '2');
    await rig.put({ '/a': '2' });
    expect(rig.commands).toEqual(['reload']);
    expect(rig.status('x')).toMatchObject({ swaps: 0, state: 'up_to_date' });

    // The same across a restart, and once only.
    rig.files.put('/out/x', '3');
    source.put({ '/a': '3' });
    await rig.renderer.shutdown();
    const next = await new Rig({ source, files: rig.files.reboot('all') }).start(resource('x', reloads));
    expect(next.commands.length + rig.commands.length).toBe(2);
    const third = await new Rig({ source, files: next.files.reboot('all') }).start(resource('x', reloads));
    expect(third.commands).toEqual([]);
  });
});
