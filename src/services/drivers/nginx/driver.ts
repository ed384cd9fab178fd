import { basename } from 'node:path';
import { namedAccount } from '../../check/context.ts';
import type { StartInspector } from '../../check/inspector.ts';
import type { Routing, RoutingQuery, ServerList, ServersQuery, Workers } from '../../drain/types.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { createProofStrategy } from '../../proof/select.ts';
import type { Address, FileAddress } from '../../recipe/addresses.ts';
import type { FileChange, KeyPair, NewContent, ServiceSpec, ServiceWarning } from '../../types.ts';
import type { Analysis, AnalyzedChange, Driver, StartupSettings } from '../driver.ts';
import { findUnreferenced, needsReference, withUnreferenced } from '../references.ts';
import { ServedNames } from '../served-names.ts';
import { findSyntaxes, type NginxConfiguration, readConfiguration } from './configuration.ts';
import { findDisplacedCatchAlls } from './default-servers.ts';
import { findEmptyUpstreams } from './empty-upstreams.ts';
import { FileCache, Snapshot } from './files.ts';
import { Instance, type NginxInvocation, pidFileOf } from './instance.ts';
import { findKeyPairs } from './key-pairs.ts';
import { addsListener, findListens, type Listen, socketKey, socketsOf } from './listeners.ts';
import { findMismatchedPairs } from './mismatched-pairs.ts';
import { findTransition, isRetiredTitle, isStopping } from './processes.ts';
import { nginxStrategy } from './proof.ts';
import { findReferences, NAMING_FILES } from './references.ts';
import { findRoutes, findSelected, listServers, ROUTING } from './routing.ts';
import { findSites } from './sites.ts';
import {
  compareSocketOptions,
  compareUnparsed,
  findChangedZones,
  findOverlappingSockets,
  quote,
} from './startup-settings.ts';
import { findPossiblyUnused, findUses } from './uses.ts';
import { configuredWorkers, demandedWorkers, demandOf, workerSlotCounter } from './worker-slots.ts';

const SAME: StartupSettings = { state: 'same', loaded: '', example: '' };
const NO_ANALYSIS: Analysis = {
  addresses: { before: [], after: [] },
  localAddresses: [],
  startupSettings: compareUnparsed,
};

type ServiceProcess = Pick<AnalyzedChange, 'spec' | 'main'>;
type Versions = Readonly<Record<'before' | 'after', NginxConfiguration>>;
type VersionedFile = NewContent & Partial<Pick<FileChange, 'before'>>;

