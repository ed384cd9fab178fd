import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.js';
import { Templates } from '../../../../../src/render/index.js';
import { DryRun } from '../../../../../src/render/preview/index.js';
import { Rig, resource, sourceOf } from '../support/rig.js';

describe('a new template or resource that misses keys which the previous one has found', () => {
  const KEYS = { subtrees: ['/s', '/name'] };
  const EDITS: readonly (readonly [
    what: string,
    template: string,
    more: Partial<Resource>,
    missed: string,
  ])[] = [
    ['misspells all names', '*/typo/*', {}, '/s, /name'],
    ['is cut off before it reads a key', 'header', {}, '/s, /name'],
    ['misspells one entry', '$/name */z/*', {}, '/s'],
    ['omits a leading slash', '$/name *s/*', {}, '/s'],
    ['has lost an entry that it still reads', '$/name */s/*', { subtrees: ['/name'] }, '/s'],
    ['has another prefix', 'header */s/*', { prefix: '/typo', subtrees: ['/typo'] }, '/s, /name'],
  ];
  const started = (): Promise<Rig> =>
    new Rig({ source: sourceOf({ '/s/a': '1', '/name': 'n' }) })
      .template('x', '$/name */s/*')
      .start(resource('x', KEYS));
  const warning = (missed: string) => expect.stringContaining(`/out/x gets no key from ${missed}: check`);

  it.each(EDITS)('is applied with a warning if it %s', async (_what, template, more, missed) => {
    const rig = await started();
    await rig.template('x', template).configure(resource('x', { ...KEYS, ...more }));
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('x')).not.toBe('n 1');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning: warning(missed) });
    await rig.template('x', '$/name */s/*').configure(resource('x', KEYS));
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect([rig.out('x'), rig.status('x').warning]).toEqual(['n 1', '']);
  });

  it.each(EDITS)(
    'has the same warning in a preview, and after a restart, if it %s',
    async (_what, template, more, missed) => {
      const rig = await started();
      await rig.renderer.shutdown();
      const redefined = resource('x', { ...KEYS, ...more });
      rig.template('x', template);
      const preview = new DryRun(rig.source.snapshotNow(), rig.deps, {
        templates: new Templates('/c/templates', rig.deps),
        stateDirectory: '/state',
        reserved: [],
        strict: false,
        signal: new AbortController().signal,
        onActivity: undefined,
      });
      await preview.expand([redefined]);
      expect(await preview.preview(redefined, true)).toMatchObject({
        blocked: undefined,
        warnings: [{ code: 'KeysUnused', message: warning(missed) }],
      });
      const again = await new Rig({ source: rig.source, files: rig.files.reboot('all') }).start(redefined);
      expect(again.status('x')).toMatchObject({ state: 'up_to_date', warning: warning(missed) });
    },
  );

  it('has no warning if an entry is removed together with its use', async () => {
    const rig = await started();
    await rig.template('x', '$/name').configure(resource('x', { subtrees: ['/name'] }));
    await rig.renderer.idle();
    expect([rig.out('x'), rig.status('x').warning]).toEqual(['n', '']);
  });

  it('has no warning if the previous version read no keys at all', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', 'fixed')
      .start(resource('x'));
    await rig.template('x', 'fixed */maintenance').configure(resource('x'));
    await rig.renderer.idle();
    expect([rig.out('x'), rig.status('x').warning]).toEqual(['fixed ', '']);
  });
});
