import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { Handlebars } from '../../../../../src/templates/engines/handlebars/parse.ts';
import { functions } from '../../../../../src/templates/functions/registry.ts';
import { MissingLookups } from '../../../../../src/templates/lookups.ts';
import { compile, type RenderSetup, render, renderContext, renderError } from '../../support.ts';

describe('the deadline', () => {
  const expiredClock = { clock: [0, 0, 2000] };
  test('is enforced in loops', async () => {
    expect(
      await renderError('{{#each (seq 1 1000)}}{{#each (seq 1 1000)}}{{/each}}{{/each}}', {
        ...expiredClock,
        maxBytes: 5000,
      }),
    ).toContain('deadline');
  });
  test('is enforced in print', async () => {
    expect(await renderError('{{@revision}}'.repeat(300), expiredClock)).toContain('deadline');
  });
  test('is enforced in seq', async () => {
    expect(await renderError('{{len (seq 1 100000)}}', expiredClock)).toContain('deadline');
  });
  test('is enforced in partials', async () => {
    const files = { 'p.hbs': '{{> q}}{{> q}}', 'q.hbs': '{{> r}}{{> r}}', 'r.hbs': '{{> p}}{{> p}}' };
    expect(await renderError('{{> p}}', { files, clock: [0, 0, 0, 0, 2000] })).toContain('deadline');
  });
});

test('blocks are compiled without comparing each with all earlier ones', async () => {
  const equals = vi.spyOn(Reflect.get(Handlebars, 'Compiler').prototype, 'equals');
  onTestFinished(() => equals.mockRestore());
  const lines = Array.from({ length: 200 }, (_, index) => `${index % 100},`);
  expect(await render(lines.map((line) => `{{#if true}}${line}{{/if}}`).join(''))).toBe(lines.join(''));
  expect(equals.mock.calls.length).toBeLessThan(lines.length);
});

describe('the limit on output', () => {
  const small = { maxBytes: 100 };
  test.each([
    ['print', '{{@src}}'.repeat(40)],
    ['text in a loop', '{{#each (seq 1 50)}}abcdef{{/each}}'],
    ['seq', '{{#each (seq 1 1000000000)}}{{/each}}'],
    ['repeat', '{{repeat 1000000000 "x"}}'],
    ['indent', '{{indent 1000000000 "x"}}'],
    ['nindent', '{{{nindent 1000000000 "x"}}}'],
    ['printf', '{{printf "%0500d" 1}}'],
    ['replace', '{{replace "aaaaaaaaaaaaaaaaaaaa" "a" "bbbbbbbbbbbbbbbbbbbbbbbb" -1}}'],
    ['join', '{{join (seq 1 90) "bbbbbbbbbbbb"}}'],
    ['partials', '{{> p}}{{> p}}'],
    ['text', 'x'.repeat(101)],
    ['bytes, not characters', 'é'.repeat(60)],
  ])('is enforced in %s', async (_, source) => {
    expect(await renderError(source, { ...small, files: { 'p.hbs': 'x'.repeat(101) } })).toContain(
      'limit of 100 bytes',
    );
  });
  test('allows output of exactly that size', async () => {
    expect(await render('x'.repeat(100), small)).toHaveLength(100);
  });
});

/** Asserts that a template either renders or fails with a `template` error that has a position. */
async function expectTextOrTemplateError(source: string, setup: RenderSetup): Promise<void> {
  try {
    const text = (await compile(source, setup)).render(renderContext(setup)).text;
    expect(typeof text).toBe('string');
  } catch (error) {
    if (error instanceof MissingLookups) return;
    expect(error).toBeInstanceOf(ConfetdError);
    expect(error).toMatchObject({
      code: 'template',
      message: expect.stringMatching(/^(t\.hbs|templates\/p\.hbs):\d+:\d+: /),
    });
  }
}

