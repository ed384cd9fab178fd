import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { renderDeps } from '../../../src/main/adapters/render-deps.ts';
import { GoTemplateEngine } from '../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../src/templates/engines/handlebars/engine.ts';
import type { RenderSetup } from '../../unit/templates/support.ts';
import { type RenderResult, recordedLookups, renderTemplate } from './render-template.ts';

const fixture = (name: string): string => readFileSync(`test/support/fixtures/gotemplate/${name}`, 'utf8');
const parseJsonLines = <T>(text: string): T[] =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);

/** Flattens nested maps into keys, as confd's file backend does. */
function flatten(value: unknown, prefix = ''): Record<string, string> {
  if (typeof value !== 'object' || value === null) return { [prefix]: String(value) };
  return Object.assign({}, ...Object.entries(value).map(([key, item]) => flatten(item, `${prefix}/${key}`)));
}

interface Golden extends RenderResult {
  readonly tmpl: string;
}

/** The templates whose result changes with `lines`, the default syntax. They print a NUL, or two lines after other text. */
async function refusedByDefault(cases: readonly Golden[], setup: RenderSetup): Promise<string[]> {
  const refused: string[] = [];
  for (const { tmpl } of cases) {
    const unchecked = await renderTemplate(tmpl, setup, 'x.tmpl');
    const checked = await renderTemplate(tmpl, { ...setup, syntax: 'lines' }, 'x.tmpl');
    if (checked.err?.includes('would be read as syntax')) refused.push(tmpl);
    else expect(checked, tmpl).toEqual(unchecked);
  }
  return refused;
}

describe('output recorded from confd', () => {
  const keys = flatten(parse(fixture('confd-data.yaml')));
  const setup: RenderSetup = { keys, env: { GOLD_X: 'gx', GOLD_EMPTY: '' }, lookupCache: recordedLookups() };

  test.each(parseJsonLines<Golden>(fixture('confd.jsonl')).map((golden) => [golden.tmpl, golden] as const))(
    '%s',
    async (tmpl, { out, err }) => {
      const file = '/confdir/templates/g.tmpl';
      expect(await renderTemplate(tmpl, setup, file)).toEqual({
        out,
        err: err?.replace('{confdir}', '/confdir') ?? null,
      });
    },
  );

  test('none is refused by default', async () => {
    expect(await refusedByDefault(parseJsonLines(fixture('confd.jsonl')), setup)).toEqual([]);
  });

  test("the tutorial's nginx example", async () => {
    const docker = {
      '/docker/node/n01': '192.168.100.111',
      '/docker/node/n02': '192.168.100.112',
      '/docker/node/n03': '192.168.100.113',
      '/docker/service/s01': '1005',
      '/docker/service/s02': '1007',
    };
    const { out } = await renderTemplate(
      fixture('tutorial-nginx.tmpl'),
      { keys: docker, prefix: '/docker', subtrees: ['/docker/node', '/docker/service'], syntax: 'nginx' },
      '/confdir/templates/nginx.tmpl',
    );
    expect(out).toBe(fixture('tutorial-nginx.conf'));
    expect(Buffer.byteLength(out ?? '')).toBe(881);
  });
});

describe('output recorded from the fork of confd and from consul-template', () => {
  const setup: RenderSetup = {
    keys: flatten(parse(fixture('confd-data.yaml'))),
    lookupCache: recordedLookups(),
  };
  /** confetd's result where it differs on purpose. docs/reference/compatibility/confd.md lists them. */
  const differences = new Map<string, RenderResult>([
    [
      '{{toJson (ls "/nope")}} {{toJson (lsdir "/nope")}} {{toJson (getvs "/nope/*")}} {{toJson (gets "/nope/*")}}',
      { out: '[] [] [] []', err: null },
    ],
    [
      '{{(datetime.Add 3600000000000).Sub datetime | printf "%T"}}',
      { out: null, err: expect.stringContaining("can't evaluate field Sub in type time.Time") },
    ],
  ]);

  test.each(parseJsonLines<Golden>(fixture('peers.jsonl')).map((golden) => [golden.tmpl, golden] as const))(
    '%s',
    async (tmpl, { out, err }) => {
      expect(await renderTemplate(tmpl, setup, '/confdir/templates/g.tmpl')).toEqual(
        differences.get(tmpl) ?? { out, err },
      );
    },
  );

  test('only a value with two lines is refused by default', async () => {
    expect(await refusedByDefault(parseJsonLines(fixture('peers.jsonl')), setup)).toEqual([
      `{{squote "it's"}} {{squote (getv "/multi")}}`,
    ]);
  });
});

