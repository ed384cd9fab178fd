import { hash } from 'node:crypto';
import { formatServerAddress, runInSlices } from '../../../lib/index.ts';
import { truncatedList } from '../../../lib/text/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import type { FileVersions, Readiness, ReadinessQuery } from '../../readiness.ts';
import type { FileChange } from '../../types.ts';
import { analyzeBackends } from './configuration/backends.ts';
import {
  ConfigurationReader,
  findUnreadFile,
  type HaproxyConfiguration,
  type HaproxyInvocation,
} from './configuration/configuration.ts';
import { findDirectives } from './configuration/document.ts';
import { type ConfiguredServer, configuredServers } from './configuration/server-checks.ts';
import { CHECK_DELAY_MS, type CheckResult, CheckResults } from './runtime/check-results.ts';
import { type Connector, unlessNoSocket } from './runtime/connection.ts';
import { addressOf } from './runtime/listed-servers.ts';

const MAX_WAITS = 256;
const MAX_KEYS = 4_096;
const MAX_NAMED_SERVERS = 3;

const NO_SOCKET =
  "confetd can't ask whether the new servers pass their health checks: start HAProxy with a master socket (-S) that confetd may use";

/** The servers that one wait judges, by `ConfiguredServer.id`. */
interface Wait {
  readonly ids: ReadonlySet<string>;
  /** The servers that only a check after the change can have brought fully up. Grows with the observations. */
  readonly unproven: Set<string>;
  readonly changedAtMs: number;
}

type Os = Pick<OperatingSystem, 'files' | 'clock'>;

/**
 * Finds out whether the servers that a change has put into service are up, by a check that was made after the change.
 * HAProxy neither counts nor dates the checks that pass. So a result counts as new if the server has been without a passed
 * check since the change, or else once the interval of its checks has elapsed.
 */
export class ServerReadiness {
  readonly #os: Os;
  readonly #connector: Pick<Connector, 'connectToWorker'>;
  readonly #reader: ConfigurationReader;
  readonly #waits = new Map<string, Wait>();
  /** By key, the value that was last waited for, and its servers. A repeated command changes no file that could show them. */
  readonly #judged = new Map<string, { readonly digest: string; readonly ids: ReadonlySet<string> }>();

  constructor(os: Os, connector: Pick<Connector, 'connectToWorker'>) {
    this.#os = os;
    this.#connector = connector;
    this.#reader = new ConfigurationReader(os);
  }

