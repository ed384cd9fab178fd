import { existsSync, readdirSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt, listPackageFiles, messageOf, readPackageFile, systemCode } from '../../../lib/index.ts';
import { closestMatch } from '../../../lib/text/index.ts';
import type { GracefulStop } from '../../../services/index.ts';
import { findTomlFiles, readConfigFile } from '../directory.ts';
import { type ConfigProblem, fileProblem } from '../problem.ts';
import { type ConfdFile, NO_DEFINITIONS } from '../types.ts';
import { type ParsedRecipe, readRecipe } from './read-recipe.ts';
import type { Recipe, RecipeOrError, Setting } from './types.ts';

/** The directory of the recipes that ship with confetd, relative to the package. */
const SHIPPED_DIRECTORY = 'src/assets/recipes';
/** Custom recipes are listed with the files of conf.d, by their path relative to that directory. */
const CUSTOM_PREFIX = '../services/';

/**
 * The recipes (definitions of how to check and reload a service) that a resource can use: the custom ones in
 * CONFDIR/services, and then the shipped ones.
 */
export class Recipes {
  readonly #custom: ReadonlyMap<string, Recipe | undefined>;
  readonly #findVersions: FindVersions;
  /** All resources of one load see the same versions, even if a package is being installed. */
  readonly #found = new Map<string, RecipeOrError>();

  /** `custom` has undefined for a recipe that has an error and no earlier version. */
  constructor(
    custom: ReadonlyMap<string, Recipe | undefined> = new Map(),
    findVersions = findVersionsOnDisk,
  ) {
    this.#custom = custom;
    this.#findVersions = findVersions;
  }

