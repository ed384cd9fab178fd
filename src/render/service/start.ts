import type { CommandSpec } from '../../lib/subprocess/index.js';
import { commandTitle } from '../../lib/subprocess/index.js';
import type { Address } from './addresses.js';
import type { Host, Launched, ProcessInfo } from './host.js';
import { seconds, waitUntil } from './poll.js';
import { isMainOf, isWorkerOf } from './process/search.js';
import { resetStartLimit, type Unit, unitOf } from './process/systemd.js';
import { endProcesses } from './process/terminate.js';
import type { ServiceSpec } from './types.js';

/** Time for the workers of a main process that was killed to finish their requests. */
const ORPHANS_MS = 1_000;
/** systemd has started a unit when `systemctl restart` ends, but some write their PID file later. */
const APPEAR_MS = 500;
/** Time for a supervisor to start the service itself. supervisord and runit wait for 1 s after a failed start. */
const SUPERVISOR_MS = 2_000;
/**
 * Programs that start a service again although they are process 1. Any other process 1 has only inherited the service
 * from a process that has ended. systemd is asked for its units.
 */
const SUPERVISORS = ['supervisord', 'circusd', 'monit', 'dinit'];

export interface StartTask extends Ended {
  readonly host: Host;
  /** The unit of the service, if systemd manages it. */
  readonly unit: Unit | undefined;
  /** The main process when it was last seen. */
  readonly last: ProcessInfo | undefined;
  /** Finds the new main process. */
  readonly find: () => Promise<ProcessInfo | undefined>;
}

export interface Started {
  readonly ok: boolean;
  /** Such as `nginx -c /etc/nginx/nginx.conf: process 123`. */
  readonly text: string;
  readonly output: string;
  /** Undefined if it couldn't be started, or is a unit without a process. */
  readonly main?: ProcessInfo;
  /** The command that has started the service. It may still be running, and must be closed. */
  readonly launched?: Launched;
}

/** Starts a service that has ended by itself, unless a supervisor does. */
export async function startAgain(task: StartTask, signal: AbortSignal): Promise<Started> {
  const { spec, host, unit, last } = task;
  if (unit !== undefined) return startUnit(unit, task, signal);
  // If they can't be ended, the start command says so.
  await endProcesses(await orphansOf(task, host), ORPHANS_MS, host).catch(() => undefined);
  if (await hasSupervisor(last, host)) {
    const isGone = async (): Promise<boolean> => !(await hasSupervisor(last, host));
    const main = await appears(task, SUPERVISOR_MS, signal, isGone);
    if (main !== undefined)
      return { ok: true, text: `its supervisor has started process ${main.pid}`, output: '', main };
  }
  if (spec.startCmd === undefined)
    return { ok: false, text: `${spec.name} has no start_cmd: start it by hand`, output: '' };
  return startCommand(spec.startCmd, task, signal);
}

/** Whether the parent of a main process probably starts it again when it ends. */
export async function hasSupervisor(main: ProcessInfo | undefined, { processes }: Host): Promise<boolean> {
  const parent = await processes.find(main?.parent ?? 1);
  return parent !== undefined && (parent.pid !== 1 || SUPERVISORS.includes(parent.program));
}

async function startUnit(unit: Unit, task: StartTask, signal: AbortSignal): Promise<Started> {
  const { host, spec } = task;
  await resetStartLimit(unit, host, signal);
  const command = ['systemctl', 'restart', '--', unit.name];
  const { ok, outcome, output } = await host.run(command, { timeoutMs: spec.reloadTimeoutMs, signal });
  const text = `${commandTitle(command)}: ${outcome}`;
  if (!ok) return { ok, text, output };
  const main = await appears(task, APPEAR_MS, signal);
  if (main !== undefined) return { ok, text, output, main };
  return { ok: (await unitOf(spec, host, signal))?.state === 'active', text, output };
}

async function startCommand(command: CommandSpec, task: StartTask, signal: AbortSignal): Promise<Started> {
  const { host, spec } = task;
  const launched = await host.launch(command);
  const hasFailed = async (): Promise<boolean> => ((await launched.look()).exitCode ?? 0) !== 0;
  const main = await appears(task, spec.reloadTimeoutMs, signal, hasFailed);
  const { exitCode, output } = await launched.look();
  const name = commandTitle(command);
  if (main !== undefined) return { ok: true, text: `${name}: process ${main.pid}`, output, main, launched };
  // If confetd is stopping, the service may still come up.
  if (!signal.aborted) await launched.end();
  await launched.close();
  const problem =
    exitCode === undefined || exitCode === 0
      ? `no process within ${seconds(spec.reloadTimeoutMs)}`
      : `exit ${exitCode}`;
  return { ok: false, text: `${name}: ${problem}`, output };
}

/** Waits for the main process. Resolves with undefined if the time is up, or `hasFailed` says that it won't come. */
async function appears(
  { host, find }: StartTask,
  ms: number,
  signal: AbortSignal,
  hasFailed?: () => Promise<boolean>,
): Promise<ProcessInfo | undefined> {
  let main: ProcessInfo | undefined;
  const isDecided = async (): Promise<boolean> => {
    main = await find();
    return main !== undefined || (await hasFailed?.()) === true;
  };
  await waitUntil(isDecided, ms, host.clock, signal);
  return main;
}

/** A service whose main process has ended. */
export interface Ended {
  readonly spec: ServiceSpec;
  /** PID of the main process, if it is known. */
  readonly endedPid: number | undefined;
  /** On which the service listens. */
  readonly addresses: readonly Address[];
}

/**
 * Finds workers that live on although their main process was killed. They keep the ports, so that the service can't be
 * started. They are in the process group of the main process, unless it was started in the foreground.
 */
export async function orphansOf(ended: Ended, { processes, sockets }: Host): Promise<readonly ProcessInfo[]> {
  const { spec, endedPid, addresses } = ended;
  const ports = new Set(addresses.map(({ port }) => port));
  const needed = (await sockets.listeners()).filter(({ port }) => ports.has(port));
  const own = (await processes.all()).filter((one) => isMainOf(spec, one));
  const pids = new Set(own.map(({ pid }) => pid));
  const orphans: ProcessInfo[] = [];
  for (const one of own) {
    const isOrphan = !pids.has(one.parent) && isWorkerOf(spec, await processes.commandLine(one.pid));
    const nothing = new Set<number>();
    const opened = isOrphan ? await sockets.openedBy(one.pid).catch(() => nothing) : nothing;
    if (one.group === endedPid || needed.some(({ inode }) => opened.has(inode))) orphans.push(one);
  }
  return orphans;
}
