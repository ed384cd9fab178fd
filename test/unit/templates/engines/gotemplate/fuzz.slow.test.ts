import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import { goFunctions } from '../../../../../src/templates/engines/gotemplate/functions.ts';
import type { GoType } from '../../../../../src/templates/engines/gotemplate/signature.ts';
import { MissingLookups } from '../../../../../src/templates/lookups.ts';
import { anyText } from '../../../../support/any-text.ts';
import { readOnlyDisk, renderContext } from '../../support.ts';

const keys = { '/key': 'v', '/up/a': '1', '/up/b': '{"a":[1,null,{"b":"x"}]}' };

/**
 * Asserts that a template either renders within the limits or fails with a position. Returns which of the two happened.
 */
async function renderOrFail(template: string): Promise<'text' | 'error'> {
  const started = performance.now();
  const context = {
    ...renderContext({ keys, maxBytes: 100_000 }),
    deadlineMs: started + 500,
    monotonicMs: () => performance.now(),
  };
  try {
    const engine = new GoTemplateEngine(readOnlyDisk({ 't.tmpl': template }));
    const text = (await engine.compile('t.tmpl', '.')).render(context).text;
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(100_000);
    return 'text';
  } catch (error) {
    if (error instanceof MissingLookups) return 'text';
    if (!(error instanceof ConfetdError)) throw error;
    expect(error.code).toBe('template');
    expect(error.message).toMatch(/^(Unable to process template t\.tmpl, )?template: t\.tmpl:\d+:/);
    return 'error';
  }
}

const token = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom('{{', '}}', '{{- ', ' -}}', ' ', '(', ')', '|', '\n', '.', ',') },
  {
    weight: 3,
    arbitrary: fc.constantFrom(
      'if ',
      'else',
      'else if ',
      'else with ',
      'end',
      'range ',
      'with ',
      'define "t"',
      'template "t" .',
      'block "b" .',
      'break',
      'continue',
      'nil',
      'true',
      '$',
      '$x',
      '$x := ',
      '$x = ',
      '$i, $x := ',
      '.Key',
      '.a.b',
      '/* c */',
      ':=',
      '=',
      '"',
      '`',
      "'",
      '\\',
    ),
  },
  {
    weight: 2,
    arbitrary: fc.constantFrom(
      '1',
      '-3',
      '1.5',
      '0x1F',
      "'a'",
      '1i',
      '9223372036854775807',
      '"s"',
      '`r`',
      '"/up/*"',
      '""',
      '"%[2]*[1]d"',
      '"{\\"a\\":[1]}"',
    ),
  },
  { weight: 3, arbitrary: fc.constantFrom(...goFunctions.keys(), 'and', 'or').map((name) => `${name} `) },
  { weight: 1, arbitrary: anyText(4) },
);

test('any sequence of tokens renders, or fails with a position', async () => {
  await fc.assert(
    fc.property(fc.array(token, { maxLength: 25 }), async (tokens) => {
      await renderOrFail(tokens.join(''));
    }),
    { numRuns: 2000 },
  );
});

/** Literals and calls of each type. One in ten operands is of an arbitrary type instead. */
const OPERANDS_BY_TYPE: Readonly<Partial<Record<GoType, readonly string[]>>> = {
  string: [
    '"a"',
    '""',
    '"/key"',
    '"/up/*"',
    '"["',
    '"(a*)*"',
    '"%d %v %"',
    '"3"',
    '"{\\"a\\":[1,null]}"',
    '(getv "/key")',
  ],
  int: ['0', '1', '-3', "'a'", '1e3', '9223372036854775807', '(len "abc")', '(add 1 2)'],
  bool: ['true', 'false', '(not 1)'],
  '[]string': ['(split "a,b" ",")', '(getvs "/up/*")'],
  '[]memkv.KVPair': ['(gets "/up/*")', '(tree "/")'],
  '[]interface {}': ['(list 1 "a" nil)', '(jsonArray "[1,null]")'],
  'map[string]interface {}': ['(map "a" 1)', '(json "{}")'],
};
const ANY_OPERAND = [
  ...Object.values(OPERANDS_BY_TYPE).flat(),
  'nil',
  '.',
  '.a',
  '$',
  '2.5',
  '1i',
  '(get "/key")',
  'datetime',
];

const call = fc
  .constantFrom(...goFunctions.values())
  .chain((fn) =>
    fc.record({
      fn: fc.constant(fn),
      variadicCount: fc.nat({ max: fn.variadic === undefined ? 0 : 3 }),
      arityError: fc.constantFrom(-1, 0, 0, 0, 0, 0, 0, 1),
      typeRolls: fc.array(fc.nat({ max: 9 }), { minLength: 8, maxLength: 8 }),
      picks: fc.array(fc.nat(), { minLength: 8, maxLength: 8 }),
    }),
  )
  .map(({ fn, variadicCount, arityError, typeRolls, picks }) => {
    const count = Math.max(0, fn.fixed.length + variadicCount + arityError);
    const operands = Array.from({ length: count }, (_, index) => {
      const type = fn.fixed[index] ?? fn.variadic ?? 'value';
      const choices = (typeRolls[index] === 0 ? undefined : OPERANDS_BY_TYPE[type]) ?? ANY_OPERAND;
      return choices[(picks[index] ?? 0) % choices.length];
    });
    return [fn.name, ...operands].join(' ');
  });

test('any call of any function renders, or fails with a position', async () => {
  const counts = { text: 0, error: 0 };
  await fc.assert(
    fc.property(call, fc.option(call), async (first, second) => {
      counts[await renderOrFail(`{{${first}${second === null ? '' : ` | ${second}`}}}`)]++;
    }),
    { numRuns: 3000 },
  );
  expect(counts.text).toBeGreaterThan(100);
  expect(counts.error).toBeGreaterThan(100);
});

test('a mutation of a real template renders, or fails with a position', async () => {
  const templates = readFileSync('test/support/fixtures/gotemplate/generator/cases/users.txt', 'utf8').split(
    '\n----\n',
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...templates),
      fc.nat(),
      fc.nat({ max: 12 }),
      fc.option(token),
      async (template, position, size, insertion) => {
        const index = position % (template.length + 1);
        await renderOrFail(
          template.slice(0, index) +
            (insertion ?? template.slice(index, index + size)) +
            template.slice(index + size),
        );
      },
    ),
    { numRuns: 1500 },
  );
});
