import { describe, expect, test } from 'vitest';
import { mergeLayers } from '../../../../src/backends/layered/merge.ts';
import { Mirror } from '../../../../src/backends/mirror.ts';
import { MirrorView } from '../../../../src/render/desired/keys/view.ts';
import type { RenderResult } from '../../../../src/templates/types.ts';
import { BAD_VALUE } from '../../../support/messages.ts';
import { compile as compileGo } from '../engines/gotemplate/support.ts';
import { compile as compileHandlebars, renderContext } from '../support.ts';

describe.each([
  ['Go', compileGo],
  ['Handlebars', compileHandlebars],
])('in %s', (_, compile) => {
  /** The keys are written in the order given, below a prefix. */
  async function render(source: string, keys: Readonly<Record<string, string>>): Promise<RenderResult> {
    const pairs = Object.entries(keys)
      .map(([key, value], index) => ({ key: `/prod${key}`, value, modRevision: index + 1 }))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
    const mirror = new Mirror({ origin: 'test', revision: pairs.length, pairs });
    const view = new MirrorView(mirror, { prefix: '/prod', subtrees: ['/prod'] });
    const { text, warnings } = (await compile(source)).render({ ...renderContext({}), keys: view });
    return { text, warnings };
  }

  test('a skipped key is reported once, with its prefix and without its value', async () => {
    const call = '{{len (validGets "/s/*" "port")}}';
    expect(await render(call + call, { '/s/a': '80', '/s/b': 'SECRET' })).toEqual({
      text: '11',
      warnings: [`skipped "/prod/s/b": ${BAD_VALUE} a whole number from 1 to 65535; the entry is left out`],
    });
  });

  test('a list is skipped unless all of its items are valid', async () => {
    const keys = { '/s/a': '[80,"81"]', '/s/b': '[]', '/s/c': '[80,"SECRET"]', '/s/d': '80' };
    expect(await render('{{len (validGets "/s/*" "[port]")}}', keys)).toEqual({
      text: '2',
      warnings: [
        `skipped "/prod/s/c": item 2 of ${BAD_VALUE} a whole number from 1 to 65535; the entry is left out`,
        `skipped "/prod/s/d": ${BAD_VALUE} a JSON array; the entry is left out`,
      ],
    });
  });

  test.each([
    ['port', '80', '80.5', 'the argument must be a whole number'],
    ['[ip]', '[10.0.0.1]', '[10.0.0.1, null]', 'item 2 of the argument must be an IP'],
    ['[name]', '[a]', '[[a]]', 'item 1 of the argument must be a name'],
    ['a=[host] b?=[port]', 'a: [x]', 'a: x', 'its field a must be a list'],
    ['a?=port', 'b: 1', 'text', 'the argument must be a map'],
    ['[a=port b=name]', '[{a: 1, b: x}]', '[{a: 1}]', 'its field b must be a name'],
  ])('valid with %s accepts the YAML %s, but not %s', async (type, good, bad, message) => {
    const source = `{{toJson (valid (parseYAML (getv "/v")) "${type}")}}`;
    expect(await render(source, { '/v': good })).toEqual(
      await render('{{toJson (parseYAML (getv "/v"))}}', { '/v': good }),
    );
    await expect(render(source, { '/v': bad })).rejects.toThrow(message);
  });

  test('every part of a key that a wildcard matched must be a name', async () => {
    const keys = ['/a b/web/10.0.0.1:80', '/a b/a b/x', '/a b/a:b/x', '/a b/*/x', '/a b/web/x\n'];
    const { text, warnings } = await render(
      '{{toJson (validGets "/a b/*/*" "port")}}',
      Object.fromEntries(keys.map((key) => [key, '80'])),
    );
    expect(JSON.parse(text)).toEqual([{ Key: keys[0], Value: '80' }]);
    expect(warnings).toHaveLength(4);
    expect(warnings[3]).toMatch(/^skipped "\/prod\/a b\/web\/x\\n": the last part of the key must/);
  });

  test('names of keys and directories are checked, and those that differ only in case count as one', async () => {
    const keys = {
      '/s/API/a': '',
      '/s/Api/a': '',
      '/s/WEB/a': '',
      '/s/web/a': '',
      '/s/a;b/a': '',
      '/s/-x': '',
    };
    expect(await render('{{join (validLsdir "/s") ","}} {{join (validLs "/s/") ","}}', keys)).toEqual({
      text: 'API,web API,web',
      warnings: [
        expect.stringMatching(/^skipped "\/prod\/s\/-x": each part/),
        'skipped "/prod/s/Api/": its name differs from API only in case; the entry is left out',
        'skipped "/prod/s/WEB/": its name differs from web only in case; the entry is left out',
        expect.stringMatching(/^skipped "\/prod\/s\/a;b\/": each part/),
      ],
    });
  });

  test('the default of validGetv replaces a missing value, but no invalid one', async () => {
    const withDefault = '{{validGetv "/port" "port" "80"}}';
    const withoutDefault = '{{validGetv "/port" "port"}}';
    expect(await render(withDefault, {})).toEqual({ text: '80', warnings: [] });
    await expect(render(withoutDefault, {})).rejects.toThrow('key does not exist');
    for (const source of [withDefault, withoutDefault])
      for (const value of ['SECRET', ''])
        await expect(render(source, { '/port': value })).rejects.toThrow(
          new RegExp(`invalid key "/prod/port": ${BAD_VALUE} a whole number from 1 to 65535$`),
        );
  });

  test('for validGetv, an empty variable is not set', async () => {
    const snapshot = (origin: string, value: string) => ({
      origin,
      revision: 1,
      pairs: [{ key: '/port', value, modRevision: 0 }],
    });
    const template = await compile('{{validGetv "/port" "port" "80"}}');
    const textWith = (mirror: Mirror) =>
      template.render({ ...renderContext({}), keys: new MirrorView(mirror, { prefix: '', subtrees: [''] }) })
        .text;
    const environment = new Mirror(snapshot('env', ''));
    expect(textWith(environment)).toBe('80');
    const layers = [new Mirror(snapshot('file:a', '81')), environment];
    expect(
      textWith(new Mirror({ ...snapshot('file:a', ''), pairs: mergeLayers(layers, ['']), layers })),
    ).toBe('81');
  });

  test.each(['80\n', '80\r\n', '\t80 \n\n', '\ufeff80'])(
    '%j is accepted without its white space',
    async (value) => {
      const source =
        '{{toJson (validGets "/*" "port")}} {{validGetv "/a" "port"}} {{len (valid (getv "/a") "port")}}';
      expect(await render(source, { '/a': value })).toEqual({
        text: '[{"Key":"/a","Value":"80"}] 80 2',
        warnings: [],
      });
    },
  );

  test('valid returns the items of a list without white space', async () => {
    const source = '{{toJson (valid (split (getv "/a") ",") "[host]")}}';
    expect((await render(source, { '/a': 'db1, db2\n' })).text).toBe('["db1","db2"]');
  });

  test('white space that would remain in the result is invalid', async () => {
    for (const [type, value] of [
      ['port', '80\n81'],
      ['[port]', '["80\\n"]'],
      ['a=port', '{"a":"80\\n"}'],
    ] as const)
      await expect(render(`{{validGetv "/a" "${type}"}}`, { '/a': value })).rejects.toThrow('must be');
    const field = '{{toJson (valid (json (getv "/a")) "a=port")}}';
    await expect(render(field, { '/a': '{"a":"80\\n"}' })).rejects.toThrow('must be');
  });

  test('only the last part of a key may be longer than a name', async () => {
    const long = `host:${'x'.repeat(200)}:80`;
    const keys = [`/web/${long}`, `/web/${long};`, `/web/-${long}`, `/${'x'.repeat(64)}/a`];
    const { text, warnings } = await render(
      '{{toJson (validGets "/*/*" "port")}}',
      Object.fromEntries(keys.map((key) => [key, '80'])),
    );
    expect(JSON.parse(text)).toEqual([{ Key: keys[0], Value: '80' }]);
    expect(warnings.map((warning) => warning.includes('at most 63'))).toEqual([false, false, true]);
  });

  test.each([
    ['{{len (validGets "/s/*" "ip")}}', ['/s/*']],
    ['{{len (validLsdir "/t")}}', ['/t/']],
    ['{{len (validGets "/s/*" "port")}}{{len (validGets "/empty/*" "port")}}', []],
    ['{{len (validGets "/s/*" "port")}}{{len (validGets "/s/*" "ip")}}', []],
    ['{{len (validGets "/s/*" "ip")}}{{len (validGets "/s/*" "port")}}', []],
  ])('%s has the lists %j with keys, but no valid one', async (source, lists) => {
    const context = renderContext({ keys: { '/s/a': '80', '/s/b': 'x', '/t/a b/c': '' } });
    expect((await compile(source)).render(context).invalidLists).toEqual(lists);
  });

  test('of 100,000 bad keys, the warnings name the five that were written last', async () => {
    const keys = Object.fromEntries(Array.from({ length: 99_999 }, (_, index) => [`/s/${index}`, 'x']));
    const source = '{{len (validGets "/s/*" "port")}}{{len (validLsdir "/t")}}';
    const { warnings } = await render(source, { ...keys, [`/t/${'x'.repeat(1900)}/a`]: '' });
    expect(warnings.map((warning) => warning.split(':')[0])).toEqual([
      ...[99_995, 99_996, 99_997, 99_998].map((index) => `skipped "/prod/s/${index}"`),
      `skipped "/prod/t/${'x'.repeat(192)}…"`,
      'skipped 99995 more',
    ]);
  });
});
