// Tells whether a one-shot run reads the source that has created the file of an item. Only that source can show that the
// item was deleted: any other may never have had it.

import { ENVIRONMENT, type LayerKeys, type Mirror } from '../../../backends/index.ts';
import { clusterOf } from '../../../lib/index.ts';
import { backendOf, hasHistory, hasKeys, isLocal } from '../../key-loss/index.ts';
import type { FileVersion } from '../../model/index.ts';

/** A path such as that of a shell's `<(command)`, which names another file of keys in each run. */
const DESCRIPTOR = /\/dev\/stdin|\/(?:dev|proc\/[^/]+)\/fd\//;

export type ItemSource = Pick<FileVersion, 'itemSource' | 'itemFilter'>;

/** The layer that has the keys of an item. The environment counts only if no other layer has any. */
export function itemSourceOf({ layers }: Mirror, item: string): ItemSource {
  const layer = layers.find((one) => one.origin !== ENVIRONMENT && hasKeys(one, item));
  return { itemSource: layer?.origin ?? ENVIRONMENT, ...(layer?.filter && { itemFilter: layer.filter }) };
}

/**
 * What kind of source has had an item, if none of the `layers` is the same one. `local` is variables or files of keys, and
 * `remote` is a store or a command.
 */
export function otherSource(
  { itemSource = ENVIRONMENT, itemFilter }: ItemSource,
  layers: readonly LayerKeys[],
): 'local' | 'remote' | undefined {
  if (itemSource === ENVIRONMENT || DESCRIPTOR.test(itemSource)) return 'local';
  // Release 0.2.0 has recorded no filter. Without one, a run reads all files that an earlier one may have read.
  const isSame = ({ origin, filter }: LayerKeys): boolean =>
    identityOf(origin) === identityOf(itemSource) && filter === itemFilter;
  if (layers.some(isSame)) return undefined;
  return isLocal({ origin: itemSource }) ? 'local' : 'remote';
}

/** A restored cluster keeps its ID, and the order of a store's addresses may be random, as it is in SRV records. */
function identityOf(origin: string): string {
  if (hasHistory(origin)) return clusterOf(origin);
  if (isLocal({ origin })) return origin;
  const addresses = origin.slice(origin.indexOf(':') + 1).split(', ');
  return `${backendOf(origin)}:${addresses.sort().join(', ')}`;
}
