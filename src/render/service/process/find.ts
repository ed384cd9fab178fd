import { messageOf } from '../../../lib/index.js';
import type { Host, ProcessInfo } from '../host.js';
import type { ServiceSpec } from '../types.js';
import { isMainOf, searchMain } from './search.js';
import { noAnswerFor, stateText, type Unit, unitOf } from './systemd.js';

/** Whether a service is running, and as which process. */
export type ProcessLookup =
  | {
      readonly state: 'running';
      readonly main: ProcessInfo;
      /** Whether its PID file names it. It removes the file when it is stopped. */
      readonly hasPidFile: boolean;
    }
  /** A unit that did its work when it was started, such as nftables.service, and has no process. */
  | { readonly state: 'oneshot'; readonly unit: Unit }
  | NotRunning
  /** It can't be said which process it is. */
  | { readonly state: 'unknown'; readonly reason: string };

export interface NotRunning {
  /** `ended`: by itself, or it was killed. `stopped`: on purpose, or it was never started. */
  readonly state: 'crashed' | 'stopped';
  readonly reason: string;
  readonly unit: Unit | undefined;
  /** PID of the main process that has ended, if it is known. */
  readonly endedPid: number | undefined;
}

/**
 * Finds the main process of a service: by its PID file, by systemd, or by the name of its program. `last` is the main
 * process when it was last seen.
 */
export async function findMainProcess(
  spec: ServiceSpec,
  host: Host,
  last: ProcessInfo | undefined,
  signal: AbortSignal,
): Promise<ProcessLookup> {
  const file = await readPidFile(spec, host);
  if (file.main !== undefined) return { state: 'running', main: file.main, hasPidFile: true };
  if (file.isAmbiguous === true) return { state: 'unknown', reason: file.problem };

  const unit = await unitOf(spec, host, signal);
  const unitMain = unit?.mainPid === undefined ? undefined : await host.processes.find(unit.mainPid);
  if (unitMain !== undefined) return { state: 'running', main: unitMain, hasPidFile: false };

  const { certain, possible } = await searchMain(spec, host, last);
  // The others are other instances if the PID file shows that the service has ended, or if the service has settings of
  // its own, which change its ID. A restart would even end them, such as the dnsmasq of libvirt.
  const mayGuess = !file.stale && spec.id === spec.name && spec.reload !== 'restart';
  const credible = await withoutImitators(certain, unit, host);
  const candidates =
    credible.length > 0 || !mayGuess ? credible : await withoutImitators(possible, unit, host);
  const [main, ...others] = candidates;
  if (main !== undefined && others.length === 0) return { state: 'running', main, hasPidFile: false };
  if (main !== undefined) {
    const pids = candidates.map(({ pid }) => pid).join(', ');
    const reason = `${candidates.length} processes could be the main process of ${spec.name} (${pids}), and ${file.problem}: ${pidFileHint(spec)}`;
    return { state: 'unknown', reason };
  }

  if (unit?.state === 'active') return { state: 'oneshot', unit };
  if (unit?.state === 'unknown') return { state: 'unknown', reason: noAnswerFor(unit) };

  const endedPid = file.endedPid ?? last?.pid;
  const [program] = spec.programs;
  if (unit === undefined && program === undefined) {
    const reason = `systemd has no unit ${spec.unit}`;
    return { state: 'stopped', reason, unit, endedPid };
  }
  if (unit === undefined && program !== undefined && !(await host.files.hasProgram(program))) {
    const missing = `the program ${program} isn't installed here`;
    if (!file.stale) return { state: 'stopped', reason: missing, unit, endedPid };
    const reason = `${file.problem}, and ${missing}: ${spec.name} seems to run in another container, where confetd can't reload it`;
    return { state: 'unknown', reason };
  }
  const ended = unit === undefined ? file.stale : unit.state === 'failed' || unit.state === 'activating';
  const pids = [...certain, ...possible].map(({ pid }) => pid).join(' or ');
  const hint = pids === '' ? '' : `; if it is process ${pids}, ${pidFileHint(spec)}`;
  const reason = `${unit === undefined ? file.problem : stateText(unit)}${hint}`;
  return { state: ended ? 'crashed' : 'stopped', reason, unit, endedPid };
}

