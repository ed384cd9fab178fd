import { isIP } from 'node:net';
import { messageOf, runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { type Clock, withDeadline } from '../../../../lib/io/index.ts';
import { argumentOf } from '../../../../lib/syntax/index.ts';
import type { Targets } from '../../../drain/targets.ts';
import type { BackendHealth, Routing, RoutingQuery } from '../../../drain/types.ts';
import { Unobservable } from '../../../drain/unobservable.ts';
import type { OperatingSystem } from '../../../os/operating-system.ts';
import type { NewContent } from '../../../types.ts';
import { analyzeBackends, type Backends } from '../configuration/backends.ts';
import type { HaproxyConfiguration } from '../configuration/configuration.ts';
import { traitsOfServer } from '../configuration/declared-servers.ts';
import { isBackend, nameOf, sectionsIn } from '../configuration/document.ts';
import type { CommandSocket, RunningServer } from './command-socket.ts';
import type { Connector } from './connection.ts';
import { addressOf } from './listed-servers.ts';

/** A master that reloads, or a worker that exits, may never answer. */
const GREETING_TIMEOUT_MS = 2_000;
const LIST_TIMEOUT_MS = 5_000;
const SERVERS_PER_SLICE = 1_000;

type Server = Pick<
  RunningServer,
  'backend' | 'name' | 'address' | 'port' | 'weight' | 'disabled' | 'isDrained' | 'health'
>;

/**
 * Asks the current worker for its servers. Without a socket that answers, the servers are those of the files.
 * Rejects, which keeps the drain pending, if the worker answers but its list is incomplete or too long.
 */
export async function readRouting(
  { main, targets, backends: left = [] }: RoutingQuery,
  configuration: HaproxyConfiguration,
  { os, connector }: { readonly os: OperatingSystem; readonly connector: Connector },
  signal: AbortSignal,
): Promise<Routing> {
  const { clock } = os;
  const socket = await withDeadline(clock, GREETING_TIMEOUT_MS, signal, async (deadline) => {
    const connection = await connector.connectToWorker(main, configuration, deadline, 'any');
    await requireAnswer(connection.socket, deadline);
    return connection.socket;
  }).catch(() => undefined);
  const servers =
    socket === undefined
      ? await runInSlices(serversOfFiles(configuration), clock)
      : await withDeadline(clock, LIST_TIMEOUT_MS, signal, (deadline) => askWorker(socket, deadline));
  const backends = await analyzeBackends(configuration, os);
  const exists = (name: string) => backends.exists(name) || servers.some(({ backend }) => backend === name);
  const inUse = left.filter((name) => exists(name) && backends.isInUse(name));
  const routes = await findRoutes(servers, backends, configuration, targets, clock);
  return { routes, ...judgeBackends(inUse, servers) };
}

function judgeBackends(names: readonly string[], servers: readonly Server[]): BackendHealth {
  const enabled = servers.filter(({ weight, disabled, isDrained }) => weight > 0 && !disabled && !isDrained);
  const backendsWith = (health: Server['health']) =>
    new Set(enabled.filter((server) => server.health === health).map(({ backend }) => backend));
  const [up, assumed] = [backendsWith('up'), backendsWith('assumedUp')];
  const others = names.filter((name) => !up.has(name));
  if (others.length === 0) return {};
  return {
    downBackends: others.filter((name) => !assumed.has(name)),
    uncheckedBackends: others.filter((name) => assumed.has(name)),
  };
}

/** See `Workers.routesWith`. `configuration` has the versions in `files`, which may also be those of maps. */
export async function routesWith(
  files: readonly NewContent[],
  configuration: HaproxyConfiguration,
  targets: Targets,
  os: OperatingSystem,
): Promise<boolean> {
  const { clock } = os;
  const backends = await analyzeBackends(configuration, os, files);
  // A host name may have pointed to any address when the worker was started.
  const servers = (await runInSlices(serversOfFiles(configuration), clock)).flatMap((server) =>
    isIP(server.address) === 0 ? targets.peers.map(({ host }) => ({ ...server, address: host })) : server,
  );
  return (await findRoutes(servers, backends, configuration, targets, clock)).length > 0;
}

async function findRoutes(
  servers: readonly Server[],
  backends: Backends,
  { problem }: HaproxyConfiguration,
  targets: Targets,
  clock: Clock,
): Promise<readonly string[]> {
  const routes: string[] = [];
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  for (const { backend, address, port, weight, disabled, isDrained } of servers) {
    if (budget.consume(1)) await clock.yield();
    // A Unix socket, or a name that HAProxy hasn't resolved, has no address.
    const matches = address === '-' ? [] : ((await targets.match({ host: address, port })) ?? []);
    if (matches.length === 0) continue;
    if (disabled || !backends.isInUse(backend)) continue;
    const doubt = backends.doubtAbout(backend);
    const route = `backend ${backend}${doubt === undefined ? '' : ` (assumed, because ${doubt})`}`;
    if (weight > 0 && !isDrained) routes.push(route);
    else if (backends.hasPersistence(backend)) routes.push(`${route} (its persistence ignores the weight)`);
    else if (problem !== undefined)
      routes.push(`backend ${backend} (it may have persistence, which ignores the weight, and ${problem})`);
  }
  return routes;
}

async function askWorker(socket: CommandSocket, signal: AbortSignal): Promise<readonly Server[]> {
  try {
    const servers = await socket.allServers(signal);
    // The second response shows that the first one is complete.
    await requireAnswer(socket, signal);
    return servers;
  } catch (error) {
    throw new Error(`its worker hasn't listed its servers (${messageOf(error)})`, { cause: error });
  }
}

async function requireAnswer(socket: CommandSocket, signal: AbortSignal): Promise<void> {
  if (!/^Pid: \d+$/m.test(await socket.run(['show info'], signal)))
    throw new Error('unexpected response from HAProxy');
}

/** Only what a server's own line says takes it out of service. */
function* serversOfFiles({ after, problem }: HaproxyConfiguration): Sliced<readonly Server[]> {
  const needsSocket = (what: string) => new Unobservable(`${what}: start it with a master socket (-S)`);
  if (problem !== undefined) throw needsSocket(problem);
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const servers: Server[] = [];
  for (const section of sectionsIn(after).filter(isBackend)) {
    const backend = nameOf(section);
    for (const { words } of section.lines) {
      if (budget.consume(1)) yield;
      const [keyword, name = '', target = '', ...options] = words;
      if (keyword === 'server-template' || (keyword === 'server' && target.includes('$')))
        throw needsSocket(`the files don't state the addresses of backend ${backend}`);
      if (keyword !== 'server' || /^(?:\/|unix@|abns)/.test(target)) continue;
      const { host: address, port } = addressOf({ words });
      const weight = Number(argumentOf(options, 'weight') ?? 1);
      const disabled = traitsOfServer(options).isDisabled;
      servers.push({ backend, name, address, port, weight, disabled, isDrained: false, health: 'up' });
    }
  }
  return servers;
}
