import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { RenderOptions } from '../../../../../src/render/model/options.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';
import { wiped } from '../support/wiped.ts';

const RELEASE = 'confetctl accept /out/x';

const ALLOW_EMPTY = 'min_entries = 0';

test.each(['*/s/a/* */s/b/*', '*/s/a/* %/s/b'])(
  "a service's file is taken over although a list of %s is empty",
  async (template) => {
    const rig = await wiped({ '/s/a/1': 'a' }).template('x', template).start(resource('x', WEB));
    expect([rig.status('x').state, rig.out('x')]).toEqual(['up_to_date', 'a ']);
  },
);

describe('keys that vanish from a store without a history while confetd is stopped', () => {
  async function restarted(left: Record<string, string>, more: Partial<Resource> = {}): Promise<Rig> {
    const redis = (keys: Record<string, string>) => Object.assign(sourceOf(keys), { origin: 'redis:x' });
    const declared = resource('x', { subtrees: ['/deny', '/unread', '/web'], ...more });
    const rig = new Rig({ source: redis({ '/web/a': 'a', '/deny/1': 'd' }) });
    await rig.template('x', '*/web/* */deny/*').start(declared);
    await rig.renderer.shutdown();
    return new Rig({ source: redis(left), files: rig.files }).start(declared);
  }

  test('leave the file if another of its keys is left', async () => {
    expect((await restarted({ '/web/a': 'b' })).out('x')).toBe('b ');
  });

  test('block the file if none is left, until the first one is back', async () => {
    const rig = await restarted({ '/unread/a': '1' });
    expect([rig.status('x').state, rig.out('x')]).toEqual(['blocked', 'a d']);
    await rig.put({ '/deny/2': 'e' });
    expect([rig.status('x').state, rig.out('x')]).toEqual(['up_to_date', ' e']);
  });

  test('leave the file without a warning with min_entries = 0', async () => {
    const rig = await restarted({}, { mayBeEmpty: true });
    expect([rig.out('x'), rig.status('x').warning]).toEqual([' ', '']);
  });

  test.each([
    [false, 'fixed'],
    [true, undefined],
  ])('if they are the last items, and min_entries = 0 is %s, leave %s', async (mayBeEmpty, expected) => {
    const redis = (keys: Record<string, string>) => Object.assign(sourceOf(keys), { origin: 'redis:x' });
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/sites'], prune: true };
    const sites = resource('x', { dest: '/out/{{name}}', subtrees: ['/sites'], forEach, mayBeEmpty });
    const rig = await new Rig({ source: redis({ '/sites/x': '' }) }).template('x', 'fixed').start(sites);
    await rig.renderer.shutdown();
    expect((await new Rig({ source: redis({}), files: rig.files }).start(sites)).out('x')).toBe(expected);
  });
});

test.each([
  ['*/s/*', true],
  ['*/s/* */t/*', false],
  ['?/s/a', false],
])('the advice for a blocked file of %s suggests min_entries = 0: %s', async (template, expected) => {
  const rig = await wiped().template('x', template).start(resource('x'));
  expect(rig.status('x').state).toBe('blocked');
  expect(JSON.stringify(rig.status('x')).includes(ALLOW_EMPTY)).toBe(expected);
});

