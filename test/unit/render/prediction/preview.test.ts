import { expect, test, vi } from 'vitest';
import type { ProposedKey } from '../../../../src/backends/index.ts';
import { PreviewedFile_Effect as Effect } from '../../../../src/proto/generated/render.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const KEYS = { '/web/a': '1', '/web/b': '2', '/db': '3' };

const { signal } = new AbortController();

/** Starts the daemon, unless the test has. */
async function proposal(rig: Rig, resources: readonly Resource[], ...keys: readonly ProposedKey[]) {
  if (rig.source.followed.length === 0) await rig.start(...resources);
  return await rig.renderer.describeChange({ keys, purpose: 'preview' }, 0, signal);
}

/** What revision 5 has done to `/web/a`. */
async function past(rig: Rig, resource: Resource, keysAt: (revision: number) => Record<string, string>) {
  const loadAt = (_: unknown, revision: number) => sourceOf(keysAt(revision), revision).load();
  Object.assign(rig.renderer.source, { history: { loadAt } });
  await rig.start(resource);
  const keys = [{ key: '/web/a', value: undefined }];
  return await rig.renderer.describeChange({ keys, purpose: 'preview', pastRevision: 5 }, 0, signal);
}

test('shows which files a value would change, and how', async () => {
  const rig = new Rig({ source: sourceOf(KEYS, 7) })
    .template('a', 'a $/web/a')
    .template('b', 'b $/web/b')
    .template('db', 'db $/db');
  const web = { subtrees: ['/web'] };
  const resources = [resource('a', web), resource('b', web), resource('db', { subtrees: ['/db'] })];
  await rig.start(...resources);
  const found = await proposal(rig, resources, { key: '/web/a', value: '8' });
  expect(found).toMatchObject({ revision: 7, more: 0, errors: [] });
  expect(found.files).toMatchObject([
    { dest: '/out/a', effect: Effect.CHANGED, problem: undefined, subtrees: ['/web'], diffIsPrivate: false },
  ]);
  expect(found.files[0]?.diff).toContain('-a 1\n');
  expect(found.files[0]?.diff).toContain('+a 8\n');
  expect((await proposal(rig, resources, { key: '/web/a', value: '1' })).files).toEqual([]);
});

test("only counts the files whose keys the caller may not read, whether or not they'd change", async () => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('a', '$/web/a').template('b', '$/web/b $/db');
  const resources = [resource('a', { subtrees: ['/web'] }), resource('b', { subtrees: ['/web', '/db'] })];
  await rig.start(...resources);
  const preview = (key: string) =>
    rig.predict(
      { [key]: '8' },
      { purpose: 'preview', mayRead: async (files) => files.map((subtrees) => !subtrees.includes('/db')) },
    );
  expect(await preview('/web/a')).toMatchObject({ files: [{ dest: '/out/a' }], hidden: 1 });
  for (const key of ['/web/b', '/web/unread'])
    expect(await preview(key)).toMatchObject({ files: [], hidden: 1, unreadKeys: [] });
});

test('runs a template that has timed out in the daemon only for a key that it has read', async () => {
  const rig = new Rig({ source: sourceOf({ ...KEYS, '/web/a': '60000' }) });
  const resources = [resource('a'), resource('b')];
  await rig
    .template('a', '^/web/a')
    .template('b', '$/web/b')
    .start(...resources);
  const { files } = await proposal(rig, resources, { key: '/web/b', value: '8' });
  expect([files.map(({ dest }) => dest), rig.engine.slowRuns]).toEqual([['/out/b'], 1]);
  rig.clock.advance(60_000);
  const corrected = await proposal(rig, resources, { key: '/web/a', value: '1' });
  expect(corrected.files).toMatchObject([{ dest: '/out/a', problem: undefined }]);
});

test('shows what an earlier revision has changed', async () => {
  const rig = new Rig().template('a', 'a $/web/a').template('secret', '$/web/a $PATH');
  const { files } = await past(rig, resource('a', { subtrees: ['/web'] }), (at) => ({
    '/web/a': `at ${at}`,
  }));
  expect(files).toMatchObject([{ dest: '/out/a', effect: Effect.CHANGED, diffIsPrivate: false }]);
  expect(files[0]?.diff?.split('\n')).toEqual(expect.arrayContaining(['-a at 4', '+a at 5']));
});

