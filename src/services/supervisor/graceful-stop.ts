// Stops the services that the supervised command runs, with the signals that their recipes name.

import { basename } from 'node:path';
import { type Backoff, backoffMs } from '../../lib/index.ts';
import type { Child, CommandSpec } from '../../lib/subprocess/index.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import { programNames, runsProgram } from '../process/search.ts';
import { supervisedProcesses } from '../process/supervised.ts';
import { terminateProcesses } from '../process/terminate.ts';
import { ifAlive, processTree, workersOf } from '../process/tree.ts';
import type { ServiceSpec } from '../types.ts';
import type { Supervisor } from './supervisor.ts';

/** The signal is repeated, because HAProxy 2.6 loses one that arrives while it starts or reloads. */
const REPEAT_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/** What a recipe says about the signals that stop its service. */
export type GracefulStop = Pick<ServiceSpec, 'programs' | 'stopSignal' | 'gracefulStopSignal'>;

/** The services whose program is the first word of the command. */
export function namedBy(command: CommandSpec, services: readonly GracefulStop[]): readonly GracefulStop[] {
  const [program = ''] = typeof command === 'string' ? command.trim().split(/\s+/) : command;
  return services.filter((service) => programNames(service).includes(basename(program)));
}

/** The main processes of these services among those of the supervised command. Empty without /proc. Never rejects. */
export async function mainProcesses(
  services: readonly GracefulStop[],
  os: OperatingSystem,
): Promise<readonly ProcessInfo[]> {
  return mainsAmong(await supervisedProcesses(os).catch(() => []), services);
}

function mainsAmong(
  processes: readonly ProcessInfo[],
  services: readonly GracefulStop[],
): readonly ProcessInfo[] {
  const own = processes.filter((one) => services.some((service) => runsProgram(service, one)));
  return own.filter(({ parent }) => !own.some(({ pid }) => pid === parent));
}

/**
 * Stops the services with a `stopSignal` among a child's processes, and kills those that outlast `timeoutMs`. Only their
 * main processes get that signal, since other programs may ignore it. Resolves with the milliseconds that remain. Does
 * nothing without /proc, and never rejects.
 */
export async function stopServices(
  { pid }: Child,
  services: readonly GracefulStop[],
  timeoutMs: number,
  os: OperatingSystem,
): Promise<number> {
  const deadlineMs = os.clock.monotonicMs() + timeoutMs;
  const root = pid === undefined ? undefined : await os.processes.find(pid).catch(() => undefined);
  const tree = root === undefined ? [] : await processTree(root, os).catch(() => []);
  const own = services.filter(({ stopSignal }) => stopSignal !== undefined);
  await Promise.allSettled(
    mainsAmong(tree, own).map((main) =>
      terminateProcesses([main], timeoutMs, os, own.find((one) => runsProgram(one, main))?.stopSignal),
    ),
  );
  return Math.max(0, deadlineMs - os.clock.monotonicMs());
}

/**
 * Begins to stop the command; `Supervisor.stop` awaits the end. `signal` goes to the main processes of `services` alone,
 * because it would kill a script that has started them. If none is found, as without /proc, the child gets it. They have
 * as long as they need, until `hurry` aborts.
 */
export async function stopGracefully(
  supervisor: Supervisor,
  signal: NodeJS.Signals,
  services: readonly GracefulStop[],
  os: OperatingSystem,
  hurry: AbortSignal,
): Promise<void> {
  const mains = await mainProcesses(services, os);
  const remaining = async (): Promise<readonly ProcessInfo[]> =>
    (await Promise.all(mains.map((main) => ifAlive(main, os.processes).catch(() => main)))).flatMap(
      (main) => main ?? [],
    );
  void supervisor.stop(async (child) => {
    let hasExited = false;
    void child.exited.then(() => {
      hasExited = true;
    });
    const hasEnded = async () => (mains.length === 0 ? hasExited : (await remaining()).length === 0);
    for (let repeats = 0; !hurry.aborted; repeats++) {
      if (mains.length === 0) child.signal(signal);
      for (const main of await remaining()) {
        if (repeats === 0) os.processes.signal(main, signal);
        // A repetition that fails, as when the process has just exited, is no reason to terminate the command.
        else await repeatSignal(main, signal, os).catch(() => {});
      }
      if (await pollUntil(hasEnded, backoffMs(repeats, REPEAT_BACKOFF), os.clock, hurry)) return;
    }
  });
}

/**
 * Signals a master again, unless its newest worker, to which it passes the signal on, has no handler. A worker of HAProxy
 * removes its handlers some milliseconds before it exits (seen in 2.6 and 3.2). Unless the newest one exits cleanly, the
 * master terminates the old workers, and so cuts their connections off.
 */
async function repeatSignal(
  main: ProcessInfo,
  signal: NodeJS.Signals,
  { processes }: OperatingSystem,
): Promise<void> {
  const [newest] = await workersOf(main, processes);
  if (newest === undefined || (await processes.handles(newest.pid, signal))) processes.signal(main, signal);
}