describe('an existing file whose keys the store lacks', () => {
  test('is blocked, says why and how to go on, and is replaced with the first key', async () => {
    const rig = await wiped().start(resource('x', { reloadCmd: 'reload' }));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.status('x')).toMatchObject({ state: 'blocked' });
    expect(rig.status('x').lastError).toMatch(/none of the keys .* exists.* no record/);
    expect(rig.status('x').commands).toContain(RELEASE);
    expect(rig.commands).toEqual([]);
    await rig.put({ '/s/a': '10.0.0.2' });
    expect(rig.out('x')).toBe('servers: 10.0.0.2');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
    expect(rig.commands).toEqual(['reload']);
  });

  test.each([
    ['the store holds other keys', { '/other': '1' }, {}],
    ['they lie outside of what its template may see', { '/s/a': '1' }, { prefix: '/t', subtrees: ['/t'] }],
  ])('is blocked where %s', async (_what, keys, more: Partial<Resource>) => {
    const rig = await wiped(keys).start(resource('x', more));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.status('x').state).toBe('blocked');
  });

  test('fails a wait for a key that its template has read, and warns in any other', async () => {
    const rig = await wiped().start(resource('x', { subtrees: ['/s'] }));
    const blocked = expect.stringMatching(/^\/out\/x: blocked: none of the keys/);
    const near = await rig.put({ '/s/a/deeper': '1' });
    expect(await rig.wait(near, 1)).toMatchObject({ errors: [], warnings: [] });
    expect(await rig.wait(near, 1, { keys: ['/s/a'] })).toMatchObject({ errors: [blocked], warnings: [] });
    const far = await rig.put({ '/t': '1' });
    expect(await rig.wait(far, 1)).toMatchObject({ errors: [], warnings: [] });
  });

  test.each([
    ['servers: */s/*', 'blocked'],
    ['servers: $/s/a', 'failed'],
  ])('does not count as present for a supervised command: %s is %s', async (template, state) => {
    const rig = await wiped().template('x', template).start(resource('x'));
    expect(rig.status('x').state).toBe(state);
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
  });

  test('does not count as present where a key is there and its render fails', async () => {
    const rig = await wiped({ '/s/b': '1' }).template('x', 'servers: $/s/a').start(resource('x'));
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
  });

  test('blocks its group', async () => {
    const rig = wiped().template('y', 'fixed');
    await rig.start(resource('x', { groupName: 'web' }), resource('y', { groupName: 'web' }));
    expect(rig.out('y')).toBeUndefined();
    expect(rig.status('y').status?.reason).toMatchObject({ code: 'GroupBlocked', by: '/out/x' });
    expect(rig.status('y').commands).toContain(RELEASE);
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
    await rig.put({ '/s/a': '1' });
    expect([rig.out('x'), rig.out('y')]).toEqual(['servers: 1', 'fixed']);
  });

  test('is blocked for an item of a for_each too', async () => {
    const rig = wiped({ '/sites/x': '' });
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/s'], prune: true };
    await rig.start(resource('x', { dest: '/out/{{name}}', subtrees: ['/sites', '/s'], forEach }));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.statuses()).toMatchObject([{ dest: '/out/x', state: 'blocked' }]);
  });
});

describe('a one-shot that has no record of an existing file', () => {
  async function once(rig: Rig, options: Partial<RenderOptions> = {}, more: Partial<Resource> = {}) {
    const { signal } = new AbortController();
    const settings = { templates: '/c/templates', stateDirectory: '/state', options, signal };
    return [(await renderOnce([resource('x', more)], rig.source, rig.deps, settings)).ok, rig.out('x')];
  }

  test('keeps it and fails if its template has a list and finds no key', async () => {
    expect(await once(wiped({ '/other': '1' }))).toEqual([false, 'servers: 10.0.0.1']);
  });

  test.each<[string, Partial<RenderOptions>, Partial<Resource>]>([
    ['a command follows', { startsCommand: true }, {}],
    ['the source is accepted', { acceptSource: true }, {}],
    ['min_entries is 0', {}, { mayBeEmpty: true }],
  ])('replaces it if %s', async (_what, options, more) => {
    expect(await once(wiped(), options, more)).toEqual([true, 'servers: ']);
  });

  test('replaces it if its template has no list, or finds any key', async () => {
    expect(await once(wiped().template('x', '[?/name]'))).toEqual([
      true,
      expect.not.stringContaining('servers'),
    ]);
    expect(await once(wiped({ '/name': 'n' }).template('x', '?/name */s/*'))).toEqual([true, 'n ']);
  });

  test('keeps it, although the default directory has its record from under another prefix', async () => {
    const rig = wiped({ '/prod/s/a': '1' });
    const under = (prefix: string) => once(rig, { stateKind: 'default' }, { prefix, subtrees: [prefix] });
    expect(await under('/prod')).toEqual([true, 'servers: 1']);
    expect(await under('/prdo')).toEqual([false, 'servers: 1']);
  });
});

