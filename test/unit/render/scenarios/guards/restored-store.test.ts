import { describe, expect, test } from 'vitest';
import type { Source } from '../../../../../src/backends/index.ts';
import { type Hook, NO_DEFINITIONS } from '../../../../../src/render/confdir/index.ts';
import { NO_COORDINATOR } from '../../../../../src/render/hooks/index.ts';
import { type OnceSettings, renderOnce } from '../../../../../src/render/once.ts';
import { RendererSession } from '../../../../../src/render/session.ts';
import { HistorySource, hook } from '../../hooks/rig.ts';
import type { MemoryFiles } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

/** A store that has had these values of `/a`, one after the other. */
async function storeWith(origin: string, ...values: readonly string[]): Promise<HistorySource> {
  const source = Object.assign(new HistorySource(), { origin });
  for (const value of values) await source.put('/a', value);
  return source;
}

/** A daemon that has only a hook. `runs` has the gap and the values of each run. */
async function startHost(
  source: HistorySource,
  files?: MemoryFiles,
  more: Partial<Hook> = {},
  acceptSource = false,
) {
  const rig = new Rig(files && { files });
  const runs: string[] = [];
  rig.onRun = (_command, { input, env }) => {
    const text = Array.from(input ?? '').join('');
    const values = [...text.matchAll(/"value":"(\w+)"/g)].map(([, value]) => value);
    runs.push([env?.CONFETD_GAP ?? '', ...values].join(' ').trim());
    return 0;
  };
  const session = new RendererSession(
    source satisfies Source,
    {
      ...rig.deps,
      clock: source.clock,
      send: async () => undefined,
      coordinator: NO_COORDINATOR,
      storePosition: async () => undefined,
      confdir: {
        digest: async () => '',
        watch: async () => ({ close: async () => {} }),
        parseCopies: () => [],
        read: async () => ({ ...NO_DEFINITIONS, problems: [], hooks: [hook('h', ['/a'], more)] }),
      },
    },
    { templates: '/c/templates', stateDirectory: '/state', intervalMs: 0, options: { acceptSource } },
  );
  const settled = async <Result>(work: Promise<Result>): Promise<Result> => {
    const result = await source.clock.until(work);
    await source.clock.advance(5_000);
    return result;
  };
  await settled(session.start());
  return {
    session,
    runs,
    settled,
    code: async () => (await settled(session.status())).hooks[0]?.status?.reason?.code,
    stop: () => settled(session.shutdown(0)).then(() => rig.files.reboot('all')),
  };
}

/** The state of a host whose hook has got `/a = new` at revision 5. */
async function stateOfOldHost(more: Partial<Hook> = {}): Promise<MemoryFiles> {
  const source = await storeWith('c', 'old', 'x', 'y');
  const host = await startHost(source, undefined, more);
  await host.settled(source.put('/a', 'new'));
  return await host.stop();
}

function damaged(files: MemoryFiles, name: string): MemoryFiles {
  files.put(`/state/${name}`, '{"ori');
  return files;
}

