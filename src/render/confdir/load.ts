import { join, resolve } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { givenEnvironment, messageOf, systemCode, TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import type { ExecSettings } from '../../services/index.ts';
import { findTomlFiles, readConfigFile, TOML_EXTENSION } from './directory.ts';
import { readDrafts } from './draft.ts';
import { type Environment, recordingEnvironment } from './environment.ts';
import { withSupervisedCommand } from './exec.ts';
import { parseFile } from './file.ts';
import { reservedForHelpers } from './helper-files.ts';
import type { KeyMatching, PrefixMode } from './keys.ts';
import type { ReservedDirectory } from './ownership.ts';
import { type ConfigProblem, fileProblem } from './problem.ts';
import { isRecipe, type Recipes, readCustomRecipes, recipesFromCopies } from './recipes/recipes.ts';
import { BUILT_IN_DEFAULTS } from './reloading.ts';
import { resolveConfiguration } from './resolve.ts';
import type { Secrets } from './resource.ts';
import {
  type ConfdFile,
  type ConfdFiles,
  type Configuration,
  type Draft,
  NO_DEFINITIONS,
  type PreviousConfiguration,
  type ResourceDefaults,
} from './types.ts';

/** Number of files that are read and parsed in one iteration of the event loop. */
const SLICE = 32;

export interface LoadOptions {
  /** Value of `--template-set`. */
  readonly templateSet?: string | undefined;
  /** Value of `--prefix`, which replaces the prefix of every resource. */
  readonly prefix?: string | undefined;
  /** What `prefix` does to a resource's own prefix; `replace`, as in confd, if undefined. */
  readonly prefixMode?: PrefixMode | undefined;
  /** What `keys` selects in the backend; `paths` if undefined. */
  readonly selection?: KeyMatching | undefined;
  /** If undefined, whether a resource is sensitive depends only on its own settings and on its file's permissions. */
  readonly secrets?: Secrets | undefined;
  /** Environment for `${NAME}` references; the process's own by default. */
  readonly env?: Environment | undefined;
  /** Defaults for settings that a resource doesn't have. */
  readonly defaults?: ResourceDefaults | undefined;
  /** The data directory. Like conf.d and templates, it may not contain any destination. */
  readonly dataDirectory?: string | undefined;
  /** CONFDIR/helpers, for resources that don't come from conf.d. */
  readonly helpersDirectory?: string | undefined;
  /** Base directory for relative destinations; the process's working directory by default. */
  readonly cwd?: string | undefined;
  /** The supervised command, if there is one. {@link load} makes it the service of the files that have no other. */
  readonly exec?: ExecSettings | undefined;
}

/**
 * Reads the `.toml` files under `CONFDIR/conf.d`. Never fails: errors are returned as problems, and a file with an
 * error contributes nothing else.
 */
export async function load(confdir: string, options: LoadOptions = {}): Promise<Configuration> {
  const configuration = await resolveConfiguration(await readFiles(confdir, options), {
    reserved: reservedDirectories(confdir, options),
  });
  return withSupervisedCommand(configuration, options.exec);
}

/**
 * Like {@link load}, as if the file at an absolute `path` were in conf.d, whatever its name. If it isn't there already,
 * its resources replace those that have the same destinations.
 */
export async function loadWithFile(
  confdir: string,
  path: string,
  options: LoadOptions,
): Promise<Configuration> {
  const installed = await readFiles(confdir, options);
  const reserved = reservedDirectories(confdir, options);
  if ([...installed.files, ...installed.problems].some(({ file }) => file === path))
    return withSupervisedCommand(await resolveConfiguration(installed, { reserved }), options.exec);

  const { recipes } = await readCustomRecipes(confdir, []);
  const added = await readFile(path, recipes, confdir, options);
  const dests = new Set(added.file?.resources.map(({ dest }) => dest));
  const others = installed.files.map((file) => ({
    ...file,
    resources: file.resources.filter(({ dest }) => !dests.has(dest)),
  }));
  const files = {
    files: added.file === undefined ? others : [...others, added.file],
    problems: [...installed.problems, ...added.problems],
    isEmpty: false,
  };
  // As in a running daemon, a conflict with the other files is an error of the new one.
  return withSupervisedCommand(
    await resolveConfiguration(files, { reserved, previous: others }),
    options.exec,
  );
}

/**
 * The first half of {@link load}: parses each file separately, for {@link resolveConfiguration}. The recipes (service
 * definitions) in CONFDIR/services are among the files.
 */
export async function readFiles(
  confdir: string,
  options: LoadOptions,
  { files: previous = [], isEmpty: wasEmpty }: PreviousConfiguration = {},
): Promise<ConfdFiles> {
  const directory = resolve(confdir, 'conf.d');
  const { recipes, ...custom } = await readCustomRecipes(confdir, previous);
  let listing: Awaited<ReturnType<typeof findTomlFiles>>;
  try {
    listing = await findTomlFiles(directory);
  } catch (error) {
    const isEmpty =
      wasEmpty || previous.every(({ resources, hooks }) => resources.length + hooks.length === 0);
    const problems = [...custom.problems, unreadableDirectory(directory, error, isEmpty)];
    return { files: custom.files, problems, isEmpty };
  }
  const files: ConfdFile[] = [...custom.files];
  const problems: ConfigProblem[] = [...custom.problems, ...listing.problems];
  const drafts: Draft[] = [];
  for (const [index, name] of listing.files.entries()) {
    if (index % SLICE === SLICE - 1) await setImmediate();
    const result = await readFile(name, recipes, confdir, options);
    if (result.file !== undefined) files.push(result.file);
    problems.push(...result.problems);
    drafts.push(...(result.drafts ?? []));
  }
  if (listing.files.length === 0)
    problems.push(fileProblem(directory, 'Found no templates: put NAME.toml files into it', 'warning'));
  // The files may be in a subdirectory that can't be read.
  return { files, problems, drafts, isEmpty: listing.files.length + listing.problems.length === 0 };
}

/**
 * Parses the copies of the last valid files that the state directory keeps. Copies that this version of confetd no
 * longer accepts are skipped.
 */
export function parseSavedCopies(
  copies: readonly Pick<ConfdFile, 'name' | 'text' | 'env'>[],
  confdir: string,
  options: LoadOptions,
): readonly ConfdFile[] {
  const recipes = recipesFromCopies(copies);
  return copies.flatMap((copy) => {
    const { name, text, env } = copy;
    if (isRecipe(copy)) return { ...copy, file: resolve(confdir, 'conf.d', name), ...NO_DEFINITIONS };
    return parse(name, Buffer.from(text), recipes, confdir, { ...options, env }).file ?? [];
  });
}

/** `name` is absolute, or relative to conf.d. */
async function readFile(
  name: string,
  recipes: Recipes,
  confdir: string,
  options: LoadOptions,
): Promise<ReturnType<typeof parse>> {
  const path = resolve(confdir, 'conf.d', name);
  const bytes = await readConfigFile(path);
  if (typeof bytes === 'string') return { problems: [fileProblem(path, bytes)] };
  return parse(name, bytes, recipes, confdir, { ...options, env: options.env ?? givenEnvironment() });
}

function parse(
  name: string,
  bytes: Buffer,
  recipes: Recipes,
  confdir: string,
  options: LoadOptions & { readonly env: Environment },
): {
  readonly problems: readonly ConfigProblem[];
  readonly file?: ConfdFile;
  readonly drafts?: readonly Draft[];
} {
  const file = resolve(confdir, 'conf.d', name);
  const used: Record<string, string> = {};
  const context = {
    ...optionsContext(options),
    file,
    name: name.replace(TOML_EXTENSION, ''),
    templates: resolve(confdir, 'templates'),
    env: recordingEnvironment(options.env, used),
    recipes,
  };
  const { problems, ...defined } = parseFile(bytes, context);
  if (problems.some(({ severity }) => severity === 'error'))
    return { problems, drafts: readDrafts(bytes, context) };
  return { problems, file: { file, name, text: bytes.toString('utf8'), env: used, ...defined } };
}

/** The part of a file's context that follows from the options. */
export function optionsContext(options: LoadOptions) {
  return {
    cwd: options.cwd ?? process.cwd(),
    prefix: options.prefix === undefined || options.prefix === '' ? undefined : options.prefix,
    prefixMode: options.prefixMode ?? 'replace',
    selection: options.selection ?? 'paths',
    secrets: options.secrets,
    templateRoot: options.templateSet && TEMPLATES_DIRECTORY + options.templateSet,
    defaults: options.defaults ?? BUILT_IN_DEFAULTS,
  };
}

/** The directories that must not contain any destination of this configuration. */
export function reservedDirectories(confdir: string, options: LoadOptions): readonly ReservedDirectory[] {
  const data = options.dataDirectory;
  return [
    { directory: resolve(confdir, 'conf.d'), name: 'the conf.d directory' },
    { directory: resolve(confdir, 'templates'), name: 'the templates directory' },
    { directory: resolve(confdir, 'services'), name: 'the services directory' },
    ...reservedForHelpers(resolve(confdir, 'helpers')),
    ...(data === undefined ? [] : [{ directory: resolve(data), name: 'the data directory' }]),
  ];
}

/** Formats a problem as `file:line:column: message`. */
export function formatProblem({ file, line, column, message }: ConfigProblem): string {
  const position = line === 0 ? '' : `:${line}:${column}`;
  return `${file}${position}: ${message}`;
}

/** Whether a problem makes a command fail: an error always does, and a warning does with --strict. */
export function isFatal({ severity }: ConfigProblem, strict: boolean): boolean {
  return strict || severity === 'error';
}

/** Logs the problems of conf.d. Returns the number of fatal ones. */
export function logProblems({ problems }: Configuration, strict: boolean, log: Log): number {
  for (const problem of problems)
    log[problem.severity === 'error' ? 'error' : 'warn']({}, formatProblem(problem));
  return problems.filter((problem) => isFatal(problem, strict)).length;
}

/** A missing directory is an error if resources or hooks are in effect, which then stay so. */
function unreadableDirectory(directory: string, error: unknown, isEmpty: boolean): ConfigProblem {
  const code = systemCode(error);
  if (code === 'ENOENT') {
    const message = isEmpty
      ? 'Found no templates: the directory does not exist; create it, or set its parent with --confdir'
      : 'the directory is gone: restore it, or create it without files to remove all resources and hooks';
    return fileProblem(directory, message, isEmpty ? 'warning' : 'error');
  }
  if (code === 'ENOTDIR') {
    return fileProblem(
      directory,
      'not a directory: --confdir must name the directory that contains conf.d and templates',
    );
  }
  if (code === 'EACCES')
    return fileProblem(directory, 'no permission to read the directory: change its mode or its owner');
  return fileProblem(directory, `the directory can't be read: ${messageOf(error)}`);
}

/**
 * The problems of a configuration, with an error if it defines nothing. For commands whose success is a gate, which a
 * wrong --confdir must not open.
 */
export function requireDefinitions(
  confdir: string,
  configuration: Configuration,
  furtherAdvice = '',
): readonly ConfigProblem[] {
  const { resources, hooks, problems } = configuration;
  const isEmpty = resources.length + hooks.length === 0;
  if (!isEmpty || problems.some(({ severity }) => severity === 'error')) return problems;
  const directory = join(resolve(confdir), 'conf.d');
  const message =
    'there is no resource to check: set --confdir to the directory that contains conf.d and templates';
  return [
    ...problems.filter(({ file }) => file !== directory),
    fileProblem(directory, message + furtherAdvice),
  ];
}
