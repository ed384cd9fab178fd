// Which servers HAProxy has or had, and how it has resolved their host names. A drain needs both.
import { isIP } from 'node:net';
import {
  canonicalHost,
  mapConcurrently,
  runInSlices,
  SliceBudget,
  type Sliced,
} from '../../../../lib/index.ts';
import { withDeadline } from '../../../../lib/io/index.ts';
import type { Line } from '../../../../lib/syntax/index.ts';
import type { ListedServer, ServerList, ServersQuery } from '../../../drain/types.ts';
import { Unobservable } from '../../../drain/unobservable.ts';
import type { OperatingSystem, ProcessInfo } from '../../../os/operating-system.ts';
import type { ConfigurationFile, HaproxyConfiguration } from '../configuration/configuration.ts';
import { isBackendServer, memoize, nameOf, type Section, sectionsIn } from '../configuration/document.ts';
import { parseServerStates, type RunningServer } from './command-socket.ts';
import type { Connector, RuntimeConnection } from './connection.ts';

/** A worker that exits may never answer. */
const SOCKET_TIMEOUT_MS = 1_000;
/** The master socket takes only a few connections at a time. */
const CONCURRENCY = 4;
const SERVERS_PER_SLICE = 1_000;

interface Deps {
  readonly os: OperatingSystem;
  readonly connector: Connector;
}

/** See `Driver.servers`. `configurations` are those of now and of before the change. */
export async function listServers(
  { main, asked }: ServersQuery,
  configurations: Readonly<Record<'now' | 'before', HaproxyConfiguration>>,
  deps: Deps,
  signal: AbortSignal,
): Promise<ServerList> {
  const { os } = deps;
  const { now, before } = configurations;
  const written = await runInSlices(serversIn([...before.before, ...now.after]), os.clock);
  const current = main && (await askCurrentWorker(main, now, deps, signal));
  if (current === undefined || asked.length === 0)
    return { servers: [...written, ...(current?.servers ?? [])], hasAllResolved: false };

  // Without any file, as for an HAProxy in another container, the drain is merely unverified.
  if (now.problem !== undefined && now.after.length > 0)
    throw new Unobservable(
      `its resolvers may have given a host name other addresses, and ${now.problem}: drain the IP address instead`,
    );

  // Each reload resolves the names again, so an old worker may have other addresses for them.
  const workers = asked.filter(({ pid }) => pid !== main?.pid);
  const answers =
    workers.length === 1 && workers[0]?.parent === main?.pid
      ? []
      : await mapConcurrently(workers, CONCURRENCY, (one) => askWorker(one, current.master, os, signal));
  return {
    servers: [...written, ...current.servers, ...answers.flatMap((servers) => servers ?? [])],
    hasAllResolved:
      now.problem === undefined &&
      !answers.includes(undefined) &&
      ![...before.before, ...now.after].some(usesResolvers),
  };
}

/** See `Analysis.resolvedServers`. Doesn't ask HAProxy if its files have only IP addresses. */
export async function findResolvedServers(
  main: ProcessInfo,
  configuration: HaproxyConfiguration,
  deps: Deps,
  signal: AbortSignal,
): Promise<readonly ListedServer[]> {
  if (!sectionsIn(configuration.before).some((section) => namesOf(section).hasAny)) return [];
  const current = await askCurrentWorker(main, configuration, deps, signal);
  return current?.servers.filter(({ host }) => isIP(host) === 0) ?? [];
}

/** Whether a section may have a server with a host name. The test is rough, because it runs before each reload. */
const namesOf = memoize((section: Section) => ({
  hasAny: section.lines.some(
    (line) => isBackendServer(section, line) && !/^(?:[\d.:]+$|[[/])/.test(line.words[2] ?? ''),
  ),
}));

/** With `resolvers`, a worker follows a name as it moves, and doesn't tell the addresses that it had before. */
function usesResolvers({ document }: ConfigurationFile): boolean {
  return document.sections.some(({ lines }) => lines.some(({ words }) => words.includes('resolvers', 1)));
}

function askCurrentWorker(
  main: ProcessInfo,
  configuration: HaproxyConfiguration,
  { os, connector }: Deps,
  signal: AbortSignal,
) {
  return withDeadline(os.clock, SOCKET_TIMEOUT_MS, signal, async (deadline) => {
    const { socket, master } = await connector.connectToWorker(main, configuration, deadline);
    return { master, servers: (await socket.allServers(deadline)).flatMap(toListed) };
  }).catch(() => undefined);
}

/** Undefined if the process still runs, but can't be asked, as without a master socket. */
async function askWorker(
  worker: ProcessInfo,
  master: RuntimeConnection['master'],
  { clock, processes }: OperatingSystem,
  signal: AbortSignal,
): Promise<readonly ListedServer[] | undefined> {
  try {
    const pid = (await processes.namespacePids(worker.pid)).at(-1);
    const response = await withDeadline(clock, SOCKET_TIMEOUT_MS, signal, async (deadline) =>
      master?.ask(`@!${pid} show servers state`, deadline),
    );
    return (await runInSlices(parseServerStates(response ?? ''), clock)).flatMap(toListed);
  } catch {
    return (await processes.find(worker.pid))?.started === worker.started ? undefined : [];
  }
}

/** A Unix socket, or a name that HAProxy hasn't resolved, has no address. */
function toListed({ backend, hostName, address, port }: RunningServer): readonly ListedServer[] {
  if (isIP(address) === 0) return [];
  const resolved = canonicalHost(address);
  return [{ host: hostName === '-' ? resolved : hostName.toLowerCase(), port, resolved, backend }];
}

function* serversIn(files: readonly ConfigurationFile[]): Sliced<readonly ListedServer[]> {
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const servers: ListedServer[] = [];
  for (const section of new Set(sectionsIn(files)))
    for (const line of section.lines) {
      if (budget.consume(1)) yield;
      if (isBackendServer(section, line)) servers.push({ ...addressOf(line), backend: nameOf(section) });
    }
  return servers;
}

/** The address of a `server` line, such as `ipv4@web1:80`. The port is 0 if the line has none. */
export function addressOf({ words }: Pick<Line, 'words'>): ListedServer {
  const [, host = '', port = 0] = /^(?:\w+@)?\[?(.*?)\]?(?::(\d*))?$/.exec(words[2] ?? '') ?? [];
  return { host: canonicalHost(host), port: Number(port) };
}
