import { basename, dirname, join, resolve } from 'node:path';
import { isWithin } from '../../../lib/index.ts';
import { type Environment, expandVariables } from '../environment.ts';
import { RELOAD, SERVICE } from '../settings/declarations.ts';
import type { Fields } from '../toml/fields.ts';
import { type FilledRecipe, fillRecipe, instanceId } from './fill.ts';
import { fillText, type SettingValues } from './placeholders.ts';
import { environmentReader, readProbe, requireSiteName } from './probe.ts';
import type { Recipes } from './recipes.ts';
import type { Recipe, ServiceDeclaration } from './types.ts';

export interface ServiceContext {
  readonly recipes: Recipes;
  /** Base directory for relative paths. */
  readonly cwd: string;
  /** Environment for `${NAME}` references. */
  readonly env: Environment;
  /** The files that are written for the service. */
  readonly dests?: readonly string[];
}

/** Reads `service` and `probe`. */
export function readService(fields: Fields, context: ServiceContext): ServiceDeclaration | undefined {
  const { cwd, env } = context;
  const probe = readProbe(fields, environmentReader(env, { hasForEach: fields.keys.includes('for_each') }));
  if (!fields.has('service')) {
    if (fields.has('probe'))
      fields.error(
        'probe',
        'probe requires a service: write service = "nginx", or use verify_cmd instead. The probe of a supervised command belongs under [exec]',
      );
    return undefined;
  }
  const service = RELOAD.service.read(fields);
  const table = typeof service === 'object' ? service : undefined;
  const name = typeof service === 'object' ? SERVICE.name.read(service) : service;
  const [nameTable, key] = table === undefined ? [fields, 'service'] : [table, 'name'];
  if (name === undefined) return undefined;
  const recipe = context.recipes.find(name);
  if ('error' in recipe) return nameTable.error(key, recipe.error);
  requireSiteName(fields, recipe, probe);
  const given = new Map<string, string>();
  for (const [setting, { fallback }] of recipe.settings) {
    const value = table && expandVariables(table, setting, table.string(setting), env);
    if (value !== undefined) given.set(setting, resolvePath(setting, value, cwd));
    else if (fallback === undefined && table?.has(setting) !== true)
      nameTable.error(
        key,
        `${name} needs a ${setting}: write service = { name = "${name}", ${setting} = "…" }`,
      );
  }
  const allowsRestart = table && SERVICE.allowsRestart.given(table);
  table?.rejectUnknown();
  for (const [setting, version] of olderVersionsInUse(recipe, given, context)) given.set(setting, version);
  const defaultConfig = findDefaultConfig(recipe, given, cwd);
  const assumedMainFile = given.has('config')
    ? undefined
    : findSeparateMainFile(defaultConfig, context.dests ?? []);
  if (assumedMainFile !== undefined) given.set('config', assumedMainFile);
  const id = instanceId(recipe, resolveSettings(recipe, given, cwd));
  return { recipe, id, settings: given, assumedMainFile, probe, allowsRestart, cwd };
}

/**
 * Returns the service's recipe (how to check and reload it) with its settings filled in. `given` are the settings of all
 * resources of the instance.
 */
export function fillService(declaration: ServiceDeclaration, given = declaration.settings): FilledRecipe {
  const { recipe, id, assumedMainFile: main, cwd } = declaration;
  const defaultConfig = findDefaultConfig(recipe, given, cwd);
  const config = given.get('config') ?? '';
  const values = resolveSettings(recipe, given, cwd);
  const isSeparate = config !== '' && defaultConfig !== '' && !isWithin(dirname(defaultConfig), config);
  const { spec, ...commands } = fillRecipe(
    recipe,
    isSeparate
      ? resolveSettings(recipe, separateInstanceSettings(config, recipe, values, given), cwd)
      : values,
  );
  return {
    ...commands,
    spec: {
      ...spec,
      id,
      givenSettings: [...given.keys()],
      isUnitAssumed: given.has('pid_file') && !given.has('unit'),
    },
    mainFileHint:
      main &&
      `${main} is assumed to be the main file of ${recipe.name}. If ${defaultConfig} includes it, write service = { name = "${recipe.name}", config = "${defaultConfig}" }`,
  };
}

