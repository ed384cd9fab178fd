import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.js';
import { renderOnce } from '../../../../../src/render/once.js';
import { Rig, resource, sourceOf } from '../support/rig.js';
import { WEB } from '../support/service-pair.js';
import { wiped } from '../support/wiped.js';

const RELEASE = 'confetctl accept /out/x';

describe("the first takeover of a service's file", () => {
  const half = (template = '*/s/a/* */s/b/*') => wiped({ '/s/a/1': 'a' }).template('x', template);

  it.each([
    ['*/s/a/* */s/b/*', '/s/b/*'],
    ['*/s/a/* %/s/b', '/s/b/'],
  ])('waits until each list of %s has a key', async (template, list) => {
    const rig = await half(template).start(resource('x', WEB));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.status('x').state).toBe('blocked');
    expect(rig.status('x').lastError).toContain(`no valid key in ${list},`);
    expect(rig.status('x').commands).toContain(RELEASE);
    await rig.put({ '/s/b/b': 'b' });
    expect(rig.out('x')).toBe('a b');
  });

  it('goes ahead when an operator accepts the empty list', async () => {
    const rig = await half().start(resource('x', WEB));
    expect(await rig.renderer.controls.accept('/out/x')).toEqual(['/out/x']);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('a ');
  });

  it('waits for any key, but for no list, if the file is a main file without servers', async () => {
    const rig = wiped({}).template('x', '*/a/* */b/*');
    Object.assign(rig.service, { isIdleMainFile: async () => true });
    await rig.start(resource('x', { ...WEB, subtrees: ['/a', '/b'] }));
    expect(rig.status('x').state).toBe('blocked');
    await rig.put({ '/a/1': 'a' });
    expect([rig.status('x').state, rig.out('x')]).toEqual(['up_to_date', 'a ']);
  });

  it('lets a list become empty afterwards', async () => {
    const rig = await half('*/s/a/* %/s').start(resource('x', WEB));
    await rig.put({ '/s/a/1': null });
    expect(rig.out('x')).toBe(' ');
  });

  it.each<[string, string, Partial<Resource>, string]>([
    ['a file without a service', '*/s/a/* */s/b/*', { reloadCmd: 'reload' }, 'a '],
    ['a missing key that has a default', '*/s/a/* ?/s/b', WEB, 'a default'],
    ['a directory of a tree that has only subdirectories', '%/s */s/*', WEB, 'a '],
  ])("doesn't wait for %s", async (_what, template, more, expected) => {
    const rig = await half(template).start(resource('x', more));
    expect(rig.out('x')).toBe(expected);
  });
});

describe('an existing file whose keys the store lacks', () => {
  it('is blocked, says why and how to go on, and is replaced with the first key', async () => {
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

  it.each([
    ['the store holds other keys', { '/other': '1' }, {}],
    ['they lie outside of what its template may see', { '/s/a': '1' }, { prefix: '/t', subtrees: ['/t'] }],
  ])('is blocked where %s', async (_what, keys, more: Partial<Resource>) => {
    const rig = await wiped(keys).start(resource('x', more));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.status('x').state).toBe('blocked');
  });

  it('fails a wait for a key that its template has read, and warns in any other', async () => {
    const rig = await wiped().start(resource('x', { subtrees: ['/s'] }));
    const blocked = expect.stringMatching(/^\/out\/x: blocked: none of the keys/);
    const near = await rig.put({ '/s/a/deeper': '1' });
    expect(await rig.wait(near, 1)).toMatchObject({ errors: [], warnings: [blocked] });
    expect(await rig.wait(near, 1, { keys: ['/s/a'] })).toMatchObject({ errors: [blocked], warnings: [] });
    const far = await rig.put({ '/t': '1' });
    expect(await rig.wait(far, 1)).toMatchObject({ errors: [], warnings: [blocked] });
  });

  it.each([
    ['servers: */s/*', 'blocked'],
    ['servers: $/s/a', 'failed'],
  ])('does not count as present for a supervised command: %s is %s', async (template, state) => {
    const rig = await wiped().template('x', template).start(resource('x'));
    expect(rig.status('x').state).toBe(state);
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
  });

  it('does not count as present where a key is there and its render fails', async () => {
    const rig = await wiped({ '/s/b': '1' }).template('x', 'servers: $/s/a').start(resource('x'));
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
  });

  it('blocks its group', async () => {
    const rig = wiped().template('y', 'fixed');
    await rig.start(resource('x', { groupName: 'web' }), resource('y', { groupName: 'web' }));
    expect(rig.out('y')).toBeUndefined();
    expect(rig.status('y').status?.reason).toMatchObject({ code: 'GroupBlocked', by: '/out/x' });
    expect(rig.status('y').commands).toContain(RELEASE);
    expect(rig.events.filter(({ type }) => type === 'complete')).toEqual([]);
    await rig.put({ '/s/a': '1' });
    expect([rig.out('x'), rig.out('y')]).toEqual(['servers: 1', 'fixed']);
  });

  it('is blocked for an item of a for_each too', async () => {
    const rig = wiped({ '/sites/x': '' });
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/s'], prune: true };
    await rig.start(resource('x', { dest: '/out/{{name}}', subtrees: ['/sites', '/s'], forEach }));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    expect(rig.statuses()).toMatchObject([{ dest: '/out/x', state: 'blocked' }]);
  });
});

describe('a file without keys is written', () => {
  it.each([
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

  it('by a one-shot, as confd does', async () => {
    const rig = wiped();
    const options = {
      templates: '/c/templates',
      stateDirectory: '/state',
      signal: new AbortController().signal,
    };
    expect(await renderOnce([resource('x')], rig.source, rig.deps, options)).toMatchObject({ ok: true });
    expect(rig.out('x')).toBe('servers: ');
  });

  it('but not before each entry of keys has a key, if it was blocked in an empty store; also after a restart', async () => {
    const both = resource('x', { subtrees: ['/name', '/s'] });
    const rig = await wiped({}).template('x', '*/name */s/*').start(both);
    const before = rig.out('x');
    await rig.put({ '/name': 'n' });
    await rig.renderer.shutdown();
    const again = await new Rig({ source: rig.source, files: rig.files }).start(both);
    expect(again.out('x')).toBe(before);
    expect(again.status('x')).toMatchObject({
      state: 'blocked',
      lastError: expect.stringContaining('no key under /s'),
    });
    await again.put({ '/s/a': '1' });
    expect(again.out('x')).toMatch(/ 1$/);
  });

  it('with a warning, and without waiting for an entry of keys whose keys have defaults', async () => {
    const rig = wiped({}).template('x', '?/app/port ?/features/beta');
    await rig.start(resource('x', { subtrees: ['/app', '/features'] }));
    expect(rig.out('x')).toBe('servers: 10.0.0.1');
    await rig.put({ '/app/port': '80' });
    await rig.put({ '/app/port': '8080' });
    expect(rig.out('x')).toBe('8080 default');
    expect(rig.status('x').warning).toContain('no key under /features yet');
    await rig.put({ '/features/beta': 'on' });
    expect(rig.status('x').warning).toBe('');
  });

  it('with one warning, once the last key that it was made from is gone; also after a restart', async () => {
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

  it('with a warning if the last key of one entry of keys is gone, but not for an entry that never had one', async () => {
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
