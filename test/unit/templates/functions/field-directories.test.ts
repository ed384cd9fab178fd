import { expect, test } from 'vitest';
import { compile, render, renderContext, renderError } from '../support.ts';

const TYPE = '"address=ip:port weight?=1..100 aliases?=[host]"';
const LOOP = `{{#each (validGets "/shop/*" ${TYPE})}}{{key}} {{{value}}};{{/each}}`;
const A = { '/shop/a/address': '10.0.0.1:80' };

async function run(keys: Record<string, string>) {
  const context = renderContext({ keys });
  return { ...(await compile(LOOP)).render(context), lookups: context.keys.dependencies };
}

test('directories and JSON values make one list', async () => {
  const { text, warnings, lookups } = await run({
    ...A,
    '/shop/a/aliases/1': 'x',
    '/shop/a/meta/zone': 'eu\n',
    '/shop/b': '{"address":"10.0.0.2:80"}',
    '/shop/other/note': 'has none of the fields',
  });
  expect([text, warnings]).toEqual([
    '/shop/a {"address":"10.0.0.1:80","aliases":["x"],"meta":{"zone":"eu"}};/shop/b {"address":"10.0.0.2:80"};',
    [],
  ]);
  expect([...lookups.lists].map(({ size }) => size)).toEqual([2]);
  expect(lookups.isAffectedBy('/shop/a/meta/rack')).toBe(true);
});

test('an empty list waits for the first field, and knows its type', async () => {
  const { lookups } = await run({});
  expect(lookups.isAffectedBy('/shop/a/address')).toBe(true);
  expect(lookups.validate('/shop/a/weight', '3')).toEqual([undefined]);
  expect(lookups.validate('/shop/a/address', '10.0.0.1')).toEqual([expect.stringContaining('IP:PORT')]);
  expect(lookups.validate('/shop/a/aliases/0', 'a b')).toEqual([expect.stringContaining('a host name')]);
});

test.each([
  [{ ...A, '/shop/a/weight': '0' }, '/shop/a/weight', ['/shop/*']],
  [{ '/shop/a/weight': '3' }, '/shop/a/address', []],
  [{ '/shop/a/adress': '10.0.0.1:80' }, '/shop/a/address', []],
  [{ '/shop/a;/address': '10.0.0.1:80' }, '/shop/a;/', ['/shop/*']],
])('%j is skipped because of %s', async (keys, cause, invalidLists) => {
  const result = await run(keys);
  expect([result.text, [...(result.skipped?.keys() ?? [])], result.invalidLists]).toEqual([
    '',
    [cause],
    invalidLists,
  ]);
});

test('validGetv takes a directory too', async () => {
  const source = `{{{validGetv "/shop/a" ${TYPE}}}}`;
  expect(await render(source, { keys: A })).toBe('{"address":"10.0.0.1:80"}');
  expect(await renderError(source, { keys: { ...A, '/shop/a/weight': '0' } })).toContain(
    'invalid key "/shop/a/weight"',
  );
  expect(await renderError(source, { keys: { '/shop/a/weight': '3' } })).toContain('/shop/a/address');
});
