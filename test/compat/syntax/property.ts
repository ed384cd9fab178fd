// Gives random values to a real reader through templates. Each value must arrive intact, or be refused.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { FileSyntax, Syntax } from '../../../src/lib/syntax/index.ts';
import { repeats, SEED } from '../../support/nightly.ts';
import { compile as compileGo } from '../../unit/templates/engines/gotemplate/support.ts';
import { compile as compileHandlebars, renderContext } from '../../unit/templates/support.ts';

/** Returns what a program reads in each of the files. */
export type Reader = (files: readonly string[]) => readonly unknown[] | Promise<readonly unknown[]>;

export interface Case {
  /** `@V` and `@W` stand for the tags of two values. */
  readonly template: string;
  readonly encoders?: readonly string[];
  /** Matches all values that `escape` may refuse. */
  readonly cannotHold?: RegExp;
  /** Matches the values of a documented limit, such as a space that adds an argument, if they have no encoder. */
  readonly limit?: RegExp;
  /** Matches the values that are never tried. */
  readonly never?: RegExp;
  /** Set where a value without an encoder is meant as a number, a list or other data. */
  readonly isData?: boolean;
}

const COUNT = Number(process.env.TEST_VALUES ?? repeats(200));
const PIECES = [
  ...Array.from('!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~  \t\nanx01é€😀'),
  ...[
    '\r',
    '\r\n',
    '\0',
    '\x01',
    '\f',
    '\x1b',
    '\x7f',
    '\x85',
    '\xa0',
    '\u2028',
    '\ufeff',
    '\uffff',
    '\u{e0001}',
  ],
  ...[
    ': ',
    ' #',
    '- ',
    '--',
    '---',
    ']]',
    ']]>',
    '"""',
    "'''",
    '$a',
    '$(',
    `\${a}`,
    '%[',
    '\\n',
    '&lt;',
    'END',
    'EN',
    'D',
  ],
];
const anyValue = fc.oneof(
  { weight: 8, arbitrary: fc.string({ unit: fc.constantFrom(...PIECES), minLength: 1, maxLength: 4 }) },
  { weight: 2, arbitrary: fc.constantFrom(...PIECES) },
  {
    weight: 2,
    arbitrary: fc.constantFrom('', 'a', '80', '-1.5', 'true', '"a"', "['a']", ' a', 'a ', 'a\nb'),
  },
);
type Pair = readonly [v: string, w: string];
/** Random pairs rarely have these. */
const KNOWN: readonly Pair[] = [
  ['', ' a'],
  [' a', ''],
  ['a ', '#'],
  ['EN', 'D'],
  [']', ']>'],
  ['$', 'a'],
  ['80', '80'],
  ['\n', 'a\r\n'],
];
/** `shquote` fails for a NUL, and `html` replaces it, as in Go. */
const UNENCODABLE: Readonly<Record<string, RegExp>> = { shquote: /\0/, html: /\0/ };
/** What a reader gets for other values follows from what it gets for these. */
const PROBES: Pair = ['1111', '2222'];

async function renderer(language: string, syntax: Syntax | FileSyntax, source: string, encoder: string) {
  const tags = source.replace(/@([VW])/g, (_, key) =>
    encoder === '' ? `{{getv "/${key}"}}` : `{{${encoder} (getv "/${key}")}}`,
  );
  const template = await (language === 'go' ? compileGo : compileHandlebars)(tags);
  return ([v, w]: Pair): string | undefined => {
    try {
      return template.render(renderContext({ syntax, keys: { '/V': v, '/W': w } })).text;
    } catch (error) {
      if (error instanceof Error && error.message.includes('the test says so')) return undefined;
      throw error;
    }
  };
}

/** What Handlebars takes a value for: no byte order mark, and no line break after a single line. */
function inHandlebars(pair: Pair): Pair {
  const [v = '', w = ''] = pair.map((value) =>
    value.replace(/^\ufeff+/, '').replace(/^([^\r\n]*)\r?\n?$/, '$1'),
  );
  return [v, w];
}

