/** Finds the backends that a reload may take down, and reads what their health checks have found since. */
import { groupBy, runInSlices } from '../../../../lib/index.js';
import { withDeadline } from '../../../../lib/io/index.js';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.js';
import type { BackendAtRisk, BackendQuery, BackendResults } from '../../readiness.js';
import type { NewContent } from '../../types.js';
import { analyzeBackends, withVersions } from './configuration/backends.js';
import { findChangedBackends } from './configuration/changed-backends.js';
import type { HaproxyConfiguration } from './configuration/configuration.js';
import { firstCheckDelays } from './configuration/server-checks.js';
import { CHECK_DELAY_MS, type CheckResult, CheckResults } from './runtime/check-results.js';
import { type Connector, lacksSocket } from './runtime/connection.js';
import { loadsState } from './runtime/state-file.js';

/** A worker that doesn't answer must not keep the reload from replacing it. */
const LIST_TIMEOUT_MS = 1_000;
const UNRESOLVED = 'MAINT (resolution)';

interface Deps {
  readonly os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly connector: Pick<Connector, 'connectToWorker'>;
}

/** See `Analysis.backendsAtRisk`. As in a drain, a server counts as up if HAProxy can't be asked, or hasn't checked it yet. */
export async function findBackendsAtRisk(
  { main, files }: { readonly main: ProcessInfo; readonly files: readonly NewContent[] },
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
): Promise<readonly BackendAtRisk[]> {
  const { clock } = os;
  const { before, after } = configuration;
  const changed = await runInSlices(findChangedBackends(before, after), () => clock.yield());
  if (changed.length === 0) return [];
  const running = await withDeadline(clock, LIST_TIMEOUT_MS, signal, async (deadline) =>
    (await connector.connectToWorker(main, configuration, deadline, 'any')).socket.allServers(deadline),
  ).catch(() => undefined);
  const serving = running?.filter(
    ({ health, weight, isDrained }) => health !== 'down' && weight > 0 && !isDrained,
  );
  const byBackend = serving && groupBy(serving, ({ backend }) => backend);
  const atRisk = changed.flatMap(({ name, unchanged, previous, uncheckedBackups }) => {
    const servers = byBackend ? (byBackend.get(name) ?? []).map((server) => server.name) : previous;
    const up = servers.filter((server) => !uncheckedBackups.has(server));
    // A server that is up, and stays as it is, keeps the backend up whatever becomes of the others.
    return up.some((server) => unchanged.has(server)) ? [] : { name, hadServerUp: up.length > 0 };
  });
  if (atRisk.length === 0) return [];
  const backends = await analyzeBackends(configuration, {
    files: await withVersions(os.files, files),
    clock,
  });
  return atRisk.filter(({ name }) => backends.isInUse(name));
}

/** See `Driver.backendResults`. */
export async function readBackendResults(
  { main, names, sinceReloadMs }: BackendQuery,
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
): Promise<BackendResults | undefined> {
  const connection = await connector
    .connectToWorker(main, configuration, signal, 'any')
    .catch((error: unknown) => {
      if (!lacksSocket(error)) throw error;
      return undefined;
    });
  if (connection === undefined) return undefined;
  const backends = await analyzeBackends(configuration, os);
  const results = new CheckResults(connection.socket, os.clock, signal);
  // Only a server state file carries results over a reload.
  const delayOf = loadsState(configuration)
    ? await runInSlices(firstCheckDelays(configuration.after), () => os.clock.yield())
    : undefined;
  const isNew = ({ outcome, hasRun, isCheckRunning }: CheckResult, server: string): boolean =>
    outcome !== 'none' &&
    (delayOf === undefined ||
      hasRun ||
      (!isCheckRunning && sinceReloadMs > delayOf(server) + CHECK_DELAY_MS));

  const open = new Map<string, string | undefined>();
  for (const backend of names.filter((name) => backends.isInUse(name))) {
    const checks = [];
    const servers = await results.ofBackend(backend);
    for (const [name, { isInService }] of servers) {
      const { result, checkedName } = await results.ofServer(name);
      if (isInService && result?.isChecked)
        checks.push({ ...result, name, isNew: isNew(result, checkedName) });
    }
    const [first] = checks;
    if (checks.some((check) => check.isNew && check.outcome === 'passed')) continue;
    // The checks of a server begin only when its name is resolved.
    if (first === undefined && ![...servers.values()].some(({ status }) => status === UNRESOLVED)) continue;
    const hasFailed = first !== undefined && checks.every((check) => check.isNew);
    open.set(backend, hasFailed ? `${first.name}: ${first.description}` : undefined);
  }
  return open;
}
