import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const TIMEOUT_MS = 10_000;
const SITES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const SHARED = { reloadCmd: 'reload' };

/** The file of each site takes as many milliseconds as its key says. `other` has a fast template of its own. */
async function started(more: Partial<Resource> = {}): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ ...costs(0), '/good/ms': '0', '/other': '1' }) });
  rig.template('site', '^/ms').template('other', '$/other');
  return await rig.start(...[...SITES, 'good'].map((name) => site(name, more)), resource('other', more));
}

function site(name: string, more: Partial<Resource> = {}): Resource {
  return resource(name, { src: 'site.hbs', srcPath: '/c/templates/site.hbs', prefix: `/${name}`, ...more });
}

function costs(ms: number): Record<string, string> {
  return Object.fromEntries(SITES.map((name) => [`/${name}/ms`, String(ms)]));
}

/** Returns the virtual time that has passed until the condition holds. */
async function timeUntil(rig: Rig, isDone: () => boolean): Promise<number> {
  const beganAtMs = rig.clock.monotonicMs();
  while (!isDone()) {
    await rig.clock.yield();
    rig.clock.advance(5);
    if (rig.clock.monotonicMs() - beganAtMs > 30 * TIMEOUT_MS) throw new Error('the condition never holds');
  }
  return rig.clock.monotonicMs() - beganAtMs;
}

/** Puts keys as soon as the first slow render has ended, like a client whose request has arrived during it. */
async function putAfterFirstRender(rig: Rig, keys: Record<string, string>): Promise<void> {
  expect(await timeUntil(rig, () => rig.engine.slowRuns > 0)).toBeLessThan(1.1 * TIMEOUT_MS);
  rig.source.put(keys);
}

describe.each([
  ['in groups of their own', {}],
  ['in one reload group', SHARED],
])('slow files %s', (_, more) => {
  test('let a later change of another file go ahead, and time out once each', async () => {
    const rig = await started(more);
    rig.source.put(costs(60_000));
    await putAfterFirstRender(rig, { '/other': '2' });
    expect(await timeUntil(rig, () => rig.out('other') === '2')).toBeLessThan(1_000);
    await timeUntil(rig, () => rig.engine.slowRuns === SITES.length);
    await rig.advance(3_600_000);
    expect(SITES.map((name) => rig.status(name).state)).toEqual(SITES.map(() => 'failed'));
    expect(rig.engine.slowRuns).toBe(SITES.length);
  });

  test('let a later change of a file with the same template go ahead', async () => {
    const rig = await started(more);
    rig.source.put(costs(60_000));
    await putAfterFirstRender(rig, { '/good/ms': '1' });
    expect(await timeUntil(rig, () => rig.out('good') === '1')).toBeLessThan(TIMEOUT_MS / 2);
  });

  test('let one change after another go ahead between two of their runs', async () => {
    const rig = await started(more);
    // The first prediction loads its code, which takes real time.
    await rig.refusals({});
    rig.source.put(costs(60_000));
    await timeUntil(rig, () => rig.engine.slowRuns > 0);
    for (const value of ['2', '3', '4']) {
      let isValidated = false;
      void rig.refusals({ '/other': value }).then(() => (isValidated = true));
      await timeUntil(rig, () => isValidated);
      rig.source.put({ '/other': value });
      await timeUntil(rig, () => rig.out('other') === value);
    }
    expect(rig.engine.slowRuns).toBe(1);
  });

  test('fail no other file of their transaction', async () => {
    const rig = await started(more);
    rig.source.put({ ...costs(60_000), '/good/ms': '1' });
    await timeUntil(rig, () => rig.out('good') === '1');
  });

  test('are all written although another file keeps changing', async () => {
    const rig = await started(more);
    rig.source.put(costs(700));
    let count = 0;
    await timeUntil(rig, () => {
      rig.source.put({ '/other': String(++count) });
      return SITES.every((name) => rig.out(name) === '700');
    });
    expect(rig.engine.slowRuns).toBe(SITES.length);
  });

  test('have a status that names their template', async () => {
    const rig = await started(more);
    rig.source.put(costs(60_000));
    await timeUntil(rig, () => JSON.stringify(rig.renderer.status()).includes('its slow template site.hbs'));
  });

  test("don't delay a shutdown", async () => {
    const rig = await started(more);
    rig.source.put(costs(60_000));
    await timeUntil(rig, () => rig.engine.slowRuns > 0);
    await rig.renderer.shutdown();
    expect(rig.engine.slowRuns).toBe(1);
  });
});

test('a one-shot writes the fast files without waiting for the slow ones', async () => {
  const rig = new Rig({ source: sourceOf({ ...costs(60_000), '/other': '1' }) });
  rig.template('site', '^/ms').template('other', '$/other');
  const stop = new AbortController();
  const settings = { templates: '/c/templates', stateDirectory: undefined, signal: stop.signal };
  const resources = [...SITES.map((name) => site(name)), resource('other')];
  const result = renderOnce(resources, rig.source, rig.deps, settings);
  expect(await timeUntil(rig, () => rig.out('other') === '1')).toBeLessThan(1.1 * TIMEOUT_MS);
  stop.abort();
  expect((await result).ok).toBe(false);
});

describe('slow files of one reload group', () => {
  /** For each reload from now on, the files that have this text by then. */
  function reloadsWith(rig: Rig, text: string): string[][] {
    const reloads: string[][] = [];
    rig.onRun = () => {
      reloads.push([...SITES, 'other'].filter((name) => rig.out(name) === text));
      return 0;
    };
    return reloads;
  }

  test('are loaded together with the other files of their transaction', async () => {
    const rig = await started(SHARED);
    const reloads = reloadsWith(rig, '700');
    rig.source.put({ ...costs(700), '/other': '700' });
    await putAfterFirstRender(rig, { '/good/ms': '1' });
    await timeUntil(rig, () => reloads.length === 2);
    expect(reloads).toEqual([[], [...SITES, 'other']]);
  });

  test('keep back the files of a later transaction that changes one of them again', async () => {
    const rig = await started(SHARED);
    const reloads = reloadsWith(rig, '700');
    rig.source.put({ ...costs(700), '/h/ms': '600', '/a/ms': '600' });
    await putAfterFirstRender(rig, { '/a/ms': '700', '/h/ms': '700', '/other': '700' });
    await timeUntil(rig, () => reloads.length === 1);
    expect(reloads).toEqual([[...SITES, 'other']]);
  });

  test('keep back the rest of their [[group]]', async () => {
    const rig = await started({ ...SHARED, groupName: 'all' });
    const reloads = reloadsWith(rig, '700');
    rig.source.put(costs(700));
    await putAfterFirstRender(rig, { '/other': '700' });
    await timeUntil(rig, () => rig.out('other') === '700' && reloads.length > 0);
    expect(reloads).toEqual([[...SITES, 'other']]);
  });

  test('that were slow last time go after a file that has changed at the same time', async () => {
    const rig = await started(SHARED);
    rig.source.put(costs(700));
    await timeUntil(rig, () => rig.out('a') === '700');
    await rig.advance(60_000);
    rig.source.put(costs(800));
    rig.source.put({ '/other': '2' });
    expect(await timeUntil(rig, () => rig.out('other') === '2')).toBeLessThan(700);
  });
});