/**
 * Any account can give its process the name and the options of a service. If systemd says that the service is down, such
 * a process must not get the unit restarted, or judge the files.
 */
async function withoutImitators(
  found: readonly ProcessInfo[],
  unit: Unit | undefined,
  { processes }: Host,
): Promise<readonly ProcessInfo[]> {
  if (unit === undefined || unit.state === 'active') return found;
  const users = await Promise.all(found.map(({ pid }) => processes.otherUser(pid)));
  return found.filter((_process, at) => users[at] === undefined);
}

function pidFileHint({ name }: ServiceSpec): string {
  return `set its pid_file, as in service = { name = "${name}", pid_file = "…" }`;
}

interface PidFile {
  readonly main?: ProcessInfo;
  /** Why the file doesn't lead to the main process. */
  readonly problem: string;
  /** The service has written the file since the last boot, and didn't remove it, as it does when it is stopped. */
  readonly stale: boolean;
  /** The process that it names, which has ended. */
  readonly endedPid?: number;
  /** It names a process in each of several containers. */
  readonly isAmbiguous?: boolean;
}

async function readPidFile(spec: ServiceSpec, host: Host): Promise<PidFile> {
  const { pidFile: path } = spec;
  if (path === undefined) return { problem: 'it has no PID file', stale: false };
  try {
    const file = await host.files.read(path);
    // The check of some services, such as nginx -t, creates an empty file.
    if (file === undefined || file.text.trim() === '')
      return { problem: `no process has written the PID file ${path}`, stale: false };
    const [, digits] = /^\s*(\d+)\s*$/m.exec(file.text) ?? [];
    if (digits === undefined) return { problem: `the PID file ${path} contains no process ID`, stale: false };
    const pid = Number(digits);
    const stale = file.changedMs > host.clock.wallMs() - (await host.processes.uptimeMs());
    const named = await host.processes.find(pid);
    const mayName = (processes: readonly ProcessInfo[]) => belongTo(file.otherUser, processes, host);
    const foreign = {
      problem: `the PID file ${path} belongs to user ${file.otherUser}, but names process ${pid} of another user`,
      stale: false,
    };
    if (named !== undefined && isMainOf(spec, named))
      return (await mayName([named])) ? { main: named, problem: '', stale: false } : foreign;
    const [contained, ...others] = await containedAs(pid, spec, host);
    if (others.length > 0) {
      const problem = `the PID file ${path} names process ${pid}, and ${others.length + 1} containers run ${spec.name} as that process: set a reload_cmd for the right one`;
      return { problem, stale: false, isAmbiguous: true };
    }
    if (contained !== undefined)
      return (await mayName([contained])) ? { main: contained, problem: '', stale: false } : foreign;
    const who = named === undefined ? "which doesn't exist" : `which is ${named.program}`;
    const problem = `the PID file ${path} names process ${pid}, ${who}`;
    if (named !== undefined) return { problem, stale };
    // What is left of the process group is ended before the service is started again.
    const left = (await host.processes.all()).filter(({ group }) => group === pid);
    return (await mayName(left)) ? { problem, stale, endedPid: pid } : foreign;
  } catch (error) {
    return { problem: `the PID file ${path} can't be read (${messageOf(error)})`, stale: false };
  }
}

/** A user who can write a PID file must not get signals sent to the processes of others. Undefined stands for root. */
async function belongTo(
  user: number | undefined,
  processes: readonly ProcessInfo[],
  host: Host,
): Promise<boolean> {
  if (user === undefined) return true;
  const users = await Promise.all(processes.map(({ pid }) => host.processes.otherUser(pid)));
  return users.every((one) => one === user);
}

/** Finds the processes that have a PID in their own container, and another one here. */
async function containedAs(pid: number, spec: ServiceSpec, host: Host): Promise<readonly ProcessInfo[]> {
  const found: ProcessInfo[] = [];
  for (const one of (await host.processes.all()).filter((each) => isMainOf(spec, each))) {
    const pids = await host.processes.namespacePids(one.pid);
    if (pids.length > 1 && pids.at(-1) === pid) found.push(one);
  }
  return found;
}
