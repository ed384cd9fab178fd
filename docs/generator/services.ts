// The table and the limits in docs/reference/services.md, from the shipped recipes and their trials.
import { type FilledRecipe, fillRecipe } from '../../src/render/confdir/recipes/fill.ts';
import { fillText } from '../../src/render/confdir/recipes/placeholders.ts';
import { shippedRecipes } from '../../src/render/confdir/recipes/recipes.ts';
import { COMMON_SETTINGS, type Recipe } from '../../src/render/confdir/recipes/types.ts';
import { listVersions, runsOfRecipe, table } from './trials.ts';

const [BEGIN, END] = ['<!-- Written by `npm run docs` from here … -->\n', '<!-- … to here. -->\n'];

function recipes(): readonly Recipe[] {
  const all = [...shippedRecipes.names].sort().map((name) => shippedRecipes.read(name));
  return all.map((recipe) => {
    if ('error' in recipe) throw new Error(recipe.error);
    return recipe;
  });
}

function withDefaults(recipe: Recipe): FilledRecipe {
  const values = new Map<string, string>();
  for (const [name, { fallback }] of recipe.settings)
    values.set(name, fillText(fallback ?? name.toUpperCase(), values));
  return fillRecipe(recipe, values);
}

const COLUMNS = ['service', 'tested with', 'reload', 'proof', 'own settings', 'file roles'];

function row(recipe: Recipe): readonly string[] {
  const filled = withDefaults(recipe);
  return [
    recipe.limits === '' ? recipe.name : `[${recipe.name}](#${recipe.name})`,
    listVersions(runsOfRecipe(recipe.name)) || 'not tested',
    describeReload(filled),
    describeEvidence(filled),
    listNames([...recipe.settings.keys()].filter((name) => !(name in COMMON_SETTINGS))),
    listNames(filled.roles.map(({ name }) => name).filter((name) => name !== 'main' && name !== 'fragment')),
  ];
}

function listNames(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

function limitsSection({ name, title, limits }: Recipe): string {
  if (limits === '') return '';
  const introduction = title.toLowerCase() === name ? '' : `*${title}.* `;
  return `\n### ${name}\n${introduction}${limits.replace(/\s+/g, ' ')}\n`;
}

function describeEvidence(filled: FilledRecipe): string {
  const { compareCmd, proof, reload } = filled.spec;
  const hasNoProof =
    proof.type === 'exit' && (reload === undefined || (reload !== 'restart' && 'signal' in reload));
  const parts = [
    ...(hasNoProof ? [] : [describeProof(filled)]),
    ...(compareCmd === undefined ? [] : ['comparison']),
  ];
  return parts.join(', ') || 'none';
}

function describeReload({ spec: { reload } }: FilledRecipe): string {
  if (reload === undefined) return 'automatic';
  if (reload === 'restart') return 'restart';
  return 'signal' in reload ? reload.signal : 'command';
}

function describeProof({ spec: { proof, reload } }: FilledRecipe): string {
  switch (proof.type) {
    case 'exit':
      return reload === 'restart' ? 'it runs' : 'exit code';
    case 'workers':
    case 'haproxy':
      return 'new workers';
    case 'sockets':
      return 'new sockets';
    case 'log':
      return 'log';
    case 'query':
      return 'query';
  }
}

/** Replaces the text between the page's marks. */
export function withServices(page: string): string {
  const [before, rest = ''] = page.split(BEGIN);
  const [, after] = rest.split(END);
  if (after === undefined) throw new Error(`the page has lost its marks ${BEGIN}${END}`);
  const all = recipes();
  return `${before}${BEGIN}\n${table(COLUMNS, all.map(row))}${all.map(limitsSection).join('')}\n${END}${after}`;
}
