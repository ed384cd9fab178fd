import { messageOf } from '../../lib/index.ts';
import { isShortage } from '../os/errors.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';
import {
  isOlderThanFile,
  SHARE_PROCESSES,
  signOfOtherContainer,
  type UnmatchedPid,
} from './other-container.ts';
import { runsProgram, searchByProgram } from './search.ts';
import { describeUnit, describeUnresponsiveSystemd, findUnit, type Unit } from './systemd.ts';

const MAX_UNIT_QUERIES = 3;

/** Whether a service is running, and as which process. */
export type ProcessLookup =
  | Running
  /** A unit that did its work when it was started, such as nftables.service, and has no process. */
  | { readonly state: 'oneshot'; readonly unit: Unit }
  | NotRunning
  /** The main process can't be identified. With `isTransition`, that will end by itself, and with `isStop` by its exit. */
  | {
      readonly state: 'unknown';
      readonly reason: string;
      readonly isTransition?: boolean;
      readonly isStop?: boolean;
    };

export interface Running {
  readonly state: 'running';
  readonly main: ProcessInfo;
  /** Whether the process was found through its PID file, which a service removes when it stops cleanly. */
  readonly hasPidFile: boolean;
}

export interface NotRunning {
  /** `crashed`: the service exited by itself or was killed. `stopped`: it was stopped on purpose, or never started. */
  readonly state: 'crashed' | 'stopped';
  readonly reason: string;
  readonly unit: Unit | undefined;
  /** PID of the main process that has exited, if it is known. */
  readonly exitedPid: number | undefined;
  /** With `crashed`: a stop on purpose would look the same. */
  readonly mayBeStopped?: boolean;
  /** See `Health`. */
  readonly needsOperator?: boolean;
}

/**
 * Finds the main process of a service: by its PID file, by systemd, or by the name of its program. `lastMain` is the
 * main process at the last change, and `lastSeen` the latest one that is known.
 */
