import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { shippedRecipes } from '../../src/render/confdir/recipes/recipes.ts';

/** Code for /bin/sh that confetd ships. */
export interface Script {
  /** The file, and the key in it. */
  readonly name: string;
  readonly text: string;
}

/**
 * Returns the commands of all recipes with their functions, and the shell code of the starters and samples. A
 * placeholder that is inserted as one word becomes a quoted variable, so a linter sees that its value is unknown.
 */
export function shippedScripts(): readonly Script[] {
  const samples = ['src/assets/starters', 'conf.d'].flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((file) => join(directory, file)),
  );
  return [
    ...shippedRecipes.names.flatMap(scriptsOfRecipe),
    ...samples.flatMap((name) => {
      if (name.endsWith('.sh')) return [{ name, text: readFileSync(name, 'utf8') }];
      return name.endsWith('.toml') ? commandsIn(parse(readFileSync(name, 'utf8')), name) : [];
    }),
  ];
}

function scriptsOfRecipe(name: string): readonly Script[] {
  const recipe = shippedRecipes.read(name);
  if ('error' in recipe) throw new Error(recipe.error);
  const fill = (text: string): string =>
    text
      .replace(/\{\{\{(\w+)\}\}\}/g, (_, setting) => fill(recipe.settings.get(setting)?.fallback ?? ''))
      .replace(/\{\{(\w+)\}\}/g, (_, setting) => `"\${SETTING_${setting.toUpperCase()}}"`);
  return commandsIn(recipe, `src/assets/recipes/${name}.toml`).map(({ name, text }) => ({
    name,
    text: fill(text),
  }));
}

function commandsIn(value: unknown, name: string): readonly Script[] {
  if (typeof value === 'string') return /(Cmd|_cmd| command)$/.test(name) ? [{ name, text: value }] : [];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => commandsIn(inner, `${name} ${key}`));
}
