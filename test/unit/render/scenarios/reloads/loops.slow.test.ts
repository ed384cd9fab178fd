import { describe, expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

/** A renderer whose reload command changes a key while it runs, as long as `writes` says so. */
function rigOf(): { rig: Rig; at: number[]; writes: { key: string | undefined } } {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/h': '0' }) }).template('x', '$/a $/h');
  const writes: { key: string | undefined } = { key: '/h' };
  const at: number[] = [];
  rig.onRun = () => {
    at.push(rig.clock.monotonicMs());
    rig.clock.advance(50);
    if (writes.key !== undefined) rig.source.put({ [writes.key]: String(at.length) });
    rig.clock.advance(50);
    return 0;
  };
  return { rig, at, writes };
}

const gapsOf = (at: readonly number[]): number[] => at.slice(1).map((ms, index) => ms - (at[index] ?? 0));

async function pass(rig: Rig, ms: number): Promise<void> {
  for (let step = 0; step < ms; step += 100) await rig.advance(100);
}

describe('a reload that triggers itself', () => {
  const more = { reloadCmd: 'reload', minReloadIntervalMs: 1000 };

  test('is named, and comes less and less often, but at least once a minute', async () => {
    const { rig, at } = rigOf();
    await rig.start(resource('x', more));
    await pass(rig, 400_000);
    const gaps = gapsOf(at);
    expect(gaps.slice(0, 4).every((gap) => gap <= 1_200)).toBe(true);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(60_200);
    expect(gaps.at(-1)).toBeGreaterThan(59_000);
    expect(rig.status('x')).toMatchObject({ state: 'pending', pending: expect.stringMatching(/^write in/) });
    expect(rig.status('x').warning).toMatch(/^reload_cmd seems to trigger itself.* \/h changes/);
    expect(rig.log.filter((line) => line.includes('trigger itself'))).toHaveLength(1);
  });

  test('is back at its pace once it has stopped that', async () => {
    const { rig, at, writes } = rigOf();
    await rig.start(resource('x', more));
    await pass(rig, 30_000);
    writes.key = undefined;
    await pass(rig, 60_000);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning: '' });
    const before = at.length;
    await rig.put({ '/a': '2' });
    expect(at.length).toBe(before + 1);
  });

  test('does not delay what others change', async () => {
    const { rig, at } = rigOf();
    await rig.start(resource('x', more));
    await pass(rig, 200_000);
    const before = at.length;
    await rig.put({ '/a': '2' });
    await pass(rig, 1_000);
    expect(at.length).toBe(before + 1);
    expect(rig.status('x').warning).toContain('trigger itself');
  });

  test('is slowed down too where it has no pace of its own', async () => {
    const { rig, at } = rigOf();
    const rollback = { reloadCmd: 'reload', rollbackOnReloadFailure: true };
    void rig.start(resource('x', rollback));
    for (let step = 0; step < 600; step++) {
      rig.clock.advance(100);
      for (let turn = 0; turn < 5; turn++) await rig.clock.yield();
    }
    expect(at.length).toBeGreaterThan(5);
    expect(at.length).toBeLessThan(20);
    await rig.renderer.shutdown();
  });

  test.each([0, 1000])(
    'is not what constant changes are, however often one comes while it runs (every %i ms at most)',
    async (minReloadIntervalMs) => {
      const { rig, at, writes } = rigOf();
      writes.key = undefined;
      const run = rig.onRun;
      let count = 0;
      rig.onRun = (...command) => {
        const result = run(...command);
        rig.source.put({ '/h': `during ${count++}` });
        return result;
      };
      await rig.start(resource('x', { ...more, minReloadIntervalMs }));
      for (let step = 0; step < 200; step++) {
        rig.source.put({ '/h': String(count++) });
        await rig.advance(100);
      }
      expect(Math.max(...gapsOf(at))).toBeLessThanOrEqual(2_200);
      expect(rig.log.filter((line) => line.includes('trigger itself'))).toEqual([]);
    },
  );
});
