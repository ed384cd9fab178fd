import type { ServerAddress } from '../../lib/index.js';
import { cleanKey, inSubtrees } from '../backends/index.js';
import { type FileSet, type ManagedFile, reloaderOf } from '../desired/index.js';
import type { ReloadGroup } from '../reconcile/index.js';
import type { DrainState, Services } from '../service/index.js';

export interface DrainQuery {
  readonly addresses: readonly ServerAddress[];
  /** The keys of the change that has taken these servers out of service; empty if they aren't known. */
  readonly keys: readonly string[];
}

/** `unconcerned`: the host has no load balancer, and no file that reads the keys. */
export type HostDrainState = DrainState | { readonly state: 'unconcerned' };

export interface DrainDeps {
  readonly files: FileSet;
  readonly serviceGroups: Iterable<ReloadGroup>;
  readonly services: Services;
  readonly syncOnly: boolean;
}

/** Whatever can still end by itself comes before `unobservable`, since `register` stops its server after that. */
const PRECEDENCE = ['routed', 'pending', 'unobservable', 'drained'] as const;

/** Observes once what all load balancers of this host still have to do with some servers. */
export async function observeDrain(
  { addresses, keys }: DrainQuery,
  deps: DrainDeps,
): Promise<HostDrainState> {
  const concerned = keys.length === 0 ? [...deps.files] : readersOf(keys, deps.files);
  const states: DrainState[] = [];
  const observed = new Set<string>();
  for (const group of [...deps.serviceGroups]) {
    const spec = group.members.resources.find(({ service }) => service !== undefined)?.service;
    if (spec === undefined || deps.syncOnly) continue;
    const wasIdle = group.isIdle;
    const state = await deps.services(spec).drainState?.(addresses);
    if (state === undefined) continue;
    observed.add(spec.id);
    // The files on disk may be ahead of the service.
    const isInDoubt = state.state !== 'pending' && !(wasIdle && group.isIdle);
    states.push(
      isInDoubt ? { state: 'pending', reason: `${spec.name}: another change is being applied` } : state,
    );
  }

  // Beside a load balancer, a file is taken for another one's only if it reads the keys and something is reloaded for it.
  const mayRoute = ({ resource }: ManagedFile): boolean =>
    observed.size === 0 || (keys.length > 0 && reloaderOf(resource) !== undefined);
  const isObserved = ({ resource: { service } }: ManagedFile): boolean => observed.has(service?.id ?? '');
  const unobserved = concerned.find((file) => !isObserved(file) && mayRoute(file));
  const unverified = concerned.find(
    (file) => isObserved(file) && file.record.value.service?.status === 'unverified',
  );
  if (unobserved !== undefined) {
    const why = deps.syncOnly
      ? 'is written with --sync-only'
      : 'has neither nginx nor haproxy as its service';
    states.push({ state: 'unobservable', reason: `${unobserved.dest} ${why}` });
  }
  if (unverified !== undefined)
    states.push({ state: 'unobservable', reason: `nothing shows that ${unverified.dest} has been loaded` });
  return states.length === 0 ? { state: 'unconcerned' } : combine(states);
}

function readersOf(keys: readonly string[], files: FileSet): readonly ManagedFile[] {
  const reads = ({ resource, relevantLookups }: ManagedFile, name: string): boolean =>
    relevantLookups?.isAffectedBy(name) ?? inSubtrees(resource.subtrees, name);
  return files
    .candidates(new Set(keys.map(cleanKey)))
    .flatMap(([file, names]) => ([...names].some((name) => reads(file, name)) ? file : []));
}

/** The state of a host, from those of its load balancers. */
export function combine(states: readonly DrainState[]): DrainState {
  const state = PRECEDENCE.find((one) => states.some((other) => other.state === one)) ?? 'drained';
  const reason = states.flatMap((one) => (one.state === state ? (one.reason ?? []) : [])).join('; ');
  // Beside one that runs, the reason of a stopped one would read as if nothing had been observed.
  if (state === 'drained' && states.some((one) => one.reason === undefined)) return { state, reason: '' };
  if (state !== 'pending') return { state, reason };
  const counts = states.flatMap((one) => (one.state === 'pending' ? (one.connections ?? []) : []));
  return {
    state,
    reason,
    ...(counts.length > 0 && { connections: counts.reduce((sum, count) => sum + count) }),
  };
}