export function nginxDriver(os: OperatingSystem, inspector: StartInspector): Driver {
  const cache = new FileCache(os);
  /** Each status asks the same question about all files, and among many sites, reading the configuration is costly. */
  let lastUnused:
    | { readonly question: string; readonly snapshot: Snapshot; readonly dests: readonly string[] }
    | undefined;
  const instance = new Instance(os, cache, inspector);
  /** Has the directives that route requests. Only drains and upstreams without a server need those. */
  const routingCache = new FileCache(os, ROUTING);
  /** Stays empty unless the instance of a file is assumed. */
  const referenceCache = new FileCache(os, NAMING_FILES);
  const servedNames = new ServedNames(os);
  const countSlots = workerSlotCounter(os.processes);

  async function readReferences(
    invocation: NginxInvocation,
    files: readonly FileChange[],
    signal: AbortSignal,
  ) {
    const snapshot = new Snapshot(os, referenceCache, signal);
    const configuration = await readVersion(invocation.config, files, 'after', snapshot);
    snapshot.trimCache();
    return findReferences(configuration, invocation, snapshot);
  }

  /** Reads the configuration with the old or the new versions of some files. */
  async function readVersion(
    config: string,
    files: readonly VersionedFile[],
    version: keyof Versions,
    snapshot: Snapshot,
  ): Promise<NginxConfiguration> {
    for (const { dest } of files) await snapshot.addDestination(dest);
    return readConfiguration(config, snapshot, new Map(files.map((file) => [file.dest, file[version]])));
  }

  /** Reads the configuration that a service would have with the `files`. */
  async function readWith(
    { spec, main }: ServiceProcess,
    snapshot: Snapshot,
    files: readonly NewContent[] = [],
  ) {
    return readVersion((await instance.invocation(spec, main)).config, files, 'after', snapshot);
  }

  /** `versions` are those that the caller has read already. */
  async function findEmptyBackends(
    { spec, main, files }: Omit<AnalyzedChange, 'mayUpdate'>,
    signal: AbortSignal,
    versions?: Versions,
  ): Promise<readonly ServiceWarning[]> {
    if (main === undefined) return [];
    const read = async (version: keyof Versions, from: FileCache) => {
      const { config } = await instance.invocation(spec, main);
      return readVersion(config, files, version, new Snapshot(os, from, signal));
    };
    const isKnown = files.every(({ before, isNew }) => before !== undefined || isNew === true);
    return findEmptyUpstreams(versions?.after ?? (await read('after', cache)), {
      before: async () => versions?.before ?? read('before', cache),
      // Without the previous content of a file, no upstream is known to have been idle.
      selected: async (version) =>
        findSelected(await read(isKnown ? version : 'after', routingCache), os.clock),
    }).catch(() => []);
  }

  async function analyze(change: AnalyzedChange, signal: AbortSignal): Promise<Analysis> {
    const { spec, files, main } = change;
    if (main !== undefined) instance.remember(main);
    const invocation = await instance.invocation(spec, main);
    const snapshot = new Snapshot(os, cache, signal);
    const read = (version: keyof Versions) => readVersion(invocation.config, files, version, snapshot);
    const after = await read('after');
    const before = (await keepsDirectives(files, after, snapshot)) ? after : await read('before');
    const versions = { before, after };
    snapshot.trimCache();
    const startupSettings = await analyzeSettings(versions, change, os);
    const demand = demandOf(after, invocation);
    // Such a file can't have a directive of the main process, as `user` is.
    const isNested = ({ role, dest }: FileChange): boolean =>
      role === 'certificate' || after.included.get(dest)?.isTopLevel === false;
    const isHarmless = (file: FileChange): boolean =>
      isNested(file) && startupSettings(file, 'before', file.notInEffect?.settings ?? '').state === 'same';
    // Without any of its files, the analysis doesn't apply to an nginx that isn't running.
    const isCertain = invocation.isCertain && (main !== undefined || after.paths.size > 0);
    const uses = await findUses(files, after, snapshot, isCertain);
    const assumed =
      isCertain || main !== undefined
        ? files.filter((file) => needsReference(file) && !after.included.has(file.dest))
        : [];
    const { warnings, ...known } = isCertain
      ? await analyzeSites(versions, change, { os, snapshot, servedNames })
      : {};
    return {
      addresses: { before: addressesOf(before), after: addressesOf(after) },
      // Addresses that the host lacks need no test here: nginx's check binds them, and a reload that can't does no harm.
      localAddresses: [],
      pidFile: findMovedPidFile(versions, invocation),
      ...uses,
      ...(await withUnreferenced(uses, assumed, () => readReferences(invocation, files, signal), os)),
      ...known,
      warnings: warnings && [...(await findEmptyBackends(change, signal, versions)), ...warnings],
      digests: () => snapshot.digestsOf(after.paths),
      isCheckHarmless: files.every(isNested),
      startupSettings,
      workerCount: invocation.isCertain ? configuredWorkers(after) : undefined,
      workerSlots: (master) => countSlots(master, demand),
      // The check binds a new port for a moment, and a master that finds it taken tries again only after 500 ms.
      isReloadSafe:
        main !== undefined &&
        files.every(isHarmless) &&
        !addsListener(before, after) &&
        (await canReadLog(spec, main, os)),
    };
  }

  async function listenAddresses(spec: ServiceSpec): Promise<readonly Address[]> {
    const configuration = await readWith({ spec, main: undefined }, new Snapshot(os, cache));
    return findListens(configuration).map(addressOf);
  }

  async function expectedWorkers(spec: ServiceSpec, main: ProcessInfo): Promise<number | undefined> {
    const invocation = await instance.invocation(spec, main);
    const configuration = await readConfiguration(invocation.config, new Snapshot(os, cache), new Map());
    return demandedWorkers(demandOf(configuration, invocation), os.processes);
  }

  /** Returns the account of nginx's workers. Undefined unless confetd runs as root, and the workers don't. */
  async function findWorkers(spec: ServiceSpec): Promise<KeyPair['reader']> {
    const name = await instance.workerUser(spec);
    const account = name === undefined ? undefined : await namedAccount(name, os);
    if (account === undefined) return undefined;
    const { uid, gid, groups } = account.credentials;
    return { name: account.user.name, uid, groups: [gid, ...groups] };
  }

  async function routing(query: RoutingQuery, signal: AbortSignal): Promise<Routing> {
    const snapshot = new Snapshot(os, routingCache, signal);
    const configuration = await readWith(query, snapshot);
    snapshot.trimCache();
    return { routes: await findRoutes(configuration, query.targets, os.clock) };
  }

  async function servers({ spec, main, replaced }: ServersQuery, signal: AbortSignal): Promise<ServerList> {
    const { config } = await instance.invocation(spec, main);
    const list = async (files: readonly FileChange[]) => {
      const snapshot = new Snapshot(os, routingCache, signal);
      for (const { dest } of files) await snapshot.addDestination(dest).catch(() => undefined);
      const contents = new Map(files.map(({ dest, before }) => [dest, before]));
      return listServers(await readConfiguration(config, snapshot, contents), os.clock);
    };
    const before = replaced.length === 0 ? [] : await list(replaced);
    // nginx has no way to tell how it has resolved a name.
    return { servers: [...before, ...(await list([]))], hasAllResolved: false };
  }

  const workers: Workers = {
    async current(children) {
      const titles = await os.processes.commandLines(children.map(({ pid }) => pid));
      return children.filter((_child, at) => !isRetiredTitle(titles[at] ?? ''));
    },
    async routesWith(files, query, signal) {
      const configuration = await readWith(query, new Snapshot(os, routingCache, signal), files);
      return (await findRoutes(configuration, query.targets, os.clock)).length > 0;
    },
  };

  return {
    rejectsAsWhole: true,
    survivesReloads: true,
    oldWorkersSetting: 'worker_shutdown_timeout',
    transition: (lookup) => findTransition(lookup, os),
    isStopping: (_spec, main) => isStopping(main, os),
    listenAddresses: (spec) => listenAddresses(spec).catch(() => []),
    routing,
    servers,
    workers,
    async keyPairs(change, signal) {
      const snapshot = new Snapshot(os, cache, signal);
      const dests = change.files.map(({ dest }) => dest);
      const reader = () => findWorkers(change.spec).catch(() => undefined);
      return findKeyPairs(await readWith(change, snapshot, change.files), dests, snapshot, reader);
    },
    async findPossiblyUnused({ spec, main }, files, signal) {
      if (main !== undefined) instance.remember(main);
      const invocation = await instance.invocation(spec, main);
      const question = [
        invocation.config,
        ...files.map(({ dest, role, isInstanceAssumed }) => `${dest} ${role} ${isInstanceAssumed}`),
      ].join('\n');
      const last = lastUnused?.question === question ? lastUnused : undefined;
      const digests = new Map(files.map(({ dest, sha256 }) => [dest, sha256]));
      if (last !== undefined && (await last.snapshot.isCurrent(digests).catch(() => false)))
        return last.dests;
      const snapshot = new Snapshot(os, cache, signal);
      const configuration = await readConfiguration(invocation.config, snapshot, new Map());
      const assumed = files.filter(
        ({ dest, isInstanceAssumed }) => isInstanceAssumed && !configuration.paths.has(dest),
      );
      const dests = await findPossiblyUnused(files, configuration, snapshot);
      if (configuration.isComplete && assumed.length === 0) lastUnused = { question, snapshot, dests };
      return [
        ...dests,
        ...(await findUnreferenced(assumed, () => readReferences(invocation, [], signal), os)),
      ];
    },
    findEmptyBackends,
    async configurationPaths(service, signal) {
      return (await readWith(service, new Snapshot(os, cache, signal))).paths;
    },
    async findSyntaxes(service) {
      const snapshot = new Snapshot(os, cache);
      return findSyntaxes(await readWith(service, snapshot), snapshot);
    },
    locate: (spec, main) => instance.locate(spec, main).catch(() => spec),
    workerUser: (spec) => instance.workerUser(spec),
    analyze: (change, signal) =>
      analyze(change, signal).catch(async (error: unknown) => ({
        ...NO_ANALYSIS,
        maybeUnused: new Set(change.files.map(({ dest }) => dest)),
        ...(await withUnreferenced({}, change.files.filter(needsReference), () => Promise.reject(error), os)),
        workerSlots: (master) => countSlots(master, {}),
      })),
    readWarnings: readNginxWarnings,
    proofStrategy(spec) {
      const strategy = createProofStrategy(spec, os, inspector);
      if (spec.proof.type !== 'workers') return strategy;
      return nginxStrategy(strategy, spec, os, (main) => expectedWorkers(spec, main).catch(() => undefined));
    },
  };
}

