import { describe, expect, test } from 'vitest';
import { formatKeysFile } from '../../../../src/backends/file/format.ts';
import { parseKeysFile } from '../../../../src/backends/file/keys-file.ts';
import { render } from '../../../../src/main/library/library.ts';

const rules = 'a b c d e f g h i j k l'.split(' ');

describe.each(['handlebars', 'go'] as const)('in %s', (language) => {
  const run = (call: string, keys = {}) => render({ text: `{{${call}}}`, language, keys });

  test('a stored list of twelve is a list again', async () => {
    expect(await run('join (explode (tree "/rules")) ""', { rules })).toBe(rules.join(''));
    const app = { gap: { 0: 'a', 2: 'c' }, rules };
    expect(await run('toJson (explode (tree "/app"))', { app })).toBe(JSON.stringify(app));
  });

  test.each([
    [[10, '9', -1.5], '-1.5 9 10'],
    [['web10', 'db', 'web02', 'web1'], 'db web1 web02 web10'],
  ])('sortBy orders %j', async (values, sorted) => {
    const list = JSON.stringify(values.map((n) => ({ meta: { n } })));
    const text = await run('toJson (sortBy "meta.n" (jsonArray (getv "/list")))', { list });
    expect((JSON.parse(text) as { meta: { n: unknown } }[]).map(({ meta }) => meta.n).join(' ')).toBe(sorted);
  });

  test('sortBy takes pairs, and rejects a missing field', async () => {
    expect(await run('toJson (last (sortBy "key" (gets "/rules/*")))', { rules })).toContain('/rules/11');
    await expect(run('sortBy "n" (list (dict))')).rejects.toThrow('in item 0 it is absent');
  });
});

test('apply keeps the text of values, and export prints lists', async () => {
  const text = `app:\n  rules: [${rules.join(', ')}]\n  tokens: off\n  version: 1.10\n  none:\n`;
  const { keys = new Map() } = await parseKeysFile(text, { name: 'keys.yaml', isJson: false, strict: true });
  expect(JSON.parse([...formatKeysFile(keys, 'json').chunks].join(''))).toEqual({
    app: { rules, tokens: 'off', version: '1.10' },
  });
});
