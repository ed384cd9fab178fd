import { basename, resolve } from 'node:path';
import { isWithin } from '../../lib/index.ts';
import { commandText, commandTitle } from '../../lib/subprocess/index.ts';
import type { OperatingSystem, Processes, ProcessInfo } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';

/** The kernel truncates program names to this length (TASK_COMM_LEN - 1). */
const MAX_NAME_BYTES = 15;

/** The names of a service's programs, without their directories. */
export function programNames({ programs }: Pick<ServiceSpec, 'programs'>): readonly string[] {
  return programs.map((program) => basename(program));
}

/** Whether a process runs the program of a service. */
export function runsProgram(spec: Pick<ServiceSpec, 'programs'>, { program }: ProcessInfo): boolean {
  return programNames(spec).some((name) => name.slice(0, MAX_NAME_BYTES) === program);
}

/**
 * Whether a command line is that of a worker. Only services whose reloads are verified by new workers have a pattern
 * for this.
 */
export function isWorker({ proof }: ServiceSpec, commandLine: string): boolean {
  return proof.type === 'workers' && new RegExp(proof.title).test(commandLine);
}

/**
 * Whether a command line is that of a check, which runs the service's program on the same files. It has all the flags
 * that only `check_cmd` has, such as the `-t` of `nginx -t -c FILE`. Taken for the service, it would become the command
 * that starts the service after a crash.
 */
function isCheck({ checkCmd = '', startCmd = '' }: ServiceSpec, commandLine: string): boolean {
  const ofStart = commandText(startCmd).split(/\s+/);
  const flags = (commandTitle(checkCmd).match(/(?<=\s)-\S+(?=\s+-)/g) ?? []).filter(
    (flag) => !ofStart.includes(flag),
  );
  const words = commandLine.split(' ');
  return flags.length > 0 && flags.every((flag) => words.includes(flag));
}

/** Main processes that run the program of a service. There may also be other instances of it. */
interface MatchingProcesses {
  /** Identified as this instance by the command line or the log file. */
  readonly certain: readonly ProcessInfo[];
  readonly possible: readonly ProcessInfo[];
}

/** Searches for the main process of a service by the name of its program. */
export async function searchByProgram(
  spec: ServiceSpec,
  os: OperatingSystem,
  lastMain: ProcessInfo | undefined,
): Promise<MatchingProcesses> {
  const { processes } = os;
  const candidates = (await processes.all()).filter((info) => runsProgram(spec, info));
  const pids = new Set(candidates.map(({ pid }) => pid));
  const certain: ProcessInfo[] = [];
  const possible: ProcessInfo[] = [];
  for (const main of candidates) {
    if (pids.has(main.parent)) continue;
    // The host also sees the processes of its containers.
    if ((await processes.namespacePids(main.pid)).length > 1) continue;
    const commandLine = await processes.commandLine(main.pid);
    // Workers outlive a main process that was killed.
    if (isWorker(spec, commandLine) || isCheck(spec, commandLine)) continue;
    const byOptions = await matchesStartOptions(spec, processes, main, commandLine);
    // A process that already ran beside the last main process is another instance, unless it is left with the same files.
    if (
      lastMain !== undefined &&
      main.started < lastMain.started &&
      (byOptions !== true || pids.has(lastMain.pid))
    )
      continue;
    const matches = byOptions ?? (await hasLogOpen(spec, os, main));
    if (matches === true) certain.push(main);
    if (matches === undefined) possible.push(main);
  }
  return { certain, possible };
}

/**
 * Whether a process has the service's log file open. Undefined if that is inconclusive: syslog writes the logs of some
 * services. If the service should have a PID file, a log that isn't open rules the process out.
 */
async function hasLogOpen(
  { logFile, pidFile }: ServiceSpec,
  { processes, files }: OperatingSystem,
  { pid }: ProcessInfo,
): Promise<boolean | undefined> {
  if (logFile === undefined || (await files.size(logFile)) === 0) return undefined;
  const isOpen = await processes.hasOpen(pid, logFile).catch(() => undefined);
  return isOpen === false && pidFile === undefined ? undefined : isOpen;
}

/**
 * Compares the files that the options of the start command name, such as `-c /etc/nginx/nginx.conf`, with the command
 * line of a process. Returns undefined if they have no such option in common.
 */
export async function matchesStartOptions(
  { startCmd, config }: ServiceSpec,
  processes: Processes,
  { pid }: ProcessInfo,
  commandLine: string,
): Promise<boolean | undefined> {
  const actual = parseFileOptions(commandLine);
  const expected = [...parseFileOptions(startCmd === undefined ? '' : commandText(startCmd))].filter(
    ([option, path]) => path.startsWith('/') && actual.has(option),
  );
  // Prefer options that name the main file or a directory above it. Other paths, such as a socket's, may differ.
  const main = expected.filter(([, path]) => config !== undefined && isWithin(path, config));
  const cwd = await processes.workingDirectory(pid);
  // nginx resolves its files against the directory that another option names.
  const baseDirectories = [cwd, ...[...actual.values()].map((path) => resolve(cwd, path))];
  let matches: boolean | undefined;
  for (const [option, path] of main.length > 0 ? main : expected) {
    const actualPath = actual.get(option) ?? '';
    if (baseDirectories.some((base) => resolve(base, actualPath) === path)) matches = true;
    // A daemon may have left the directory in which it was started.
    else if (actualPath.startsWith('/') || cwd !== '/') return false;
  }
  return matches;
}

/** The values of options such as `-c nginx.conf`, `--config.file=/etc/a.yml` and `-c config_file=/etc/a.conf`. */
function parseFileOptions(command: string): ReadonlyMap<string, string> {
  const options = command.matchAll(/(?<=\s)(-[\w.-]+[ =](?:\w+=)?)['"]?([^\s'"-][^\s'"]*)/g);
  return new Map([...options].map(([, option = '', path = '']) => [option.replaceAll('=', ' '), path]));
}
