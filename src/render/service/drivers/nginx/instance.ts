import { basename, dirname, resolve } from 'node:path';
import { runToCompletion } from '../../../../lib/index.js';
import { commandText } from '../../../../lib/subprocess/index.js';
import { selectArguments } from '../../check/arguments.js';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.js';
import { runsProgram } from '../../process/search.js';
import { ifAlive } from '../../process/tree.js';
import type { ServiceSpec } from '../../types.js';
import { readTopLevel } from './configuration.js';
import { type FileCache, Snapshot } from './files.js';
import { isMasterTitle } from './processes.js';
import { type Directive, parseFile } from './syntax.js';

/** The main file that is compiled into the packages of distributions. */
const PACKAGED_CONFIG = '/etc/nginx/nginx.conf';
const MAX_COMMAND_LINE = 16 * 1024;
/** Values of `error_log` that aren't regular files. */
const NO_FILE = /^(?:stderr$|syslog:|memory:|\/dev\/|\/proc\/)/;

/** How nginx was started, or would be. */
export interface Invocation {
  /** The main file, as confetd finds it. */
  readonly config: string;
  /** Whether nginx is known to read that file, and to find the same files as confetd at the paths in it. */
  readonly isCertain: boolean;
  /** The directory of relative PID files and logs. Undefined if it is the one that was compiled in. */
  readonly prefix: string | undefined;
  /** The directives of `-g`. */
  readonly globals: readonly Directive[];
  /** The value of `-e`, which is the default of `error_log`. */
  readonly defaultLog: string | undefined;
}

/** Finds the PID file, the log and the workers' account of one nginx. Methods reject if the host can't be examined. */
export class Instance {
  readonly #os: OperatingSystem;
  readonly #cache: FileCache;
  /** The master process that was last seen. A new configuration doesn't apply to it until it is reloaded. */
  #master: ProcessInfo | undefined;
  #pidFile: string | undefined;

  constructor(os: OperatingSystem, cache: FileCache) {
    this.#os = os;
    this.#cache = cache;
  }

  remember(master: ProcessInfo): void {
    this.#master = master;
  }