describe('keys that a store without a history deletes without a cause', () => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true, mayBeEmptied: true };
  const redis = () => {
    const source = Object.assign(sourceOf({ '/s/x': '1', '/s/y': '2', '/t/a': '' }), { origin: 'redis:x' });
    return new Rig({ source }).template('x', '*/s/*');
  };

  test('keep the files of a for_each until that is accepted', async () => {
    const rig = redis().template('x', 'fixed');
    await rig.start(resource('x', { dest: '/out/{{name}}', subtrees: ['/s'], minEntries: 1, forEach }));
    await rig.put({ '/s/x': null, '/s/y': null });
    expect(rig.statuses()).toMatchObject([{ state: 'blocked' }, { state: 'blocked' }]);
    expect([rig.out('x'), rig.out('y')]).toEqual(['fixed', 'fixed']);
    await rig.renderer.controls.accept(undefined);
    await rig.renderer.idle();
    expect([rig.out('x'), rig.out('y')]).toEqual([undefined, undefined]);
  });

  test('block a file, whose status names both ways out, also if it was paused meanwhile', async () => {
    const rig = await redis().start(resource('x'));
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/s/x': null, '/s/y': null });
    await rig.put({ '/t/a': null });
    await rig.renderer.controls.resume('/out/x');
    await rig.renderer.idle();
    expect([rig.status('x').state, rig.out('x')]).toEqual(['blocked', '1,2']);
    for (const advice of [RELEASE, ALLOW_EMPTY]) expect(JSON.stringify(rig.status('x'))).toContain(advice);
  });

  test("don't count against the last key, if it goes later, or together with keys of other files", async () => {
    const rig = await redis().start(resource('x'));
    await rig.put({ '/s/z': '3' });
    await rig.put({ '/s/x': null, '/s/y': null });
    await rig.put({ '/s/z': null, '/t/a': null });
    expect([rig.status('x').state, rig.out('x')]).toEqual(['up_to_date', '']);
  });
});

describe('a file without keys is written', () => {
  test.each([
    ['there is none yet', (rig: Rig) => rig.files.remove('/out/x'), 'servers: '],
    ['its template reads none', async (rig: Rig) => void rig.template('x', 'fixed'), 'fixed'],
    [
      'the keys are the environment',
      async (rig: Rig) => void Object.assign(rig.source, { origin: 'env' }),
      'servers: ',
    ],
  ])('where %s', async (_what, change, text) => {
    const rig = wiped();
    await change(rig);
    await rig.start(resource('x'));
    expect(rig.out('x')).toBe(text);
    expect(rig.status('x').state).toBe('up_to_date');
  });

  test('without a warning, if min_entries is 0', async () => {
    const rig = await wiped().start(resource('x', { mayBeEmpty: true }));
    expect(rig.out('x')).toBe('servers: ');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning: '' });
  });

  test('as soon as one entry of keys has a key', async () => {
    const rig = wiped({}).template('x', '?/name */s/*');
    await rig.start(resource('x', { subtrees: ['/name', '/s'] }));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    await rig.put({ '/name': 'n' });
    expect([rig.out('x'), rig.status('x').warning]).toEqual(['n ', '']);
  });

  test('with one warning, once the last key that it was made from is gone; also after a restart', async () => {
    const rig = await wiped({ '/s/a': '1', '/s/b': '2' }).start(resource('x'));
    await rig.put({ '/s/a': null });
    expect(rig.status('x').warning).toBe('');
    await rig.put({ '/s/b': null });
    expect(rig.out('x')).toBe('servers: ');
    const warning = expect.stringContaining('none of the keys that the template of /out/x reads is left');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning });
    expect(rig.log.filter((line) => line.includes('is left'))).toHaveLength(1);
    await rig.put({ '/s/c': '3' });
    expect(rig.status('x').warning).toBe('');
    await rig.renderer.shutdown();

    const again = new Rig({ source: sourceOf({}, 9), files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('servers: ');
    expect(again.status('x').warning).toEqual(warning);
  });

  test('with a warning if the last key of one entry of keys is gone, but not for an entry that never had one', async () => {
    const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/name': 'n' }) }).template('x', '$/name */s/*');
    await rig.start(resource('x', { subtrees: ['/name', '/optional', '/s'] }));
    expect(rig.status('x').warning).toBe('');
    await rig.put({ '/s/a': null });
    await rig.put({ '/name': 'm' });
    expect(rig.out('x')).toBe('m ');
    expect(rig.status('x').warning).toContain('no key under /s is left');
    await rig.put({ '/s/b': '2' });
    expect(rig.status('x').warning).toBe('');
  });
});
