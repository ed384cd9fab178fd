import { describe, expect, test } from 'vitest';
import { inSubtrees, type Snapshot, type SourceListener } from '../../../../../src/backends/index.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Previewer } from '../../../../../src/render/preview/previewer.ts';
import { ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';

const KEYS = { subtrees: ['/s', '/t', '/name'] };
const TEMPLATE = '$/name */s/* */t/* */t/spare/*';
const CONTENT = 'n 1 2 ';
const TYPO = '$/name */z/* */t/* */t/spare/*';

function started(): Promise<Rig> {
  return new Rig({ source: sourceOf({ '/s/a': '1', '/t/a': '2', '/name': 'n' }) })
    .template('x', TEMPLATE)
    .start(resource('x', KEYS));
}

async function edit(rig: Rig, template: string, more: Partial<Resource> = {}): Promise<void> {
  await rig.template('x', template).configure(resource('x', { ...KEYS, ...more }));
  rig.source.sendSnapshot();
  await rig.renderer.idle();
}

async function restarted(rig: Rig, more: Partial<Resource> = {}): Promise<Rig> {
  await rig.renderer.shutdown();
  return new Rig({ source: rig.source, files: rig.files.reboot('all') }).start(
    resource('x', { ...KEYS, ...more }),
  );
}

const stateOf = (rig: Rig) => [rig.status('x').state, rig.out('x')];

describe.each<[string, string, Partial<Resource>]>([
  ['misspells all names', '*/typo/*', {}],
  ['misspells one of two lists', TYPO, {}],
  ['omits the wildcard', '*/s */t/*', {}],
  ['omits a leading slash', '*s/* */t/*', {}],
  ['omits the leading slash of a directory', '%s */t/*', {}],
  ['misspells a list whose parent is still listed', '%/ */z/* */t/*', {}],
  ['takes a list out of keys', TEMPLATE, { subtrees: ['/t', '/name'] }],
  ['misspells the prefix', '*/s/*', { prefix: '/typo', subtrees: ['/typo'] }],
])('an edit that %s', (_what, template, more) => {
  test('blocks the file until it is corrected', async () => {
    const rig = await started();
    await edit(rig, template, more);
    expect(stateOf(rig)).toEqual(['blocked', CONTENT]);
    await edit(rig, TEMPLATE);
    expect([...stateOf(rig), rig.status('x').warning]).toEqual(['up_to_date', CONTENT, '']);
  });

  test('blocks the file in a preview, and at each start', async () => {
    const rig = (await started()).template('x', template);
    const redefined = resource('x', { ...KEYS, ...more });
    const { signal } = new AbortController();
    const previewer = new Previewer({
      deps: rig.deps,
      confdir: '/c',
      stateDirectory: '/state',
      strict: false,
      signal,
    });
    const preview = await previewer.at(rig.source.snapshotNow(), [redefined]);
    expect((await preview.render(() => true, { disk: true }))[0]?.blocked).toMatchObject({ kind: 'edited' });
    expect(stateOf(await restarted(await restarted(rig, more), more))).toEqual(['blocked', CONTENT]);
  });
});

test.each([
  ['only adds an empty list', `${TEMPLATE} */t/new/*`, `${CONTENT} `],
  ['only removes a list', '*/t/* */t/spare/*', '2 '],
  ['removes all lists', 'header', 'header'],
  ['renames an empty list', '*/s/* */t/* */t/other/*', '1 2 '],
  ['reads the same keys in another way, and adds an empty list', '%/s $/t/a */t/new/*', 'a 2 '],
])('an edit is applied if it %s', async (_what, template, content) => {
  const rig = await started();
  await edit(rig, template);
  expect([...stateOf(rig), rig.status('x').warning]).toEqual(['up_to_date', content, '']);
});

test.each([
  ['the same pattern', '*/s/*'],
  ['a listing of names', '%/s'],
  ['a single key', '$/s/a'],
])('a misspelt list blocks the file although %s still reads its keys', async (_what, other) => {
  const rig = await started();
  await edit(rig, `${other} */s/*`);
  const content = rig.out('x');
  await edit(rig, `${other} */z/*`);
  expect(stateOf(rig)).toEqual(['blocked', content]);
  const next = await restarted(rig);
  expect(stateOf(next)).toEqual(['blocked', content]);
  await edit(next, other);
  expect(next.status('x').state).toBe('up_to_date');
});

test("the deletion of a list's keys is applied together with an unrelated edit", async () => {
  const rig = await started();
  await rig.renderer.controls.pause('/out/x', 0);
  await rig.put({ '/s/a': null });
  await edit(rig, `new ${TEMPLATE} */t/new/*`);
  await rig.renderer.controls.resume('/out/x');
  await rig.renderer.idle();
  expect(stateOf(rig)).toEqual(['up_to_date', 'new n  2  ']);
});

test('the block outlasts changes of the old list, and an operator accepts only one edit', async () => {
  const rig = await started();
  await edit(rig, TYPO);
  await rig.put({ '/s/a': null, '/s/b': '3' });
  expect(rig.status('x').lastError).toBe(
    'since its template or resource was edited, it finds no valid key in /z/*, and would lose the entries of /s/*: /out/x is left as it is',
  );
  await rig.renderer.controls.accept('/out/x');
  await rig.renderer.idle();
  expect(stateOf(rig)).toEqual(['up_to_date', 'n  2 ']);
  await edit(rig, '$/name */y/*');
  expect(stateOf(rig)).toEqual(['blocked', 'n  2 ']);
});

test('a key in the new list ends the block', async () => {
  const rig = await started();
  await edit(rig, '*/s/new/* */t/*');
  await rig.put({ '/s/new/a': '3' });
  expect(stateOf(rig)).toEqual(['up_to_date', '3 2']);
});

test('a misspelt for_each removes no file until it is accepted, even with min_entries = 0', async () => {
  const items = (root: string) => ({
    dest: '/out/{{name}}',
    subtrees: [''],
    forEach: { glob: `${root}/*`, root, subtrees: [''], prune: true, mayBeEmptied: false },
  });
  const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
    .template('x', '#NAME')
    .start(resource('x', items('/s')));
  await edit(rig, '#NAME', items('/z'));
  expect([rig.statuses()[0]?.state, rig.out('a')]).toEqual(['blocked', 'a']);
  await rig.renderer.controls.accept(undefined);
  await rig.renderer.idle();
  expect(rig.out('a')).toBeUndefined();
});

/** Like a real source, it delivers only the keys that it is asked for. Its revisions mean nothing to another process. */
class SelectiveSource extends ManualSource {
  override origin = 'consul:a';
  denied = '/denied';

  override async load(subtrees: readonly string[] = ['']): Promise<Snapshot> {
    if (subtrees.includes(this.denied)) throw new Error('permission denied');
    return only(subtrees, this.snapshotNow());
  }

  override subscribe(subtrees: readonly string[], listener: SourceListener) {
    return super.subscribe(subtrees, {
      ...listener,
      snapshot: (snapshot) => listener.snapshot(only(subtrees, snapshot)),
      changes(batch) {
        const changes = batch.changes.filter((one) =>
          inSubtrees(subtrees, one.type === 'put' ? one.pair.key : one.key),
        );
        if (changes.length > 0) listener.changes({ ...batch, changes });
      },
    });
  }
}

function only(subtrees: readonly string[], snapshot: Snapshot): Snapshot {
  return { ...snapshot, pairs: snapshot.pairs.filter(({ key }) => inSubtrees(subtrees, key)) };
}

const itemsIn = (root: string): Partial<Resource> => {
  const forEach = { glob: `${root}/*`, root, subtrees: [`${root}/{{name}}`], prune: true };
  return { dest: '/out/{{name}}', subtrees: [root], forEach };
};

describe.each<[string, Partial<Resource>, string, Partial<Resource>, string | undefined]>([
  ['the template', KEYS, '*/z/* */t/*', KEYS, ' 2'],
  ['keys', KEYS, '*/s/* */t/*', { subtrees: ['/t'] }, ' 2'],
  ['the template and keys', KEYS, '*/z/* */t/*', { subtrees: ['/t', '/z'] }, ' 2'],
  ['prefix', { subtrees: ['/s'] }, '*/s/* */t/*', { prefix: '/new', subtrees: ['/new'] }, ' 4'],
  ['for_each', itemsIn('/s'), '*/s/* */t/*', itemsIn('/z'), undefined],
])(
  'the block for an edit of %s lasts until the keys of the lost list are gone',
  (_what, before, template, after, result) => {
    async function blocked() {
      const source = new SelectiveSource();
      source.put({ '/s/x': '1', '/t/a': '2', '/new/t/a': '4' });
      const rig = await new Rig({ source }).template('x', '*/s/* */t/*').start(resource('x', before));
      const old = rig.out('x');
      await edit(rig, template, after);
      // The source answers the subscription that includes the hidden keys.
      source.sendSnapshot();
      await rig.renderer.idle();
      expect([rig.statuses()[0]?.state, rig.out('x')]).toEqual(['blocked', old]);
      return { rig, source, old };
    }

    test('in a daemon, which then stops following them', async () => {
      const { rig, source, old } = await blocked();
      await rig.put({ '/s/x': '5' });
      expect(rig.out('x')).toBe(old);
      const waited = await rig.wait(source.put({ '/s/x': null }), 1);
      expect([waited.errors, rig.out('x')]).toEqual([[], result]);
      await rig.renderer.idle();
      expect(source.followed.at(-1)).toEqual([...(after.subtrees ?? [])].sort());
    });

    test('after a restart', async () => {
      const { rig, source, old } = await blocked();
      const next = await restarted(rig, after);
      source.sendSnapshot();
      await next.renderer.idle();
      expect(next.out('x')).toBe(old);
      await next.put({ '/s/x': null });
      expect(next.out('x')).toBe(result);
    });

    test('while the daemon is stopped', async () => {
      const { rig, source } = await blocked();
      source.keys.delete('/s/x');
      expect((await restarted(rig, after)).out('x')).toBe(result);
    });

    test('in a one-shot', async () => {
      const { rig, source, old } = await blocked();
      await rig.renderer.shutdown();
      const settings = {
        templates: '/c/templates',
        stateDirectory: '/state',
        signal: new AbortController().signal,
      };
      const once = async () => [
        (await renderOnce([resource('x', after)], source, rig.deps, settings)).ok,
        rig.out('x'),
      ];
      expect(await once()).toEqual([false, old]);
      source.keys.delete('/s/x');
      expect(await once()).toEqual([true, result]);
    });
  },
);

test("hidden keys that can't be read count as existing, and aren't followed", async () => {
  const source = new SelectiveSource();
  source.put({ '/s/a': '1', '/t/a': '2' });
  const rig = await new Rig({ source }).template('x', '*/s/* */t/*').start(resource('x', KEYS));
  source.denied = '/s';
  await edit(rig, '*/s/* */t/*', { subtrees: ['/t'] });
  expect([...stateOf(rig), source.followed.at(-1)]).toEqual(['blocked', '1 2', ['/t']]);
});
