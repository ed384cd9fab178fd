import { resolve } from 'node:path';
import { isWithin } from '../../../lib/index.js';
import { commandText } from '../../../lib/subprocess/index.js';
import type { Host, Processes, ProcessInfo } from '../host.js';
import type { ServiceSpec } from '../types.js';

/** The kernel keeps only so much of a program's name. */
const MAX_NAME_BYTES = 15;

/** Whether a process runs the program of a service. */
export function isMainOf(spec: ServiceSpec, { program }: ProcessInfo): boolean {
  return spec.programs.some((name) => name.slice(0, MAX_NAME_BYTES) === program);
}

/** Whether a command line is that of a worker, as far as the proof of the service tells. */
export function isWorkerOf({ proof }: ServiceSpec, commandLine: string): boolean {
  return proof.type === 'workers' && new RegExp(proof.title).test(commandLine);
}

/** Main processes that run the program of a service. There may also be other instances of it. */
export interface Candidates {
  /** Known to be the service by its command line or its log file. */
  readonly certain: readonly ProcessInfo[];
  readonly possible: readonly ProcessInfo[];
}

/** Searches for the main process of a service by the name of its program. */
export async function searchMain(
  spec: ServiceSpec,
  host: Host,
  last: ProcessInfo | undefined,
): Promise<Candidates> {
  const { processes } = host;
  const own = (await processes.all()).filter((one) => isMainOf(spec, one));
  const pids = new Set(own.map(({ pid }) => pid));
  const certain: ProcessInfo[] = [];
  const possible: ProcessInfo[] = [];
  for (const main of own) {
    // A worker is a child of the main process. What is older than the last main process was there beside it.
    if (pids.has(main.parent) || (last !== undefined && main.started < last.started)) continue;
    // The host also sees the processes of its containers.
    if ((await processes.namespacePids(main.pid)).length > 1) continue;
    const commandLine = await processes.commandLine(main.pid);
    // Workers live on when their main process is killed.
    if (isWorkerOf(spec, commandLine)) continue;
    const fits =
      (await hasOptionsOf(spec, processes, main, commandLine)) ?? (await writesLogOf(spec, host, main));
    if (fits === true) certain.push(main);
    if (fits === undefined) possible.push(main);
  }
  return { certain, possible };
}

/**
 * Whether a process has the log file of a service open. Undefined if that says nothing: syslog writes the files of some
 * services. A service that should have a PID file, but has none, needs better evidence.
 */
async function writesLogOf(
  { logFile, pidFile }: ServiceSpec,
  { processes, files }: Host,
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
async function hasOptionsOf(
  { startCmd, config }: ServiceSpec,
  processes: Processes,
  { pid }: ProcessInfo,
  commandLine: string,
): Promise<boolean | undefined> {
  const actual = filesIn(commandLine);
  const expected = [...filesIn(startCmd === undefined ? '' : commandText(startCmd))].filter(
    ([option, path]) => path.startsWith('/') && actual.has(option),
  );
  // The main file, and a directory that contains it. The other files, such as a socket, may have any name.
  const main = expected.filter(([, path]) => config !== undefined && isWithin(path, config));
  const cwd = await processes.workingDirectory(pid);
  // nginx looks for its files in the directory that another option names.
  const places = [cwd, ...[...actual.values()].map((path) => resolve(cwd, path))];
  let fits: boolean | undefined;
  for (const [option, path] of main.length > 0 ? main : expected) {
    const own = actual.get(option) ?? '';
    if (places.some((place) => resolve(place, own) === path)) fits = true;
    // A daemon may have left the directory in which it was started.
    else if (own.startsWith('/') || cwd !== '/') return false;
  }
  return fits;
}

/** The values of options such as `-c nginx.conf`, `--config.file=/etc/a.yml` and `-c config_file=/etc/a.conf`. */
function filesIn(command: string): ReadonlyMap<string, string> {
  const options = command.matchAll(/(?<=\s)(-[\w.-]+[ =](?:\w+=)?)['"]?([^\s'"-][^\s'"]*)/g);
  return new Map([...options].map(([, option = '', path = '']) => [option.replaceAll('=', ' '), path]));
}