describe.each([
  ['a restored store', 'c-7'],
  ['another cluster', 'd'],
  ['a store that has gone back', 'c'],
])('with %s', (_name, origin) => {
  test('no hook runs until all is accepted, also after a restart with a later revision', async () => {
    const source = await storeWith(origin, 'old');
    const first = await startHost(source, await stateOfOldHost());
    expect([first.runs, await first.code()]).toEqual([[], 'SourceChanged']);
    for (const value of ['1', '2', '3', '4', '5']) await source.put('/a', value);
    const host = await startHost(source, await first.stop());
    const { problems } = await host.settled(host.session.wait(source.revision, 1_000, { keys: ['/a'] }));
    expect(problems).toMatchObject([{ subject: 'h', reason: { code: 'SourceChanged' } }]);
    await expect(host.session.accept('h')).rejects.toThrow('confetctl accept --all');
    expect(host.runs).toEqual([]);

    expect(await host.settled(host.session.accept(undefined))).toMatchObject({ dests: ['h'] });
    await host.settled(source.put('/a', 'later'));
    expect(host.runs).toEqual(['replaced', 'later']);
    const again = await startHost(source, await host.stop());
    expect([again.runs, await again.code()]).toEqual([[], undefined]);
  });

  test('a damaged source.json neither ends the block, nor brings it back', async () => {
    const source = await storeWith(origin, 'old');
    const blocked = await startHost(source, await stateOfOldHost());
    const host = await startHost(source, damaged(await blocked.stop(), 'source.json'));
    expect([host.runs, await host.code()]).toEqual([[], 'SourceChanged']);
    await host.settled(host.session.accept(undefined));
    expect(host.runs).toEqual(['replaced']);
    const again = await startHost(source, damaged(await host.stop(), 'source.json'));
    expect([again.runs, await again.code()]).toEqual([[], undefined]);
  });

  test('on_start gives the hook only the keys as they are accepted', async () => {
    const source = await storeWith(origin, 'old');
    const more = { onStart: 'run', batch: false } as const;
    const host = await startHost(source, await stateOfOldHost(more), more);
    await host.settled(source.put('/a', 'corrected'));
    expect(host.runs).toEqual([]);
    await host.settled(host.session.accept(undefined));
    expect(host.runs.join(' ').split(' ').sort()).toEqual(['corrected', 'replaced']);
  });

  test.each([false, true])(
    '--accept-source gives the hook its gap once; blocked before: %s',
    async (wasBlocked) => {
      const source = await storeWith(origin, 'old');
      let files = await stateOfOldHost();
      if (wasBlocked) files = await (await startHost(source, files)).stop();
      const host = await startHost(source, files, {}, true);
      expect([host.runs, await host.code()]).toEqual([['replaced'], undefined]);
      const again = await startHost(source, await host.stop());
      expect([again.runs, await again.code()]).toEqual([[], undefined]);
    },
  );

  /** Runs a one-shot on a host that has rendered `x` from the previous store. */
  async function afterOneShot() {
    const rig = new Rig().template('x', '$/a').template('y', '$/a');
    const once = async (source: Source, names: readonly string[], more: Partial<OnceSettings> = {}) => {
      const resources = names.map((name) => resource(name));
      const { signal } = new AbortController();
      const settings = { templates: '/c/templates', stateDirectory: '/state', signal, ...more };
      return (await renderOnce(resources, source, rig.deps, settings)).ok;
    };
    await once(Object.assign(sourceOf({ '/a': 'new' }, 12), { origin: 'c' }), ['x']);
    const restored = (revision: number) => Object.assign(sourceOf({ '/a': 'old' }, revision), { origin });
    return { rig, once, restored };
  }

  test('a one-shot creates no file beside an existing one until the source is accepted', async () => {
    const { rig, once, restored } = await afterOneShot();
    for (const revision of [5, 20])
      expect([await once(restored(revision), ['x', 'y']), rig.out('y')]).toEqual([false, undefined]);
    expect(await once(restored(6), ['y'], { declared: [resource('x'), resource('y')] })).toBe(false);
    expect(await once(restored(6), ['x', 'y'], { options: { acceptSource: true } })).toBe(true);
    expect([await once(restored(6), ['x', 'y']), rig.out('y')]).toEqual([true, 'old']);
  });

  test("a one-shot whose destinations don't exist accepts the source", async () => {
    const { rig, once, restored } = await afterOneShot();
    await rig.files.remove('/out/x');
    expect([await once(restored(5), ['x', 'y']), rig.out('x')]).toEqual([true, 'old']);
    expect(await once(restored(6), ['x', 'y'])).toBe(true);
  });

  test('--accept-source is needed only once, also for a file that stays the same', async () => {
    const rig = new Rig().template('x', '$/a');
    const once = (source: Source, acceptSource = false) =>
      renderOnce([resource('x')], source, rig.deps, {
        templates: '/c/templates',
        stateDirectory: '/state',
        options: { acceptSource },
        signal: new AbortController().signal,
      });
    await once(Object.assign(sourceOf({ '/a': 'same' }, 12), { origin: 'c' }));
    await once(Object.assign(sourceOf({ '/a': 'same' }, 5), { origin }), true);
    const { ok } = await once(Object.assign(sourceOf({ '/a': 'later' }, 6), { origin }));
    expect([ok, rig.out('x')]).toEqual([true, 'later']);
  });
});

test('a restart with the previous store ends the block', async () => {
  const blocked = await startHost(await storeWith('d', 'other'), await stateOfOldHost());
  const source = await storeWith('c', 'old', 'x', 'y', 'new', 'later');
  const host = await startHost(source, await blocked.stop());
  expect([host.runs, await host.code()]).toEqual([['later'], undefined]);
  const again = await startHost(source, damaged(await host.stop(), 'source.json'));
  expect(await again.code()).toBeUndefined();
});

