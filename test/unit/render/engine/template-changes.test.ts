import { describe, expect, it } from 'vitest';
import { Rig, resource, sourceOf } from './rig.js';

async function started(): Promise<Rig> {
  return new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', 'old $/a')
    .template('y', '$/b')
    .start(resource('x'), resource('y'));
}

describe('a change of a template that no watcher has reported', () => {
  it('is used when a key of the file changes, without writing the old version first', async () => {
    const rig = await started();
    rig.template('x', 'new $/a');
    const revision = await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('new 2');
    expect((await rig.wait(revision, 1)).files).toHaveLength(1);
  });

  it('is used at the next resync', async () => {
    const rig = await started();
    await rig.template('x', 'new $/a').renderer.reconcileNow();
    expect(rig.out('x')).toBe('new 1');
  });

  it('is reported if it has an error, and is compiled only once', async () => {
    const rig = await started();
    await rig.template('x', 'BROKEN').put({ '/a': '2' });
    expect(rig.out('x')).toBe('old 2');
    expect(rig.renderer.status().configErrors).toEqual([expect.stringContaining('broken')]);
    const { compiled } = rig.engine;
    await rig.put({ '/a': '3' });
    expect(rig.engine.compiled).toBe(compiled);
    await rig.template('x', 'fixed $/a').put({ '/a': '4' });
    expect(rig.out('x')).toBe('fixed 4');
    expect(rig.renderer.status().configErrors).toEqual([]);
  });
});

describe('a template that has run into its timeout', () => {
  async function timedOut(): Promise<Rig> {
    const rig = await started();
    await rig.template('x', '$/a @endless').adopt(resource('x'), resource('y'));
    await rig.renderer.idle();
    return rig;
  }

  it('is not run again by time, a resync or other keys', async () => {
    const rig = await timedOut();
    const before = rig.status('x');
    expect(before.state).toBe('failed');
    await rig.advance(3_600_000);
    await rig.renderer.reconcileNow();
    await rig.put({ '/b': '2' });
    expect(rig.status('x')).toMatchObject({ state: 'failed', renders: before.renders });
    expect(rig.clock.timers).toBe(0);
  });

  it.each<[string, (rig: Rig) => unknown]>([
    ['a key that it reads changes', (rig) => rig.put({ '/a': '2' })],
    ['all keys are loaded again', (rig) => rig.source.tell()],
    ['its resource changes', (rig) => rig.adopt(resource('x', { renderTimeoutMs: 20_000 }))],
    ['an operator retries it', (rig) => rig.renderer.retry('/out/x')],
    [
      'a key that it reads has changed during a pause',
      async (rig) => {
        await rig.renderer.pause('/out/x', 0);
        await rig.put({ '/a': '2' });
        await rig.renderer.resume('/out/x');
      },
    ],
  ])('is run once more when %s', async (_when, change) => {
    const rig = await timedOut();
    const { renders } = rig.status('x');
    await change(rig);
    await rig.renderer.idle();
    await rig.advance(3_600_000);
    expect(rig.status('x').renders).toBe(renders + 1);
  });

  it('is replaced by its correction', async () => {
    const rig = await timedOut();
    await rig.template('x', 'fixed $/a').renderer.reconcileNow();
    expect(rig.out('x')).toBe('fixed 1');
  });
});
