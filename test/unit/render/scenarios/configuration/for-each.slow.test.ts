import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

function sites(
  more: Partial<Resource> = {},
  forEach: Partial<NonNullable<Resource['forEach']>> = {},
): Resource {
  return resource('web', {
    dest: '/out/{{name}}.conf',
    subtrees: ['/sites', ''],
    forEach: { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true, ...forEach },
    reloadCmd: 'reload',
    ...more,
  });
}

/** The text of each item is its environment's: as a Go template reads it. */
async function rigOf(keys: Readonly<Record<string, string>>, declared = sites()): Promise<Rig> {
  const rig = new Rig({ source: sourceOf(keys) }).template('web', '#ITEM $/port');
  return rig.start(declared);
}

const files = (rig: Rig): string[] => rig.files.paths('/out').map((path) => path.slice('/out/'.length));

describe('for_each', () => {
  test('makes a file an item, each rendered for its own, and one reload for all', async () => {
    const rig = await rigOf({ '/sites/a/x': '1', '/sites/b': '1', '/port': '80' });
    expect(files(rig)).toEqual(['a.conf', 'b.conf']);
    expect(rig.out('a.conf')).toBe('/sites/a 80');
    expect(rig.commands).toEqual(['reload']);
    expect(rig.statuses().map(({ name }) => name)).toEqual(['web[/sites/a]', 'web[/sites/b]']);
    expect(rig.events.filter(({ type }) => type === 'ready')).toMatchObject([{ written: 2 }]);
  });

  test('names the key that has created an item as the cause of its failure', async () => {
    const rig = await rigOf({ '/sites/old/x': '1' });
    const revision = await rig.put({ '/sites/a/x': '1', '/sites/ab': '1' });
    const causes = new Map(rig.renderer.status().resources.map(({ dest, cause }) => [dest, cause]));
    expect(rig.statuses().at(-1)?.lastError).toMatch(/ \(item "\/sites\/\w+"\)$/);
    expect(causes.get('/out/old.conf')).toBeUndefined();
    expect(causes.get('/out/a.conf')).toMatchObject({ revision, keys: [{ key: '/sites/a/x', revision }] });
    expect(causes.get('/out/ab.conf')).toMatchObject({ revision, keys: [{ key: '/sites/ab' }] });
  });

  test('follows items as they come and go, and reloads after a removal', async () => {
    const rig = await rigOf({ '/sites/a/x': '1', '/port': '80' });
    const revision = await rig.put({ '/sites/c/x': '1', '/sites/c/y': '1' });
    expect(files(rig)).toEqual(['a.conf', 'c.conf']);
    expect((await rig.wait(revision, 1)).files).toMatchObject([{ dest: '/out/c.conf', revision }]);
    await rig.put({ '/sites/c/x': null });
    expect(files(rig)).toEqual(['a.conf', 'c.conf']);
    const before = rig.commands.length;
    await rig.put({ '/sites/c/y': null });
    expect(files(rig)).toEqual(['a.conf']);
    expect(rig.commands.slice(before)).toEqual(['reload']);
    expect(rig.events.filter(({ type }) => type === 'pruned')).toMatchObject([{ dest: '/out/c.conf' }]);
    expect(rig.statuses()).toHaveLength(1);
    expect(rig.files.stateOfFiles()).toHaveLength(1);
    await rig.put({ '/sites/c/x': '1' });
    expect(files(rig)).toEqual(['a.conf', 'c.conf']);
  });

  test.each([
    ['a reload command', {}, true],
    ['no reload command', { reloadCmd: undefined }, true],
    ['a group', { groupName: 'web' }, true],
    ['prune = false', {}, false],
  ])('does not render an item that was deleted, with %s', async (_with, more, prune) => {
    const rig = new Rig({ source: sourceOf({ '/sites/a/host': 'a', '/sites/b/host': 'b' }) });
    await rig.template('web', '~host').start(sites(more, { prune }));
    const revision = await rig.put({ '/sites/a/host': null });
    expect(await rig.wait(revision, 1)).toMatchObject({ errors: [], timedOut: false });
    expect(rig.lines).not.toContainEqual(expect.objectContaining({ level: 'error' }));
    expect(files(rig)).toEqual(prune ? ['b.conf'] : ['a.conf', 'b.conf']);
  });

  test('reloads for files that another host has made or removed, but not for those that a first start finds', async () => {
    const rig = new Rig({ source: sourceOf({ '/sites/a': '1', '/port': '80' }) });
    rig.template('web', '#ITEM $/port').files.put('/out/a.conf', '/sites/a 80');
    await rig.start(sites());
    expect(rig.commands).toEqual([]);
    rig.files.put('/out/b.conf', '/sites/b 80');
    await rig.put({ '/sites/b': '1' });
    expect(rig.commands).toEqual(['reload']);
    await rig.files.remove('/out/b.conf');
    await rig.put({ '/sites/b': null });
    expect(rig.commands).toEqual(['reload', 'reload']);
    expect(rig.statuses()).toHaveLength(1);
  });

  test('removes after a restart what an earlier process made, and only that', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' });
    rig.files.put('/out/mine.conf', 'by hand');
    await rig.renderer.shutdown();
    rig.source.put({ '/sites/b': null });
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(sites());
    expect(files(again)).toEqual(['a.conf', 'mine.conf']);
    expect(again.commands).toEqual(['reload']);
  });

  test('keeps the file of a deleted item whose record is unreadable, and says so', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' });
    await rig.renderer.shutdown();
    rig.source.put({ '/sites/b': null });
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    const record = again.files
      .paths('/state')
      .find((path) => again.files.text(path)?.includes('/out/b.conf'));
    again.files.fail = (step, path) => (step === 'read' && path === record ? new Error('EIO') : undefined);
    await again.start(sites());
    expect(files(again)).toEqual(['a.conf', 'b.conf']);
    expect(again.log).toContainEqual(expect.stringContaining(`can't read ${record}: EIO`));
  });

  test('keeps the file of a dest that is a link, which would otherwise lead nowhere', async () => {
    const rig = new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' }) });
    rig.template('web', '#ITEM $/port').files.put('/out/available', 'theirs');
    rig.files.links.set('/out/a.conf', '/out/available');
    await rig.start(sites());
    await rig.put({ '/sites/a': null });
    expect(rig.out('available')).toBe('/sites/a 80');
    expect(rig.log.join()).toContain('/out/a.conf is no longer wanted, but stays: it is a symbolic link');
  });

  test('removes a file that it has taken over, but neither its original nor a file that was edited since', async () => {
    const rig = new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' }) });
    rig.template('web', '#ITEM $/port').files.put('/out/a.conf', 'theirs');
    await rig.start(sites());
    expect(rig.out('a.conf')).toBe('/sites/a 80');
    rig.files.put('/out/b.conf', 'edited');
    await rig.put({ '/sites/a': null, '/sites/b': null });
    expect(files(rig)).toEqual(['b.conf']);
    expect(rig.files.text('/state/backup/out/a.conf.orig')).toBe('theirs');
    expect(rig.log.filter((line) => line.includes('no longer wanted'))).toEqual([
      expect.stringContaining('/out/b.conf is no longer wanted, but stays: it was edited by hand'),
    ]);
    expect(rig.statuses()).toMatchObject([{ dest: '/out/b.conf', state: 'blocked' }]);
  });

  test('also knows a file as its own that a crash has interrupted', async () => {
    for (let step = 0; ; step++) {
      const rig = new Rig({ source: sourceOf({ '/port': '80', '/sites/a': '1' }) }).template('web', '#ITEM');
      rig.files.crashAt = step;
      const finished = await Promise.race([
        rig.files.crashed.then(() => false),
        rig.start(sites({ reloadCmd: undefined })).then(() => true),
      ]);
      const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
      await again.start(sites({ reloadCmd: undefined }));
      expect(files(again), `after step ${step}`).toEqual(['a.conf']);
      await again.put({ '/sites/a': null });
      expect(files(again), `after step ${step}`).toEqual([]);
      if (finished) break;
    }
  });

  test('reloads the rollback of a new item after a restart, even if the item is gone by then', async () => {
    const declared = sites({ rollbackOnReloadFailure: true });
    const rig = await rigOf({ '/sites/a': '1', '/port': '80' }, declared);
    rig.onRun = () => 1;
    await rig.put({ '/sites/b': '1' });
    expect(files(rig)).toEqual(['a.conf']);
    await rig.renderer.shutdown(0);
    await rig.put({ '/sites/b': null });
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(declared);
    expect(again.commands).toEqual(['reload']);
    expect(again.statuses()).toHaveLength(1);
  });

  test.each([
    ['removed', { '/sites/a': null }, false],
    ['rolled back', { '/sites/b': '1' }, true],
  ])(
    'keeps the due reload of a file that was %s if its resource is renamed before a restart',
    async (_, change, rollbackOnReloadFailure) => {
      const declared = sites({ rollbackOnReloadFailure });
      const rig = await rigOf({ '/sites/a': '1', '/sites/c': '1', '/port': '80' }, declared);
      rig.onRun = () => 1;
      await rig.put(change);
      await rig.renderer.shutdown(0);
      await rig.put({ '/sites/b': null });
      const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
      await again.start({ ...declared, name: 'renamed' });
      expect(again.commands).toEqual(['reload']);
      expect(files(again)).toEqual(files(rig));
    },
  );

  test('at any step of a removal: the file goes in the end, and the service has seen it gone', async () => {
    for (let step = 0; ; step++) {
      const rig = await rigOf({ '/sites/a': '1', '/port': '80' });
      const reloads: string[][] = [];
      const watched = (one: Rig): Rig => {
        one.onRun = () => {
          reloads.push(files(one));
          return 0;
        };
        return one;
      };
      rig.files.crashAt = rig.files.steps + step;
      watched(rig).source.put({ '/sites/a': null });
      const finished = await Promise.race([
        rig.files.crashed.then(() => false),
        rig.renderer.idle().then(() => rig.clock.yield().then(() => true)),
      ]);
      const again = watched(new Rig({ source: rig.source, files: rig.files.reboot('all') }));
      await again.start(sites());
      await again.clock.yield();
      expect(files(again), `after step ${step}`).toEqual([]);
      expect(reloads.at(-1), `after step ${step}`).toEqual([]);
      expect(again.files.stateOfFiles(), `after step ${step}`).toEqual([]);
      if (finished) break;
    }
  });

  test('brings a removed file back where verify or the reload fails', async () => {
    for (const more of [{ verifyCmd: 'fails' }, { reloadCmd: 'fails', rollbackOnReloadFailure: true }]) {
      const rig = new Rig({ source: sourceOf({ '/sites/a': '1', '/port': '80' }) }).template(
        'web',
        '#ITEM $/port',
      );
      await rig.start(sites(more));
      rig.onRun = (command) => (command === 'fails' && (more.verifyCmd ?? files(rig).length === 0) ? 1 : 0);
      await rig.put({ '/sites/a': null });
      expect(rig.out('a.conf')).toBe('/sites/a 80');
      rig.onRun = () => 0;
      await rig.advance(1000);
      expect(files(rig)).toEqual([]);
    }
  });

  test('forgets a removed file when its reload succeeds at last', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' });
    rig.onRun = () => 1;
    await rig.put({ '/sites/b': null });
    rig.onRun = () => 0;
    await rig.advance(1_000);
    expect(rig.statuses()).toHaveLength(1);
  });

  test('a wait says which of its files were removed', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' }, sites());
    const { files: changed } = await rig.wait(await rig.put({ '/sites/a': null, '/sites/c': '1' }), 1_000);
    const removed = Object.fromEntries(changed.map(({ dest, removed = false }) => [dest, removed]));
    expect(removed).toEqual({ '/out/a.conf': true, '/out/c.conf': false });
  });

  test('removes the last file without min_entries, but only if it sees the deletion', async () => {
    const keys = { '/sites/a': '1', '/port': '80' };
    const declared = sites({ minEntries: 1 }, { mayBeEmptied: true });
    const rig = await rigOf(keys, declared);
    const revision = await rig.put({ '/sites/a': null });
    expect(await rig.wait(revision, 1_000)).toMatchObject({ errors: [], warnings: [] });
    expect(files(rig)).toEqual([]);

    await rig.put({ '/sites/b': '1' });
    rig.source.keys.delete('/sites/b');
    rig.source.revision++;
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(files(rig)).toEqual(['b.conf']);
    expect(rig.renderer.status().configErrors).toEqual([expect.stringContaining('min_entries')]);
  });

  test('removes nothing below min_entries items, with prune = false, or of a source that is behind', async () => {
    const keys = { '/sites/a': '1', '/sites/b': '1', '/port': '80' };
    for (const declared of [sites({ minEntries: 2 }), sites({}, { prune: false })]) {
      const rig = await rigOf(keys, declared);
      await rig.put({ '/sites/b': null });
      expect(files(rig)).toEqual(['a.conf', 'b.conf']);
    }
    const guarded = await rigOf(keys, sites({ minEntries: 2 }));
    await guarded.put({ '/sites/b': null });
    expect(guarded.renderer.status().configErrors).toEqual([
      '/c/conf.d/web.toml:1: 1 of at least 2 items (min_entries): 1 files without an item are kept (min_entries = 0 removes the last one too)',
    ]);
    await guarded.put({ '/sites/c': '1' });
    expect(files(guarded)).toEqual(['a.conf', 'c.conf']);

    const rig = new Rig({ source: sourceOf(keys, 20) }).template('web', '#ITEM $/port');
    await rig.start(sites());
    const behind = new Rig({ source: sourceOf({ '/port': '80' }, 5), files: rig.files.reboot('all') });
    await behind.start(sites());
    expect(files(behind)).toEqual(['a.conf', 'b.conf']);
    expect(behind.statuses()).toMatchObject([{ state: 'blocked' }, { state: 'blocked' }]);
  });

  describe('whose file in conf.d is renamed', () => {
    const renamed = sites({ name: 'renamed' });
    const keys = { '/sites/a': '1', '/sites/b': '1', '/port': '80' };

    test('removes the file of an item that is deleted afterwards', async () => {
      const rig = await rigOf(keys);
      await rig.configure(renamed);
      await rig.put({ '/sites/b': null });
      expect(files(rig)).toEqual(['a.conf']);
    });

    async function restartWithoutItem(...declared: readonly Resource[]): Promise<Rig> {
      const rig = await rigOf(keys);
      await rig.renderer.shutdown();
      rig.source.put({ '/sites/b': null });
      return new Rig({ source: rig.source, files: rig.files.reboot('all') }).start(...declared);
    }

    test('removes the file of an item that was deleted while confetd was stopped', async () => {
      const rig = await restartWithoutItem(renamed);
      expect(files(rig)).toEqual(['a.conf']);
      expect(rig.commands).toEqual(['reload']);
    });

    test('does so even if another resource has got its old name', async () => {
      const other = sites({ dest: '/out/{{name}}.other' }, { glob: '/apps/*', root: '/apps', prune: false });
      expect(files(await restartWithoutItem(other, renamed))).toEqual(['a.conf']);
    });

    test.each([
      ['dest', sites({ name: 'other', dest: '/out/{{name}}.other' })],
      ['prefix', sites({ name: 'other', prefix: '/other' }, { root: '/other/sites' })],
      ['glob', sites({ name: 'other' }, { glob: '/apps/*', root: '/apps' })],
    ])('is not mistaken for a resource with another %s', async (_setting, other) => {
      expect(files(await restartWithoutItem(other))).toEqual(expect.arrayContaining(['a.conf', 'b.conf']));
    });
  });

  test('leaves the files of a resource that is no longer declared', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/port': '80' });
    await rig.configure();
    await rig.renderer.idle();
    expect(files(rig)).toEqual(['a.conf']);
  });

  test('leaves a file that a resource of its own has taken over, also when that goes', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/sites/b': '1', '/port': '80' });
    await rig.put({ '/sites/a': null });
    rig.template('plain', 'plain');
    const plain = resource('plain', { dest: '/out/b.conf' });
    rig.source.put({ '/sites/b': null });
    await rig.configure(sites(), plain);
    await rig.renderer.idle();
    expect(rig.out('b.conf')).toBe('plain');
    await rig.configure(sites());
    await rig.renderer.idle();
    await rig.put({ '/sites/c': '1' });
    expect(files(rig)).toEqual(['b.conf', 'c.conf']);
  });

  test('gives no file to two items, and none in a directory that is not for them; the others go on', async () => {
    const rig = new Rig({
      source: sourceOf({
        '/apps/x/sites/a': '1',
        '/apps/y/sites/a': '1',
        '/apps/y/sites/b': '1',
        '/port': '80',
      }),
      reserved: [{ directory: '/conf', name: 'the conf.d directory' }],
    }).template('web', '#ITEM');
    rig.files.makeDirectoryNow('/conf');
    rig.files.links.set('/out/b.conf', '/conf/b.toml');
    const forEach = { glob: '/apps/*/sites/*', root: '/apps', subtrees: [''], prune: true };
    await rig.start(sites({ forEach }), resource('plain', { srcPath: '/c/templates/web.hbs' }));
    expect(rig.renderer.status().configErrors).toEqual([
      '/c/conf.d/web.toml:1: dest /out/a.conf is claimed by web[/apps/y/sites/a] too: it is left out',
      '/c/conf.d/web.toml:1: dest /out/a.conf is claimed by web[/apps/x/sites/a] too: it is left out',
      '/c/conf.d/web.toml:1: dest /out/b.conf lies inside the conf.d directory /conf: it is left out',
    ]);
    expect(files(rig)).toEqual(['plain']);
  });

  test('says what is wrong with its glob, and leaves its files', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/port': '80' });
    await rig.configure(sites({}, { glob: '/sites/[' }));
    await rig.renderer.idle();
    expect(rig.renderer.status().configErrors[0]).toContain('for_each = "/sites/["');
    expect(files(rig)).toEqual(['a.conf']);
  });
});