/** Compares JSON texts. A value's final line break may be dropped, or end the template's line. */
function isIntact(read: string, probed: string, pair: Pair): boolean {
  const [vs = [], ws = []] = pair.map((value) =>
    [value, value.replace(/\r?\n$/, ''), value.replace(/\r\n$/, '\n')].map((text) =>
      JSON.stringify(text).slice(1, -1),
    ),
  );
  return vs.some((v) =>
    ws.some((w) => read === probed.replace(/1111|2222/g, (probe) => (probe === PROBES[0] ? v : w))),
  );
}

/** Whether one value of any type has taken the place of the probe. */
function isOneValue(read: string, probed: string): boolean {
  const [before = '', after = ''] = probed.split(PROBES[0]);
  try {
    JSON.parse(read.slice(before.length, -after.length));
    return read.startsWith(before) && read.endsWith(after);
  } catch {
    return false;
  }
}

/** Renders a case without an encoder, with `escape` and with each of its encoders, in both languages. */
async function* rendered(
  syntax: Syntax | FileSyntax,
  { template, encoders = [], cannotHold, limit, never }: Case,
  seed: number,
) {
  const pairs = [...KNOWN, ...(await fc.sample(fc.tuple(anyValue, anyValue), { seed, numRuns: COUNT }))].map(
    ([v, w]): Pair => [v, template.includes('@W') ? w : v],
  );
  const has = (pair: Pair, pattern?: RegExp): boolean =>
    [...pair, ...inHandlebars(pair)].some((value) => pattern?.test(value));
  for (const encoder of ['', 'escape', ...encoders]) {
    const tried = pairs.filter(
      (pair) => !has(pair, never) && !has(pair, encoder === '' ? limit : UNENCODABLE[encoder]),
    );
    for (const language of ['go', 'handlebars']) {
      const render = await renderer(language, syntax, template, encoder);
      const results = tried.map((pair) => ({
        pair: language === 'go' ? pair : inHandlebars(pair),
        file: render(pair),
      }));
      yield {
        name: `${JSON.stringify(template)} in ${language} ${encoder}`,
        encoder,
        probe: render(PROBES) ?? '',
        written: results.flatMap(({ pair, file }) => (file === undefined ? [] : [{ pair, file }])),
        wronglyRefused: results.filter(
          ({ pair, file }) => file === undefined && encoder === 'escape' && !has(pair, cannotHold),
        ),
      };
    }
  }
}

export function testReader(syntax: Syntax | FileSyntax, reader: Reader, cases: readonly Case[]): void {
  test(`${typeof syntax === 'string' ? syntax : syntax.name}: each value arrives intact or is refused (seed ${SEED})`, async () => {
    const runs = [];
    for (const [at, one] of cases.entries())
      for await (const run of rendered(syntax, one, SEED * 100 + at))
        runs.push({ ...run, isData: one.isData });
    const files = [
      ...new Set(runs.flatMap(({ probe, written }) => [probe, ...written.map(({ file }) => file)])),
    ];
    const results = await reader(files);
    const read = new Map(files.map((file, at) => [file, JSON.stringify(results[at])]));

    const faults = runs.flatMap(({ name, encoder, isData, probe, written, wronglyRefused }) => {
      const probed = read.get(probe) ?? '';
      const misread = written.filter(({ pair, file }) =>
        isData && encoder === ''
          ? !isOneValue(read.get(file) ?? '', probed)
          : !isIntact(read.get(file) ?? '', probed, pair),
      );
      return [
        ...misread
          .slice(0, 3)
          .map(({ pair, file }) => `${JSON.stringify(pair)} is read as ${read.get(file)}`),
        ...wronglyRefused.slice(0, 3).map(({ pair }) => `${JSON.stringify(pair)} is refused`),
        ...(probe.includes(PROBES[0]) && !probed.includes('rejected')
          ? []
          : [`the probe is read as ${probed}`]),
        ...(written.length > 0 ? [] : ['no value passes']),
      ].map((fault) => `${name}: ${fault}`);
    });
    expect(faults).toEqual([]);
    const plain = runs.filter(({ encoder }) => encoder === '');
    expect(plain.flatMap(({ written }) => written).length / plain.length).toBeGreaterThan(COUNT / 5);
  });
}