/** Whether a change keeps all directives that confetd uses, as a new upstream server or a new certificate does. */
async function keepsDirectives(
  files: readonly FileChange[],
  { included, hasAllChanges }: NginxConfiguration,
  snapshot: Snapshot,
): Promise<boolean> {
  for (const { dest, before, after } of files) {
    if (before === undefined || after === undefined) return false;
    if (!included.has(dest)) continue;
    const old = await snapshot.parse(before).catch(() => undefined);
    if (!hasAllChanges || JSON.stringify(old) !== JSON.stringify(await snapshot.parse(after))) return false;
  }
  return true;
}

function addressOf({ host, port, protocol }: Listen): Address {
  return { host: host === '0.0.0.0' ? undefined : host, port, protocol };
}

function addressesOf(configuration: NginxConfiguration): readonly FileAddress[] {
  const addresses = new Map<string, FileAddress>();
  for (const listen of findListens(configuration, ({ dest }) => dest !== undefined)) {
    const { dest = '', isIndirect } = listen.statement;
    addresses.set(`${socketKey(listen)} ${dest}`, { ...addressOf(listen), isIndirect, dest });
  }
  return [...addresses.values()];
}

function findMovedPidFile({ before, after }: Versions, invocation: NginxInvocation): Analysis['pidFile'] {
  const { dest, isIndirect } = after.statements.find(({ name }) => name === 'pid') ?? {};
  const path = pidFileOf(after.statements, invocation);
  const isMoved =
    dest !== undefined && path !== undefined && path !== pidFileOf(before.statements, invocation);
  return isMoved ? { dest, isIndirect, path } : undefined;
}

