import { expect, it } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.js';

const TEMPLATE = '$/shop/name ?/shop/max_body ?/shop/unset';

async function edited(template: string, before = TEMPLATE): Promise<Rig> {
  const source = sourceOf({ '/shop/name': 'n', '/shop/max_body': '10m', '/shop/max-body': '20m' });
  const rig = await new Rig({ source }).template('x', before).start(resource('x'));
  await rig.template('x', template).configure(resource('x'));
  await rig.renderer.idle();
  return rig;
}

const stateOf = (rig: Rig) => [rig.status('x').state, rig.out('x')];

it.each(['/shop/maxbody', '/shop/maxBody', '/shpo/max_body', 'shop/max_body'])(
  'an edit that reads the default of %s in place of a value is blocked until it is accepted',
  async (key) => {
    const rig = await edited(`$/shop/name ?${key}`);
    expect(stateOf(rig)).toEqual(['blocked', 'n 10m default']);
    await rig.renderer.accept('/out/x');
    await rig.renderer.idle();
    expect(stateOf(rig)).toEqual(['up_to_date', 'n default']);
  },
);

it('the block names both keys, and ends when the new one exists', async () => {
  const rig = await edited('$/shop/name ?/shop/maxbody');
  expect(rig.status('x').lastError).toBe(
    "since its template or resource was edited, it reads /shop/maxbody, which doesn't exist, instead of /shop/max_body: /out/x is left as it is",
  );
  await rig.put({ '/shop/maxbody': '5m' });
  expect(stateOf(rig)).toEqual(['up_to_date', 'n 5m']);
});

it.each([
  ['removes a setting, and adds an unrelated one', '$/shop/name ?/shop/gzip', 'n default', TEMPLATE],
  ['adds a setting with a similar name', '$/shop/name ?/shop/names', 'n default', TEMPLATE],
  ['reads a similar key that exists', '?/shop/max-body', '20m', TEMPLATE],
  ['renames a key that has no value', '$/shop/name ?/shop/un_set', 'n default', TEMPLATE],
  ['removes one of two similar settings', '?/shop/names', 'default', '$/shop/name ?/shop/names'],
])('an edit is applied if it %s', async (_what, template, content, before) => {
  expect(stateOf(await edited(template, before))).toEqual(['up_to_date', content]);
});

// That is what a render of `{{#if shpo}}{{#each shop}}…{{/each}}{{/if}}` reads.
it('an edit is blocked if a misspelled condition skips a loop', async () => {
  expect((await edited('?/shpo', '*/shop/*')).status('x').state).toBe('blocked');
  expect((await edited('?/maintenance', '*/shop/*')).status('x').state).toBe('up_to_date');
});
