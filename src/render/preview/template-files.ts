import { extname, join } from 'node:path';
import { systemCode } from '../../lib/index.js';
import type { RenderFiles } from '../engine/index.js';

/** Maximum number of files in a template directory. */
const MAX_FILES = 10_000;
const MAX_DEPTH = 32;

/**
 * Returns the sorted templates and partials under a directory, recognized by their extensions; none if it is missing.
 * Links are followed, but each directory is visited once, and dotfiles are skipped. `cut` is set if the limit was
 * exceeded.
 */
export async function templateFiles(
  directory: string,
  files: Pick<RenderFiles, 'list' | 'resolve'>,
): Promise<{ readonly paths: readonly string[]; readonly cut: boolean }> {
  const paths: string[] = [];
  const visited = new Set<string>();
  let pending = [directory];
  for (let depth = 0; depth <= MAX_DEPTH && pending.length > 0; depth++) {
    const below: string[] = [];
    for (const path of pending) {
      const real = await files.resolve(path).catch(() => path);
      if (visited.has(real)) continue;
      visited.add(real);
      for (const name of await namesIn(path, files)) {
        if (name.startsWith('.')) continue;
        const isTemplate = ['.hbs', '.tmpl'].includes(extname(name));
        (isTemplate ? paths : below).push(join(path, name));
        if (paths.length + below.length > MAX_FILES) return { paths: paths.sort(), cut: true };
      }
    }
    pending = below;
  }
  return { paths: paths.sort(), cut: pending.length > 0 };
}

/** Returns no names if the path isn't a directory or isn't readable. */
async function namesIn(path: string, files: Pick<RenderFiles, 'list'>): Promise<readonly string[]> {
  try {
    return await files.list(path);
  } catch (error) {
    if (systemCode(error) === 'ENOTDIR' || systemCode(error) === 'EACCES') return [];
    throw error;
  }
}
