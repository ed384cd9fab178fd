import { cleanKey } from '../../backends/index.ts';
import { formatServerAddress, type ServerAddress } from '../../lib/index.ts';
import type {
  BackendHealth,
  DrainObservation,
  DrainRequest,
  DrainState,
  FileChange,
  LoadBalancer,
  ServiceSpec,
  Services,
} from '../../services/index.ts';
import { type Configuration, inRole } from '../confdir/index.ts';
import { type FileSet, type ManagedFile, reloaderOf } from '../desired/index.ts';
import type { ReloadGroup } from '../reconcile/index.ts';

export interface DrainQuery {
  readonly addresses: readonly ServerAddress[];
  /** The keys of the change that has taken these servers out of service; empty if they aren't known. */
  readonly keys: readonly string[];
  /** The first revision of that change. */
  readonly since?: number | undefined;
  /** From the previous observation of the same drain. */
  readonly baselines?: Baselines | undefined;
}

/** By the ID of a load balancer, its last observation that no change has overlapped. */
type Baselines = ReadonlyMap<string, DrainObservation>;

/** `unconcerned`: the host has no load balancer, and no file that reads the keys. */
export type HostDrainState = (DrainState | { readonly state: 'unconcerned' }) &
  BackendHealth & {
    /** The addresses that all load balancers of the host have as `unlisted`, and that any has as `unconfirmed`. */
    readonly unlisted?: string[];
    readonly unconfirmed?: string[];
    readonly baselines?: Baselines;
  };

export interface DrainDeps {
  readonly files: FileSet;
  readonly serviceGroups: Iterable<ReloadGroup>;
  readonly services: Services;
  readonly syncOnly: boolean;
}

/** Whatever can still end by itself comes before `unobservable`, since `register` stops its server after that. */
const PRECEDENCE = ['routed', 'pending', 'unobservable', 'drained'] as const;

const STALLED = { state: 'pending', reason: "an earlier change can't be completed" } as const;