/** Whether a resource of nginx or HAProxy has none of the settings that tell instances apart. */
export function namesNoInstance({ recipe, settings }: ServiceDeclaration): boolean {
  return (
    recipe.driver !== undefined && !['config', 'pid_file', 'unit'].some((setting) => settings.get(setting))
  );
}

/**
 * Whether a file of nginx or HAProxy leaves its instance open: its resource names none, and the file isn't in the
 * directory of the default instance.
 */
export function lacksInstance(dest: string, declaration: ServiceDeclaration): boolean {
  const { recipe, settings, cwd } = declaration;
  return namesNoInstance(declaration) && !isWithin(dirname(findDefaultConfig(recipe, settings, cwd)), dest);
}

/**
 * Several versions can be installed side by side, as after an upgrade of the distribution. Files in the configuration
 * directory of an older one belong to that version, not to the highest.
 */
function olderVersionsInUse(
  recipe: Recipe,
  given: SettingValues,
  { cwd, dests = [] }: ServiceContext,
): SettingValues {
  const config = given.get('config');
  const paths = config === undefined ? dests : [config];
  const versions = new Map<string, string>();
  for (const [setting, { installed = [] }] of recipe.settings) {
    if (given.has(setting)) continue;
    const inUse = installed.find((version) => {
      const main = findDefaultConfig(recipe, new Map([...given, [setting, version]]), cwd);
      return main !== '' && paths.some((path) => isWithin(dirname(main), path));
    });
    if (inUse !== undefined && inUse !== installed[0]) versions.set(setting, inUse);
  }
  return versions;
}

/** The main file that the recipe would use with the other given settings, such as a version; '' if it has none. */
function findDefaultConfig(recipe: Recipe, given: SettingValues, cwd: string): string {
  const others = new Map([...given].filter(([setting]) => setting !== 'config'));
  return resolveSettings(recipe, others, cwd).get('config') ?? '';
}

function resolveSettings({ settings }: Recipe, given: SettingValues, cwd: string): SettingValues {
  const values = new Map<string, string>();
  for (const [setting, { fallback = '' }] of settings)
    values.set(setting, resolvePath(setting, given.get(setting) ?? fillText(fallback, values), cwd));
  return values;
}

function resolvePath(setting: string, value: string, cwd: string): string {
  return value !== '' && isPath(setting) ? resolve(cwd, value) : value;
}

/**
 * Finds the main configuration file of a separate instance of the service, such as `nginx -p /srv/web -c nginx.conf`: a
 * destination with the default name in another directory. A file below the default directory doesn't count, because the
 * default main file includes it.
 */
function findSeparateMainFile(defaultConfig: string, dests: readonly string[]): string | undefined {
  // With a placeholder of for_each, each item has a file of its own, but all belong to one service.
  return dests.find(
    (dest) =>
      defaultConfig !== '' &&
      basename(dest) === basename(defaultConfig) &&
      !isWithin(dirname(defaultConfig), dest) &&
      !dest.includes('{{'),
  );
}

/**
 * Returns the settings of a separate instance. Its files are expected next to its main file, not at the default paths.
 */
function separateInstanceSettings(
  main: string,
  { settings }: Recipe,
  defaults: SettingValues,
  given: SettingValues,
): SettingValues {
  const directory = dirname(main);
  const siblingFiles = [...defaults]
    .filter(([setting, path]) => path !== '' && /^(?:pid_file|log_file|socket)$/.test(setting))
    .map(([setting, path]) => [setting, join(directory, basename(path))] as const);
  const relocated = [...settings].flatMap(([setting, { elsewhere }]) =>
    elsewhere === undefined ? [] : [[setting, elsewhere] as const],
  );
  return new Map([['unit', ''], ...siblingFiles, ...relocated, ...given]);
}

/** Settings with these names are paths. In a resource they may be relative, like dest. */
function isPath(setting: string): boolean {
  return setting === 'config' || /(?:^|_)(?:file|dir|socket)$/.test(setting);
}
