import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../lib/index.ts';
import type { ReservedDirectory } from './ownership.ts';

/** Whether an entry of CONFDIR/helpers is loaded. Editors and Kubernetes create hidden ones. */
export function isHelperFile(name: string): boolean {
  return /^[^.].*\.c?js$/i.test(name);
}

/**
 * The paths at which a rendered file would be loaded as code: the directory, and its entries that are links, since they
 * may lead out of it.
 */
export function reservedForHelpers(directory: string): readonly ReservedDirectory[] {
  // From a directory that can't be listed, no helper is loaded either.
  const entries = attempt(() => readdirSync(directory, { withFileTypes: true })) ?? [];
  const links = entries.filter((entry) => entry.isSymbolicLink());
  return [
    { directory, name: 'the helpers directory' },
    ...links.map(({ name }) => ({ directory: join(directory, name), name: 'the linked helper' })),
  ];
}
