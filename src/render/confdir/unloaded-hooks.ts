import { relative } from 'node:path';
import { isWithin } from '../../lib/index.ts';
import { TOML_EXTENSION } from './directory.ts';
import type { Configuration } from './types.ts';

/**
 * How the default names of the hooks begin that an error may keep from being loaded: `web#` for the file `web.toml`, `sub/` for a
 * subdirectory, and the empty string for `directory` itself, which is conf.d.
 */
export function unloadedHookPrefixes(
  { hooks, problems }: Configuration,
  directory: string,
): readonly string[] {
  const loaded = new Set(hooks.map(({ position }) => position.file));
  return problems
    .filter(({ severity, file }) => severity === 'error' && isWithin(directory, file) && !loaded.has(file))
    .map(({ file }) => {
      const path = relative(directory, file);
      return TOML_EXTENSION.test(path) ? path.replace(TOML_EXTENSION, '#') : path && `${path}/`;
    });
}
