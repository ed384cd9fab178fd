import { readdirSync, readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { mapConcurrently, messageOf, PACKAGE_ROOT, systemCode } from '../../../lib/index.js';
import { closestMatch } from '../../../lib/text/index.js';
import { contents, findFiles } from '../directory.js';
import { type ConfdFile, fileProblem, NOTHING_DEFINED, type Problem } from '../types.js';
import { type ReadRecipe, readRecipe } from './read-recipe.js';
import type { Recipe, RecipeOrError } from './types.js';

/** The recipes that a resource can use: those of CONFDIR/services, then those of the package. */
export class Recipes {
  readonly #own: ReadonlyMap<string, Recipe | undefined>;

  /** `own`: undefined for a recipe that has an error and no earlier version. */
  constructor(own: ReadonlyMap<string, Recipe | undefined> = new Map()) {
    this.#own = own;
  }

  get names(): readonly string[] {
    return [...new Set([...shippedRecipes.names, ...this.#own.keys()])].sort();
  }

  /** Returns the recipe of a service; any systemd unit has the recipe `systemd`. */
  find(name: string): RecipeOrError {
    if (name.endsWith('.service') && !this.#own.has(name)) return this.#ofUnit(name);
    const own = this.#own.get(name);
    if (own !== undefined) return own;
    if (this.#own.has(name))
      return { error: `the recipe services/${name}.toml has an error: correct it first` };
    if (shippedRecipes.names.includes(name)) return shippedRecipes.read(name);
    const near = closestMatch(name, this.names);
    const hint =
      near === undefined
        ? `name a systemd unit such as "${name}.service", or write the recipe services/${name}.toml next to conf.d`
        : `did you mean ${JSON.stringify(near)}?`;
    return { error: `there is no recipe for the service ${JSON.stringify(name)}: ${hint}` };
  }

  #ofUnit(name: string): RecipeOrError {
    const recipe = this.find('systemd');
    if ('error' in recipe) return recipe;
    const unit = { help: '', ...recipe.settings.get('unit'), fallback: name };
    return { ...recipe, name, settings: new Map([...recipe.settings, ['unit', unit]]) };
  }
}

export interface OwnRecipes {
  readonly recipes: Recipes;
  /** The files without an error. */
  readonly files: readonly ConfdFile[];
  readonly problems: readonly Problem[];
}

/** Recipes are listed with the files of conf.d, by their path relative to that directory. */
const PREFIX = '../services/';
const READ_AT_ONCE = 32;

export function isRecipe({ name }: Pick<ConfdFile, 'name'>): boolean {
  return name.startsWith(PREFIX);
}

/**
 * Reads CONFDIR/services, whose recipes extend those of the package or add to them. If one has an error, its version in
 * `previous` stays in use.
 */
export async function readCustomRecipes(
  confdir: string,
  previous: readonly ConfdFile[],
): Promise<OwnRecipes> {
  const directory = resolve(confdir, 'services');
  // The sample configuration lies in the package itself.
  if (directory === SHIPPED) return { recipes: new Recipes(), files: [], problems: [] };
  const problems: Problem[] = [];
  const before = new Map(previous.filter(isRecipe).map((file) => [file.name.slice(PREFIX.length), file]));
  let names: readonly string[] = [];
  try {
    const found = await findFiles(directory);
    names = found.files;
    problems.push(...found.problems);
  } catch (error) {
    const code = systemCode(error);
    const isFile = code === 'ENOTDIR' && (await stat(directory).catch(() => undefined)) !== undefined;
    // If CONFDIR itself is a file, that is reported for conf.d.
    if (isFile || (code !== 'ENOENT' && code !== 'ENOTDIR')) {
      const reason = isFile
        ? 'not a directory: expected one that contains recipes of services'
        : `the directory can't be read: ${messageOf(error)}`;
      problems.push(fileProblem(directory, reason));
      names = [...before.keys()];
    }
  }
  const files: ConfdFile[] = [];
  const own = new Map<string, Recipe | undefined>();
  const read = await mapConcurrently(names, READ_AT_ONCE, (name) => contents(join(directory, name)));
  for (const [at, name] of names.entries()) {
    const file = join(directory, name);
    const bytes = read[at] ?? '';
    const found =
      typeof bytes === 'string'
        ? { problems: [fileProblem(file, bytes)], recipe: undefined }
        : parse(name, bytes, file);
    problems.push(...found.problems.map((problem) => ({ ...problem, service: nameOf(name) })));
    if (found.recipe !== undefined)
      files.push({ file, name: PREFIX + name, text: String(bytes), env: {}, ...NOTHING_DEFINED });
    const last = before.get(name);
    own.set(nameOf(name), found.recipe ?? (last && parse(name, Buffer.from(last.text), file).recipe));
  }
  return { recipes: new Recipes(own), files, problems };
}

/** Parses saved copies of the recipes. */
export function recipesOf(copies: readonly Pick<ConfdFile, 'name' | 'text'>[]): Recipes {
  const own = copies.filter(isRecipe).map(({ name, text }) => {
    const path = name.slice(PREFIX.length);
    return [nameOf(path), parse(path, Buffer.from(text), path).recipe] as const;
  });
  return new Recipes(new Map(own));
}

function parse(path: string, bytes: Buffer, file: string): ReadRecipe {
  const name = nameOf(path);
  const base = shippedRecipes.names.includes(name) ? shippedRecipes.read(name) : undefined;
  return readRecipe(bytes, file, name, base === undefined || 'error' in base ? undefined : base);
}

function nameOf(path: string): string {
  return path.slice(0, -'.toml'.length);
}

/** The directory with the recipes of the package. */
export const SHIPPED = join(PACKAGE_ROOT, 'services');

const read = new Map<string, RecipeOrError>();
let names: readonly string[] | undefined;

/** The recipes of the package. Each file is read once, and none unless a resource uses it. */
export const shippedRecipes = {
  get names(): readonly string[] {
    names ??= readdirSync(SHIPPED).flatMap((file) => /^(.+)\.toml$/.exec(file)?.[1] ?? []);
    return names;
  },
  read(name: string): RecipeOrError {
    const found = read.get(name) ?? readShipped(name);
    read.set(name, found);
    return found;
  },
};

function readShipped(name: string): RecipeOrError {
  const file = join(SHIPPED, `${name}.toml`);
  try {
    const { recipe, problems } = readRecipe(readFileSync(file), file, name);
    return recipe ?? { error: problems.map(({ line, message }) => `${file}:${line}: ${message}`).join('; ') };
  } catch (error) {
    return { error: `its recipe can't be read: ${messageOf(error)}` };
  }
}
