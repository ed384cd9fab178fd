import { basename, dirname, resolve } from 'node:path';
import { isWithin, runToCompletion } from '../../../lib/index.ts';
import { type CommandSpec, commandText } from '../../../lib/subprocess/index.ts';
import { selectArguments } from '../../check/arguments.ts';
import { UNIT_USER } from '../../check/context.ts';
import type { StartInspector } from '../../check/inspector.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { programNames, runsProgram } from '../../process/search.ts';
import { ifAlive } from '../../process/tree.ts';
import type { ServiceSpec } from '../../types.ts';
import { readTopLevel } from './configuration.ts';
import { type FileCache, Snapshot } from './files.ts';
import { isMasterTitle } from './processes.ts';
import { type Directive, parseFile } from './syntax.ts';

/** The main file of the distributions' packages, for an nginx whose build isn't known. */
const PACKAGED_CONFIG = '/etc/nginx/nginx.conf';
const VERSION_TIMEOUT_MS = 5_000;
const MAX_COMMAND_LINE = 16 * 1024;
/** Values of `error_log` that aren't regular files. */
const NO_FILE = /^(?:stderr$|syslog:|memory:|\/dev\/|\/proc\/)/;

/** How nginx was started, or would be. */
export interface NginxInvocation {
  /** The main file, as confetd finds it. */
  readonly config: string;
  /**
   * Whether nginx is known to read that file, and to find the same files as confetd at the paths in it. That isn't known
   * if it runs in another container, or if its process title can't be trusted.
   */
  readonly isCertain: boolean;
  /** The directory of relative PID files and logs. Undefined if it isn't known. */
  readonly prefix: string | undefined;
  /** The directives of `-g`. */
  readonly globals: readonly Directive[];
  /** The default of `pid`, which is compiled in. */
  readonly defaultPidFile: string | undefined;
  /** The default of `error_log`: the value of `-e`, or the one that is compiled in. */
  readonly defaultLog: string | undefined;
}

/** The paths that are compiled into an nginx. Relative ones refer to the prefix, which `-p` replaces. */
interface Build {
  /** Undefined if nginx was built with a relative or empty prefix, so that it uses its working directory. */
  readonly prefix: string | undefined;
  readonly config: string;
  readonly pidFile: string;
  /** May be `stderr`. */
  readonly log: string;
}

/** Finds the PID file, the log and the workers' account of one nginx. Methods reject if the host can't be examined. */
export class Instance {
  readonly #os: OperatingSystem;
  readonly #cache: FileCache;
  readonly #inspector: StartInspector;
  /** Holds while the same master runs, because the program may be replaced before a restart. */
  #lastBuild: { readonly key: string; readonly build: Promise<Build | undefined> } | undefined;
  /** The master process that was last seen. A new configuration doesn't apply to it until it is reloaded. */
  #master: ProcessInfo | undefined;
  #pidFile: string | undefined;

  constructor(os: OperatingSystem, cache: FileCache, inspector: StartInspector) {
    this.#os = os;
    this.#cache = cache;
    this.#inspector = inspector;
  }

  remember(master: ProcessInfo): void {
    this.#master = master;
  }

