import { messageOf, runInSlices } from '../../../lib/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import type { StepResult } from '../../report/steps.ts';
import type { FileChange } from '../../types.ts';
import type { RuntimeUpdate } from '../driver.ts';
import { allowlistOf } from './configuration/allowlist.ts';
import { type BackendChange, changedBackends, serverChanges } from './configuration/changes.ts';
import type { ConfigurationFile, HaproxyConfiguration } from './configuration/configuration.ts';
import { findDirectives } from './configuration/document.ts';
import { updatesPatterns } from './configuration/version.ts';
import { HostNames } from './runtime/certificates.ts';
import type { Connector, RuntimeConnection } from './runtime/connection.ts';
import { type DataPlan, planDataFiles, type ReplacedFile, updateDataFiles } from './runtime/data-files.ts';
import type { DrainingServers } from './runtime/draining-servers.ts';
import { ServerUpdate } from './runtime/update.ts';

interface UpdatePlan {
  readonly connection: RuntimeConnection;
  /** In the order of the changes. */
  readonly steps: readonly Step[];
  /** Those of `DataPlan`, and the same for the configuration files. */
  readonly links: DataPlan['links'];
}

/** The files of one `atomicSet`. */
interface Step {
  readonly data: DataPlan;
  readonly servers: readonly BackendChange[];
}

type ChangedFile = ReplacedFile & { readonly atomicSet: number };

/** Plans and runs the runtime updates of one HAProxy. */
export class UpdatePlanner {
  readonly #os: OperatingSystem;
  readonly #connector: Connector;
  readonly #draining: DrainingServers;
  readonly #hostNames: HostNames;
  /**
   * The main process on which the last update failed, for example because its socket isn't at level admin. The next
   * change will probably need a reload too.
   */
  #lastFailed: ProcessInfo | undefined;
  /** The last comparison of servers. A change is planned once for its prediction, and again when it is applied. */
  #compared: { readonly inputs: readonly unknown[]; readonly servers: readonly BackendChange[] } | undefined;

  constructor(os: OperatingSystem, connector: Connector, draining: DrainingServers) {
    this.#os = os;
    this.#connector = connector;
    this.#draining = draining;
    this.#hostNames = new HostNames(os);
  }

