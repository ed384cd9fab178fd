import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, PACKAGE_ROOT } from '../../lib/index.js';
import { readRecipe } from './recipes/read-recipe.js';
import type { FoundRecipe } from './recipes/types.js';

/** The directory with the recipes of the package. */
export const SHIPPED = join(PACKAGE_ROOT, 'services');

const read = new Map<string, FoundRecipe>();
let names: readonly string[] | undefined;

/** The recipes of the package. Each file is read once, and none unless a resource uses it. */
export const shippedRecipes = {
  get names(): readonly string[] {
    names ??= readdirSync(SHIPPED).flatMap((file) => /^(.+)\.toml$/.exec(file)?.[1] ?? []);
    return names;
  },
  read(name: string): FoundRecipe {
    const found = read.get(name) ?? readShipped(name);
    read.set(name, found);
    return found;
  },
};

function readShipped(name: string): FoundRecipe {
  const file = join(SHIPPED, `${name}.toml`);
  try {
    const { recipe, problems } = readRecipe(readFileSync(file), file, name);
    return recipe ?? { wrong: problems.map(({ line, message }) => `${file}:${line}: ${message}`).join('; ') };
  } catch (error) {
    return { wrong: `its recipe can't be read: ${messageOf(error)}` };
  }
}
