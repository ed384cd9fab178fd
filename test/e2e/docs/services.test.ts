/** Generates the tables of docs/reference/services.md from the shipped recipes: `npm run docs`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { commandText, substitute } from '../../../src/lib/subprocess/substitute.js';
import type { CommandSpec } from '../../../src/lib/subprocess/types.js';
import { type FilledRecipe, fillRecipe } from '../../../src/render/confdir/recipes/fill.js';
import { fillText } from '../../../src/render/confdir/recipes/placeholders.js';
import { shippedRecipes } from '../../../src/render/confdir/recipes/recipes.js';
import { COMMON_SETTINGS, type Recipe } from '../../../src/render/confdir/recipes/types.js';
import type { ProofQuery } from '../../../src/render/service/types.js';

const PAGE = join(import.meta.dirname, '../../../docs/reference/services.md');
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

function row(recipe: Recipe): string {
  const filled = withDefaults(recipe);
  const check = filled.checkCmd ?? filled.verifyCmd;
  return line([
    recipe.title,
    `[\`${recipe.name}\`](#${recipe.name})`,
    describeCheck(check, filled),
    describeReload(filled),
    describeEvidence(filled),
    recipe.limits,
    recipe.tested.join(', '),
  ]);
}

function roleTable(recipe: Recipe): string {
  const filled = withDefaults(recipe);
  const rows = filled.roles.map(({ name, files, content, checkCmd, verifyCmd }) => {
    const role = { ...filled, spec: { ...filled.spec, ...filled.spec.roles?.[name] } };
    const selectors = [
      ...files.map((glob) => `\`${glob}\``),
      ...(content === undefined ? [] : ['by content']),
    ];
    const whole = name === 'main' ? filled.checkCmd : (filled.verifyCmd ?? filled.checkCmd);
    return line([
      `\`${name}\``,
      recipe.roles.find((other) => other.name === name)?.help ?? '',
      selectors.join(', '),
      describeCheck(checkCmd ?? verifyCmd ?? whole, role),
      describeReload(role),
      describeEvidence(role),
    ]);
  });
  if (rows.length === 0) return '';
  return `\n| [role](#roles) | | files | checked by | loaded by | proof |\n|---|---|---|---|---|---|\n${rows.join('')}`;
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
    ...(compareCmd === undefined ? [] : ['a [comparison](#comparisons) with the file']),
  ];
  return parts.join(', and ') || 'none';
}

function describeReload({ spec: { reload, programs } }: FilledRecipe): string {
  if (reload === undefined) return 'notices a change by itself';
  if (reload === 'restart') return 'restart';
  return 'signal' in reload ? reload.signal : code(forAnyFile(reload.command), programs);
}

function describeProof({ spec: { proof, reload, programs } }: FilledRecipe): string {
  switch (proof.type) {
    case 'exit':
      return reload === 'restart' ? 'it runs after the restart' : 'exit code of the reload';
    case 'workers':
      return 'new worker processes';
    case 'sockets':
      return 'new listening sockets';
    case 'log':
      return 'a line in its log';
    case 'haproxy':
      return "the master process's count of reloads";
    case 'query':
      return `${describeQuery(proof.query, programs)} reports the reload`;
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

function section(recipe: Recipe): string {
  const { name, settings } = recipe;
  const rows = [...settings].map(([setting, { fallback, help }]) => {
    const value = fallback === undefined ? 'required' : fallback === '' ? '' : `\`${fallback}\``;
    return line([`\`${setting}\``, value, help || (COMMON_SETTINGS[setting] ?? '')]);
  });
  if (rows.length === 0) return `### ${name}\nIt has no settings.\n`;
  return `### ${name}\n| setting | default | |\n|---|---|---|\n${rows.join('')}${roleTable(recipe)}`;
}

function line(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replace(/\s+/g, ' ')).join(' | ')} |\n`;
}

it('docs/reference/services.md is up to date with the recipes; otherwise run `npm run docs`', async () => {
  const page = readFileSync(PAGE, 'utf8');
  const [before, rest] = page.split(BEGIN);
  const [, after] = (rest ?? '').split(END);
  if (after === undefined) throw new Error(`${PAGE} has lost its marks ${BEGIN}${END}`);
  const table = [
    '| | `service` | checked by | reloaded by | proof | what the proof does not show | tested with |\n',
    '|---|---|---|---|---|---|---|\n',
    ...recipes().map(row),
  ];
  const tables = [table.join(''), ...recipes().map(section)].join('\n');
  await expect(`${before}${BEGIN}\n${tables}\n${END}${after}`).toMatchFileSnapshot(PAGE);
});
