import { sep } from 'node:path';

/** Whether a path is the directory itself or inside it. Both must be absolute and normalized. */
export function isWithin(directory: string, path: string): boolean {
  return path === directory || path.startsWith(directory.endsWith(sep) ? directory : `${directory}${sep}`);
}
