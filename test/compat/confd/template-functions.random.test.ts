import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bytesOf } from '../../../src/lib/text/byte-text.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { SEED } from '../../support/nightly.ts';
import { confd } from '../../support/peers.ts';
import { randomTemplates } from './random-templates.ts';
import { type RenderResult, renderTemplate } from './render-template.ts';

const COUNT = Number(process.env.TEST_CONFD ?? 2_000);
const { keys, env } = JSON.parse(
  readFileSync('test/support/fixtures/gotemplate/generator/data.json', 'utf8'),
) as {
  readonly keys: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
};

/** Runs confd once, rendering each template to a separate file. */
function renderedBy(program: string, templates: readonly string[]): readonly RenderResult[] {
  const root = scratch();
  const files: Record<string, string> = { 'keys.json': JSON.stringify(keys), 'out/.keep': '' };
  for (const [at, text] of templates.entries()) {
    files[`conf.d/${at}.toml`] = `[template]\nsrc = "${at}.tmpl"\ndest = "${root}/out/${at}"\nkeys = ["/"]\n`;
    files[`templates/${at}.tmpl`] = text;
  }
  writeFiles(root, files);
  const source = ['-backend', 'file', '-file', join(root, 'keys.json')];
  const { stderr } = spawnSync(program, ['-onetime', '-confdir', root, '-log-level', 'error', ...source], {
    env,
    encoding: 'utf8',
    maxBuffer: 1 << 28,
  });
  const errors = new Map<string, string>();
  for (const [, message = '', at = ''] of stderr.matchAll(/ ERROR (.*?\b(\d+)\.tmpl\b.*)/g))
    if (!errors.has(at)) errors.set(at, message);
  return templates.map((_, at) => {
    const path = join(root, 'out', String(at));
    if (existsSync(path)) return { out: readFileSync(path, 'latin1'), err: null };
    return { out: null, err: comparable(errors.get(String(at)) ?? `no error: ${stderr.slice(-500)}`) };
  });
}

/** Returns the first line of an error, without the template's name and the parts that vary between versions of Go. */
function comparable(error: string): string {
  const text = error
    .replace(/^Unable to process template \S+, /, '')
    .replace(/\b[\w/-]*\.tmpl\b/g, 'x.tmpl')
    .replace(/can't use .* to iterate over more than one variable/, "range can't iterate over")
    .replace(/(incompatible types for comparison|range can't iterate over).*/s, '$1')
    // In errors of JSON, Go 1.27 quotes a whole character instead of its first byte, and names the end of a literal.
    .replace(/(?<=invalid character )'(?:\P{ASCII}|\\[ux]\w+)'/u, "'?'")
    .replace(/invalid character ' ' in (?:literal|numeric literal).*/, 'unexpected end of JSON input')
    // confd uses the error as a format for its log.
    .replace(/%!.\(MISSING\)|%!!\(NOVERB\)|%./g, '%');
  return text.split('\n', 1)[0] ?? '';
}

/** In confd, `reverse` returns these lists as they are: see the migration page. */
const reversesOtherList = (tmpl: string): boolean =>
  tmpl.includes('reverse') && /\((?:gets|seq|jsonArray) /.test(tmpl);

/** confd refuses a list from JSON where it expects a list of texts: see the migration page. */
const refusesJsonList = (result: RenderResult | undefined): boolean =>
  result?.err?.endsWith('expected []string; got []interface {}') === true;

/** confd's conversions refuse a value that is already parsed: see docs/reference/compatibility/confd.md. */
const PARSED_ARGUMENTS = [
  [/\b(?:atoi|parseBool) /, /expected string; (?:found -?\d\S*|got (?:int|float64))$/],
  [/\bparseBool /, /expected string; (?:found (?:true|false)|got bool)$/],
  [/\bjson (?!["`])/, /expected string; got map\[/],
  [/\bjsonArray (?!["`])/, /expected string; got (?:\[\]|memkv\.KVPairs)/],
] as const;

const refusesParsedValue = (tmpl: string, result: RenderResult | undefined): boolean =>
  PARSED_ARGUMENTS.some(([call, error]) => call.test(tmpl) && error.test(result?.err ?? ''));

const program = confd();

test.skipIf(program === undefined)(
  `matches a real confd on ${COUNT} templates with edge-case arguments (TEST_SEED=${SEED})`,
  async () => {
    const random = new Prng(SEED);
    const generated = randomTemplates(COUNT, (limit) => random.below(limit));
    const templates = [...new Set(generated)].filter((tmpl) => !reversesOtherList(tmpl));
    const theirs = renderedBy(program ?? '', templates);
    const mismatches: unknown[] = [];
    for (const [at, tmpl] of templates.entries()) {
      const { out, err } = await renderTemplate(tmpl, { keys, env }, '/confdir/templates/x.tmpl');
      const confetd = out === null ? comparable(err ?? '') : bytesOf(out).toString('latin1');
      const confdResult = theirs[at];
      if (refusesJsonList(confdResult) || refusesParsedValue(tmpl, confdResult)) continue;
      // In confd, `%#v` distinguishes a nil list or map from an empty one. No real template depends on that.
      const expected = (confdResult?.out ?? confdResult?.err)?.replace(
        /(?<=(?:\[\]|map\[string\])[\w.]+(?: \{\})?)\(nil\)/g,
        '{}',
      );
      if (confetd !== expected || (out === null) !== (confdResult?.out === null))
        mismatches.push({ tmpl, confd: confdResult?.out ?? confdResult?.err, confetd });
    }
    expect(mismatches).toEqual([]);
  },
);
