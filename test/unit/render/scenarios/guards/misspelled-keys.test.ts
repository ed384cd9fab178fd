import { expect, test } from 'vitest';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const TEMPLATE = '$/shop/name ?/shop/max_body ?/shop/unset';

async function edited(template: string, before = TEMPLATE): Promise<Rig> {
  const source = sourceOf({ '/shop/name': 'n', '/shop/max_body': '10m', '/shop/max-body': '20m' });
  const rig = await new Rig({ source }).template('x', before).start(resource('x'));
  await rig.template('x', template).configure(resource('x'));
  await rig.renderer.idle();
  return rig;
}

const stateOf = (rig: Rig) => [rig.status('x').state, rig.out('x')];

test.each(['/shop/maxbody', '/shop/maxBody', '/shpo/max_body', 'shop/max_body'])(
  'an edit that reads the default of %s in place of a value is applied with a warning that names both',
  async (key) => {
    const rig = await edited(`$/shop/name ?${key}`);
    await rig.renderer.resync();
    expect(stateOf(rig)).toEqual(['up_to_date', 'n default']);
    expect(rig.status('x').warning).toContain(
      `it reads ${key}, which doesn't exist, instead of /shop/max_body`,
    );
  },
);

test.each([
  ['the new key is stored', { '/shop/maxbody': 'default' }],
  ['the old key is deleted', { '/shop/max_body': null }],
  ['the file changes again', { '/shop/name': 'm' }],
])('the warning ends when %s', async (_what, keys) => {
  const rig = await edited('$/shop/name ?/shop/maxbody');
  await rig.put(keys);
  expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning: '' });
});

test.each([false, true])('a one-shot applies such an edit, and fails if strict is %s', async (strict) => {
  const rig = await edited(TEMPLATE);
  await rig.renderer.shutdown();
  rig.template('x', '?/shop/maxbody');
  const { signal } = new AbortController();
  const settings = { templates: '/c/templates', stateDirectory: '/state', options: { strict }, signal };
  const { ok } = await renderOnce([resource('x')], rig.source, rig.deps, settings);
  expect([ok, rig.out('x')]).toEqual([!strict, 'default']);
});

test.each([
  ['removes a setting, and adds an unrelated one', '$/shop/name ?/shop/gzip', 'n default', TEMPLATE],
  ['adds a setting with a similar name', '$/shop/name ?/shop/names', 'n default', TEMPLATE],
  ['reads a similar key that exists', '?/shop/max-body', '20m', TEMPLATE],
  ['renames a key that has no value', '$/shop/name ?/shop/un_set', 'n default', TEMPLATE],
  ['removes one of two similar settings', '?/shop/names', 'default', '$/shop/name ?/shop/names'],
])('an edit is applied without that warning if it %s', async (_what, template, content, before) => {
  const rig = await edited(template, before);
  expect(stateOf(rig)).toEqual(['up_to_date', content]);
  expect(rig.status('x').warning).not.toContain('instead of');
});

// That is what a render of `{{#if shpo}}{{#each shop}}…{{/each}}{{/if}}` reads.
test('an edit is blocked if a misspelled condition skips a loop', async () => {
  expect((await edited('?/shpo', '*/shop/*')).status('x').state).toBe('blocked');
  expect((await edited('?/maintenance', '*/shop/*')).status('x').state).toBe('up_to_date');
});

test('a misspelled key blocks an edit that also loses a list, until the keys of that list are gone', async () => {
  const rig = await new Rig({ source: sourceOf({ '/enabled': 'on', '/web/a': '1' }) })
    .template('x', '?/enabled */web/*')
    .start(resource('x'));
  await rig.template('x', '?/enabeld').configure(resource('x'));
  await rig.renderer.idle();
  expect(rig.status('x').lastError).toContain('in /enabeld, and would lose the entries of /web/*');
  await rig.put({ '/web/a': null });
  expect(stateOf(rig)).toEqual(['up_to_date', 'default']);
  expect(rig.status('x').warning).toContain('instead of /enabled');
});
