import type { ServiceWarning } from '../../types.ts';
import { emptyBackendWarning } from '../empty-backend.ts';
import { childrenOf, modulesOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';

/** What is read only if an upstream has no server, which is rare. */
interface Details {
  /** The configuration before the change. */
  readonly before: () => Promise<NginxConfiguration>;
  /** Tells which upstreams get requests before or after the change. */
  readonly selected: (version: 'before' | 'after') => Promise<(name: string) => boolean>;
}

/**
 * Finds the upstreams that are in use, and have no server but those that are `down`. A switch to an idle one removes no
 * server, so it gets an ordinary warning.
 */
export async function findEmptyUpstreams(
  after: NginxConfiguration,
  details: Details,
): Promise<readonly ServiceWarning[]> {
  // A file that is left out may have the servers.
  if (!after.isComplete || after.missing !== undefined) return [];
  const empty = [...upstreamsOf(after)].filter(([, { server }]) => server === undefined);
  if (empty.length === 0) return [];
  const [previous, isSelected] = [upstreamsOf(await details.before()), await details.selected('after')];
  const inUse = empty.filter(([, { name }]) => isSelected(name));
  if (inUse.length === 0) return [];
  const wasSelected = await details.selected('before');
  return inUse.flatMap(([id, { name }]) => {
    const old = previous.get(id);
    const text = `upstream "${name}" has come into use, but has no server`;
    const isOwn = old !== undefined && old.server === undefined && !wasSelected(name);
    return [
      emptyBackendWarning(`upstream ${name}`, old?.server),
      { text, path: undefined, fingerprint: text, isOwn },
    ];
  });
}

/** By module and name, the upstreams with their first server: see `Selection.hasFirstServer`. */
function upstreamsOf(configuration: NginxConfiguration) {
  const upstreams = new Map<string, { readonly name: string; readonly server: NginxStatement | undefined }>();
  for (const module of modulesOf(configuration))
    for (const upstream of childrenOf(module, 'upstream')) {
      const name = (upstream.args[0] ?? '').toLowerCase();
      upstreams.set(`${module.name} ${name}`, { name, server: childrenOf(upstream, 'server')[0] });
    }
  return upstreams;
}