  /** See `Driver.locate`. */
  async locate(given: ServiceSpec, lastMain: ProcessInfo | undefined): Promise<ServiceSpec> {
    this.#master =
      (await ifAlive(this.#master, this.#os.processes)) ?? (await ifAlive(lastMain, this.#os.processes));
    const expectedOptions = await this.#expectedOptions(given);
    const spec = expectedOptions === undefined ? given : { ...given, expectedOptions };
    const [hasPidFile, hasLogFile] = [isGiven(spec, 'pid_file'), isGiven(spec, 'log_file')];
    if (spec.config === undefined || (hasPidFile && hasLogFile)) return spec;
    const master = this.#master ?? (await this.#search(spec));
    const { directives, invocation } = await this.#readTopLevel(spec, master);
    const stated = await this.#statedPidFile(spec, pidFileOf(directives, invocation), master);
    const pidFile = hasPidFile ? spec.pidFile : await this.#choosePidFile(spec, stated, master);
    // A process is also recognized by its log, which a separate instance may share with the system's nginx.
    const keepsLog =
      hasLogFile || (master === undefined && spec.id !== spec.name && !(await this.#isBuiltIn(spec)));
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

  /** Reads the options from the title of the master process, or else from the command that would start it. */
  async invocation(spec: ServiceSpec, master: ProcessInfo | undefined): Promise<NginxInvocation> {
    const { processes } = this.#os;
    const { config = '' } = spec;
    const build = await this.#build(spec);
    const fallback = async () => ({
      ...(await this.#nextStart(spec, build)),
      config,
      isCertain: master === undefined,
    });
    const title = master === undefined ? '' : await processes.commandLine(master.pid);
    if (master === undefined || !isMasterTitle(title)) return fallback();
    // A unit may have mounts of its own, but those rarely hide its configuration.
    const isInContainer =
      (await processes.namespacePids(master.pid)).length > 1 ||
      ((await processes.hasOtherMounts(master.pid)) && !(await this.#os.hasSystemd()));
    if (isInContainer) return fallback();
    const { file, ...options } = parseOptions(title, await processes.workingDirectory(master.pid), build);
    if (file === undefined || file === config) return { ...options, config, isCertain: true };
    // Any account can choose its title, and must not have root read a file of its choice.
    const isKnown = file.startsWith('/') && (await processes.untrustedUid(master.pid)) === undefined;
    return { ...options, config: isKnown ? file : config, isCertain: isKnown };
  }

  /** The options that the unit has, or else the last master, or else those that are expected. */
  async #nextStart(spec: ServiceSpec, build: Build | undefined) {
    const { args, directory = '.' } = await this.#inspector
      .context(spec, UNIT_USER, undefined)
      .catch(() => ({ args: [], directory: undefined }));
    const startCmd = commandText(spec.startCmd ?? '').replace(/['"]/g, '');
    return parseOptions(
      ['nginx', ...args, ...startCmd.split(/\s+(?=-)/).slice(1)].join(' '),
      resolve(directory),
      build,
    );
  }

  /** See `ServiceSpec.expectedOptions`: those of the command that confetd is about to run, or else a guess of `-p`. */
  async #expectedOptions(spec: ServiceSpec): Promise<ServiceSpec['expectedOptions']> {
    const { config, checkArgs = [] } = spec;
    if (config === undefined) return undefined;
    const own = plainCommandLine(this.#os.command ?? '');
    if (
      programNames(spec).includes(basename(own.split(' ')[0] ?? '')) ||
      own.startsWith(`${spec.programs[0]} `)
    ) {
      const build = await this.#build(spec);
      if (mainFileOf(parseOptions(own, resolve(), build), build) === config)
        return { args: selectArguments(checkArgs, own, resolve()) };
    }
    if (
      !checkArgs.includes('-p') ||
      isWithin(dirname(PACKAGED_CONFIG), config) ||
      (await this.#isBuiltIn(spec))
    )
      return undefined;
    // By default, `nginx -p PREFIX` reads PREFIX/conf/nginx.conf.
    const directory = dirname(config);
    const prefix = basename(directory) === 'conf' ? dirname(directory) : directory;
    // A module that isn't below that prefix disproves the guess. For a file that isn't in place yet, only its check tells.
    const { statements } = await readTopLevel(config, new Snapshot(this.#os, this.#cache));
    const [module] =
      statements.find(({ name, args }) => name === 'load_module' && !args[0]?.startsWith('/'))?.args ?? [];
    const found = module && (await this.#os.files.status(resolve(prefix, module)).catch(() => 'unknown'));
    if (module !== undefined && found === undefined) return undefined;
    return { args: ['-p', prefix], wrongGuessSign: 'dlopen()' };
  }

  /** Whether the main file is the one that the program reads without options. */
  async #isBuiltIn(spec: ServiceSpec): Promise<boolean> {
    const build = await this.#build(spec);
    return build !== undefined && fromPrefix(build.prefix, build.config) === spec.config;
  }

  /** Undefined if the program isn't installed here, or doesn't tell. */
  async #build(spec: ServiceSpec): Promise<Build | undefined> {
    const [program = ''] = spec.programs;
    const key = `${this.#master?.pid} ${program}`;
    // Each change asks many times, and the answer for a running master needs no search in PATH.
    const isKnown = this.#master !== undefined && this.#lastBuild?.key === key;
    if (!isKnown && !(await this.#os.files.hasProgram(program))) return undefined;
    const ask = async (): Promise<Build | undefined> => {
      const context = await this.#inspector.commandContext(spec, this.#master);
      const { exit, output } = await this.#os.run([program, '-V'], {
        timeoutMs: VERSION_TIMEOUT_MS,
        context,
      });
      if (exit.type === 'timedOut') this.#lastBuild = undefined;
      return parseBuild(output);
    };
    if (this.#lastBuild?.key !== key) this.#lastBuild = { key, build: ask().catch(() => undefined) };
    return this.#lastBuild.build;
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
    // Without these options, only the PID file tells apart the masters of two builds.
    if (!/ -[cp]/.test(title)) return spec.id === spec.name;
    const build = await this.#build(spec);
    const options = parseOptions(title, await processes.workingDirectory(pid), build);
    return (options.file !== undefined || build !== undefined) && mainFileOf(options, build) === spec.config;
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
    const build = (await this.#runsOtherProgram(spec, title)) ? undefined : await this.#build(spec);
    const file = mainFileOf(parseOptions(title, await processes.workingDirectory(pid), build), build);
    const other = file?.startsWith('/') ? await files.status(file) : undefined;
    return other === undefined || other.id === (await files.status(spec.config ?? ''))?.id
      ? stated
      : spec.pidFile;
  }

  async #runsOtherProgram({ programs: [program = ''] }: ServiceSpec, title: string): Promise<boolean> {
    const { files } = this.#os;
    const [, started] = / (\/\S+)/.exec(title.replace(/ -.*/, '')) ?? [];
    if (started === undefined || !program.startsWith('/')) return false;
    return (await files.status(started))?.id !== (await files.status(program))?.id;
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

/** `directives` are those outside of all blocks. Undefined if the path depends on an unknown build. */
export function pidFileOf(
  directives: readonly Directive[],
  { prefix, defaultPidFile }: NginxInvocation,
): string | undefined {
  return fromPrefix(prefix, directives.find(({ name }) => name === 'pid')?.args[0] ?? defaultPidFile);
}

/** Undefined if nginx logs to no regular file, as with `error_log stderr` or `syslog:`. */
function logOf(
  directives: readonly Directive[],
  { prefix, defaultLog }: NginxInvocation,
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

/** The words of a command, joined by spaces. Empty if only a shell could tell them. */
function plainCommandLine(command: CommandSpec): string {
  if (typeof command !== 'string') return command.join(' ');
  const isPlain = !/[$`\\]/.test(command) && !/[;&|<>~*]/.test(command.replace(/(["']).*?\1/g, ''));
  return isPlain ? command.replace(/^\s*exec\s+|['"]/g, '').trim() : '';
}

function mainFileOf(
  { file, prefix }: ReturnType<typeof parseOptions>,
  build: Build | undefined,
): string | undefined {
  return file ?? fromPrefix(prefix, build?.config ?? PACKAGED_CONFIG);
}

/** `file` is the value of `-c`, and stays relative if the prefix isn't known. */
function parseOptions(commandLine: string, directory: string, build: Build | undefined) {
  const option = (name: string): string | undefined =>
    selectArguments([name], commandLine.slice(0, MAX_COMMAND_LINE), directory).at(-1);
  const prefix = fromPrefix(directory, option('-p')) ?? build?.prefix;
  return {
    file: fromPrefix(prefix, option('-c')) ?? option('-c'),
    prefix,
    globals: runToCompletion(parseFile(option('-g') ?? '')).directives,
    defaultPidFile: build?.pidFile,
    defaultLog: option('-e') ?? build?.log,
  };
}

/** Reads the output of `nginx -V`. An option that it lacks has the default of the `configure` script. */
function parseBuild(output: string): Build | undefined {
  const [, line] = /^configure arguments:(.*)$/m.exec(output) ?? [];
  if (line === undefined) return undefined;
  const words = (line.match(/(?:'[^']*'|\S)+/g) ?? []).map((word) => word.replaceAll("'", ''));
  const option = (name: string): string | undefined =>
    words.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
  const program = /^Angie version/m.test(output) ? 'angie' : 'nginx';
  const prefix = option('--prefix') ?? `/usr/local/${program}`;
  return {
    prefix: prefix.startsWith('/') ? prefix : undefined,
    config: option('--conf-path') || `conf/${program}.conf`,
    pidFile: option('--pid-path') || `logs/${program}.pid`,
    log: option('--error-log-path') || 'logs/error.log',
  };
}