test('says why a file could not be rendered', async () => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('a', 'a $/web/a');
  const found = await proposal(rig, [resource('a', { missingKey: 'error' })], {
    key: '/web/a',
    value: undefined,
  });
  expect(found.files).toMatchObject([{ dest: '/out/a', effect: Effect.FAILED }]);
  expect(found.files[0]?.problem?.message).toContain('/web/a');
});

test('shows the files that an item would add or remove', async () => {
  const forEach = { forEach: { glob: '/web/*', root: '/web', subtrees: ['/web'], prune: true } };
  const rig = new Rig({ source: sourceOf(KEYS) }).template('site', '#NAME');
  const site = resource('site', { dest: '/out/{{name}}', ...forEach });
  await rig.start(site);
  await rig.files.remove('/out/b');
  const found = await proposal(
    rig,
    [site],
    { key: '/web/a', value: undefined },
    // The file of this item is gone already.
    { key: '/web/b', value: undefined },
    { key: '/web/c', value: '3' },
  );
  expect(found.files.map(({ dest, effect }) => [dest, effect])).toEqual([
    ['/out/c', Effect.NEW],
    ['/out/a', Effect.REMOVED],
  ]);
});

const SITES = { glob: '/web/*', root: '/web', subtrees: ['/web/{{name}}'], prune: true };

test.each([
  ['prune = false', { forEach: { ...SITES, prune: false } }, []],
  ['min_entries', { forEach: SITES, minEntries: 2 }, [expect.stringContaining('1 of at least 2 items')]],
])("the file of a deleted item isn't shown as removed if %s keeps it", async (_, settings, errors) => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('site', '#NAME');
  rig.files.put('/out/a', 'a');
  const site = resource('site', { dest: '/out/{{name}}', ...settings });
  expect(await proposal(rig, [site], { key: '/web/a', value: undefined })).toMatchObject({
    files: [],
    errors,
  });
});

test.each([
  [true, [Effect.REMOVED]],
  [false, []],
])('an earlier deletion has removed a file only with prune (%s)', async (prune, effects) => {
  const rig = new Rig().template('site', '#NAME');
  const site = resource('site', { dest: '/out/{{name}}', forEach: { ...SITES, prune } });
  const { files } = await past(rig, site, (at) => (at < 5 ? KEYS : { '/web/b': '2' }));
  expect(files.map(({ effect }) => effect)).toEqual(effects);
});

test('the file of another item is compared too if both are in one [[group]]', async () => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('site', '#NAME').template('db', 'db $/web/a');
  const resources = [resource('db'), resource('site', { dest: '/out/{{name}}', forEach: SITES })];
  const group = resources.map((one) => ({ ...one, groupName: 'g' }));
  await rig.start(...group);
  rig.files.put('/out/b', 'by hand');
  const { files } = await proposal(rig, group, { key: '/web/a', value: '8' });
  expect(files).toMatchObject([{ dest: '/out/b', overwritesEdit: true }, { dest: '/out/db' }]);
});

test('the last item can be removed unless min_entries is set', async () => {
  const rig = new Rig({ source: sourceOf({ '/web/a': '1' }) }).template('site', '#NAME');
  rig.files.put('/out/a', 'a');
  const forEach = { ...SITES, mayBeEmptied: true };
  const site = resource('site', { dest: '/out/{{name}}', forEach, minEntries: 1 });
  expect(await proposal(rig, [site], { key: '/web/a', value: undefined })).toMatchObject({
    files: [{ dest: '/out/a', effect: Effect.REMOVED }],
    errors: [],
  });
});

test('the file of another item is neither located nor read', async () => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('site', '#NAME');
  const site = resource('site', { dest: '/out/{{name}}', forEach: SITES });
  await rig.start(site);
  const [resolve, read] = [vi.spyOn(rig.files, 'resolve'), vi.spyOn(rig.files, 'read')];
  const { files } = await proposal(rig, [site], { key: '/web/c', value: '3' });
  expect(files).toMatchObject([{ dest: '/out/c', effect: Effect.NEW }]);
  expect(resolve).not.toHaveBeenCalledWith('/out/a');
  expect(read).not.toHaveBeenCalledWith('/out/a');
});