  /** See `Driver.locate`. */
  async locate(spec: ServiceSpec, lastMain: ProcessInfo | undefined): Promise<ServiceSpec> {
    const [hasPidFile, hasLogFile] = [isGiven(spec, 'pid_file'), isGiven(spec, 'log_file')];
    if (spec.config === undefined || (hasPidFile && hasLogFile)) return spec;
    const master =
      (await ifAlive(this.#master, this.#os.processes)) ??
      (await ifAlive(lastMain, this.#os.processes)) ??
      (await this.#search(spec));
    const { directives, invocation } = await this.#readTopLevel(spec, master);
    const stated = await this.#statedPidFile(spec, pidFileOf(directives, invocation), master);
    const pidFile = hasPidFile ? spec.pidFile : await this.#choosePidFile(spec, stated, master);
    // A process is also recognized by its log, which a separate instance may share with the system's nginx.
    const keepsLog = hasLogFile || (master === undefined && spec.id !== spec.name);
    const logFile = keepsLog
      ? spec.logFile
      : await this.#chooseLog(logOf(directives, invocation, spec), master);
    return { ...spec, pidFile, logFile };
  }

  /** See `Driver.workerUser`. */
  async workerUser(spec: ServiceSpec): Promise<string | undefined> {
    const { processes } = this.#os;
    const master = await ifAlive(this.#master, this.#os.processes);
    // A master that isn't root ignores the directive.
    if (master !== undefined && (await processes.untrustedUid(master.pid)) !== undefined) return undefined;
    const { directives } = await this.#readTopLevel(spec, master);
    const stated = directives.find(({ name }) => name === 'user');
    if (stated !== undefined || master === undefined) return stated?.args.slice(0, 2).join(':');
    // The default is compiled in.
    const worker = (await processes.children(master.pid)).at(-1);
    return worker && (await processes.untrustedUid(worker.pid))?.toString();
  }

  /** Reads the options from the title of the master process, or else from the start command. */
  async invocation(spec: ServiceSpec, master: ProcessInfo | undefined): Promise<Invocation> {
    const { processes } = this.#os;
    const { config = '', startCmd } = spec;
    const configured = parseOptions(
      startCmd === undefined ? '' : commandText(startCmd).replace(/['"]/g, ''),
      '/',
    );
    const fallback = { ...configured, config, isCertain: master === undefined };
    const title = master === undefined ? '' : await processes.commandLine(master.pid);
    if (master === undefined || !isMasterTitle(title)) return fallback;
    // A unit may have mounts of its own, but those rarely hide its configuration.
    const isInContainer =
      (await processes.namespacePids(master.pid)).length > 1 ||
      ((await processes.hasOtherMounts(master.pid)) && !(await this.#os.hasSystemd()));
    if (isInContainer) return fallback;
    const { file, ...options } = parseOptions(title, await processes.workingDirectory(master.pid));
    if (file === undefined || file === config) return { ...options, config, isCertain: true };
    // Any account can choose its title, and must not have root read a file of its choice.
    const isKnown = file.startsWith('/') && (await processes.untrustedUid(master.pid)) === undefined;
    return { ...options, config: isKnown ? file : config, isCertain: isKnown };
  }

  async #readTopLevel(spec: ServiceSpec, master: ProcessInfo | undefined) {
    const invocation = await this.invocation(spec, master);
    const { statements } = await readTopLevel(invocation.config, new Snapshot(this.#os, this.#cache));
    return { invocation, directives: [...invocation.globals, ...statements] };
  }

  /** Looks for a master of root or of confetd's user, whose command line may state paths that no file does. */
  async #search(spec: ServiceSpec): Promise<ProcessInfo | undefined> {
    const { processes } = this.#os;
    const { directives, invocation } = await this.#readTopLevel(spec, undefined);
    const pid = await this.#readPid(
      await this.#statedPidFile(spec, pidFileOf(directives, invocation), undefined),
    );
    const named = pid === undefined ? undefined : await processes.find(pid);
    const isNamed = named !== undefined && runsProgram(spec, named);
    const found: ProcessInfo[] = [];
    for (const candidate of isNamed ? [named] : await processes.all()) {
      if (!runsProgram(spec, candidate) || (await processes.untrustedUid(candidate.pid)) !== undefined)
        continue;
      if (isNamed || (await this.#isMasterOf(spec, candidate))) found.push(candidate);
    }
    if (found.length !== 1) return undefined;
    this.#master = found[0];
    return found[0];
  }

  async #isMasterOf(spec: ServiceSpec, { pid }: ProcessInfo): Promise<boolean> {
    const { processes } = this.#os;
    const title = await processes.commandLine(pid);
    if (!isMasterTitle(title) || (await processes.namespacePids(pid)).length > 1) return false;
    const { file, prefix } = parseOptions(title, await processes.workingDirectory(pid));
    return file === undefined ? prefix === undefined && spec.id === spec.name : file === spec.config;
  }

  /** A copy of another instance's main file states that instance's PID file, which then doesn't count. */
  async #statedPidFile(
    spec: ServiceSpec,
    stated: string | undefined,
    master: ProcessInfo | undefined,
  ): Promise<string | undefined> {
    const { processes, files } = this.#os;
    if (stated === undefined || stated === spec.pidFile || isGiven(spec, 'pid_file')) return spec.pidFile;
    const pid = await this.#readPid(stated);
    const title = pid === undefined || pid === master?.pid ? '' : await processes.commandLine(pid);
    if (pid === undefined || !isMasterTitle(title)) return stated;
    const { file = PACKAGED_CONFIG } = parseOptions(title, await processes.workingDirectory(pid));
    const other = file.startsWith('/') ? await files.status(file) : undefined;
    return other === undefined || other.id === (await files.status(spec.config ?? ''))?.id
      ? stated
      : spec.pidFile;
  }

  async #choosePidFile(
    { pidFile: assumed, config = '' }: ServiceSpec,
    stated: string | undefined,
    master: ProcessInfo | undefined,
  ): Promise<string | undefined> {
    const previous = this.#pidFile;
    if (master !== undefined && previous !== stated && (await this.#readPid(previous)) === master.pid)
      return previous;
    this.#pidFile = stated;
    if (assumed === undefined || stated === undefined || assumed === stated) return stated;
    // A container may have the directory of the main file at another path.
    const mayBeSame = assumed === `${dirname(config)}/${basename(stated)}`;
    const isElsewhere =
      mayBeSame &&
      (await this.#readPid(stated)) === undefined &&
      (await this.#readPid(assumed)) !== undefined;
    return isElsewhere ? assumed : stated;
  }

  async #chooseLog(stated: string | undefined, master: ProcessInfo | undefined): Promise<string | undefined> {
    const { processes } = this.#os;
    if (master === undefined) return stated;
    // nginx makes its first log its standard error, unless it also logs to that.
    const actual = await processes.errorFile(master.pid);
    if (actual !== undefined || stated === undefined) return actual;
    // The lines of a log are shown to operators, so another account must not name a file that only root may read.
    const isTrusted = (await processes.untrustedUid(master.pid)) === undefined;
    return (await processes.hasOpen(master.pid, stated).catch(() => isTrusted)) ? stated : undefined;
  }

  async #readPid(path: string | undefined): Promise<number | undefined> {
    const file = path === undefined ? undefined : await this.#os.files.read(path).catch(() => undefined);
    return /^\d+\s*$/.test(file?.text ?? '') ? Number(file?.text) : undefined;
  }
}

function isGiven({ givenSettings = [] }: ServiceSpec, setting: string): boolean {
  return givenSettings.includes(setting);
}

/** `directives` are those outside of all blocks. Undefined if the path depends on what was compiled in. */
export function pidFileOf(directives: readonly Directive[], { prefix }: Invocation): string | undefined {
  return fromPrefix(prefix, directives.find(({ name }) => name === 'pid')?.args[0]);
}

/** Undefined if nginx logs to no file. */
function logOf(
  directives: readonly Directive[],
  { prefix, defaultLog }: Invocation,
  { logFile }: ServiceSpec,
): string | undefined {
  const stated = directives.filter(({ name }) => name === 'error_log').map(({ args }) => args[0] ?? '');
  const logs = stated.length > 0 || defaultLog === undefined ? stated : [defaultLog];
  if (logs.length === 0) return logFile;
  const file = logs.find((log) => !NO_FILE.test(log));
  return file && (fromPrefix(prefix, file) ?? logFile);
}

function fromPrefix(prefix: string | undefined, path: string | undefined): string | undefined {
  if (path === undefined || (prefix === undefined && !path.startsWith('/'))) return undefined;
  return resolve(prefix ?? '/', path);
}

/** `file` stays relative if the prefix isn't known. */
function parseOptions(commandLine: string, directory: string) {
  const option = (name: string): string | undefined =>
    selectArguments([name], commandLine.slice(0, MAX_COMMAND_LINE), directory).at(-1);
  const prefix = fromPrefix(directory, option('-p'));
  return {
    file: fromPrefix(prefix, option('-c')) ?? option('-c'),
    prefix,
    globals: runToCompletion(parseFile(option('-g') ?? '')).directives,
    defaultLog: option('-e'),
  };
}
