/** Generates the tables of docs/reference/trials.md and each recipe's `tested` from the recorded trials: `npm run docs`. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { loadTrials, NAMES, RELEASES, type Results, readResults } from '../trials/results.js';
import { KINDS } from '../trials/types.js';

const ROOT = join(import.meta.dirname, '../../..');
const PAGE = join(ROOT, 'docs/reference/trials.md');
const BEGIN = '<!-- Written by `npm run docs` from here to the end. -->\n';

const all = await Promise.all(
  NAMES.map(async (name) => {
    const { recipe, variant } = (await loadTrials(name))('trixie');
    return {
      recipe,
      title: variant === undefined ? recipe : `${recipe} ${variant}`,
      results: readResults(name),
    };
  }),
);
const recorded = all.filter(({ results }) => runsOf(results).length > 0);

function runsOf(results: Results) {
  return [...RELEASES].flatMap(([suite, release]) => {
    const run = results[suite];
    return run === undefined ? [] : [{ release, ...run }];
  });
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |\n`;
  return `${line(head)}${'|---'.repeat(head.length)}|\n${rows.map(line).join('')}`;
}

function overview(): string {
  const rows = recorded.map(({ title, results }) => {
    const trials = runsOf(results).flatMap((run) => run.trials);
    const outcomes = (kind: string) =>
      new Set(trials.filter((each) => each.kind === kind).map((each) => each.outcome));
    return [
      `[${title}](#${title
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-')})`,
      ...[...RELEASES.keys()].map((suite) => results[suite]?.version ?? ''),
      ...Object.keys(KINDS).map((kind) => [...outcomes(kind)].join('; ')),
    ];
  });
  return table(['recipe', ...RELEASES.values(), ...Object.keys(KINDS)], rows);
}

function section({ title, results }: (typeof all)[number]): string {
  const runs = runsOf(results);
  const rows = new Map<string, string[]>();
  for (const [column, { trials }] of runs.entries()) {
    for (const { kind, name, outcome } of trials) {
      const row = rows.get(`${kind} ${name}`) ?? [kind, name, ...runs.map(() => '')];
      row[2 + column] = outcome;
      rows.set(`${kind} ${name}`, row);
    }
  }
  const head = ['trial', '', ...runs.map(({ release, version }) => `${release}, ${version}`)];
  return `### ${title}\n${table(head, [...rows.values()])}`;
}

it.each(readdirSync(join(ROOT, 'services')).map((file) => basename(file, '.toml')))(
  'the recipe %s has passed its trials on each release',
  (recipe) => {
    const runs = all.filter((each) => each.recipe === recipe).flatMap(({ results }) => runsOf(results));
    expect(new Set(runs.map(({ release }) => release))).toEqual(new Set(RELEASES.values()));
  },
);

it('docs/reference/trials.md is up to date with the recorded trials; otherwise run `npm run docs`', async () => {
  const [before] = readFileSync(PAGE, 'utf8').split(BEGIN);
  await expect([`${before}${BEGIN}`, overview(), ...recorded.map(section)].join('\n')).toMatchFileSnapshot(
    PAGE,
  );
});

it.each([...new Set(recorded.map(({ recipe }) => recipe))])(
  '`tested` of %s has the versions of the recorded trials; otherwise run `npm run docs`',
  async (recipe) => {
    const runs = recorded.filter((each) => each.recipe === recipe).flatMap(({ results }) => runsOf(results));
    const versions = [...new Set(runs.map(({ version }) => JSON.stringify(version)))];
    const path = join(ROOT, 'services', `${recipe}.toml`);
    const text = readFileSync(path, 'utf8');
    expect(text).toMatch(/^tested = /m);
    await expect(text.replace(/^tested = .*/m, `tested = [${versions.join(', ')}]`)).toMatchFileSnapshot(
      path,
    );
  },
);