  async observe(
    query: Omit<ReadinessQuery, 'spec'>,
    invocation: HaproxyInvocation,
    signal: AbortSignal,
  ): Promise<Readiness> {
    const { main, since, revision, keys } = query;
    const configuration = await this.#reader.read(invocation, []);
    const servers = await this.#serversOf(configuration);
    const checked = servers.filter(({ isChecked, isInService }) => isChecked && isInService);
    const unread = findUnreadFile(configuration);
    if (
      unread !== undefined &&
      main !== undefined &&
      (await this.#mayCheckOthers(main, configuration, checked, signal))
    )
      return {
        state: 'unobservable',
        detail: `it isn't known which servers have to pass a health check, because ${unread}`,
      };
    if (checked.length === 0) return { state: 'ready' };

    const waitId = hash('sha256', JSON.stringify([since, revision, keys.map(({ name }) => name)]), 'base64');
    const wait = this.#waits.get(waitId) ?? (await this.#begin(query, invocation, checked));
    remember(this.#waits, waitId, wait, MAX_WAITS);
    const awaited = checked.filter(({ id }) => wait.ids.has(id));
    if (awaited.length === 0) return { state: 'ready' };
    if (main === undefined) return { state: 'pending', detail: "it isn't running" };

    const connection = await this.#connect(main, configuration, signal);
    if (!connection) return { state: 'unobservable', detail: NO_SOCKET };
    const elapsedMs = this.#os.clock.monotonicMs() - wait.changedAtMs;
    const results = new CheckResults(connection.socket, this.#os.clock, signal);
    const byName = new Map(servers.map((server) => [server.name, server]));
    const hasConditions = findDirectives(configuration.after, ['.if']).length > 0;
    // An address has to be up in only one backend: a database's replica always fails the check for the primary.
    const upAddresses = new Set<string | undefined>();
    const problems = new Map<string | undefined, string>();
    for (const server of awaited) {
      const { result, checkedName } = await results.ofServer(server.name);
      if (result === undefined && hasConditions) continue;
      if (result !== undefined && precedesNewCheck(result)) wait.unproven.add(server.id);
      const { intervalMs } = byName.get(checkedName) ?? server;
      const problem = whyNotUp(result, wait.unproven.has(server.id), elapsedMs - intervalMs);
      const [, , address] = server.line.words;
      if (problem === undefined) upAddresses.add(address);
      else problems.set(address, `${server.name} ${problem}`);
    }
    const open = [...problems].filter(([address]) => !upAddresses.has(address)).map(([, text]) => text);
    return open.length === 0
      ? { state: 'ready' }
      : { state: 'pending', detail: truncatedList(open, MAX_NAMED_SERVERS) };
  }

  /** Resolves with undefined if there is no socket that confetd may use. */
  #connect(main: ProcessInfo, configuration: HaproxyConfiguration, signal: AbortSignal) {
    return this.#connector.connectToWorker(main, configuration, signal, 'any').catch(unlessNoSocket);
  }

  /** Whether the running process may check servers besides the `known` ones. */
  async #mayCheckOthers(
    main: ProcessInfo,
    configuration: HaproxyConfiguration,
    known: readonly ConfiguredServer[],
    signal: AbortSignal,
  ): Promise<boolean> {
    const running = await (await this.#connect(main, configuration, signal))?.socket.allServers(signal);
    const names = new Set(known.map(({ name }) => name));
    return (
      running === undefined ||
      running.some(
        ({ backend, name, isChecked, disabled, weight }) =>
          isChecked && !disabled && weight > 0 && !names.has(`${backend}/${name}`),
      )
    );
  }

  /** Chooses the servers of a wait: those that have entered service, and those of the keys that already had their values. */
  async #begin(
    { keys, versions, origin, changedAtMs }: Omit<ReadinessQuery, 'spec'>,
    invocation: HaproxyInvocation,
    checked: readonly ConfiguredServer[],
  ): Promise<Wait> {
    const written = new Set(keys.flatMap(({ addresses }) => addresses));
    const entered = versions === undefined ? [] : await this.#findEntered(versions, written, invocation);
    const originIds =
      origin && new Set((await this.#findEntered(origin.versions, written, invocation)).map(({ id }) => id));
    const ids = new Set(entered.map(({ id }) => id));
    const listed = new Set(checked.map(addressText));
    const named = new Set<string>();
    const earlier = new Set<ReadonlySet<string>>();
    const enteredIds = new Set(ids);
    for (const { name, digest, valueRevision, addresses } of keys) {
      const last = this.#judged.get(name);
      const judged = last?.digest === digest ? last.ids : undefined;
      const repeated = origin !== undefined && valueRevision === origin.revision ? originIds : judged;
      remember(
        this.#judged,
        name,
        { digest, ids: entered.length > 0 ? enteredIds : (repeated ?? enteredIds) },
        MAX_KEYS,
      );
      if (versions !== undefined && repeated === undefined) continue;
      for (const address of addresses) named.add(address);
      if (repeated !== undefined && !addresses.some((address) => listed.has(address))) earlier.add(repeated);
    }
    for (const some of earlier) for (const id of some) ids.add(id);
    if (named.size > 0) for (const server of checked) if (named.has(addressText(server))) ids.add(server.id);
    const unproven = new Set(entered.filter(({ isUnproven }) => isUnproven).map(({ id }) => id));
    return { ids, unproven, changedAtMs };
  }

  /**
   * The servers that are new, enabled, given weight or no longer a backup, and those whose backend has come into use. Since
   * templates may number their servers, a new name counts only for the `written` addresses, which the change's values have.
   */
  async #findEntered(versions: FileVersions, written: ReadonlySet<string>, invocation: HaproxyInvocation) {
    const before = await this.#readVersion(versions.before, invocation);
    const after = await this.#readVersion(versions.after, invocation);
    const previous = new Map(before.servers.filter((one) => one.isInService).map((one) => [one.id, one]));
    const enabledNames = new Set(before.servers.filter((one) => !one.isDisabled).map(({ name }) => name));
    const hasChangedMap = versions.before.some(({ role }) => role === 'map');
    const hasComeIntoUse = (backend: string): boolean => {
      if (!after.backends.isInUse(backend)) return false;
      if (before.backends.doubtAbout(backend) === undefined) return !before.backends.isInUse(backend);
      // The file that confetd can't read may have left the backend unused.
      return hasChangedMap || after.backends.doubtAbout(backend) === undefined;
    };
    const hasEntered = ({ id, backend, isBackup }: ConfiguredServer): boolean =>
      !previous.has(id) || (previous.get(id)?.isBackup === true && !isBackup) || hasComeIntoUse(backend);
    const isRenamed = (server: ConfiguredServer): boolean =>
      !enabledNames.has(server.name) && written.has(addressText(server));
    return after.servers
      .filter((server) => server.isInService && (hasEntered(server) || isRenamed(server)))
      .map(({ id, name, startsUnproven }) => ({
        id,
        isUnproven: startsUnproven && (versions.isReload || !enabledNames.has(name)),
      }));
  }

  async #readVersion(files: readonly FileChange[], invocation: HaproxyInvocation) {
    const contents = files.map((file) => ({ ...file, before: undefined, after: file.before }));
    const configuration = await this.#reader.read(invocation, contents);
    const backends = await analyzeBackends(configuration, this.#os, contents);
    return { servers: await this.#serversOf(configuration), backends };
  }

  async #serversOf({ after }: HaproxyConfiguration): Promise<readonly ConfiguredServer[]> {
    return runInSlices(configuredServers(after), this.#os.clock);
  }
}

function addressText({ line }: ConfiguredServer): string {
  return formatServerAddress(addressOf(line));
}

/** Whether the server can be fully up, with a passed check, only after a check that has yet to begin. */
function precedesNewCheck({ status, outcome, isCheckRunning }: CheckResult): boolean {
  return !isCheckRunning && (outcome !== 'passed' || status !== 'UP');
}

/** Undefined if the server is up by a new check. `sinceDueMs` is how long ago the first check after the change was due. */
function whyNotUp(
  result: CheckResult | undefined,
  wasUnproven: boolean,
  sinceDueMs: number,
): string | undefined {
  if (result === undefined) return "isn't in the running process";
  const { status, outcome, description, durationMs, isCheckRunning } = result;
  if (outcome === 'failed') return `fails its health check: ${description}`;
  if (!status.startsWith('UP')) return `has the status ${status}`;
  const isNew =
    (wasUnproven && status === 'UP') || (!isCheckRunning && sinceDueMs > durationMs + CHECK_DELAY_MS);
  return outcome === 'passed' && isNew ? undefined : "hasn't passed a health check since the change";
}

/** Sets an entry, and forgets the one that was set least recently if there are too many. */
function remember<Value>(map: Map<string, Value>, key: string, value: Value, limit: number): void {
  map.delete(key);
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > limit) map.delete(oldest);
}
