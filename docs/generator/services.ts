// The list in docs/reference/services.md, from the shipped recipes.
import { commandText, substitute } from '../../src/lib/subprocess/substitute.js';
import type { CommandSpec } from '../../src/lib/subprocess/types.js';
import { type FilledRecipe, fillRecipe } from '../../src/render/confdir/recipes/fill.js';
import { fillText } from '../../src/render/confdir/recipes/placeholders.js';
import { shippedRecipes } from '../../src/render/confdir/recipes/recipes.js';
import { COMMON_SETTINGS, type Recipe } from '../../src/render/confdir/recipes/types.js';
import type { ProofQuery } from '../../src/render/service/types.js';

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

function section(recipe: Recipe): string {
  const filled = withDefaults(recipe);
  const check = describeCheck(filled.checkCmd ?? filled.verifyCmd, filled);
  const items = [
    `Check: ${check || 'none'}. Reload: ${describeReload(filled)}. Proof: ${describeEvidence(filled)}.`,
    ...describeSettings(recipe),
    ...describeRoles(recipe, filled),
    ...(recipe.limits === '' ? [] : [`**Limits:** ${recipe.limits}`]),
  ];
  const title = recipe.title.toLowerCase() === recipe.name ? '' : `${recipe.title}.\n`;
  return `### ${recipe.name}\n${title}${items.map((item) => `- ${item.replace(/\s+/g, ' ')}\n`).join('')}`;
}

/** The settings that the page explains once share a line; each other one has its own. */
function describeSettings({ settings }: Recipe): string[] {
  const common: string[] = [];
  const own: string[] = [];
  for (const [name, { fallback, help }] of settings) {
    const setting = fallback ? `\`${name}=${fallback}\`` : `\`${name}\``;
    if (help === '' && name in COMMON_SETTINGS) common.push(setting);
    else own.push(`${setting}${fallback === undefined ? ' (required)' : ''}: ${help}`);
  }
  return common.length === 0 ? own : [`Settings: ${common.join(', ')}`, ...own];
}

function describeRoles(recipe: Recipe, { roles }: FilledRecipe): string[] {
  return roles
    .filter(({ name }) => name !== 'main' && name !== 'fragment')
    .map(({ name, files, content }) => {
      const selectors = [
        ...files.map((glob) => `\`${glob}\``),
        ...(content === undefined ? [] : ['by content']),
      ];
      const help = recipe.roles.find((role) => role.name === name)?.help ?? '';
      return `File role \`${name}\` (${selectors.join(', ')}): ${help}`;
    });
}

function describeCheck(check: CommandSpec | undefined, { spec }: FilledRecipe): string {
  return check === undefined ? '' : code(forAnyFile(check), spec.programs);
}

function forAnyFile(command: CommandSpec): CommandSpec {
  return substitute(command, { src: 'FILE', dest: 'FILE' });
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

function describeReload({ spec: { reload, programs } }: FilledRecipe): string {
  if (reload === undefined) return 'notices a change by itself';
  if (reload === 'restart') return 'restart';
  return 'signal' in reload ? reload.signal : code(forAnyFile(reload.command), programs);
}

function describeProof({ spec: { proof, reload, programs } }: FilledRecipe): string {
  switch (proof.type) {
    case 'exit':
      return reload === 'restart' ? 'it runs after the restart' : 'exit code';
    case 'workers':
      return 'new workers';
    case 'sockets':
      return 'new listening sockets';
    case 'log':
      return 'log';
    case 'haproxy':
      return 'a new worker that has loaded the files';
    case 'query':
      return describeQuery(proof.query, programs);
  }
}

function describeQuery(query: ProofQuery, programs: readonly string[]): string {
  if ('command' in query) return code(query.command, programs);
  return 'http' in query ? `\`${query.http}\`` : `\`${query.send}\` on \`${query.socket}\``;
}

/** A script is named by its first line if that is a comment, and otherwise by the service's program in it. */
function code(spec: CommandSpec, programs: readonly string[]): string {
  const text = commandText(spec).trim();
  const [, name] = /^# (.*)\n/.exec(text) ?? [];
  if (name !== undefined || !/[\n|;{]/.test(text)) return `\`${name ?? text}\``;
  const program = programs.find((candidate) => text.includes(candidate));
  return program === undefined ? 'a script' : `a script with \`${program}\``;
}

/** Replaces the list between the page's marks. */
export function withServices(page: string): string {
  const [before, rest = ''] = page.split(BEGIN);
  const [, after] = rest.split(END);
  if (after === undefined) throw new Error(`the page has lost its marks ${BEGIN}${END}`);
  return `${before}${BEGIN}\n${recipes().map(section).join('\n')}\n${END}${after}`;
}
