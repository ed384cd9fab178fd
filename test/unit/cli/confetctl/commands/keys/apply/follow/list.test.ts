import { expect, test } from 'vitest';
import {
  ListBuffer,
  parseList,
} from '../../../../../../../../src/cli/confetctl/commands/keys/apply/follow/list.ts';
import { DUPLICATE_IN_LINE } from '../../../../../../../support/messages.ts';

const parse = async (text: string, name: 'line' | 'output' = 'output') =>
  Object.fromEntries(await parseList(Buffer.from(text), '/w/', name, () => {}));

test.each([
  ['{}\n', {}],
  ['{"/w/a.b/..c":"1"}', { '/w/a.b/..c': '1' }],
  ['{"/w/":{"a":1.10}}', { '/w/a': '1.10' }],
  ['{"/w/a":1e-7}', { '/w/a': '1e-7' }],
  ['{"/w/a":12345678901234567890}', { '/w/a': '12345678901234567890' }],
  ['{"/w/a":80,"/w/b":true}', { '/w/a': '80', '/w/b': 'true' }],
  ['{"/w/a":"1","/w/a/b":"2"}', { '/w/a': '1', '/w/a/b': '2' }],
  ['w:\n  a: off\n', { '/w/a': 'off' }],
])('%j is a list', async (text, keys) => {
  expect(await parse(text)).toEqual(keys);
});

test.each([
  ['', 'has no values'],
  ['null', 'has no values'],
  ['error:', 'has no values'],
  ['{"items":[]}', 'has no values'],
  ['{"/w/a":"1"', 'not valid JSON'],
  ['{"/w/a":"1","/w/a":"2"}', `${DUPLICATE_IN_LINE} 1`],
  ['{"/w/..":"1"}', 'no entry with a valid name'],
  ['{"/x":"1"}', 'not under --prefix'],
])('%j is no list', async (text, reason) => {
  await expect(parse(text)).rejects.toThrow(reason);
});

test.each(['a/../b', '..', '.', '', 'a//b', 'a\nb', '\u001b', '\ud800'])(
  'the name %j is skipped in each form',
  async (name) => {
    const keys = { '/w/b': '2', [`/w/${name}`]: '1' };
    const flat = Object.entries(keys).map(([key, value]) => ({ key, value }));
    for (const list of [keys, { w: { b: '2', [name]: '1' } }, flat])
      expect(await parse(JSON.stringify(list))).toEqual({ '/w/b': '2' });
  },
);

test('a line of an indented document is no list', async () => {
  await expect(parse('  {}', 'line')).rejects.toThrow('on one line');
});

test('only complete lines leave the buffer', () => {
  const buffer = new ListBuffer();
  const lines = (text: string) => [...buffer.lines(Buffer.from(text))].map(String);
  expect([lines('a\n\nb'), lines('c'), lines('\nd\ne')]).toEqual([['a'], [], ['bc', 'd']]);
});

test('of a flood, only the last lines leave the buffer', () => {
  const buffer = new ListBuffer();
  buffer.push(Buffer.from('begun'));
  const numbers = Array.from({ length: 5_000 }, (_, at) => String(at));
  expect([...buffer.lines(Buffer.from(`${numbers.join('\n')}\n`))].map(String)).toEqual(numbers.slice(-100));
});