test('a supervised command starts without an item that a restore has brought back', async () => {
  const sites = resource('x', {
    dest: '/out/{{name}}',
    forEach: { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true },
  });
  const before = await new Rig({ source: sourceOf({ '/sites/a/v': '1' }, 9) })
    .template('x', 'site')
    .start(sites);
  const source = Object.assign(sourceOf({ '/sites/b/v': '1' }, 20), { origin: 'c1-7' });
  const rig = await new Rig({ source, files: before.files.reboot('all') }).start(sites);
  expect(rig.files.paths('/out')).toEqual(['/out/a']);
  expect(rig.events.map(({ type }) => type)).toContain('complete');
  await rig.renderer.controls.accept(undefined);
  await rig.renderer.idle();
  expect(rig.files.paths('/out')).toEqual(['/out/b']);
});

test('a member that lags blocks no hook', async () => {
  const source = Object.assign(await storeWith('c', 'old'), { newest: 5 });
  const host = await startHost(source, await stateOfOldHost());
  for (const value of ['x', 'y', 'new', 'later']) await host.settled(source.put('/a', value));
  expect([host.runs, await host.code()]).toEqual([['later'], undefined]);
});

test.each(['source.json', 'hooks.json'])('a damaged %s blocks nothing', async (name) => {
  const files = damaged(await stateOfOldHost(), name);
  const host = await startHost(await storeWith('c', 'old', 'x', 'y', 'new'), files);
  expect(await host.code()).toBeUndefined();
});

test('a host that leaves an unused store runs no hook for the past of the next one', async () => {
  const unused = await startHost(await storeWith('c'));
  const source = await storeWith('d', 'old', 'new');
  const host = await startHost(source, await unused.stop());
  await host.settled(source.put('/a', 'later'));
  expect([host.runs, await host.code()]).toEqual([['later'], undefined]);
});

test.each([
  ['first', [], 'c-7'],
  ['newest', ['old'], 'c'],
])(
  'the %s change counts although a subscription to other keys reports its revision first',
  async (_name, values, origin) => {
    const source = await storeWith('c', ...values);
    const first = await startHost(source);
    const revision = source.revision + 1;
    source.notify((listener) => listener.changes({ revision, changes: [], committedAtMs: undefined }));
    await first.settled(source.put('/a', 'new'));
    const host = await startHost(await storeWith(origin, 'old'), await first.stop());
    expect(await host.code()).toBe('SourceChanged');
  },
);

test.each(['file:/keys.yml', 'c'])(
  'changes of a backend without a history block nothing in %s',
  async (origin) => {
    const source = Object.assign(sourceOf({ '/a': 'old' }, 1), { origin: 'file:/keys.yml' });
    const before = await new Rig({ source }).template('x', '$/a').start(resource('x'));
    await before.put({ '/a': 'new' });
    const rig = new Rig({ files: before.files.reboot('all') });
    const next = Object.assign(sourceOf({ '/a': 'later' }, 1), { origin });
    const { ok } = await renderOnce([resource('x')], next, rig.deps, {
      templates: '/c/templates',
      stateDirectory: '/state',
      signal: new AbortController().signal,
    });
    expect([ok, rig.out('x')]).toEqual([true, 'later']);
  },
);

test('no file is created before an older store has shown whether it only lags', async () => {
  const before = new Rig({ source: sourceOf({ '/a': 'new' }, 6) }).template('x', '$/a').template('y', '$/a');
  await before.start(resource('x'));
  const rig = new Rig({ source: sourceOf({ '/a': 'old' }, 5), files: before.files.reboot('all') });
  await rig.start(resource('y'));
  expect(rig.status('y').lastError).toContain('this host has seen revision 6, this is 5');
  await rig.put({ '/a': 'new' });
  expect(rig.out('y')).toBe('new');
});

test('a one-shot that another one has overtaken reads the keys again', async () => {
  const rig = new Rig().template('x', '$/a');
  const settings = {
    templates: '/c/templates',
    stateDirectory: '/state',
    signal: new AbortController().signal,
  };
  const [older, newer] = [sourceOf({ '/a': 'old' }, 5), sourceOf({ '/a': 'new' }, 6)];
  await renderOnce([resource('x')], newer, rig.deps, settings);
  const reads = [older];
  const source = { load: () => (reads.pop() ?? newer).load() };
  expect(await renderOnce([resource('x')], source, rig.deps, settings)).toMatchObject({ ok: true });
});
