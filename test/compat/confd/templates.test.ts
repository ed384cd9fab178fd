import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.js';
import { bytesOf } from '../../../src/lib/text/byte-text.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { SEED } from '../../support/nightly.js';
import { confd } from '../../support/peers.js';
import { oddTemplates } from './odd-arguments.js';
import { type Outcome, outcome } from './outcome.js';

const COUNT = Number(process.env.TEST_CONFD ?? 2_000);
const { keys, env } = JSON.parse(
  readFileSync('test/support/fixtures/gotemplate/generator/data.json', 'utf8'),
) as {
  readonly keys: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
};

/** Lets one confd render every template to a file of its own. */
function renderedBy(program: string, templates: readonly string[]): readonly Outcome[] {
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

/** The first line of an error, without the template's name and without what differs between versions of Go. */
function comparable(error: string): string {
  const text = error
    .replace(/^Unable to process template \S+, /, '')
    .replace(/\b[\w/-]*\.tmpl\b/g, 'x.tmpl')
    .replace(/can't use .* to iterate over more than one variable/, "range can't iterate over")
    .replace(/(incompatible types for comparison|range can't iterate over).*/s, '$1')
    // confd uses the error as a format for its log.
    .replace(/%!.\(MISSING\)|%!!\(NOVERB\)|%./g, '%');
  return text.split('\n', 1)[0] ?? '';
}

/** In confd, `reverse` returns these lists as they are: see the migration page. */
const reversesOtherList = (tmpl: string): boolean =>
  tmpl.includes('reverse') && /\((?:gets|seq|jsonArray) /.test(tmpl);

const program = confd();

test.skipIf(program === undefined)(
  `a running confd makes the same of ${COUNT} templates with odd arguments (TEST_SEED=${SEED})`,
  async () => {
    const random = new Prng(SEED);
    const made = oddTemplates(COUNT, (limit) => random.below(limit));
    const templates = [...new Set(made)].filter((tmpl) => !reversesOtherList(tmpl));
    const theirs = renderedBy(program ?? '', templates);
    const different: unknown[] = [];
    for (const [at, tmpl] of templates.entries()) {
      const { out, err } = await outcome(tmpl, { keys, env }, '/confdir/templates/x.tmpl');
      const confetd = out === null ? comparable(err ?? '') : bytesOf(out).toString('latin1');
      const their = theirs[at];
      // `%#v` tells an empty list or map of confd's from none, which no template needs.
      const sameNil = (their?.out ?? their?.err)?.replace(
        /(?<=(?:\[\]|map\[string\])[\w.]+(?: \{\})?)\(nil\)/g,
        '{}',
      );
      if (confetd !== sameNil || (out === null) !== (their?.out === null))
        different.push({ tmpl, confd: their?.out ?? their?.err, confetd });
    }
    expect(different).toEqual([]);
  },
);