test('finds the files whose keys are selected by text, as with the file, env and consul backends', async () => {
  const rig = new Rig({ source: sourceOf(KEYS) }).template('a', 'a $/web/a');
  rig.files.put('/out/a', 'a 1');
  const found = await proposal(rig, [resource('a', { subtrees: ['/we//'] })], { key: '/web/a', value: '8' });
  expect(found.files).toMatchObject([{ dest: '/out/a', effect: Effect.CHANGED }]);
});

test.each<[string, (rig: Rig) => unknown, string, object]>([
  [
    'edited',
    (rig) => rig.files.put('/out/a', 'by hand'),
    '-by hand',
    { overwritesEdit: true, diffIsForeign: true },
  ],
  ['behind its keys', (rig) => rig.put({ '/web/a': 'bad' }), '-a 1', {}],
  [
    'behind its keys, and edited',
    (rig) => rig.put({ '/web/a': null }).then(() => rig.files.put('/out/a', 'by hand')),
    '-by hand',
    { overwritesEdit: true, diffIsForeign: true },
  ],
  ['missing', (rig) => rig.files.remove('/out/a'), '+a 8', { effect: Effect.NEW }],
])('compares with the file on disk if that is %s', async (_what, prepare, line, expected) => {
  const resources = [resource('a', { checkCmd: 'check' })];
  const rig = await new Rig({ source: sourceOf(KEYS) }).template('a', 'a $/web/a').start(...resources);
  rig.onRun = () => 1;
  await prepare(rig);
  expect((await proposal(rig, resources, { key: '/web/a', value: '8' })).files).toMatchObject([
    { diff: expect.stringContaining(line), overwritesEdit: false, diffIsForeign: false, ...expected },
  ]);
});

test.each([
  ['was rejected', 'bad'],
  ["can't be rendered", null],
])('a file that has the proposed content is unchanged, if the present one %s', async (_what, value) => {
  const resources = [resource('a', { checkCmd: 'check' })];
  const rig = await new Rig({ source: sourceOf(KEYS) }).template('a', 'a $/web/a').start(...resources);
  rig.onRun = () => 1;
  await rig.put({ '/web/a': value });
  expect((await proposal(rig, resources, { key: '/web/a', value: '1' })).files).toMatchObject([
    { effect: Effect.UNCHANGED, diff: '', overwritesEdit: false },
  ]);
});

test.each<[string, (rig: Rig) => unknown, object]>([
  [
    'behind its keys',
    (rig) => rig.put({ '/db': 'bad' }),
    { diff: expect.stringContaining('-db 3'), diffIsForeign: false },
  ],
  [
    'edited',
    (rig) => rig.files.put('/out/a', 'by hand'),
    { diff: expect.stringContaining('-by hand'), diffIsForeign: true, effect: Effect.BLOCKED },
  ],
  [
    'edited, and hidden from other accounts',
    (rig) => rig.files.put('/out/a', 'by hand', 0o600),
    { diff: '', sensitive: true, effect: Effect.BLOCKED },
  ],
])('the removal of a file that is %s starts from the disk', async (_what, prepare, expected) => {
  const forEach = { ...SITES, subtrees: ['/web/{{name}}', '/db'] };
  const resources = [resource('site', { dest: '/out/{{name}}', forEach, checkCmd: 'check' })];
  const rig = await new Rig({ source: sourceOf(KEYS) }).template('site', 'db $/db').start(...resources);
  rig.onRun = () => 1;
  await prepare(rig);
  expect((await proposal(rig, resources, { key: '/web/a', value: undefined })).files).toMatchObject([
    { dest: '/out/a', effect: Effect.REMOVED, ...expected },
  ]);
});

test('reports an edit only if the change reaches its file, and shows none of a sensitive file', async () => {
  const resources = [resource('a', { sensitive: true })];
  const rig = await new Rig({ source: sourceOf(KEYS) }).template('a', 'a $/web/a').start(...resources);
  rig.files.put('/out/a', 'by hand');
  expect((await proposal(rig, resources, { key: '/db', value: '8' })).files).toEqual([]);
  expect((await proposal(rig, resources, { key: '/web/a', value: '8' })).files).toMatchObject([
    { overwritesEdit: true, diff: '' },
  ]);
});
