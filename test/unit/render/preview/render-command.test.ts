import { expect, test } from 'vitest';
import type { History } from '../../../../src/backends/index.ts';
import { Previewer } from '../../../../src/render/preview/previewer.ts';
import { changedDests, renderBetweenRevisions } from '../../../../src/render/preview/render-command.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const SITES = { glob: '/web/*', root: '/web', subtrees: ['/web/{{name}}'], prune: true };

/** Revision 2 deletes the site `a`. */
const history: History = {
  loadAt: (_, revision) =>
    sourceOf({ ...(revision < 2 && { '/web/a': '1' }), '/web/b': '2' }, revision).load(),
  deletedAt: async () => 2,
};

test.each([
  ['prune = true', { forEach: SITES }, ['/out/a']],
  ['prune = false', { forEach: { ...SITES, prune: false } }, []],
  ['min_entries = 2', { forEach: SITES, minEntries: 2 }, []],
])('--between shows only those files as removed that a daemon removes: %s', async (_, settings, removed) => {
  const rig = new Rig().template('site', '#NAME');
  const { signal } = new AbortController();
  const result = await renderBetweenRevisions(
    {
      source: { name: 'store', load: () => rig.source.load(), history },
      previewer: new Previewer({ deps: rig.deps, confdir: '/c', strict: false, signal }),
      resources: [resource('site', { dest: '/out/{{name}}', ...settings })],
      select: () => () => true,
      context: 3,
      signal,
      onKeysLoaded() {},
    },
    { from: 1, to: 2 },
  );
  expect(changedDests(result)).toEqual(removed);
});