export async function findMainProcess(
  spec: ServiceSpec,
  os: OperatingSystem,
  lastMain: ProcessInfo | undefined,
  signal: AbortSignal,
  lastSeen = lastMain,
): Promise<ProcessLookup> {
  const file = await readPidFile(spec, os);
  if (file.main !== undefined) return { state: 'running', main: file.main, hasPidFile: true };
  if (file.isAmbiguous === true) return { state: 'unknown', reason: file.problem };

  const { unit, main: unitMain } = await findUnitProcess(spec, os, signal);
  if (unitMain !== undefined) return { state: 'running', main: unitMain, hasPidFile: false };

  const { certain, possible } = await searchByProgram(spec, os, lastMain);
  // Uncertain candidates belong to other instances if the PID file shows that the service has crashed, or if the
  // service has custom settings. A restart must never guess, because it would terminate another
  // instance, such as libvirt's dnsmasq.
  const isDefaultInstance = spec.id === spec.name && spec.isCustomized !== true;
  const mayGuess = !file.stale && isDefaultInstance && spec.reload !== 'restart';
  const trusted = await withoutUntrusted(certain, unit, os);
  const candidates = trusted.length > 0 || !mayGuess ? trusted : await withoutUntrusted(possible, unit, os);
  const [main, ...others] = candidates;
  if (main !== undefined && others.length === 0) return { state: 'running', main, hasPidFile: false };
  if (main !== undefined) {
    const pids = candidates.map(({ pid }) => pid).join(', ');
    const reason = `${candidates.length} processes could be the main process of ${spec.name} (${pids}), and ${file.problem}: ${pidFileHint(spec)}`;
    return { state: 'unknown', reason };
  }

  if (unit?.state === 'active') {
    // A unit whose main process systemd doesn't know stays active as long as a worker or a logger is left.
    const hasExited = unit.mainPid === undefined && lastSeen !== undefined && file.exitedPid === lastSeen.pid;
    return hasExited
      ? { state: 'crashed', reason: file.problem, unit, exitedPid: file.exitedPid }
      : { state: 'oneshot', unit };
  }
  if (unit?.state === 'unknown') return { state: 'unknown', reason: describeUnresponsiveSystemd(unit) };

  const exitedPid = file.exitedPid ?? lastMain?.pid;
  const [program] = spec.programs;
  if (unit === undefined && program === undefined) {
    const reason = `systemd has no unit ${spec.unit}`;
    return { state: 'stopped', reason, unit, exitedPid };
  }
  if (unit === undefined && !(await isInstalled(spec, os))) {
    const missing = `the program ${program} isn't installed here`;
    if (!file.stale) return { state: 'stopped', reason: missing, unit, exitedPid };
    const reason = `${file.problem}, and ${missing}: ${spec.name} seems to run in another container, where confetd can't reload it: ${SHARE_PROCESSES}`;
    return { state: 'unknown', reason };
  }
  const { unmatched } = file;
  const mayBeForeign = unit === undefined && unmatched !== undefined && unmatched.pid !== lastSeen?.pid;
  const sign = mayBeForeign ? await signOfOtherContainer(unmatched, os) : undefined;
  if (sign !== undefined) {
    const reason = `${file.problem}, but ${sign}: if ${spec.name} runs in another container, ${SHARE_PROCESSES}`;
    // A file from before this container's start may be left over, and must not keep the first files from being written.
    return file.stale
      ? { state: 'unknown', reason }
      : { state: 'stopped', reason, unit, exitedPid: undefined };
  }
  if (file.stale && unmatched !== undefined && (await isOlderThanFile(unmatched, os))) {
    const reason = `${file.problem}, and that process is older than the file: if it is ${spec.name}, add its name to programs in services/${spec.name}.toml`;
    return { state: 'unknown', reason };
  }
  // The command of an earlier confetd may have left the file. Starting that service here would take the new one's ports.
  const isLeftOver = os.startsCommand === true && lastSeen === undefined;
  const hasCrashed =
    unit === undefined ? file.stale && !isLeftOver : unit.state === 'failed' || unit.state === 'activating';
  const pids = [...certain, ...possible].map(({ pid }) => pid).join(' or ');
  const hint = pids === '' ? '' : `; if it is process ${pids}, ${pidFileHint(spec)}`;
  const reason = `${unit === undefined ? file.problem : describeUnit(unit)}${hint}`;
  if (hasCrashed && unit === undefined && spec.keepsPidFile === true && spec.isSupervised !== true) {
    const needsOperator = spec.hasDriverStart === true && lastSeen === undefined;
    const means = needsOperator ? "by hand: confetd hasn't seen its command line" : 'with `confetctl retry`';
    const advice = `If you have stopped it, remove that file. If not, start it ${means}`;
    return {
      state: 'crashed',
      reason: `${reason}. ${advice}`,
      unit,
      exitedPid,
      mayBeStopped: true,
      needsOperator,
    };
  }
  return { state: hasCrashed ? 'crashed' : 'stopped', reason, unit, exitedPid };
}

/**
 * A main process can exit just after systemd has named it, and its unit would then pass for one that is active without
 * a process. So systemd is asked again, until it repeats the PID: that process is hidden from confetd.
 */
