import { describe, expect, test } from 'vitest';
import { renderOnce } from '../../../../../src/render/once.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const ROLLBACK = { reloadCmd: 'reload', rollbackOnReloadFailure: true };

describe('rollback_on_reload_failure', () => {
  test('puts the previous file back and reloads that, and goes on when the cause is gone', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    const reloaded: (string | undefined)[] = [];
    let works = false;
    rig.onRun = () => {
      reloaded.push(rig.out('x'));
      return works || rig.out('x') !== '2' ? 0 : 1;
    };
    await rig.start(resource('x', ROLLBACK));
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(reloaded).toEqual(['1', '2', '1']);
    expect(rig.status('x')).toMatchObject({ state: 'failed' });
    expect(rig.status('x').lastError).toBe('reload failed: exit 1; the file was rolled back');
    expect(rig.status('x').pending).toMatch(/^retry in/);
    expect(rig.events.filter(({ type }) => type === 'restored')).toHaveLength(1);
    works = true;
    await rig.advance(1000);
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', pending: '' });
    expect(rig.files.stateOfFiles()).toHaveLength(1);
  });

  test('keeps the reload of the previous file due until it succeeds', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x', ROLLBACK));
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').pending).toContain('reload');
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    const seen: (string | undefined)[] = [];
    again.onRun = () => {
      seen.push(again.out('x'));
      return 0;
    };
    await again.start(resource('x', ROLLBACK));
    expect(seen).toEqual(['2']);
  });

  test('removes a first file again', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = () => (rig.out('x') === undefined ? 0 : 1);
    await rig.start(resource('x', ROLLBACK));
    expect(rig.files.paths('/out')).toEqual([]);
  });

  test('leaves a file alone whose reload failed, unless it says so', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(resource('x', ROLLBACK), resource('y', { reloadCmd: 'reload' }));
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    expect([rig.out('x'), rig.out('y')]).toEqual(['1', '2']);
  });
});

describe('reload_splay', () => {
  test('swaps and reloads at random within it, and another host at another time', async () => {
    const delays: number[] = [];
    for (const turns of [0, 1, 2]) {
      const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
      for (let turn = 0; turn < turns; turn++) rig.deps.random.float();
      await rig.renderer.start();
      await rig.configure(resource('x', { reloadCmd: 'reload', reloadSplayMs: 10_000 }));
      rig.source.sendSnapshot();
      while (rig.clock.timers === 0) await rig.clock.yield();
      expect(rig.out('x')).toBeUndefined();
      const from = rig.clock.monotonicMs();
      while (rig.commands.length === 0) {
        rig.clock.advance(10);
        for (let turn = 0; turn < 4; turn++) await rig.clock.yield();
      }
      await rig.renderer.idle();
      delays.push(rig.clock.monotonicMs() - from);
    }
    expect(new Set(delays).size).toBe(3);
    expect(Math.max(...delays)).toBeLessThanOrEqual(10_010);
  });

  test.each<[string, (rig: Rig) => Promise<unknown>]>([
    ['undone', (rig) => rig.put({ '/a': '1' })],
    ['paused', (rig) => rig.renderer.controls.pause('/out/x', 0)],
  ])('writes no change that is %s meanwhile', async (_what, intervene) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', '1');
    await rig.start(resource('x', { reloadCmd: 'reload', reloadSplayMs: 10_000 }));
    await rig.put({ '/a': '2' });
    expect(rig.status('x').waiting).toBe('waits for reload_splay');
    await intervene(rig);
    await rig.advance(10_000);
    expect([rig.out('x'), rig.commands]).toEqual(['1', []]);
  });

  test('delays a one-shot run too', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    const settings = {
      templates: '/c/templates',
      stateDirectory: undefined,
      signal: new AbortController().signal,
    };
    const run = renderOnce(
      [resource('x', { reloadCmd: 'reload', reloadSplayMs: 10_000 })],
      rig.source,
      rig.deps,
      settings,
    );
    while (rig.clock.timers === 0) await rig.clock.yield();
    expect(rig.out('x')).toBeUndefined();
    rig.clock.advance(10_000);
    expect([(await run).ok, rig.commands]).toEqual([true, ['reload']]);
  });

  test('delays no shutdown, and leaves the file to the next start', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.renderer.start();
    await rig.configure(resource('x', { reloadCmd: 'reload', reloadSplayMs: 3_600_000 }));
    rig.source.sendSnapshot();
    while (rig.clock.timers === 0) await rig.clock.yield();
    await rig.renderer.shutdown();
    expect([rig.out('x'), rig.commands]).toEqual([undefined, []]);
  });
});

describe('backup', () => {
  const paths = [1, 2, 3].map((number) => `/state/backup/out/x.${number}`);
  const kept = (rig: Rig) => paths.map((path) => rig.files.text(path));

  test('keeps so many previous versions in the state directory, with their mode, and none twice', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'original', 0o600);
    await rig.start(resource('x', { backup: 2 }));
    expect(kept(rig)).toEqual(['original', undefined, undefined]);
    expect(rig.files.mode('/state/backup/out/x.1')).toBe(0o600);
    await rig.put({ '/a': '2' });
    await rig.put({ '/a': '3' });
    expect(kept(rig)).toEqual(['2', '1', undefined]);
    // A service that reads the whole directory finds nothing but the file.
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
    expect(rig.files.paths('/state/backup/out')).toEqual([...paths.slice(0, 2), '/state/backup/out/x.orig']);
  });

  test('is not worn out by swaps that verify rolls back again and again', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'good' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'original');
    await rig.start(resource('x', { backup: 3, verifyCmd: 'verify' }));
    rig.onRun = () => 1;
    await rig.put({ '/a': 'bad' });
    for (let turn = 0; turn < 5; turn++) await rig.advance(60_000);
    expect(rig.commands.length).toBeGreaterThan(4);
    expect(kept(rig)).toEqual(['good', 'original', undefined]);
  });

  test("that can't be made keeps the file", async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.files.put('/out/x', 'original');
    rig.files.fail = (step, path) =>
      step === 'rename' && path.includes('/backup/out/x.1') ? systemError('ENOSPC', path) : undefined;
    await rig.start(resource('x', { backup: 1 }));
    expect(rig.out('x')).toBe('original');
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
    expect(rig.status('x').lastError).toMatch(
      /^the disk is full: can't back up \/out\/x to \/state\/backup: ENOSPC/,
    );
  });

  test('says once that there is nowhere to keep it without a state directory, and fails if that is strict', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined }).template('x', '$/a');
    rig.files.put('/out/x', 'original');
    await rig.start(resource('x', { backup: 2 }));
    await rig.put({ '/a': '2' });
    const warning =
      '/c/conf.d/x.toml:1: backup = 2 needs a state directory: without --state-dir no backups of /out/x are kept';
    expect(rig.out('x')).toBe('2');
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
    expect(rig.log.filter((line) => line === warning)).toHaveLength(1);
    const strict = new Rig({
      source: rig.source,
      stateDirectory: undefined,
      options: { strict: true },
    }).template('x', '$/a');
    await strict.start(resource('x', { backup: 2 }));
    expect(strict.out('x')).toBeUndefined();
    expect(strict.status('x').lastError).toContain('start confetd with --state-dir');
  });
});
