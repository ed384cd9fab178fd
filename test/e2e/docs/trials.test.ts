/** Generates the table of docs/reference/trials.md and each recipe's `tested` from the recorded trials: `npm run docs`. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { loadTrials, NAMES, RELEASES, type Results, readResults } from '../trials/results.js';

const ROOT = join(import.meta.dirname, '../../..');
const PAGE = join(ROOT, 'docs/reference/trials.md');
const BEGIN = '<!-- Written by `npm run docs` from here to the end. -->\n';

const all = await Promise.all(
  NAMES.map(async (name) => {
    const { recipe, variant } = (await loadTrials(name))('trixie');
    return {
      name,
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

const OUTCOMES = ['applied', 'restarted', 'not in effect', 'unverified', 'refused', 'rolled back'];

function matrix(): string {
  const rows = recorded.map(({ name, title, results }) => {
    const runs = runsOf(results);
    // A trial counts once if it ends the same way on each release.
    const trials = new Map(runs.flatMap((run) => run.trials).map((trial) => [JSON.stringify(trial), trial]));
    const outcomes = [...trials.values()].map(({ outcome }) =>
      outcome === 'rolled back, not in effect' ? 'not in effect' : outcome,
    );
    expect(OUTCOMES).toEqual(expect.arrayContaining(outcomes));
    return [
      `[${title}](../../test/e2e/trials/results/${name}.json)`,
      [...new Set(runs.map(({ version }) => version.split(' ').at(-1)))].join(', '),
      ...OUTCOMES.map((column) => String(outcomes.filter((outcome) => outcome === column).length || '')),
    ];
  });
  return table(['recipe', 'versions', ...OUTCOMES], rows);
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
  await expect([`${before}${BEGIN}`, matrix()].join('\n')).toMatchFileSnapshot(PAGE);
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
