/** Finds the backends that a change may take down, and reads what their health checks have found since. */
import { groupBy, runInSlices } from '../../../lib/index.ts';
import { withDeadline } from '../../../lib/io/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import type { BackendAtRisk, BackendQuery, BackendResults, DownBackend } from '../../readiness.ts';
import type { FileChange } from '../../types.ts';
import { analyzeBackends } from './configuration/backends.ts';
import { findChangedBackends, hasChecks } from './configuration/changed-backends.ts';
import type { HaproxyConfiguration } from './configuration/configuration.ts';
import { declaredBackends } from './configuration/declared-servers.ts';
import { findDependencies } from './configuration/dependencies.ts';
import { firstCheckDelays } from './configuration/server-checks.ts';
import { findSwitchTargets } from './configuration/switch-targets.ts';
import { CHECK_DELAY_MS, type CheckResult, CheckResults, readDownBackends } from './runtime/check-results.ts';
import { type Connector, unlessNoSocket } from './runtime/connection.ts';
import { loadsState } from './runtime/state-file.ts';

/** A worker that doesn't answer must not keep the reload from replacing it. */
const LIST_TIMEOUT_MS = 1_000;
const UNRESOLVED = 'MAINT (resolution)';

interface Deps {
  readonly os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly connector: Pick<Connector, 'connectToWorker'>;
}

/**
 * See `Analysis.backendsAtRisk`. As in a drain, a server counts as up if HAProxy can't be asked, or hasn't checked it yet.
 * In a backend that comes into use, the first check is awaited.
 */
export async function findBackendsAtRisk(
  { main, files }: { readonly main: ProcessInfo; readonly files: readonly FileChange[] },
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
): Promise<readonly BackendAtRisk[]> {
  const { clock } = os;
  const { before, after } = configuration;
  if (!hasChecks(after) && !hasChecks(before)) return [];
  const dependencies = await findDependencies(configuration, files, os.files);
  const switchedTo = new Set((await findSwitchTargets(configuration, files, os)).keys());
  const changed = await runInSlices(findChangedBackends(before, after, dependencies, switchedTo), clock);
  if (changed.length === 0) return [];
  const running = await withDeadline(clock, LIST_TIMEOUT_MS, signal, async (deadline) => {
    const { socket } = await connector.connectToWorker(main, configuration, deadline, 'any');
    // Among thousands of servers, the list of one backend is much quicker. HAProxy can't list a backend that is new.
    const [only] = changed;
    return changed.length === 1 && only !== undefined && only.previous.length > 0
      ? [...(await socket.servers(only.name, deadline)).values()]
      : socket.allServers(deadline);
  }).catch(() => undefined);
  const serving = running?.filter(
    ({ backend, health, weight, isDrained }) =>
      (switchedTo.has(backend) ? health === 'up' : health !== 'down') && weight > 0 && !isDrained,
  );
  const byBackend = serving && groupBy(serving, ({ backend }) => backend);
  const atRisk = changed.flatMap(({ name, renewed, unchanged, previous, uncheckedBackups }) => {
    const servers = byBackend ? (byBackend.get(name) ?? []).map((server) => server.name) : previous;
    const up = servers.filter((server) => !uncheckedBackups.has(server));
    // A server that is up, and stays as it is, keeps the backend up whatever becomes of the others.
    if (up.some((server) => unchanged.has(server))) return [];
    return { name, hadServerUp: up.length > 0 || switchedTo.has(name), renewed };
  });
  if (atRisk.length === 0) return [];
  const backends = await analyzeBackends(configuration, os, files);
  return atRisk.filter(({ name }) => backends.isInUse(name));
}

/** See `Driver.backendResults`. */
export async function readBackendResults(
  { main, names, sinceReloadMs, sinceUpdateMs }: BackendQuery,
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
): Promise<BackendResults | undefined> {
  const connection = await connector
    .connectToWorker(main, configuration, signal, 'any')
    .catch(unlessNoSocket);
  if (connection === undefined) return undefined;
  const backends = await analyzeBackends(configuration, os);
  const results = new CheckResults(connection.socket, os.clock, signal);
  // Only a server state file carries results over a reload. An update leaves those of the previous address or certificate.
  const hasState = loadsState(configuration);
  const delayOf =
    hasState || sinceUpdateMs.size > 0
      ? await runInSlices(firstCheckDelays(configuration.after), os.clock)
      : () => 0;
  const isNew = (result: CheckResult, server: string, updatedMs: number | undefined): boolean => {
    const isPast = (ms: number): boolean => !result.isCheckRunning && ms > delayOf(server) + CHECK_DELAY_MS;
    if (result.outcome === 'none') return false;
    return updatedMs === undefined ? !hasState || result.hasRun || isPast(sinceReloadMs) : isPast(updatedMs);
  };

  const open = new Map<string, string | undefined>();
  for (const backend of names.filter((name) => backends.isInUse(name))) {
    const checks = [];
    const servers = await results.ofBackend(backend);
    for (const [name, { isInService }] of servers) {
      const { result, checkedName } = await results.ofServer(name);
      if (isInService && result?.isChecked)
        checks.push({
          ...result,
          name,
          isNew: isNew(result, checkedName, sinceUpdateMs.get(name)),
          isUp: result.status.startsWith('UP'),
        });
    }
    const [first] = checks;
    // One result isn't enough, because HAProxy changes the state only after `rise` or `fall` of them.
    if (checks.some(({ isNew, isUp, outcome }) => isNew && isUp && outcome === 'passed')) continue;
    // The checks of a server begin only when its name is resolved.
    if (first === undefined && ![...servers.values()].some(({ status }) => status === UNRESOLVED)) continue;
    const hasFailed =
      first !== undefined &&
      checks.every(({ isNew, isUp, outcome }) => isNew && !isUp && outcome === 'failed');
    open.set(backend, hasFailed ? `${first.name}: ${first.description}` : undefined);
  }
  return open;
}

/** See `Driver.downBackends`. */
export async function findDownBackends(
  main: ProcessInfo,
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
): Promise<readonly DownBackend[]> {
  const { after } = configuration;
  if (!hasChecks(after)) return [];
  const { socket } = await connector.connectToWorker(main, configuration, signal, 'any');
  const down = await readDownBackends(socket, os.clock, signal);
  if (down.size === 0) return [];
  const backends = await analyzeBackends(configuration, os);
  return after.flatMap((source) =>
    declaredBackends([source])
      .filter(({ name }) => down.has(name) && backends.isInUse(name) && !backends.doubtAbout(name))
      .map(({ name }) => ({ name, path: source.path })),
  );
}