describe('a key whose name is not allowed', () => {
  const warnings = (rig: Rig): readonly string[] => rig.renderer.status().warnings;

  test.each([
    ...Array.from(' \t\n!"#$%&\'()*;<>?[\\]^`{|}~é\x1b\x9b', (character) => `a${character}b`),
    '*',
    '-rf',
    'x'.repeat(224),
    'x'.repeat(1_900),
  ])('is skipped with a short warning of printable characters: %#', async (name) => {
    const rig = await rigOf({ [`/sites/${name}`]: '1', '/sites/ok': '1', '/port': '80' });
    expect(files(rig)).toEqual(['ok.conf']);
    expect(rig.renderer.status().configErrors).toEqual([]);
    expect(warnings(rig)).toEqual([
      expect.stringMatching(/^\/c\/conf.d\/web.toml:1: for_each skips the key "\/sites\/\P{Cc}{1,250}$/u),
    ]);
  });

  test('is none of these', async () => {
    const names = ['.a', '10.0.0.1:80', '_a-b', 'a@b+c=d,e', 'x'.repeat(223)];
    const rig = await rigOf({
      ...Object.fromEntries(names.map((name) => [`/sites/${name}`, '1'])),
      '/port': '80',
    });
    expect(files(rig)).toEqual(names.map((name) => `${name}.conf`));
  });

  test("isn't a token of ACME that begins with a dash, if no command gets the file", async () => {
    const keys = { '/sites/-A_b-9': '1', '/sites/--to=x': '1', '/port': '80' };
    expect(files(await rigOf(keys, sites({ reloadCmd: undefined })))).toEqual(['-A_b-9.conf']);
    for (const more of [{ checkCmd: 'check' }, { verifyCmd: 'verify' }, { service: SPEC }])
      expect(files(await rigOf(keys, sites({ reloadCmd: undefined, ...more })))).toEqual([]);
  });

  test("may be in any level with a wildcard; the other levels are the operator's", async () => {
    const declared = sites(
      { dest: '/out/{{item}}', createDestDirs: true },
      { glob: '/my apps/*/*', root: '/my apps' },
    );
    const rig = await rigOf({ '/my apps/a;b/x': '1', '/my apps/a/x': '1', '/port': '80' }, declared);
    expect(rig.statuses()).toMatchObject([{ dest: '/out/my apps/a/x', state: 'up_to_date' }]);
    expect(warnings(rig)).toEqual([expect.stringContaining('"/my apps/a;b/x": rename it')]);
  });

  test('is reported once, to whoever waits for it, and until it is deleted', async () => {
    const rig = await rigOf({ '/sites/a': '1', '/port': '80' });
    const revision = await rig.put({ '/sites/a b/x': '1' });
    expect(await rig.wait(revision, 1_000, { keys: ['/sites/a b/x'] })).toMatchObject({
      errors: [expect.stringContaining('"/sites/a b"')],
      warnings: [],
    });
    const next = await rig.put({ '/sites/b': '1' });
    expect(await rig.wait(next, 1_000, { keys: ['/sites/b'] })).toMatchObject({ errors: [], warnings: [] });
    expect(rig.events.filter(({ type }) => type === 'warning')).toHaveLength(1);
    await rig.put({ '/sites/a b/x': null });
    expect(warnings(rig)).toEqual([]);
  });

  test("doesn't count as the item that lets the last file be pruned", async () => {
    const rig = await rigOf({ '/sites/a': '1', '/port': '80' }, sites({ minEntries: 1 }));
    await rig.put({ '/sites/a': null, '/sites/a b': '1' });
    expect(files(rig)).toEqual(['a.conf']);
  });

  test('keeps the file that it got under other settings', async () => {
    const name = 'x'.repeat(220);
    const rig = await rigOf({ [`/sites/${name}`]: '1', '/sites/a': '1', '/port': '80' });
    await rig.configure(sites({ dest: '/out/{{name}}.configuration' }));
    await rig.renderer.idle();
    expect(files(rig)).toEqual(['a.configuration', `${name}.conf`]);
  });

  test('blocks no item, and gets eleven warnings, if there are more of them than items may be', async () => {
    const bad = Array.from({ length: 20_000 }, (_, at) => [`/sites/-${at}`, '1']);
    const rig = await rigOf({ ...Object.fromEntries(bad), '/sites/a': '1', '/port': '80' });
    await rig.put({ '/sites/b': '1' });
    expect(files(rig)).toEqual(['a.conf', 'b.conf']);
    expect(warnings(rig)).toHaveLength(11);
    expect(warnings(rig).at(-1)).toContain('skips 19990 more keys');
  });
});

test('a verify_cmd that names its file by a variable runs for each file', async () => {
  const rig = await rigOf(
    { '/sites/a': '1', '/sites/b': '1', '/port': '80' },
    sites({ verifyCmd: 'test -s "$CONFETD_DEST"' }),
  );
  expect(rig.commands).toEqual(['test -s "$CONFETD_DEST"', 'test -s "$CONFETD_DEST"', 'reload']);
});
