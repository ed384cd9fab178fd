import { describe, expect, test } from 'vitest';
import { parseKeysFile } from '../../../../src/backends/file/keys-file.ts';
import { bytesOf } from '../../../../src/lib/text/byte-text.ts';
import { Page } from '../../../e2e/operations/lan.ts';
import { BAD_LIST_ITEM, DUPLICATE_IN_LINE, VALUE_AND_CHILDREN } from '../../../support/messages.ts';

async function read(text: string, strict: boolean, name = 'k.yaml') {
  const { keys, error } = await parseKeysFile(text, { name, isJson: name.endsWith('.json'), strict });
  return error ?? Object.fromEntries(keys);
}

test('the examples of docs/reference/key-files.md', async () => {
  const page = new Page('reference/key-files.md');
  expect(await read(page.block('nested'), true)).toEqual({
    '/app/port': '8080',
    '/app/hosts/0': 'a.example.com',
  });
  expect(await read(page.block('flat'), true)).toEqual({ '/app': 'shop', '/app/salt': '\udcff\0' });
});

describe('what confd accepts, but is probably a mistake', () => {
  const besideChildren = `k.yaml: the key "/a" ${VALUE_AND_CHILDREN}, such as "/a/b": remove one, or write the file as a list of {key, value}`;
  const twice = 'k.yaml: the key "/a/b" occurs twice: remove one';
  test.each([
    ['a:\n  b: 1\n  b: 2\n', { '/a/b': '2' }, `k.yaml:3:3: "b" ${DUPLICATE_IN_LINE} 2: remove or merge one`],
    [
      'a: {b: 1}\na: {c: 2}\n',
      { '/a/c': '2' },
      `k.yaml:2:1: "a" ${DUPLICATE_IN_LINE} 1: remove or merge one`,
    ],
    ['a: {b: 1}\n/a/b: 2\n', { '/a/b': '2' }, twice],
    ['- {key: /a/b, value: 1}\n- {key_base64: L2EvYg==, value: 2}\n', { '/a/b': '2' }, twice],
    ['a/b: 1\na: 2\n', { '/a': '2', '/a/b': '1' }, besideChildren],
    ['a: {"": 2, b: 1}\n', { '/a': '2', '/a/b': '1' }, besideChildren],
    ['a: 1\n---\nb: 2\n', { '/a': '1' }, 'k.yaml:2:1: a second document begins here: merge the two'],
  ])('%j is an error only if the file is read strictly', async (text, keys, error) => {
    expect(await read(text, false)).toEqual(keys);
    expect(await read(text, true)).toBe(error);
  });

  test.each([
    ['r: {/old: /new}', '/old', '/r', '/r/old'],
    ['r: {old/: /new}', 'old/', '/r', '/r/old'],
    ['r: {/: /new}', '/', '/r', '/r'],
    ['r: {"http://old": /new}', 'http://old', '/r', '/r/http:/old'],
    ['r: {./old: /new}', './old', '/r', '/r/old'],
    ['r: {old/: {to: /new}}', 'old/', '/r', '/r/old/to'],
    ['/r/: [{/old: /new}]', '/old', '/r/0', '/r/0/old'],
  ])('%j loses a slash, which only a backend accepts', async (text, name, parent, key) => {
    expect(await read(text, false)).toEqual({ [key]: '/new' });
    expect(await read(text, true)).toContain(`k.yaml: the name "${name}" in "${parent}" would lose a slash`);
  });

  test.each([
    ['/r/old: /new', { '/r/old': '/new' }],
    ['/r/: {old: /new}', { '/r/old': '/new' }],
    ['r: {old/page: /new, 10.0.0.0/8: x}', { '/r/old/page': '/new', '/r/10.0.0.0/8': 'x' }],
    ['r: [{name: /old/, value: /new}]', { '/r/0/name': '/old/', '/r/0/value': '/new' }],
  ])('%j loses no slash', async (text, keys) => {
    expect(await read(text, true)).toEqual(keys);
  });

  test('a duplicate is also found in JSON', async () => {
    expect(await read('{\n\t"a": 1,\n\t"\\u0061": 2\n}', true, 'k.json')).toBe(
      `k.json:3:2: "a" ${DUPLICATE_IN_LINE} 2: remove or merge one`,
    );
  });

  test('a name that overrides a merged one is no duplicate', async () => {
    expect(await read('a: &a {x: 1}\nb: {<<: *a, x: 2}\n', true)).toEqual({ '/a/x': '1', '/b/x': '2' });
  });
});

describe('the flat form', () => {
  test('holds keys as they are written, values beside children, and any bytes', async () => {
    const text = '- {key: a//b/, value: 80}\n- {key: /a, value: ""}\n- {key: /a/b, value_base64: "/wA="}\n';
    const { keys } = await parseKeysFile(text, { name: 'k.yaml', isJson: false, strict: true });
    expect([...(keys ?? [])].map(([key, value]) => [key, bytesOf(value).toString('hex')])).toEqual([
      ['a//b/', '3830'],
      ['/a', ''],
      ['/a/b', 'ff00'],
    ]);
  });

  test.each([
    ['- {key: a, valeu: secret}', `item 1 of the list: ${BAD_LIST_ITEM}`],
    ['- {key: a, value: b}\n- {value: secret}', 'item 2 of the list: expected either key or key_base64'],
    ['- {key: "", value: secret}', 'item 1 of the list: the key is empty'],
    ['- {key: a, value: secret, value_base64: YQ==}', 'the key "a": expected either value or value_base64'],
    ['- {key: a, value: {b: secret}}', 'the key "a": the value must be text: put it in quotes'],
    ['- {key: a, value: }', 'the key "a": the value must be text: put it in quotes'],
    ['- {key: a, value_base64: secret!}', 'the key "a": value_base64 is not base64 with padding'],
  ])('%j is an error that quotes no value', async (text, error) => {
    expect(await read(text, false)).toBe(`k.yaml: ${error}`);
  });
});
