import { formatSeconds } from '../../lib/index.ts';
import { type CommandSpec, commandText, commandTitle, describeExit } from '../../lib/subprocess/index.ts';
import { UNIT_USER } from '../check/context.ts';
import type { StartInspector } from '../check/inspector.ts';
import { hideSecrets } from '../check/secrets.ts';
import type { LaunchedCommand, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import type { SupervisedProgram } from '../os/supervised-program.ts';
import { isWorker, runsProgram } from '../process/search.ts';
import { findUnit, resetStartLimit, type Unit, unitsToStart } from '../process/systemd.ts';
import { terminateProcesses } from '../process/terminate.ts';
import type { Address } from '../recipe/addresses.ts';
import type { CheckContext, ServiceSpec } from '../types.ts';
import { describeDenial } from './denial.ts';

/** Time for orphaned workers to finish their requests. */
const ORPHAN_GRACE_MS = 1_000;
/** A unit has started when `systemctl restart` exits, but some services write their PID file later. */
const PID_FILE_TIMEOUT_MS = 500;
/** Time for a supervisor to start the service itself. supervisord and runit wait for 1 s after a failed start. */
const SUPERVISOR_TIMEOUT_MS = 2_000;
/**
 * Programs that restart their children even when they run as PID 1. Any other PID 1 has merely inherited the service as
 * an orphan. systemd is handled through its units.
 */
const SUPERVISORS = ['supervisord', 'circusd', 'monit', 'dinit'];

/** What a driver knows about starting its service again. */
export interface Restarter {
  /**
   * Returns the command from the arguments that the last main process had. The recipe's `start_cmd` is then never run,
   * because it may lack some of them.
   */
  startCommand?(argv: readonly string[]): CommandSpec | undefined;
  /** The variables that the last main process had from its files. A start must not get them back. */
  assignedVariables?(): ReadonlySet<string>;
}

export interface StartTask {
  readonly spec: ServiceSpec;
  /** PID of the main process that has exited, if it is known. */
  readonly exitedPid: number | undefined;
  /** The addresses that the service listens on. */
  readonly addresses: readonly Address[];
  readonly os: OperatingSystem;
  readonly driver: Restarter;
  readonly inspector: StartInspector;
  /** The unit of the service, if systemd manages it. */
  readonly unit: Unit | undefined;
  /** The main process when it was last seen. */
  readonly lastMain: ProcessInfo | undefined;
  /** If so, its start command would run a second copy, in confetd's container. */
  readonly isInOtherContainer: boolean;
  /** Finds the new main process. */
  readonly find: () => Promise<ProcessInfo | undefined>;
}

interface StartCommand {
  readonly command: CommandSpec;
  readonly context: CheckContext | undefined;
}

interface StartResult {
  readonly ok: boolean;
  /** Such as `nginx -c /etc/nginx/nginx.conf: process 123`. */
  readonly text: string;
  readonly output: string;
  /** Whether confetd isn't allowed to start the service, so that nothing has happened to it. */
  readonly isDenied?: boolean;
  /** Whether confetd has no way to start the service. */
  readonly needsOperator?: boolean;
  /** Undefined if the service couldn't be started, or is a unit without a process. */
  readonly main?: ProcessInfo;
  /** The command that has started the service. It may still be running, and must be closed. */
  readonly launched?: LaunchedCommand;
}

/**
 * Starts a service that isn't running: through systemd or the supervised command, by waiting for its supervisor, or with
 * its start command.
 */
export async function startService(task: StartTask, signal: AbortSignal): Promise<StartResult> {
  const { spec, os, unit, lastMain } = task;
  if (unit !== undefined) return startUnit(unit, task, signal);
  if (spec.isSupervised === true && os.supervised !== undefined)
    return restartCommand(os.supervised, task, signal);
  if (task.isInOtherContainer) return waitForContainer(task, signal);
  // If the orphans can't be terminated, the start command will report that the ports are in use.
  await terminateProcesses(await findOrphans(task), ORPHAN_GRACE_MS, os).catch(() => undefined);
  if (await hasSupervisor(lastMain, os)) {
    const isGone = async (): Promise<boolean> => !(await hasSupervisor(lastMain, os));
    const main = await waitForMain(task, SUPERVISOR_TIMEOUT_MS, signal, isGone);
    if (main !== undefined)
      return { ok: true, text: `its supervisor has started process ${main.pid}`, output: '', main };
  }
  const found = await findStartCommand(task);
  if ('problem' in found)
    return { ok: false, text: `${found.problem}: start it by hand`, output: '', needsOperator: true };
  return startCommand(found, task, signal);
}

/** Whether the parent of a main process is likely to restart it when it exits. */
export async function hasSupervisor(
  main: ProcessInfo | undefined,
  { processes }: OperatingSystem,
): Promise<boolean> {
  const parent = await processes.find(main?.parent ?? 1);
  return parent !== undefined && (parent.pid !== 1 || SUPERVISORS.includes(parent.program));
}

async function restartCommand(
  program: SupervisedProgram,
  task: StartTask,
  signal: AbortSignal,
): Promise<StartResult> {
  const { name, reloadTimeoutMs } = task.spec;
  await program.restart();
  const hasEnded = async (): Promise<boolean> => (await program.state()).is !== 'running';
  const main = await waitForMain(task, reloadTimeoutMs, signal, hasEnded);
  const text = 'the supervised command was restarted';
  if (main !== undefined) return { ok: true, text: `${text}: process ${main.pid}`, output: '', main };
  const state = await program.state();
  const problem =
    state.is === 'exited' ? state.reason : `no process of ${name} within ${formatSeconds(reloadTimeoutMs)}`;
  return { ok: false, text: `${text}: ${problem}`, output: '' };
}

async function waitForContainer(task: StartTask, signal: AbortSignal): Promise<StartResult> {
  const main = await waitForMain(task, SUPERVISOR_TIMEOUT_MS, signal);
  return main === undefined
    ? {
        ok: false,
        text: `${task.spec.name} has its own container: start that`,
        output: '',
        needsOperator: true,
      }
    : { ok: true, text: `its container has started process ${main.pid}`, output: '', main };
}

async function startUnit(unit: Unit, task: StartTask, signal: AbortSignal): Promise<StartResult> {
  const { os, spec } = task;
  await resetStartLimit(unit, os, signal);
  const command = ['systemctl', 'restart', '--', ...unitsToStart(unit)];
  const { ok, exit, output } = await os.run(command, { timeoutMs: spec.reloadTimeoutMs, signal });
  const text = `${commandTitle(command)}: ${describeExit(exit)}`;
  const denial = ok ? undefined : describeDenial(output);
  if (denial !== undefined) return { ok, text: `${text}: ${denial}`, output, isDenied: true };
  if (!ok) return { ok, text, output };
  // If the command coincides with a scheduled automatic restart, systemd counts it as one (observed with version 252).
  // That count would be taken for a crash with the current files.
  if (unit.state === 'activating') await resetStartLimit(unit, os, signal);
  const main = await waitForMain(task, PID_FILE_TIMEOUT_MS, signal);
  if (main !== undefined) return { ok, text, output, main };
  return { ok: (await findUnit(spec, os, signal))?.state === 'active', text, output };
}

/** The start command, with what is known of the last main process: its account, variables, directory and options. */
export async function findStartCommand({
  spec,
  driver,
  inspector,
}: Pick<StartTask, 'spec' | 'driver' | 'inspector'>): Promise<StartCommand | { readonly problem: string }> {
  const { name, startCmd, checkUser = UNIT_USER } = spec;
  if (startCmd === undefined) return { problem: `${name} has no start_cmd` };
  const needsArguments = spec.hasDriverStart === true && driver.startCommand !== undefined;
  // A service that ran without privileges must not come back as root. With a named `check_user`, it drops them itself.
  if (checkUser !== UNIT_USER && !needsArguments) return { command: startCmd, context: undefined };
  const context = await inspector.context(spec, UNIT_USER, undefined);
  const command = needsArguments ? driver.startCommand?.(inspector.lastArguments(context)) : startCmd;
  if (command === undefined) return { problem: `confetd doesn't know the command line of ${name}` };
  const variables = Object.entries(context.variables).filter(
    ([key]) => !driver.assignedVariables?.().has(key),
  );
  return { command, context: { ...context, variables: Object.fromEntries(variables) } };
}

async function startCommand(
  { command, context }: StartCommand,
  task: StartTask,
  signal: AbortSignal,
): Promise<StartResult> {
  const { spec, os } = task;
  const name = commandTitle(command);
  const started = await os.launch(command, context);
  const poll: LaunchedCommand['poll'] = async () => {
    const { exitCode, output } = await started.poll();
    return { exitCode, output: hideSecrets(output, context?.secrets ?? {}, commandText(command)) };
  };
  const launched = { ...started, poll };
  const hasFailed = async (): Promise<boolean> => ((await launched.poll()).exitCode ?? 0) !== 0;
  const main = await waitForMain(task, spec.reloadTimeoutMs, signal, hasFailed);
  const { exitCode, output } = await launched.poll();
  if (main !== undefined) return { ok: true, text: `${name}: process ${main.pid}`, output, main, launched };
  // If confetd is stopping, the service may still come up.
  if (!signal.aborted) await launched.terminate();
  await launched.close();
  const problem =
    exitCode === undefined || exitCode === 0
      ? `no process within ${formatSeconds(spec.reloadTimeoutMs)}`
      : `exit ${exitCode}`;
  return { ok: false, text: `${name}: ${problem}`, output };
}

/** Waits for the main process to appear. Resolves with undefined at the timeout, or as soon as `hasFailed` is true. */
async function waitForMain(
  { os, find }: StartTask,
  ms: number,
  signal: AbortSignal,
  hasFailed?: () => Promise<boolean>,
): Promise<ProcessInfo | undefined> {
  let main: ProcessInfo | undefined;
  const isDecided = async (): Promise<boolean> => {
    main = await find();
    return main !== undefined || (await hasFailed?.()) === true;
  };
  await pollUntil(isDecided, ms, os.clock, signal);
  return main;
}

/**
 * Finds workers that have outlived their main process. They hold on to the ports, which keeps the service from
 * starting. They are in the main process's group, unless it was started in the foreground.
 */
async function findOrphans({ spec, exitedPid, addresses, os }: StartTask): Promise<readonly ProcessInfo[]> {
  const { processes, sockets } = os;
  const ports = new Set(addresses.map(({ port }) => port));
  const blockingListeners = (await sockets.listeners()).filter(({ port }) => ports.has(port));
  const processesOfService = (await processes.all()).filter((candidate) => runsProgram(spec, candidate));
  const pids = new Set(processesOfService.map(({ pid }) => pid));
  const orphans: ProcessInfo[] = [];
  for (const candidate of processesOfService) {
    const isOrphan =
      !pids.has(candidate.parent) && isWorker(spec, await processes.commandLine(candidate.pid));
    const opened = isOrphan ? await sockets.openedBy(candidate.pid).catch(() => undefined) : undefined;
    if (candidate.group === exitedPid || blockingListeners.some(({ inode }) => opened?.has(inode)))
      orphans.push(candidate);
  }
  return orphans;
}
