// Resources and hooks for tests. confetd's own parser makes them, so a new setting needs no change in any test.

import { parseFile } from '../../src/render/confdir/file.ts';
import { optionsContext } from '../../src/render/confdir/load.ts';
import { Recipes } from '../../src/render/confdir/recipes/recipes.ts';
import type { FileContext } from '../../src/render/confdir/resource.ts';
import type { Configuration, Hook, Resource } from '../../src/render/confdir/types.ts';

/** The context of a file in conf.d, for a daemon without flags or environment variables. */
export function fileContext(more: Partial<FileContext> = {}): FileContext {
  return {
    ...optionsContext({ cwd: '/' }),
    file: 'a.toml',
    name: 'a',
    templates: '/templates',
    env: {},
    recipes: more.recipes ?? new Recipes(),
    ...more,
  };
}

/** Parses a file of conf.d, and throws if it has a problem. */
export function parseValid(toml: string, context: Partial<FileContext> = {}): Configuration {
  const parsed = parseFile(Buffer.from(toml), fileContext(context));
  if (parsed.problems.length > 0) throw new Error(`${parsed.problems[0]?.message}, in:\n${toml}`);
  return parsed;
}

/** The resource of a `[template]` with these lines, besides `src` and `dest`. */
export function parsedResource(lines = ''): Resource {
  const [resource] = parseValid(`[template]\nsrc = "a.hbs"\ndest = "/a"\n${lines}`).resources;
  if (resource === undefined) throw new Error(`no resource in:\n${lines}`);
  return resource;
}

/** The hook of a `[[hook]]` with these lines, besides `command`. */
export function parsedHook(lines = ''): Hook {
  const [hook] = parseValid(`[[hook]]\ncommand = "true"\n${lines}`).hooks;
  if (hook === undefined) throw new Error(`no hook in:\n${lines}`);
  return hook;
}
