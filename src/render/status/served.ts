// Which keys a host's services go on using after its confetd has stopped.

import { inSubtrees } from '../../backends/index.ts';
import { type Clock, withTimeout } from '../../lib/io/index.ts';
import type { ServiceSpec, Services } from '../../services/index.ts';
import type { Resource } from '../confdir/index.ts';
import { type ManagedFile, pathsWithin } from '../desired/index.ts';
import type { ReloadGroup } from '../reconcile/index.ts';

/** A service that doesn't answer must not delay the stop. Its previous answer then counts. */
const LOOK_TIMEOUT_MS = 1_000;

/**
 * Looks at the services, and returns subtrees with all keys that the files of the running ones read. A supervised service
 * doesn't count, because it ends with confetd.
 */
export async function servedSubtrees(
  resources: readonly Resource[],
  groups: Iterable<Pick<ReloadGroup, 'health' | 'managedFiles'>>,
  { services, clock }: { readonly services: Services; readonly clock: Clock },
): Promise<readonly string[]> {
  const staysRunning = async (spec: ServiceSpec): Promise<boolean> => {
    const service = services(spec);
    return !(await service.process?.runsSupervised()) && (await service.health()).status === 'running';
  };
  const running = await Promise.all(
    [...groups].map(async ({ health, managedFiles }) => {
      const spec = managedFiles.resources[0]?.service;
      if (spec === undefined || spec.isSupervised === true) return [];
      const runs =
        (await withTimeout(clock, LOOK_TIMEOUT_MS, staysRunning(spec))) ?? health?.status === 'running';
      return runs ? [...managedFiles] : [];
    }),
  );
  const files = running.flat();
  const ids = new Set(files.flatMap(({ resource }) => resource.service?.id ?? []));
  const isServed = ({ service }: Resource): boolean => service !== undefined && ids.has(service.id);
  // A new item would get a file.
  const roots = resources.filter(isServed).flatMap(({ forEach }) => forEach?.root ?? []);
  const read = files.filter((file) => !file.isExcluded).flatMap(subtreesReadBy);
  return [...new Set([...roots, ...read.filter((subtree) => !inSubtrees(roots, subtree))])];
}

function subtreesReadBy({ resource: { subtrees }, reads }: ManagedFile): readonly string[] {
  return reads.areKnown ? pathsWithin(subtrees, reads.readSets) : subtrees;
}