test("files with .tmpl and the other extensions of confd's users are Go templates", async () => {
  const ports = renderDeps(new NodeClock(), silentLog);
  for (const extension of ['.tmpl', '.cfg', '.conf', ''])
    expect(await ports.engine(extension)).toBeInstanceOf(GoTemplateEngine);
  expect(await ports.engine('.hbs')).toBeInstanceOf(HandlebarsEngine);
  expect(await ports.engine('.handlebars')).toBeUndefined();
});

/** The errors in the corpus that confetd doesn't have. */
const ACCEPTED_HERE = [
  // The corpus was recorded with Go 1.19. Newer versions can range over an integer.
  /range can't iterate over -?\d+$/,
  /expected \[\]string; got \[\]interface \{\}$/,
  /function "int" not defined$/,
];

/** A conversion of a literal number, which confetd accepts. Go's error doesn't name the function. */
function convertsNumber({ tmpl, err }: Golden): boolean {
  const number = /expected string; found (\d+)$/.exec(err ?? '')?.[1];
  return number === undefined
    ? /at <atoi>: .* got int$/.test(err ?? '')
    : new RegExp(`\\((atoi|fromJson) ${number}\\)`).test(tmpl);
}

describe("output recorded from Go's text/template", () => {
  const { keys, env } = JSON.parse(fixture('generator/data.json')) as Required<
    Pick<RenderSetup, 'keys' | 'env'>
  >;
  const setup: RenderSetup = { keys, env, lookupCache: recordedLookups() };
  /** Removes the prefix that confd adds to a parse error, since the corpus comes from plain Go. */
  const normalize = ({ out, err }: RenderResult): RenderResult => ({
    // Invalid UTF-8 becomes U+FFFD, as it does in the corpus.
    out: out === null ? null : Buffer.from(out).toString(),
    err: err?.replace('Unable to process template x.tmpl, ', '') ?? null,
  });
  const customCorpus = process.env.GOTEMPLATE_CORPUS;
  const cases = parseJsonLines<Golden>(
    customCorpus === undefined ? fixture('corpus.jsonl') : readFileSync(customCorpus, 'utf8'),
  )
    .filter(({ err }) => !ACCEPTED_HERE.some((pattern) => pattern.test(err ?? '')))
    .filter((golden) => !convertsNumber(golden));

  test('the corpus has enough cases, including errors', () => {
    expect(cases.length).toBeGreaterThan(2000);
    expect(cases.filter(({ err }) => err !== null).length).toBeGreaterThan(500);
  });

  test('output and errors match byte for byte', async () => {
    const mismatches: unknown[] = [];
    for (const { tmpl, out, err } of cases) {
      const actual = normalize(await renderTemplate(tmpl, setup, 'x.tmpl'));
      if (actual.out !== out || actual.err !== err)
        mismatches.push({ tmpl, go: out ?? err, ours: actual.out ?? actual.err });
    }
    expect(mismatches).toEqual([]);
  });

  test.skipIf(customCorpus !== undefined)('only a NUL from %c is refused by default', async () => {
    const refused = await refusedByDefault(cases, setup);
    expect(refused.map((tmpl) => /^\{\{\$v := 0\}\}\{\{printf .*\|(%[^|]*c)\|/.exec(tmpl)?.[1])).toEqual(
      '%c|%+c|%-8c|%08c|%#c|% c|%.2c|%8.3c|%+08.2c|%-#9.1c|% 06c|%.0c|%#.3c|%+#c'.split('|'),
    );
  });
});