  /** Rejects, with the cause, if the change takes a reload. */
  async plan(
    files: readonly FileChange[],
    configuration: HaproxyConfiguration,
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<RuntimeUpdate> {
    const plan = await this.#plan(replacedFiles(files), configuration, main, signal);
    // The runtime API has no warnings, and any of them would keep such an HAProxy from starting.
    const rejectsWarnings =
      configuration.invocation.rejectsWarnings ||
      findDirectives(configuration.after, ['zero-warning']).length > 0;
    return {
      needsCheck:
        rejectsWarnings || plan.steps.some(({ servers }) => servers.some(({ needsCheck }) => needsCheck)),
      isLikelyToFail: this.#lastFailed?.started === main.started,
      run: async (deadline) => {
        const result = await this.#run(plan, deadline);
        this.#lastFailed = result.ok ? undefined : main;
        return result;
      },
    };
  }

  async #plan(
    files: readonly ChangedFile[],
    configuration: HaproxyConfiguration,
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<UpdatePlan> {
    const os = this.#os;
    const dests = new Set(files.map(({ dest }) => dest));
    const isChanged = ({ change }: ConfigurationFile): boolean => dests.has(change?.dest ?? '');
    const sources = configuration.after.filter(isChanged);
    // HAProxy shows its servers, but not whether it has the other lines of the previous file.
    const assumed = sources.find(({ change }) => change?.isBeforeAssumed === true);
    if (assumed !== undefined) throw new Error(describeUnknown(assumed.path));
    const oldSources = new Map(configuration.before.filter(isChanged).map((source) => [source.name, source]));
    const backends = sources.map((source) => changedBackends(oldSources.get(source.name) ?? source, source));
    if (sources.length > 0 && configuration.problem !== undefined) throw new Error(configuration.problem);

    const connection = await this.#connector.connectToWorker(main, configuration, signal);
    const { socket, recipient } = connection;
    const version = await socket.version(signal);
    const allowlist = allowlistOf(version);
    let servers: readonly BackendChange[] = [];
    if (sources.length > 0) {
      if (allowlist === undefined)
        throw new Error(
          `changes of servers without a reload weren't tested with HAProxy ${version.major}.${version.minor}`,
        );
      const versions = [...oldSources.values(), ...configuration.after];
      const inputs = [JSON.stringify(version), ...versions.flatMap(({ path, document }) => [path, document])];
      const last = this.#compared;
      servers =
        last?.inputs.length === inputs.length && last.inputs.every((input, at) => input === inputs[at])
          ? last.servers
          : await runInSlices(serverChanges(configuration.after, backends.flat(), allowlist), os.clock);
      this.#compared = { inputs, servers };
      // A reload is then what was asked for.
      const idle = sources.find(({ path }) => servers.every((change) => change.path !== path));
      if (idle !== undefined)
        throw new Error(`${idle.path} differs only in its layout or the order of its servers`);
    }

    const others = files.filter(({ dest }) => sources.every(({ path }) => path !== dest));
    const options = { configuration, hostNames: this.#hostNames, allowsEdits: allowlist !== undefined };
    const data = await planDataFiles(others, options, { socket, recipient, os, signal });
    if (data.patterns.length > 0 && !updatesPatterns(version))
      throw new Error(
        `HAProxy ${version.major}.${version.minor} may match other entries of a map or an ACL file after a runtime update`,
      );
    const { root } = configuration.invocation;
    const links = [
      ...data.links,
      ...sources.map(({ path, name }) => ({ dest: path, path: `${root}${name}` })),
    ];
    return { connection, steps: divideIntoSteps(files, data, servers), links };
  }

  async #run({ connection, steps, links }: UpdatePlan, signal: AbortSignal): Promise<StepResult> {
    const os = this.#os;
    const { socket, recipient } = connection;
    try {
      // A hard link, or a file that is mounted into a container, still has the previous content after the swap.
      for (const { dest, path } of links) {
        const [written, read] = await Promise.all([os.files.identify(dest), os.files.identify(path)]);
        if (written?.id !== read?.id)
          throw new Error(`it reads ${path}, which is no longer the same file as ${dest}`);
      }
      const done: string[] = [];
      for (const { data, servers } of steps) {
        done.push(...(await updateDataFiles(data, { socket, recipient, os, signal })));
        if (servers.length === 0) continue;
        await this.#draining.pause();
        const result = await new ServerUpdate(socket, this.#draining, os.clock, signal).run(servers);
        this.#draining.deleteInBackground(socket);
        if (!result.ok) return result;
        done.push(result.text);
      }
      return { ok: true, text: done.join('; ') };
    } catch (error) {
      return { ok: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }
}

/** Throws if a map or an ACL file has to switch at the same instant as another file. */
function divideIntoSteps(
  files: readonly ChangedFile[],
  data: DataPlan,
  changes: readonly BackendChange[],
): readonly Step[] {
  const setOf = new Map(files.map(({ dest, atomicSet }) => [dest, atomicSet]));
  return [...new Set(setOf.values())]
    .sort((a, b) => a - b)
    .map((set, index) => {
      const patterns = data.patterns.filter(({ dest }) => setOf.get(dest) === set);
      const servers = changes.filter(({ path }) => setOf.get(path) === set);
      const [first, second] = [...patterns.map(({ dest }) => dest), ...servers.map(({ path }) => path)];
      if (patterns.length > 0 && second !== undefined)
        throw new Error(
          `${first} and ${second} have changed together, and only a reload switches them at the same instant`,
        );
      // Certificates can all come first: a handshake is over before any rule is evaluated.
      return { data: { ...data, patterns, renewals: index === 0 ? data.renewals : [] }, servers };
    });
}

/** Returns the files that HAProxy may not have yet. Throws unless one differs, and all have a previous version. */
function replacedFiles(files: readonly FileChange[]): readonly ChangedFile[] {
  const replaced: ChangedFile[] = [];
  for (const { dest, before, after, isBeforeAssumed = false, atomicSet = 0 } of files) {
    if (after === undefined) throw new Error(`${dest} was removed`);
    if (before === undefined) throw new Error(describeUnknown(dest));
    // A repaired file is as before, but HAProxy may run with the edit.
    if (isBeforeAssumed || !before.equals(after))
      replaced.push({ dest, before, after, isBeforeAssumed, atomicSet });
  }
  if (replaced.every(({ before, after }) => before.equals(after)))
    throw new Error('no file differs from the version that confetd last wrote');
  return replaced;
}

function describeUnknown(dest: string): string {
  return `${dest} is new, or confetd doesn't know which version of it HAProxy has`;
}
