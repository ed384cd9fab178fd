import { hash } from 'node:crypto';
import { normalize } from 'node:path';
import { messageOf } from '../../../lib/index.ts';
import type { Variables } from '../../../lib/syntax/index.ts';
import { UNIT_USER } from '../../check/context.ts';
import type { StartInspector } from '../../check/inspector.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { withoutReplacedMounts } from '../../process/copies.ts';
import { ifAlive, processKey } from '../../process/tree.ts';
import { createProofStrategy } from '../../proof/select.ts';
import { addedAddresses, type FileAddress } from '../../recipe/addresses.ts';
import type { ServiceSpec } from '../../types.ts';
import type { Analysis, AnalyzedChange, Driver } from '../driver.ts';
import { findUnreferenced, needsReference, withUnreferenced } from '../references.ts';
import { ServedNames } from '../served-names.ts';
import { findBackendsAtRisk, findDownBackends, readBackendResults } from './backend-checks.ts';
import { findMapWarnings } from './configuration/backends.ts';
import { parseCommandLine, withoutTakeover } from './configuration/command-line.ts';
import {
  ConfigurationReader,
  type HaproxyConfiguration,
  type HaproxyInvocation,
  joinPath,
} from './configuration/configuration.ts';
import { findDirectives, type Source } from './configuration/document.ts';
import { findEmptyBackends } from './configuration/empty-backends.ts';
import { findKeyPairs, isHalf } from './configuration/key-pairs.ts';
import {
  findListeners,
  findPidFile,
  listenersHaveVariables,
  type NetworkListener,
} from './configuration/listeners.ts';
import { findReloadLosses } from './configuration/reload-losses.ts';
import { findSharedAddresses } from './configuration/shared-addresses.ts';
import { findSites, keepsSites } from './configuration/sites.ts';
import { parseTimeMs } from './configuration/time.ts';
import {
  findDirectlyReadFiles,
  findPossiblyUnused,
  findReferences,
  findUnusedFiles,
} from './configuration/unused.ts';
import { UpdatePlanner } from './planner.ts';
import { ServerReadiness } from './readiness.ts';
import { describeCertificates, HostNames } from './runtime/certificates.ts';
import { Connector } from './runtime/connection.ts';
import { DrainingServers } from './runtime/draining-servers.ts';
import { findResolvedServers, listServers } from './runtime/listed-servers.ts';
import { canQueue } from './runtime/queues.ts';
import { findReloadLimitWarnings } from './runtime/reload-limit.ts';
import { readRouting, routesWith } from './runtime/routing.ts';
import { findSocketConflicts } from './runtime/socket-conflict.ts';
import { type ReportSource, SocketReports } from './runtime/workers.ts';
import { findShadowed } from './shadowing.ts';
import {
  compareWith,
  findAssigned,
  findReported,
  inheritedVariables,
  keptPermissions,
  keptVariables,
} from './startup-settings.ts';
import { type Declared, StopDetector } from './stopping.ts';
import { haproxyStrategy } from './strategy.ts';
import { readHaproxyWarnings } from './warnings.ts';

/** That of the recipe haproxy.toml. Any other one was set on purpose. */
const DEFAULT_PID_FILE = '/run/haproxy.pid';

const INTERRUPTED = "an earlier change wasn't completed, so the state of the running process isn't known";

const UNKNOWN_VARIABLES: Variables = () => undefined;

type Instance = Pick<AnalyzedChange, 'spec' | 'main'>;

