import type { Mirror } from '../../../backends/index.ts';
import type { Syntax } from '../../../lib/syntax/index.ts';
import type { Services } from '../../../services/index.ts';
import type { Resource } from '../../confdir/index.ts';

/** Returns the syntax in which the configuration of a file's service reads it; undefined if it isn't seen to. */
export type SeenSyntax = (resource: Resource, keys: Mirror) => Promise<Syntax | undefined>;

/** Reads a service's configuration once for each copy of the keys, because thousands of files may be rendered from it. */
export function seenSyntaxOf(services: Services): SeenSyntax {
  const read = (resource: Resource) =>
    resource.service && services(resource.service).configuration?.findSyntaxes?.();
  const byKeys = new WeakMap<Mirror, Map<string | undefined, ReturnType<typeof read>>>();
  return async (resource, keys) => {
    const id = resource.service?.id;
    const byService = byKeys.getOrInsertComputed(keys, () => new Map<typeof id, ReturnType<typeof read>>());
    return (await byService.getOrInsertComputed(id, () => read(resource)))?.(resource.dest);
  };
}
