import { describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../src/lib/index.ts';
import * as go from './engines/gotemplate/support.ts';
import * as handlebars from './support.ts';

const keys = { '/p/s/a': '{"w":1}', '/p/s/b': 'TOPSECRET', '/p/t/a': '{"w":1}', '/p/t/b': '{}' };

async function failure(rendering: Promise<string>): Promise<ConfetdError> {
  const error = await rendering.catch((thrown: unknown) => thrown);
  if (error instanceof ConfetdError) return error;
  throw new Error(`expected an error, got ${String(error)}`);
}

describe.each([
  ['Handlebars', handlebars.render, 0],
  ['Go', go.render, 1],
] as const)('in %s', (_, render, language) => {
  const fail = (sources: readonly [string, string], setup: handlebars.RenderSetup = {}) =>
    failure(render(sources[language], { keys, prefix: '/p', ...setup }));
  const jsonOfValues = [
    '{{#getvs "/s/*"}}{{len (json this)}}{{/getvs}}',
    '{{range getvs "/s/*"}}{{len (json .)}}{{end}}',
  ] as const;
  const jsonOfPairs = [
    '{{#gets "/s/*"}}{{len (json value)}}{{/gets}}',
    '{{range gets "/s/*"}}{{len (json .Value)}}{{end}}',
  ] as const;

  test.each<[string, readonly [string, string], string]>([
    ['a loop over pairs', jsonOfPairs, '/p/s/b'],
    ['a loop over values', jsonOfValues, '/p/s/b'],
    ['one key', ['{{atoi (getv "/s/b")}}', '{{getv "/s/b" | atoi}}'], '/p/s/b'],
    [
      'another key than that of the loop',
      ['{{#gets "/t/*"}}{{int (getv "/s/b")}}{{/gets}}', '{{range gets "/t/*"}}{{int (getv "/s/b")}}{{end}}'],
      '/p/s/b',
    ],
    [
      'a missing field, after an inner loop',
      [
        '{{#gets "/t/*"}}{{#gets "/s/*"}}{{/gets}}{{#with (list (json value))}}{{[0].w}}{{/with}}{{/gets}}',
        '{{range gets "/t/*"}}{{range gets "/s/*"}}{{end}}{{required "w" (json .Value).w}}{{end}}',
      ],
      '/p/t/b',
    ],
  ])('an error names the key, and its summary no value: %s', async (_, sources, key) => {
    const { message, summary, position } = await fail(sources);
    expect(message).toMatch(new RegExp(`\\(while processing "${key}"\\)$`));
    expect(summary).not.toContain('TOPSECRET');
    expect(position?.line).toBe(1);
  });

  test('the summary does not reveal that keys have the same value', async () => {
    const equal = { keys: Object.fromEntries(Array.from('abcde', (name) => [`/p/s/${name}`, 'x'])) };
    const { message, summary } = await fail(jsonOfValues, equal);
    expect(message).toContain('(while processing "/p/s/a", "/p/s/b", "/p/s/c" and 2 more)');
    expect(summary).not.toContain('/p/s/');
    expect((await fail(jsonOfPairs, equal)).summary).toContain('(while processing "/p/s/a")');
  });

  test('the summary is the same whether or not another key has guessed the value', async () => {
    const source = '{{getv "/guess"}}{{atoi (getv "/s/b")}}';
    const withGuess = async (guess: string) =>
      (await fail([source, source], { keys: { ...keys, '/p/guess': guess } })).summary;
    expect(await withGuess('TOPSECRET')).toBe(await withGuess('wrong'));
  });

  test('the name of a key cannot add a line', async () => {
    const { message } = await fail(jsonOfPairs, { keys: { '/p/s/a\nb': 'x' } });
    expect(message).toContain(String.raw`"/p/s/a\nb"`);
  });

  test('no key is blamed after its loop, or for the deadline', async () => {
    const after = await fail([
      '{{#gets "/s/*"}}{{len value}}{{/gets}}{{div 1 0}}',
      '{{range gets "/s/*"}}{{len .Value}}{{end}}{{div 1 0}}',
    ]);
    expect(after.message).toMatch(/divide by zero$/);
    const late = await fail(
      ['{{#gets "/s/*"}}{{len (seq 1 999)}}{{/gets}}', '{{range gets "/s/*"}}{{seq 1 999}}{{end}}'],
      { clock: [0, 0, 2000] },
    );
    expect(late.message).toMatch(/loops over too much data$/);
  });

  test('the messages of fail and required are not in the summary', async () => {
    for (const source of ['{{fail (getv "/s/b")}}', '{{required (getv "/s/b") ""}}']) {
      const { message, summary } = await fail([source, source]);
      expect([message.includes('TOPSECRET'), summary?.includes('TOPSECRET')]).toEqual([true, false]);
    }
  });
});