/** `socket` is the one to use if the command line names no master socket. */
export function haproxyDriver(socket: string, os: OperatingSystem, inspector: StartInspector): Driver {
  const { files, processes } = os;
  const reader = new ConfigurationReader(os);
  const connector = new Connector(socket, os);
  const draining = new DrainingServers(os.clock);
  const deps = { os, connector };
  const planner = new UpdatePlanner(os, connector, draining);
  /** The variables that the files have changed in the last master that was seen. */
  let assigned = { process: '', names: new Set<string>() };

  /** By the command line of the main process, or else by the settings of the resource and the unit. */
  async function findInvocation(
    spec: ServiceSpec,
    main: ProcessInfo | undefined,
  ): Promise<HaproxyInvocation> {
    const config = spec.config === undefined ? [] : [spec.config];
    if (main === undefined) {
      const context = await inspector.context(spec, UNIT_USER, undefined).catch(() => undefined);
      const options = parseCommandLine(['haproxy', ...(context?.args ?? [])].join(' '));
      const directory = context?.directory ?? '/';
      return { ...options, files: [...config, ...options.files], isRunning: false, root: '', directory };
    }
    const [commandLine, directory, hasOtherMounts] = await Promise.all([
      processes.commandLine(main.pid),
      processes.workingDirectory(main.pid),
      processes.hasOtherMounts(main.pid),
    ]);
    const options = parseCommandLine(commandLine);
    return options.files.length === 0
      ? { ...options, files: config, isRunning: false, root: '', directory }
      : { ...options, isRunning: true, root: hasOtherMounts ? `/proc/${main.pid}/root` : '', directory };
  }

  /** Reads the files of a process, with `changes` in their place. */
  async function read({ spec, main }: Instance, changes: AnalyzedChange['files'] = [], from = reader) {
    return from.read(await findInvocation(spec, main), changes);
  }

  /** Falls back on the files of the resource, because the paths of another user's process may lead nowhere for confetd. */
  async function readVisible({ spec, main }: Instance, changes: AnalyzedChange['files'] = [], from = reader) {
    const running = await read({ spec, main }, changes, from);
    return running.after.length > 0 ? running : read({ spec, main: undefined }, changes, from);
  }

  /** Knows no variable if it can't be determined how the service is started. */
  async function readEnvironment({ spec, main }: Instance): Promise<Variables> {
    const { variables = {} } = (await inspector.context(spec, UNIT_USER, main).catch(() => undefined)) ?? {};
    return (name) => (Object.hasOwn(variables, name) ? variables[name] : undefined);
  }

  async function readDeclared(spec: ServiceSpec, main: ProcessInfo): Promise<Declared> {
    const configuration = await readVisible({ spec, main });
    const { after } = configuration;
    const variables = listenersHaveVariables(after)
      ? await readEnvironment({ spec, main })
      : UNKNOWN_VARIABLES;
    const { network } = findListeners(after, variables);
    const addresses = network.flatMap(({ host, port, protocol }) =>
      protocol === 'tcp' ? { host, port, protocol } : [],
    );
    return { configuration, addresses, hasGrace: findGraceMs(after) > 0 };
  }

  async function analyzeListeners(
    change: AnalyzedChange,
    configuration: HaproxyConfiguration,
    isUpdate: boolean,
  ): Promise<Pick<Analysis, 'addresses' | 'localAddresses' | 'conflicts' | 'conflictsAmong'>> {
    const { invocation, before, after } = configuration;
    const dests = new Set([...before, ...after].flatMap((file) => file.change?.dest ?? []));
    if (dests.size === 0) return { addresses: { before: [], after: [] }, localAddresses: [] };
    // Asking systemd for the variables starts a program, and an update changes no listener.
    const needsVariables = !isUpdate && listenersHaveVariables([...before, ...after]);
    const variables = needsVariables ? await readEnvironment(change) : UNKNOWN_VARIABLES;
    const old = findListeners(before, variables);
    const next = findListeners(after, variables);
    const isIndirect = needsVariables || undefined;
    const addressesOf = (listeners: readonly NetworkListener[]): readonly FileAddress[] =>
      listeners
        .filter(({ source }) => dests.has(source.path))
        .map(({ host, port, protocol, source }) => ({ host, port, protocol, dest: source.path, isIndirect }));
    const addresses = { before: addressesOf(old.network), after: addressesOf(next.network) };
    const local = addressesOf(next.network.filter(({ isTransparent }) => !isTransparent));
    const oldPaths = new Set(old.unix.map(({ path }) => path));
    const sockets = next.unix
      .filter(({ path, source }) => path.startsWith('/') && !oldPaths.has(path) && dests.has(source.path))
      .map(({ path, source }) => ({ dest: source.path, isIndirect, path }));
    const conflicts =
      change.main && (await findSocketConflicts(sockets, change.main, os).catch(() => undefined));
    const conflictsAmong = async (applied: ReadonlySet<string>) => {
      const part = change.files.filter(({ dest }) => applied.has(dest));
      const own = part.length === change.files.length ? configuration : await reader.read(invocation, part);
      // After an edit by hand, the loaded content isn't known, and the file on disk takes its place.
      const isKnown = own.after.every(({ change: one }) => !one || one.before !== undefined || one.isNew);
      const previous = isKnown ? own.before : (await reader.read(invocation, [])).after;
      return findSharedAddresses(previous, own.after, variables, isIndirect);
    };
    return {
      addresses,
      localAddresses: addedAddresses({ before: addresses.before, after: local }),
      ...(conflicts && { conflicts }),
      ...(!isUpdate && { conflictsAmong }),
    };
  }

  async function analyzeSettings(
    change: AnalyzedChange,
    configuration: HaproxyConfiguration,
    isUpdate: boolean,
  ): Promise<Analysis['startupSettings']> {
    const { spec, main } = change;
    const { before, after } = configuration;
    // An update changes no socket and no variable.
    if (isUpdate && change.files.every(({ notInEffect }) => notInEffect === undefined))
      return compareWith([]);
    if (main === undefined) {
      for (const name of findAssigned(before, await readEnvironment(change))) assigned.names.add(name);
      return compareWith([]);
    }
    const variables = listenersHaveVariables([...before, ...after])
      ? await readEnvironment(change)
      : UNKNOWN_VARIABLES;
    const finders = [await keptPermissions(configuration, variables, main, os)];

    if (assigned.process !== processKey(main)) assigned = { process: processKey(main), names: new Set() };
    const inherited = await inheritedVariables(main, os);
    if (inherited === undefined) return compareWith(finders);
    for (const name of [...findAssigned(before, inherited), ...findReported(configuration, change.files)])
      assigned.names.add(name);
    if (assigned.names.size > 0) {
      // Only a unit shows what a variable was before the files changed it.
      const hasUnit = (await inspector.unit(spec).catch(() => undefined)) !== undefined;
      const initial = hasUnit ? await readEnvironment(change) : UNKNOWN_VARIABLES;
      finders.push(keptVariables(configuration, assigned.names, { inherited, initial }));
    }
    return compareWith(finders);
  }

  async function analyzeUses(
    { files: changed, main }: AnalyzedChange,
    configuration: HaproxyConfiguration,
  ): Promise<Pick<Analysis, 'unused' | 'whyUncertain'>> {
    const included = new Set(
      configuration.after.map(({ change, isAssumed }) => (isAssumed ? undefined : change)),
    );
    // Only a running HAProxy shows all of its files. A stopped one has a warning of its own.
    const assumed =
      main === undefined ? [] : changed.filter((file) => needsReference(file) && !included.has(file));
    const { unused, whyUncertain } = await withUnreferenced(
      { unused: findUnusedFiles(changed, configuration) },
      assumed,
      () => findReferences(assumed, changed, configuration, os),
      os,
    );
    return { unused: await withoutReplacedMounts(unused, main, os), whyUncertain };
  }

  async function analyzeNames(
    { files: changed }: AnalyzedChange,
    configuration: HaproxyConfiguration,
  ): Promise<Pick<Analysis, 'warnings' | 'withKnownNames'>> {
    if (keepsSites(configuration, changed) && !servedNames.isAffectedBy(changed)) return {};
    const sitesOf = (version: 'before' | 'after') =>
      findSites(configuration, version, changed, os).catch(() => undefined);
    const after = await sitesOf('after');
    if (after === undefined) return {};
    const isKnown = changed.every(({ before, isNew }) => before !== undefined || isNew === true);
    return servedNames.compare(isKnown ? await sitesOf('before') : undefined, after, changed);
  }

  async function chooseMethod(
    { files: changed, main, mayUpdate }: AnalyzedChange,
    configuration: HaproxyConfiguration,
    signal: AbortSignal,
  ): Promise<Pick<Analysis, 'update' | 'reloadCause'>> {
    if (main === undefined) return {};
    if (!mayUpdate) return { reloadCause: INTERRUPTED };
    try {
      return { update: await planner.plan(changed, configuration, main, signal) };
    } catch (error) {
      return { reloadCause: messageOf(error) };
    }
  }

  /** Asks the running process about what a reload would put an end to. */
  async function analyzeReload(
    { main }: AnalyzedChange,
    configuration: HaproxyConfiguration,
    signal: AbortSignal,
  ): Promise<Pick<Analysis, 'resolvedServers' | 'reloadWarnings'>> {
    if (main === undefined) return {};
    return {
      resolvedServers: await findResolvedServers(main, configuration, deps, signal),
      reloadWarnings: [
        ...findReloadLosses(configuration),
        ...(await findReloadLimitWarnings(main, configuration, deps, signal).catch(() => [])),
      ],
    };
  }

  /** The path of `-p`, or else that of `pidfile`. Another user's process can't choose which file confetd reads. */
  async function findOtherPidFile(
    spec: ServiceSpec,
    main: ProcessInfo | undefined,
  ): Promise<string | undefined> {
    if (main !== undefined && (await ifAlive(main, processes)) !== undefined) {
      const { pidFile, root, directory } = await findInvocation(spec, main);
      if (root !== '' || (await processes.untrustedUid(main.pid)) !== undefined) return undefined;
      if (pidFile !== undefined) return joinPath(directory, pidFile);
    }
    if (spec.config === undefined) return undefined;
    const invocation = {
      ...parseCommandLine(''),
      files: [spec.config],
      isRunning: false,
      root: '',
      directory: '/',
    };
    return findPidFile((await mainFileReader.read(invocation, [])).after)?.path;
  }
  /** A reader keeps only the files of its last call. */
  const mainFileReader = new ConfigurationReader(os);
  const routingReader = new ConfigurationReader(os);
  const stoppedReader = new ConfigurationReader(os);
  const readiness = new ServerReadiness(os, connector);
  const servedNames = new ServedNames(os);
  const hostNames = new HostNames(os);
  const stops = new StopDetector(os, connector);

  return {
    survivesReloads: true,
    oldWorkersSetting: 'hard-stop-after',
    startCommand: withoutTakeover,
    assignedVariables: () => assigned.names,
    readWarnings: readHaproxyWarnings,
    isStopping: (spec, main, signal) => stops.isStopping(main, () => readDeclared(spec, main), signal),

    async listenAddresses(spec) {
      const { after } = await read({ spec, main: undefined }, [], stoppedReader);
      return findListeners(after, UNKNOWN_VARIABLES).network;
    },

    async locate(spec, main) {
      if (spec.pidFile !== DEFAULT_PID_FILE || (await files.identify(spec.pidFile)) !== undefined)
        return spec;
      const pidFile = await findOtherPidFile(spec, main).catch(() => undefined);
      return pidFile !== undefined && (await files.identify(pidFile)) !== undefined
        ? { ...spec, pidFile }
        : spec;
    },

    async keyPairs({ spec, files: changed, main }) {
      if (!changed.some(isHalf)) return [];
      const others = changed.filter((file) => !isHalf(file));
      return findKeyPairs(await read({ spec, main }, others), changed, files);
    },

    async findShadowed({ spec, main }, dests, signal) {
      const configuration = await read({ spec, main });
      const describe = async (names: readonly string[]) => {
        const connection = main && (await connector.connectToWorker(main, configuration, signal));
        return connection ? describeCertificates(names, { socket: connection.socket, signal }) : new Map();
      };
      return findShadowed(configuration, dests, { files, hostNames, describe, signal });
    },

    async findPossiblyUnused({ spec, main }, inPlace) {
      const configuration = await read({ spec, main });
      const assumed = inPlace.filter(({ isInstanceAssumed }) => isInstanceAssumed);
      return [
        ...(await findPossiblyUnused(inPlace, configuration, files)),
        ...(await findUnreferenced(assumed, () => findReferences(assumed, [], configuration, os), os)),
      ];
    },

    async findEmptyBackends({ spec, main, files: changed }) {
      return findEmptyBackends(await read({ spec, main }, changed), changed, os);
    },

    async configurationPaths({ spec, main }) {
      const { after, invocation } = await read({ spec, main });
      return after.map(({ name }) => invocation.root + name);
    },

    async findSyntaxes({ spec, main }) {
      const configuration = await read({ spec, main });
      const { references } = await findReferences([], [], configuration, os);
      const syntaxes = new Map(references.map(({ path, syntax }) => [normalize(path), syntax]));
      return async (dest) => syntaxes.get(dest) ?? syntaxes.get(configuration.invocation.root + dest);
    },

    async readiness(query, signal) {
      const { invocation } = await readVisible(query, [], routingReader);
      return readiness.observe(query, invocation, signal);
    },

    async backendResults(query, signal) {
      const configuration = await readVisible(query, [], routingReader);
      return readBackendResults(query, configuration, deps, signal);
    },

    async downBackends({ spec, main }, signal) {
      const configuration = await readVisible({ spec, main }, [], routingReader);
      return findDownBackends(main, configuration, deps, signal);
    },

    async routing(query, signal) {
      const configuration = await read(query, [], routingReader);
      return readRouting(query, configuration, deps, signal);
    },

    async servers(query, signal) {
      const invocation = await findInvocation(query.spec, query.main);
      const before = await routingReader.read(invocation, query.replaced);
      const now = await routingReader.read(invocation, []);
      return listServers(query, { now, before }, deps, signal);
    },

    workers: {
      // HAProxy has one worker at a time.
      current: async (children) =>
        [...children].sort((a, b) => a.started - b.started || a.pid - b.pid).slice(-1),
      async routesWith(contents, { spec, main, targets }) {
        const changes = contents.map((content) => ({ ...content, before: undefined }));
        const configuration = await read({ spec, main }, changes, new ConfigurationReader(os));
        return routesWith(contents, configuration, targets, os);
      },
      reports({ spec, main, targets }, signal) {
        const readNow = () => read({ spec, main }, [], routingReader);
        const source: ReportSource = {
          connect: async (deadline) =>
            (await connector.connectToWorker(main, await readNow(), deadline)).socket,
          canQueue: async () => canQueue(await readNow()),
        };
        return new SocketReports(source, targets, os, signal);
      },
    },

    proofStrategy(spec) {
      if (spec.proof.type !== 'haproxy') return createProofStrategy(spec, os, inspector);
      return haproxyStrategy({
        os,
        connector,
        draining,
        readConfiguration: (main, changes) => readVisible({ spec, main }, changes),
        readEnvironment: (main) => readEnvironment({ spec, main }),
      });
    },

    async analyze(change, signal) {
      const configuration = await read(change, change.files);
      const method = await chooseMethod(change, configuration, signal);
      const { main } = change;
      const ofMaps = await findMapWarnings(configuration, change.files, os).catch(() => undefined);
      const others = ofMaps && [...(await findEmptyBackends(configuration, change.files, os)), ...ofMaps];
      const names = await analyzeNames(change, configuration);
      const hasNames = Boolean(names.warnings?.length || names.withKnownNames?.size);
      return {
        ...method,
        ...(main && {
          backendsAtRisk: await findBackendsAtRisk({ ...change, main }, configuration, deps, signal),
        }),
        ...(method.update?.isLikelyToFail !== false && (await analyzeReload(change, configuration, signal))),
        ...(await analyzeListeners(change, configuration, method.update !== undefined)),
        ...names,
        // The maps of a stopped HAProxy aren't examined, but a lost name has to begin and end all the same.
        warnings: hasNames ? [...(others ?? []), ...(names.warnings ?? [])] : others,
        graceMs: findGraceMs([...configuration.before, ...configuration.after]),
        ...(await analyzeUses(change, configuration)),
        readDirectly: findDirectlyReadFiles(change.files, configuration),
        digests: () =>
          new Map(
            configuration.after
              .filter((file) => file.change === undefined)
              .map(({ name, document }) => [name, hash('sha256', document.content)]),
          ),
        startupSettings: await analyzeSettings(change, configuration, method.update !== undefined),
      };
    },
  };
}

/** The longest `grace` of the files, in milliseconds: for so long after a reload, the old worker accepts connections. */
function findGraceMs(sources: readonly Source[]): number {
  const times = findDirectives(sources, ['grace']).map(({ line }) => parseTimeMs(line.words[1] ?? '') ?? 0);
  return times.reduce((longest, ms) => Math.max(longest, ms), 0);
}