/** Observes once what all load balancers of this host still have to do with some servers. */
export async function observeDrain(
  { addresses, keys, since, baselines: earlier }: DrainQuery,
  deps: DrainDeps,
): Promise<HostDrainState> {
  const concerned = keys.length === 0 ? [...deps.files] : readersOf(keys, deps.files);
  const states: DrainState[] = [];
  const healths: BackendHealth[] = [];
  const observed = new Map<string, DrainObservation>();
  for (const group of [...deps.serviceGroups]) {
    const spec = group.managedFiles.resources.find(({ service }) => service !== undefined)?.service;
    if (spec === undefined || deps.syncOnly) continue;
    const { loadBalancer } = deps.services(spec);
    if (loadBalancer === undefined) continue;
    const files = [...group.managedFiles];
    const unedited = files.flatMap((file) => withoutEdit(file, since));
    const request = { addresses, since, unedited, dests: files.map(({ dest }) => dest) };
    const found = await observeService(group, loadBalancer, request, earlier?.get(spec.id));
    if (found === undefined) continue;
    observed.set(spec.id, found.baseline);
    states.push(found.state);
    healths.push(found.health ?? {});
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
    states.push({ state: 'unobservable', reason: `${unverified.dest} is unverified` });
  if (states.length === 0) return { state: 'unconcerned' };

  const identified = [...observed.values()].flatMap(({ identification }) => identification ?? []);
  const texts = addresses.map(formatServerAddress);
  return {
    ...combine(states),
    unlisted: texts.filter((text) => identified.every(({ unlisted }) => unlisted.includes(text))),
    unconfirmed: texts.filter((text) => identified.some(({ unconfirmed }) => unconfirmed.includes(text))),
    downBackends: healths.flatMap(({ downBackends = [] }) => downBackends),
    downBefore: healths.flatMap(({ downBefore = [] }) => downBefore),
    uncheckedBackends: healths.flatMap(({ uncheckedBackends = [] }) => uncheckedBackends),
    baselines: observed,
  };
}

/** What a file would have been before the change at `since`, if that change has ended an emergency edit. */
function withoutEdit(
  { dest, resource, emergencyEdit }: ManagedFile,
  since: number | undefined,
): readonly FileChange[] {
  const { content, endedAt = 0 } = emergencyEdit.rendered ?? {};
  if (since === undefined || endedAt < since) return [];
  return [{ dest, role: inRole(resource, [content]).role, before: content, after: undefined }];
}

/**
 * During a change, the files on disk are ahead of the service, so they don't show its routes. A drain therefore takes
 * its baseline in a turn of its own between two changes. Later observations run beside the changes, and count as long
 * as they agree with the baseline about the routes.
 */
export async function observeService(
  group: Pick<ReloadGroup, 'exclusively' | 'isIdle'>,
  loadBalancer: Pick<LoadBalancer, 'drainState' | 'lookUp'>,
  request: Omit<DrainRequest, 'identification'>,
  earlier: DrainObservation | undefined,
): Promise<
  (Pick<DrainObservation, 'state' | 'health'> & { readonly baseline: DrainObservation }) | undefined
> {
  const identification = earlier?.identification;
  const observe = (lookups?: DrainRequest['lookups']) =>
    loadBalancer.drainState({ ...request, identification, lookups });
  if (earlier !== undefined && hasRoutes(earlier.state) !== undefined) {
    const { state, health } = (await observe()) ?? {};
    if (state !== undefined && hasRoutes(state) === hasRoutes(earlier.state))
      return { state, health, baseline: earlier };
  }
  // Between two reconciles, a group is busy only if it has stalled, as on a full disk.
  const observeInTurn = (lookups?: DrainRequest['lookups']): Promise<DrainObservation | undefined> =>
    group.exclusively(async () => (group.isIdle ? observe(lookups) : { state: STALLED }));
  let found = await observeInTurn();
  // Whoever asks for a drain may control the name server of its addresses, so no change waits for their lookups.
  if (found?.unresolved !== undefined)
    found = await observeInTurn(await loadBalancer.lookUp(found.unresolved));
  return found && { state: found.state, health: found.health, baseline: { identification, ...found } };
}

/** Undefined if an observation hasn't got as far as counting connections, as for a load balancer that can't be observed. */
function hasRoutes(found: DrainState): boolean | undefined {
  if (found.state === 'routed') return true;
  const isCounted =
    found.state === 'drained' || (found.state === 'pending' && found.connections !== undefined);
  return isCounted ? false : undefined;
}

export function readersOf(keys: readonly string[], files: FileSet): readonly ManagedFile[] {
  return files
    .candidates(new Set(keys.map(cleanKey)))
    .flatMap(([file, names]) => ([...names].some((name) => file.reads.mayRead(name)) ? file : []));
}

/** The state of a host, from those of its load balancers. */
export function combine(states: readonly DrainState[]): DrainState {
  const state = PRECEDENCE.find((one) => states.some((other) => other.state === one)) ?? 'drained';
  const reason = states.flatMap((one) => (one.state === state ? (one.reason ?? []) : [])).join('; ');
  // Beside one that runs, the reason of a stopped one would read as if nothing had been observed.
  if (state === 'drained' && states.some((one) => one.reason === undefined)) return { state, reason: '' };
  if (state === 'drained') return { state, reason };
  const counts = states.flatMap((one) => (one.state === 'drained' ? [] : (one.connections ?? [])));
  return {
    state,
    reason,
    ...(counts.length > 0 && { connections: counts.reduce((sum, count) => sum + count) }),
  };
}

/** What conf.d has had reloaded since the start. Removing its resources doesn't stop a service. */
export class DeclaredServices {
  /** By ID. */
  readonly specs = new Map<string, ServiceSpec>();
  /** By destination, the file in conf.d that has given it a `reload_cmd`, unless it has got a service since. */
  readonly reloadCommands = new Map<string, string>();

  add({ resources }: Configuration): void {
    for (const { dest, service, reloadCmd, position } of resources) {
      if (service !== undefined) {
        this.specs.set(service.id, service);
        this.reloadCommands.delete(dest);
      } else if (reloadCmd !== undefined) this.reloadCommands.set(dest, position.file);
    }
  }
}

/**
 * Looks once whether the declared services have stopped, and whether the configuration may have others. Resolves with
 * undefined if no drain needs this host any more, and otherwise says what still runs, or why confetd can't tell.
 */
export async function whyServicesMayRun(
  { problems, isEmpty, files: lastInEffect = [] }: Configuration,
  { specs, reloadCommands }: DeclaredServices,
  { files, services }: Pick<DrainDeps, 'files' | 'services'>,
): Promise<string | undefined> {
  if (problems.some(({ severity }) => severity === 'error'))
    return "conf.d has an error, so confetd doesn't know all services";
  if (isEmpty && lastInEffect.length > 0) return "conf.d is empty, so confetd doesn't know the services";
  const [opaque] = reloadCommands.values();
  if (opaque !== undefined)
    return `the reload_cmd in ${opaque} doesn't show whether its service runs: use service instead`;
  for (const [id, spec] of specs) {
    const dests = [...files].filter(({ resource }) => resource.service?.id === id).map(({ dest }) => dest);
    const { process } = services(spec);
    const reason = process === undefined ? `${spec.name} may be running` : await process.whyNotStopped(dests);
    if (reason !== undefined) return reason;
  }
  return undefined;
}
