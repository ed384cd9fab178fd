// The table of test/e2e/recipes/trials/README.md and each recipe's tested versions, from the recorded trials.
import {
  ALL_SUITES,
  loadTrials,
  NAMES,
  type Results,
  readResults,
} from '../../test/e2e/recipes/trials/results.ts';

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
  return ALL_SUITES.flatMap((suite) => {
    const run = results[suite];
    return run === undefined ? [] : [{ suite, ...run }];
  });
}

/** The numbers of the versions that these runs had, without the program's name. */
export function listVersions(runs: readonly { readonly version: string }[]): string {
  return [...new Set(runs.map(({ version }) => version.split(' ').at(-1)))].join(', ');
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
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
    const unknown = outcomes.find((outcome) => !OUTCOMES.includes(outcome));
    if (unknown !== undefined)
      throw new Error(`the table has no column for the outcome "${unknown}" of ${name}`);
    return [
      `[${title}](results/${name}.json)`,
      listVersions(runs),
      ...OUTCOMES.map((column) => String(outcomes.filter((outcome) => outcome === column).length || '')),
    ];
  });
  return table(['recipe', 'versions', ...OUTCOMES], rows);
}

/** Replaces the table at the end of the page. */
export function withTrials(page: string): string {
  const [before] = page.split(BEGIN);
  return `${before}${BEGIN}\n${matrix()}`;
}

/** The names of the recipes that have recorded trials. */
export const TRIED_RECIPES: readonly string[] = [...new Set(recorded.map(({ recipe }) => recipe))];

/** The recorded runs of a recipe and its variants, each with its suite of Debian. */
export function runsOfRecipe(recipe: string) {
  return recorded.filter((each) => each.recipe === recipe).flatMap(({ results }) => runsOf(results));
}

/** Sets `tested` in the text of a recipe to the versions of its trials. */
export function withTestedVersions(recipe: string, text: string): string {
  if (!/^tested = /m.test(text)) throw new Error('the recipe has no line `tested = []`');
  const versions = new Set(runsOfRecipe(recipe).map(({ version }) => JSON.stringify(version)));
  return text.replace(/^tested = .*/m, `tested = [${[...versions].join(', ')}]`);
}
