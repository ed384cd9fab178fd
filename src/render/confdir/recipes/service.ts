import { basename, dirname, join, resolve } from 'node:path';
import { isWithin } from '../../../lib/index.js';
import { commandText } from '../../../lib/subprocess/index.js';
import { type Environment, fromEnvironment } from '../environment.js';
import type { Fields } from '../toml/fields.js';
import { type FilledRecipe, fillRecipe } from './fill.js';
import { fillCommand, fillText, type Values } from './placeholders.js';
import { readProbe, textsWithEnvironment } from './probe.js';
import type { Recipes } from './recipes.js';
import type { Recipe } from './types.js';

export interface ServiceSurroundings {
  readonly recipes: Recipes;
  /** Base directory for relative paths. */
  readonly cwd: string;
  /** Environment for `${NAME}` references. */
  readonly env: Environment;
  /** The files that are written for the service. */
  readonly dests?: readonly string[];
}

/** Reads `service` and `probe`. */
export function readService(fields: Fields, around: ServiceSurroundings): FilledRecipe | undefined {
  const { cwd, env } = around;
  const probe = readProbe(fields, textsWithEnvironment(env));
  if (!fields.has('service')) {
    if (fields.has('probe'))
      fields.error('probe', 'probe requires a service: write service = "nginx", or use verify_cmd instead');
    return undefined;
  }
  const table = fields.isTable('service') ? fields.table('service', '{ name = "nginx" }') : undefined;
  table?.require('name', 'service = { name = "nginx", … }');
  const [place, key] = table === undefined ? [fields, 'service'] : [table, 'name'];
  const name = place.name(key);
  if (name === undefined) return undefined;
  const recipe = around.recipes.find(name);
  if ('error' in recipe) return place.error(key, recipe.error);
  const given = new Map<string, string>();
  for (const [setting, { fallback }] of recipe.settings) {
    const own = table && fromEnvironment(table, setting, table.text(setting), env);
    if (own !== undefined) given.set(setting, own);
    else if (fallback === undefined && table?.has(setting) !== true)
      place.error(key, `${name} needs a ${setting}: write service = { name = "${name}", ${setting} = "…" }`);
  }
  table?.rejectUnknown();
  const usual = valuesOf(recipe, given, cwd);
  const usualConfig = usual.get('config') ?? '';
  const main = given.has('config') ? undefined : ownMainFile(usualConfig, around.dests ?? []);
  const values = main === undefined ? usual : valuesOf(recipe, ownSettings(main, recipe, usual, given), cwd);
  const { spec, ...commands } = fillRecipe(recipe, values);
  return {
    ...commands,
    spec: { ...spec, probe: probe ?? spec.probe, isUnitAssumed: given.has('pid_file') && !given.has('unit') },
    partHint:
      main &&
      `${main} is taken for the main file of ${name}. If ${usualConfig} includes it, write service = { name = "${name}", config = "${usualConfig}" }`,
  };
}

function valuesOf({ settings }: Recipe, given: Values, cwd: string): Values {
  const values = new Map<string, string>();
  for (const [setting, { fallback = '' }] of settings) {
    const value = given.get(setting) ?? fillText(fallback, values);
    values.set(setting, value !== '' && isPath(setting) ? resolve(cwd, value) : value);
  }
  return values;
}

/**
 * Finds the main file of an instance of its own, such as that of `nginx -p /srv/web -c nginx.conf`. It has the usual
 * name in another directory. Below the usual directory, it is a file that the usual one includes.
 */
function ownMainFile(usual: string, dests: readonly string[]): string | undefined {
  // With a placeholder of for_each, each item has a file of its own, but all belong to one service.
  return dests.find(
    (dest) =>
      usual !== '' &&
      basename(dest) === basename(usual) &&
      !isWithin(dirname(usual), dest) &&
      !dest.includes('{{'),
  );
}

/** The usual paths belong to another instance, so the files of this one are expected next to its main file. */
function ownSettings(main: string, { settings }: Recipe, usual: Values, given: Values): Values {
  const directory = dirname(main);
  const beside = [...usual]
    .filter(([setting, path]) => path !== '' && /^(?:pid_file|log_file|socket)$/.test(setting))
    .map(([setting, path]) => [setting, join(directory, basename(path))] as const);
  // Where programs are built from source, the main file is in PREFIX/conf.
  const prefix = basename(directory) === 'conf' ? dirname(directory) : directory;
  const others = [...settings].flatMap(([setting, { elsewhere }]) =>
    elsewhere === undefined
      ? []
      : [[setting, commandText(fillCommand(elsewhere, new Map([['directory', prefix]])))] as const],
  );
  return new Map([['config', main], ['unit', ''], ...beside, ...others, ...given]);
}

/** Settings with these names are paths. In a resource they may be relative, like dest. */
function isPath(setting: string): boolean {
  return setting === 'config' || /(?:^|_)(?:file|dir|socket)$/.test(setting);
}