export async function findUnitProcess(
  spec: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<{ readonly unit: Unit | undefined; readonly main?: ProcessInfo | undefined }> {
  let missingPid: number | undefined;
  for (let query = 1; ; query++) {
    const unit = await findUnit(spec, os, signal);
    if (unit?.mainPid === undefined || unit.mainPid === missingPid) return { unit };
    const main = await os.processes.find(unit.mainPid);
    if (main !== undefined || query === MAX_UNIT_QUERIES) return { unit, main };
    missingPid = unit.mainPid;
  }
}

/**
 * Any user can give a process the name and the options of a service. If systemd reports the service as down, such a
 * process must neither cause a restart of the unit nor decide whether the files are accepted.
 */
async function withoutUntrusted(
  found: readonly ProcessInfo[],
  unit: Unit | undefined,
  { processes }: OperatingSystem,
): Promise<readonly ProcessInfo[]> {
  if (unit === undefined || unit.state === 'active') return found;
  const users = await Promise.all(found.map(({ pid }) => processes.untrustedUid(pid)));
  return found.filter((_process, index) => users[index] === undefined);
}

async function isInstalled({ programs }: ServiceSpec, { files }: OperatingSystem): Promise<boolean> {
  for (const program of programs) if (await files.hasProgram(program)) return true;
  return false;
}

export function pidFileHint({ name }: ServiceSpec): string {
  return `set its pid_file, as in service = { name = "${name}", pid_file = "…" }`;
}

interface PidFile {
  readonly main?: ProcessInfo;
  /** Why the file doesn't lead to the main process. */
  readonly problem: string;
  /** Whether the file was written since the last boot and left behind. A service that stops cleanly removes it. */
  readonly stale: boolean;
  /** The PID in the file, if that process has exited. */
  readonly exitedPid?: number;
  /** Set if the file has a PID, but no process of the service has it. */
  readonly unmatched?: UnmatchedPid;
  /** Whether the PID matches a process in more than one container. */
  readonly isAmbiguous?: boolean;
}

async function readPidFile(spec: ServiceSpec, os: OperatingSystem, isRepetition = false): Promise<PidFile> {
  const { pidFile: path } = spec;
  if (path === undefined) return { problem: 'it has no PID file', stale: false };
  try {
    const file = await os.files.read(path);
    // The check of some services, such as nginx -t, creates an empty file.
    if (file === undefined || file.text.trim() === '')
      return { problem: `no process has written the PID file ${path}`, stale: false };
    const [, digits] = /^\s*(\d+)\s*$/m.exec(file.text) ?? [];
    if (digits === undefined) return { problem: `the PID file ${path} contains no process ID`, stale: false };
    const pid = Number(digits);
    const stale = file.changedMs > os.clock.wallMs() - (await os.processes.uptimeMs());
    const named = await os.processes.find(pid);
    const isOwnedByFileOwner = (processes: readonly ProcessInfo[]) =>
      allBelongTo(file.untrustedUid, processes, os);
    const foreign = {
      problem: `the PID file ${path} belongs to user ${file.untrustedUid}, but names process ${pid} of another user`,
      stale: false,
    };
    if (named !== undefined && runsProgram(spec, named))
      return (await isOwnedByFileOwner([named])) ? { main: named, problem: '', stale: false } : foreign;
    const [containerized, ...others] = await findInContainers(pid, spec, os);
    if (others.length > 0) {
      const problem = `the PID file ${path} names process ${pid}, and ${others.length + 1} containers run ${spec.name} as that process: set a reload_cmd for the right one`;
      return { problem, stale: false, isAmbiguous: true };
    }
    if (containerized !== undefined)
      return (await isOwnedByFileOwner([containerized]))
        ? { main: containerized, problem: '', stale: false }
        : foreign;
    const detail = named === undefined ? "which doesn't exist" : `which is ${named.program}`;
    const problem = `the PID file ${path} names process ${pid}, ${detail}`;
    const unmatched = { pid, writtenMs: file.changedMs };
    if (named !== undefined) return { problem, stale, unmatched };
    const now = await os.files.read(path);
    // A service that has stopped cleanly since the file was read has removed it, and hasn't crashed.
    if (now === undefined) return { problem, stale: false };
    // One that has been started again has written another PID, and may run or have crashed again.
    if (now.text !== file.text && !isRepetition) return await readPidFile(spec, os, true);
    // The rest of this process group will be terminated before the service is started, so the file's owner must own it.
    const survivors = (await os.processes.all()).filter(({ group }) => group === pid);
    return (await isOwnedByFileOwner(survivors)) ? { problem, stale, unmatched, exitedPid: pid } : foreign;
  } catch (error) {
    if (isShortage(error)) throw error;
    return { problem: `the PID file ${path} can't be read (${messageOf(error)})`, stale: false };
  }
}

/**
 * Whether `user` owns all of the processes; undefined stands for root. A user who can write a PID file must not be able
 * to direct signals at other users' processes.
 */
async function allBelongTo(
  user: number | undefined,
  processes: readonly ProcessInfo[],
  os: OperatingSystem,
): Promise<boolean> {
  if (user === undefined) return true;
  const users = await Promise.all(processes.map(({ pid }) => os.processes.untrustedUid(pid)));
  return users.every((uid) => uid === user);
}

/** Finds the service's processes that have `pid` inside their container, and a different PID on this host. */
async function findInContainers(
  pid: number,
  spec: ServiceSpec,
  os: OperatingSystem,
): Promise<readonly ProcessInfo[]> {
  const found: ProcessInfo[] = [];
  for (const candidate of (await os.processes.all()).filter((info) => runsProgram(spec, info))) {
    const pids = await os.processes.namespacePids(candidate.pid);
    if (pids.length > 1 && pids.at(-1) === pid) found.push(candidate);
  }
  return found;
}
