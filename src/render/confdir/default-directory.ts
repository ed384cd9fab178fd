import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { systemCode } from '../../lib/index.ts';
import { TOML_EXTENSION } from './directory.ts';

export const CONFETD_DIRECTORY = '/etc/confetd';
export const CONFD_DIRECTORY = '/etc/confd';

/** Bounds the search, because symbolic links may form a loop. */
const MAX_DEPTH = 8;

/**
 * Returns the configuration directory to use without --confdir: confd's if only that has resources, otherwise
 * confetd's.
 */
export function defaultDirectory(): { readonly directory: string; readonly warnings: readonly string[] } {
  const hasResources = (directory: string): boolean => hasTomlFile(join(directory, 'conf.d'), MAX_DEPTH);
  if (!hasResources(CONFD_DIRECTORY)) return { directory: CONFETD_DIRECTORY, warnings: [] };
  if (!hasResources(CONFETD_DIRECTORY)) return { directory: CONFD_DIRECTORY, warnings: [] };
  return {
    directory: CONFETD_DIRECTORY,
    warnings: [
      `${CONFD_DIRECTORY}/conf.d is ignored, because ${CONFETD_DIRECTORY}/conf.d has resources too: move them into one directory, or choose one with --confdir`,
    ],
  };
}

function hasTomlFile(directory: string, depth: number): boolean {
  try {
    return readdirSync(directory)
      .filter((name) => !name.startsWith('.'))
      .some(
        (name) => TOML_EXTENSION.test(name) || (depth > 0 && hasTomlFile(join(directory, name), depth - 1)),
      );
  } catch (error) {
    // An unprivileged user should get a permission error for the daemon's directory, not results from the other one.
    return systemCode(error) === 'EACCES';
  }
}