  get names(): readonly string[] {
    return [...new Set([...shippedRecipes.names, ...this.#custom.keys()])].sort();
  }

  /** Returns the recipe of a service; any systemd unit has the recipe `systemd`. */
  find(name: string): RecipeOrError {
    return this.#found.getOrInsertComputed(name, () => {
      const read = this.#read(name);
      return 'error' in read ? read : withInstalledVersions(read, this.#findVersions);
    });
  }

  #read(name: string): RecipeOrError {
    if (name.endsWith('.service') && !this.#custom.has(name)) return this.#unitRecipe(name);
    const custom = this.#custom.get(name);
    if (custom !== undefined) return custom;
    if (this.#custom.has(name))
      return { error: `the recipe services/${name}.toml has an error: correct it first` };
    if (shippedRecipes.names.includes(name)) return shippedRecipes.read(name);
    const closest = closestMatch(name, this.names);
    const hint =
      closest === undefined
        ? `name a systemd unit such as "${name}.service", or write the recipe services/${name}.toml next to conf.d`
        : `did you mean ${JSON.stringify(closest)}?`;
    return { error: `there is no recipe for the service ${JSON.stringify(name)}: ${hint}` };
  }

  #unitRecipe(name: string): RecipeOrError {
    const recipe = this.find('systemd');
    if ('error' in recipe) return recipe;
    const unit = { help: '', ...recipe.settings.get('unit'), fallback: name };
    return { ...recipe, name, settings: new Map([...recipe.settings, ['unit', unit]]) };
  }
}

/**
 * Returns the installed versions, highest first, for an absolute path with one `*` in place of the version. For a path
 * with `{new,old}`, returns those of these names with which it exists, in that order.
 */
type FindVersions = (pattern: string) => readonly string[];

const VERSION = /^\d+(?:\.\d+)*$/;

/** Makes the highest installed version the default of each setting with `find`. */
function withInstalledVersions(recipe: Recipe, findVersions: FindVersions): Recipe {
  const settings = [...recipe.settings].map(([name, setting]): [string, Setting] => {
    const installed = setting.find === undefined ? [] : findVersions(setting.find);
    return [name, installed.length === 0 ? setting : { ...setting, fallback: installed[0], installed }];
  });
  return { ...recipe, settings: new Map(settings) };
}

export const findVersionsOnDisk: FindVersions = (pattern) => {
  const [list, names] = /\{(.*)\}/.exec(pattern) ?? [];
  if (list !== undefined && names !== undefined)
    return names.split(',').filter((name) => existsSync(pattern.replace(list, () => name)));
  const [before = '', after = ''] = pattern.split('*');
  const [suffix = ''] = after.split('/');
  const prefix = basename(`${before}*`).slice(0, -1);
  // The program may not be installed.
  return (attempt(() => readdirSync(dirname(`${before}*`))) ?? [])
    .filter((name) => name.startsWith(prefix) && name.endsWith(suffix))
    .map((name) => name.slice(prefix.length, name.length - suffix.length))
    .filter((version) => VERSION.test(version) && existsSync(before + version + after))
    .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
};

interface CustomRecipes {
  readonly recipes: Recipes;
  /** The files without an error. */
  readonly files: readonly ConfdFile[];
  readonly problems: readonly ConfigProblem[];
}

export function isRecipe({ name }: Pick<ConfdFile, 'name'>): boolean {
  return name.startsWith(CUSTOM_PREFIX);
}

/**
 * Reads CONFDIR/services, whose recipes extend shipped ones or add new ones. If one has an error, its version in
 * `previous` stays in use.
 */
export async function readCustomRecipes(
  confdir: string,
  previous: readonly ConfdFile[],
): Promise<CustomRecipes> {
  const directory = resolve(confdir, 'services');
  const problems: ConfigProblem[] = [];
  const before = new Map(
    previous.filter(isRecipe).map((file) => [file.name.slice(CUSTOM_PREFIX.length), file]),
  );
  let names: readonly string[] = [];
  try {
    const result = await findTomlFiles(directory);
    names = result.files;
    problems.push(...result.problems);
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
  const custom = new Map<string, Recipe | undefined>();
  for (const name of names) {
    const file = join(directory, name);
    const bytes = await readConfigFile(file);
    const result =
      typeof bytes === 'string'
        ? { problems: [fileProblem(file, bytes)], recipe: undefined }
        : parse(name, bytes, file);
    problems.push(...result.problems.map((problem) => ({ ...problem, service: serviceName(name) })));
    if (result.recipe !== undefined)
      files.push({ file, name: CUSTOM_PREFIX + name, text: String(bytes), env: {}, ...NO_DEFINITIONS });
    const last = before.get(name);
    custom.set(
      serviceName(name),
      result.recipe ?? (last && parse(name, Buffer.from(last.text), file).recipe),
    );
  }
  return { recipes: new Recipes(custom), files, problems };
}

/** Parses saved copies of the recipes. */
export function recipesFromCopies(copies: readonly Pick<ConfdFile, 'name' | 'text'>[]): Recipes {
  const custom = copies.filter(isRecipe).map(({ name, text }) => {
    const path = name.slice(CUSTOM_PREFIX.length);
    return [serviceName(path), parse(path, Buffer.from(text), path).recipe] as const;
  });
  return new Recipes(new Map(custom));
}

function parse(path: string, bytes: Buffer, file: string): ParsedRecipe {
  const name = serviceName(path);
  const base = shippedRecipes.names.includes(name) ? shippedRecipes.read(name) : undefined;
  const parsed = readRecipe(bytes, file, name, base === undefined || 'error' in base ? undefined : base);
  if (parsed.recipe === undefined || canFindProcess(parsed.recipe)) return parsed;
  const advice = `programs is missing: confetd needs the name of the service's main process, as in programs = [${JSON.stringify(name)}]. Without it, only a systemd unit can be found, by the setting unit and no pid_file`;
  return { problems: [...parsed.problems, fileProblem(file, advice)], recipe: undefined };
}

/** A service that can't be found would count as stopped, so its files would be replaced without a reload. */
function canFindProcess({ programs, settings }: Recipe): boolean {
  return programs.length > 0 || (settings.has('unit') && !settings.has('pid_file'));
}

function serviceName(path: string): string {
  return path.slice(0, -'.toml'.length);
}

const shippedCache = new Map<string, RecipeOrError>();
let shippedNames: readonly string[] | undefined;

/** The recipes that ship with confetd. Each file is read once, and none unless a resource uses it. */
export const shippedRecipes = {
  get names(): readonly string[] {
    shippedNames ??= listPackageFiles(SHIPPED_DIRECTORY).flatMap(
      (file) => /^(.+)\.toml$/.exec(file)?.[1] ?? [],
    );
    return shippedNames;
  },
  read(name: string): RecipeOrError {
    return shippedCache.getOrInsertComputed(name, () => readShipped(name));
  },
};

/** The shipped recipes with a stop signal of either kind. Only those are parsed, which saves time at the start. */
export function shippedGracefulStops(): readonly GracefulStop[] {
  return shippedRecipes.names
    .filter((name) => readPackageFile(`${SHIPPED_DIRECTORY}/${name}.toml`).includes('stop_signal'))
    .map((name) => shippedRecipes.read(name))
    .flatMap((recipe) => ('error' in recipe ? [] : recipe));
}

function readShipped(name: string): RecipeOrError {
  const file = `${SHIPPED_DIRECTORY}/${name}.toml`;
  try {
    const { recipe, problems } = readRecipe(readPackageFile(file), file, name);
    return recipe ?? { error: problems.map(({ line, message }) => `${file}:${line}: ${message}`).join('; ') };
  } catch (error) {
    return { error: `its recipe can't be read: ${messageOf(error)}` };
  }
}
