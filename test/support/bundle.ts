import { existsSync, readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';

const SRC = resolve(import.meta.dirname, '../../src');

/** The modules that a file in dist/ bundles, as paths relative to src/. */
export function bundledModules(path: string): readonly string[] {
  const map = `${path}.map`;
  // A file that contains only the bundler's runtime has no source map.
  if (!existsSync(map)) return [];
  const { sources } = JSON.parse(readFileSync(map, 'utf8')) as { sources: readonly string[] };
  return sources.map((source) => relative(SRC, resolve(dirname(path), source)));
}
