import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Recipe, Setting } from './types.js';

/** Returns the installed versions, highest first, for an absolute path with one `*` in place of the version. */
export type FindVersions = (pattern: string) => readonly string[];

const VERSION = /^\d+(?:\.\d+)*$/;

/** Makes the highest installed version the default of each setting with `find`. */
export function withInstalledVersions(recipe: Recipe, findVersions: FindVersions): Recipe {
  const settings = [...recipe.settings].map(([name, setting]): [string, Setting] => {
    const installed = setting.find === undefined ? [] : findVersions(setting.find);
    return [name, installed.length === 0 ? setting : { ...setting, fallback: installed[0], installed }];
  });
  return { ...recipe, settings: new Map(settings) };
}

export const findVersionsOnDisk: FindVersions = (pattern) => {
  const [before = '', after = ''] = pattern.split('*');
  const [suffix = ''] = after.split('/');
  const prefix = basename(`${before}*`).slice(0, -1);
  return namesIn(dirname(`${before}*`))
    .filter((name) => name.startsWith(prefix) && name.endsWith(suffix))
    .map((name) => name.slice(prefix.length, name.length - suffix.length))
    .filter((version) => VERSION.test(version) && existsSync(before + version + after))
    .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
};

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    // The program isn't installed.
    return [];
  }
}