async function analyzeSites(
  { before, after }: Versions,
  { files, main }: AnalyzedChange,
  { os, snapshot, servedNames }: { os: OperatingSystem; snapshot: Snapshot; servedNames: ServedNames },
): Promise<Pick<Analysis, 'warnings' | 'withKnownNames' | 'conflicts'>> {
  // A file that is left out may have the default server, or a site's own certificate.
  if (!after.isComplete || after.missing !== undefined) return {};
  const isKnown = (file: FileChange): boolean =>
    file.before !== undefined || file.isNew === true || !before.included.has(file.dest);
  const known = before.isComplete && files.every(isKnown) ? before : undefined;
  const displaced = await findDisplacedCatchAlls(
    known,
    after,
    async () => main && defaultPortOf(main, os.processes),
  );
  if (before === after && !servedNames.isAffectedBy(files)) return { warnings: displaced };
  const sites = await findSites(after, snapshot);
  const previous = known === after ? sites : known && (await findSites(known, snapshot));
  const { warnings, withKnownNames } = await servedNames.compare(previous, sites, files);
  const conflicts = await findMismatchedPairs(previous ?? sites, sites, files, os);
  return { warnings: [...displaced, ...warnings], withKnownNames, conflicts };
}

/** The port of a server without `listen`. */
async function defaultPortOf(
  { pid }: ProcessInfo,
  processes: OperatingSystem['processes'],
): Promise<number | undefined> {
  const uid = (await processes.start(pid))?.uid;
  return uid === undefined ? undefined : uid === 0 ? 80 : 8000;
}