describe('any template renders, or fails with a position', () => {
  const setup: RenderSetup = {
    keys: {
      '/a/b': 'false',
      '/a/c': '[1,{"x":null}]',
      '/d': '-1',
      '/e': '{"__proto__":1,"constructor":{"a":[]}}',
    },
    files: { 'p.hbs': '{{> p}}{{this}}' },
    maxBytes: 20_000,
  };
  const literal = fc.constantFrom(
    '"/a/*"',
    '"/a"',
    '"/d"',
    '"%d %s"',
    '""',
    '-1',
    '0',
    '3',
    'true',
    'null',
    '"["',
    '1.5',
  );
  const path = fc.constantFrom(
    'this',
    '.',
    '../x',
    'x',
    'x.key',
    'this.value',
    'x.constructor',
    '@index',
    '@key',
    '@src',
    'x.__proto__.y',
    'x.[0]',
    'toString',
  );
  const name = fc.constantFrom(...functions.keys(), 'nope', 'constructor', '__proto__', 'lookup');
  const { expression, statement } = fc.letrec<{ expression: string; statement: string }>((tie) => ({
    expression: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      literal,
      path,
      fc
        .tuple(name, fc.array(tie('expression'), { maxLength: 3 }))
        .map(([call, args]) => `(${[call, ...args].join(' ')})`),
    ),
    statement: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      fc.constantFrom(
        'text\n',
        '{{!-- c --}}',
        '{{> p}}',
        '{{> p x=1}}',
        '}}',
        '{{',
        '{{else}}',
        '{"a":{{x}}}',
        '\\{{x}}',
      ),
      tie('expression').map((inner) => `{{print ${inner}}}`),
      fc
        .tuple(name, fc.array(tie('expression'), { maxLength: 3 }))
        .map(([call, args]) => `{{{${[call, ...args].join(' ')}}}}`),
      fc
        .tuple(
          fc.constantFrom('each', 'if', 'with', 'unless'),
          tie('expression'),
          tie('statement'),
          tie('statement'),
        )
        .map(
          ([block, operand, body, other]) =>
            `{{#${block} ${operand}${block === 'each' || block === 'with' ? ' as |x|' : ''}}}${body}{{else}}${other}{{/${block}}}`,
        ),
      fc
        .tuple(name, tie('expression'), tie('statement'))
        .map(([block, operand, body]) => `{{#${block} ${operand}}}${body}{{/${block}}}`),
      fc.tuple(tie('statement'), tie('statement')).map(([a, b]) => a + b),
    ),
  }));

  test('generated from the grammar', async () => {
    await fc.assert(
      fc.property(statement, (source) => expectTextOrTemplateError(source, setup)),
      { numRuns: 1500 },
    );
  });
  test('consisting of nested calls', async () => {
    await fc.assert(
      fc.property(expression, (inner) => expectTextOrTemplateError(`{{{print ${inner}}}}`, setup)),
      { numRuns: 500 },
    );
  });
  test('consisting of arbitrary text', async () => {
    const piece = fc.oneof(
      fc.string({ maxLength: 8 }),
      fc.constantFrom(
        '{{',
        '}}',
        '{{{',
        '}}}',
        '#each',
        '/each',
        '|',
        'as',
        '"',
        '(',
        ')',
        '~',
        '!',
        '>',
        '@',
        '\\',
        '\n',
      ),
    );
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 20 }), (pieces) =>
        expectTextOrTemplateError(pieces.join(''), setup),
      ),
      { numRuns: 1500 },
    );
  });
  test('nested extremely deeply', async () => {
    for (const source of [
      '{{#if true}}'.repeat(5000) + '{{/if}}'.repeat(5000),
      `{{print ${'(print '.repeat(5000)}1${')'.repeat(5000)}}}`,
      '{{#if true}}'.repeat(150) + '{{/if}}'.repeat(150),
      '{{'.repeat(20_000),
      `{{fromJson (getv "/deep")}}`,
    ]) {
      await expectTextOrTemplateError(source, {
        ...setup,
        keys: { '/deep': '['.repeat(100_000) + ']'.repeat(100_000) },
      });
    }
  });
});
