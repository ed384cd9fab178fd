import { describe, expect, test } from 'vitest';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

async function started(): Promise<Rig> {
  return new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', 'old $/a')
    .template('y', '$/b')
    .start(resource('x'), resource('y'));
}

/** Changes the template of `x`, and lets the watcher's quiet period pass. */
async function edit(rig: Rig, text: string): Promise<void> {
  await rig.template('x', text).advance(200);
}

describe('a change of a template that no watcher has reported', () => {
  test('is used when a key of the file changes, without writing the old version first', async () => {
    const rig = await started();
    await edit(rig, 'new $/a');
    const revision = await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('new 2');
    expect((await rig.wait(revision, 1)).files).toHaveLength(1);
  });

  test('is used once the template can be examined again', async () => {
    const rig = await started();
    const version = rig.files.version.bind(rig.files);
    rig.files.version = async (path) => (path.endsWith('.hbs') ? 'unknown' : version(path));
    await rig.advance(5_000);
    await rig.put({ '/a': '2' });
    rig.files.version = version;
    await rig.template('x', 'new $/a').advance(5_000);
    await rig.put({ '/a': '3' });
    expect(rig.out('x')).toBe('new 3');
  });

  test("isn't assumed again and again while half of all looks at the templates fail", async () => {
    const names = Array.from({ length: 12 }, (_, index) => `t${index}`);
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    for (const name of names) rig.template(name, '$/a');
    await rig.start(...names.map((name) => resource(name)));
    await rig.advance(5_000);
    rig.events.length = 0;
    const loads = (): number => rig.events.filter(({ type }) => type === 'configuration').length;
    const version = rig.files.version.bind(rig.files);
    const prng = new Prng(1);
    // The errors end at last, so that a loop would end too.
    const fails = (path: string): boolean => path.endsWith('.hbs') && loads() < 100 && prng.float() < 0.5;
    rig.files.version = async (path) => (fails(path) ? 'unknown' : version(path));
    await rig.put({ '/a': '2' });
    expect(names.map((name) => rig.out(name))).toEqual(names.map(() => '2'));
    expect(loads()).toBeLessThanOrEqual(names.length);
  });

  test('is used at the next resync', async () => {
    const rig = await started();
    await edit(rig, 'new $/a');
    await rig.renderer.resync();
    expect(rig.out('x')).toBe('new 1');
  });

  test('is reported if it has an error, and is compiled only once', async () => {
    const rig = await started();
    await edit(rig, 'BROKEN');
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('old 2');
    expect(rig.renderer.status().resources[0]?.status?.reason?.message).toContain('broken');
    const { compiled } = rig.engine;
    await rig.put({ '/a': '3' });
    expect(rig.engine.compiled).toBe(compiled);
    await edit(rig, 'fixed $/a');
    await rig.put({ '/a': '4' });
    expect(rig.out('x')).toBe('fixed 4');
    expect(rig.renderer.status().configErrorCount).toBe(0);
  });

  test('is not used while it is being written, but once it has been quiet', async () => {
    const rig = await started();
    await rig.template('x', 'new $/a').put({ '/a': '2' });
    expect(rig.out('x')).toBe('old 2');
    await rig.advance(150);
    await rig.template('x', 'new $/a and $/b').advance(150);
    expect(rig.out('x')).toBe('old 2');
    await rig.advance(200);
    expect(rig.out('x')).toBe('new 2 and 1');
    // The position in the store is saved a second after a change.
    await rig.advance(1_000);
    expect(rig.clock.timers).toBe(0);
  });

  test('does not bring in another template that is being written', async () => {
    const rig = await started();
    await edit(rig, 'new $/a');
    await rig.template('y', 'half $/b').put({ '/a': '2' });
    expect(rig.out('y')).toBe('1');
    await rig.template('y', 'half $/b whole').advance(200);
    expect([rig.out('x'), rig.out('y')]).toEqual(['new 2', 'half 1 whole']);
  });

  test('is used although its time is far in the future', async () => {
    const rig = await started();
    rig.files.put('/c/templates/x.hbs', 'new $/a', 0o644, rig.clock.wallMs() + 3_600_000);
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('new 2');
  });

  describe('of a for_each', () => {
    function withItem(watchFiles: boolean): Promise<Rig> {
      const forEach = { glob: '/s/*', root: '/s', subtrees: [''], prune: true };
      return new Rig({ source: sourceOf({ '/s/a': '1', '/p': '1' }), watchFiles })
        .template('x', 'old $/p')
        .start(resource('x', { dest: '/out/{{name}}', forEach }));
    }

    test('is used for all items when one is added', async () => {
      const rig = await withItem(true);
      await edit(rig, 'new $/p');
      await rig.put({ '/s/b': '1' });
      expect([rig.out('a'), rig.out('b')]).toEqual(['new 1', 'new 1']);
    });

    test('is used for no item if files are not watched', async () => {
      const rig = await withItem(false);
      await edit(rig, 'new $/p');
      await rig.put({ '/s/b': '1' });
      rig.source.sendSnapshot();
      await rig.renderer.idle();
      expect([rig.out('a'), rig.out('b')]).toEqual(['old 1', 'old 1']);
    });
  });
});

describe('a template that has run into its timeout', () => {
  async function timedOut(): Promise<Rig> {
    const rig = await started();
    await rig.template('x', '$/a @endless').configure(resource('x'), resource('y'));
    await rig.renderer.idle();
    // A slow run is followed by a delay.
    await rig.advance(60_000);
    return rig;
  }

  test('is not run again by time, a resync or other keys', async () => {
    const rig = await timedOut();
    const before = rig.status('x');
    expect(before.state).toBe('failed');
    await rig.advance(3_600_000);
    await rig.renderer.resync();
    await rig.put({ '/b': '2' });
    await rig.advance(1_000);
    expect(rig.status('x')).toMatchObject({ state: 'failed', renders: before.renders });
    expect(rig.clock.timers).toBe(0);
  });

  test.each<[string, (rig: Rig) => unknown]>([
    ['a key that it reads changes', (rig) => rig.put({ '/a': '2' })],
    ['all keys are loaded again', (rig) => rig.source.sendSnapshot()],
    ['its resource changes', (rig) => rig.configure(resource('x', { renderTimeoutMs: 20_000 }))],
    ['an operator retries it', (rig) => rig.renderer.controls.retry('/out/x')],
    [
      'a key that it reads has changed during a pause',
      async (rig) => {
        await rig.renderer.controls.pause('/out/x', 0);
        await rig.put({ '/a': '2' });
        await rig.renderer.controls.resume('/out/x');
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

  test('is replaced by its correction', async () => {
    const rig = await timedOut();
    await edit(rig, 'fixed $/a');
    await rig.renderer.resync();
    expect(rig.out('x')).toBe('fixed 1');
  });
});