async function analyzeSettings(
  { before, after }: Versions,
  { files, main }: AnalyzedChange,
  { processes, sockets }: OperatingSystem,
): Promise<Analysis['startupSettings']> {
  if (main === undefined) return () => SAME;
  if (!before.hasAllChanges || !after.hasAllChanges) return compareUnparsed;
  const isComplete = before.isComplete && after.isComplete;
  if (isComplete && before === after && files.every(({ notInEffect }) => notInEffect === undefined))
    return () => SAME;
  const defaultPort = await defaultPortOf(main, processes);
  const open = {
    before: socketsOf(findListens(before, undefined, defaultPort)),
    after: socketsOf(findListens(after, undefined, defaultPort)),
  };
  const incompatible = [
    ...findChangedZones(before, after),
    ...(await findOverlappingSockets(open.before, open.after, () => sockets.listeners(main.pid))),
  ];
  return (file, base, loaded) => {
    // A file that was left out may include this one.
    if (!isComplete && !before.included.has(file.dest) && !after.included.has(file.dest))
      return compareUnparsed(file, base, loaded);
    const [changed] = incompatible.find((pair) => pair.some(({ dest }) => dest === file.dest)) ?? [];
    if (changed !== undefined && base === 'before')
      return { state: 'incompatible', loaded, example: quote(changed) };
    const settings = compareSocketOptions(open[base], open.after, file.dest, loaded);
    const isUnknown =
      file[base] === undefined && file.after !== undefined && file.isNew !== true && loaded === '';
    return isUnknown && settings.state === 'different' ? { ...SAME, state: 'unknown' } : settings;
  };
}

/** Whether confetd would see the line with which the master rejects a reload. */
async function canReadLog(
  { logFile }: ServiceSpec,
  { pid }: ProcessInfo,
  { files, processes }: OperatingSystem,
): Promise<boolean> {
  if (logFile === undefined) return false;
  try {
    await files.lines(logFile, await files.size(logFile));
    return (await processes.errorFile(pid)) === logFile || (await processes.hasOpen(pid, logFile));
  } catch {
    return false;
  }
}

/** `nginx: [warn] `, or as in its log, `2026/12/17 07:23:51 [warn] 4206#4206: `. */
const WARNING = /^(?:(?:nginx|angie): \[warn\]|[\d/]+ [\d:]+ \[warn\] (\d+)#\d+:) (.*)$/gm;
const POSITION = / in (\S+):\d+$/;
/** A warning about the account that has run the check, not about the files. */
const NOT_ROOT = 'the "user" directive makes sense only';

/** See `Driver.readWarnings`. In the log, workers also warn about requests, so only the lines of the master count. */
export function readNginxWarnings(output: string, masterPid?: number): readonly ServiceWarning[] {
  return [...output.matchAll(WARNING)].flatMap(([, pid, text = '']) => {
    if (text.startsWith(NOT_ROOT) || (masterPid !== undefined && Number(pid) !== masterPid)) return [];
    const position = POSITION.exec(text);
    const path = position?.[1];
    const fingerprint = path === undefined ? text : `${text.slice(0, position?.index)} ${basename(path)}`;
    return { text, path, fingerprint };
  });
}
