import { messageOf, systemCode } from '../../lib/index.ts';
import {
  type CommandOptions,
  type CommandSpec,
  commandText,
  commandTitle,
  describeExit,
  hasPlaceholder,
  substituteDest,
} from '../../lib/subprocess/index.ts';
import type { StartInspector } from '../check/inspector.ts';
import { hideSecrets } from '../check/secrets.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import { findMainProcess } from '../process/find.ts';
import { findUnit } from '../process/systemd.ts';
import { terminateProcesses } from '../process/terminate.ts';
import type { CheckContext, ReloadCommand, ServiceChange, ServiceSpec } from '../types.ts';
import { runBeforeReload } from './before-reload.ts';
import { describeDenial } from './denial.ts';
import { findStartCommand, hasSupervisor, type Restarter } from './start.ts';

/** Time for a new process to install its signal handlers. nginx first spends 2.5 s retrying a port that is in use. */
const SIGNAL_HANDLER_TIMEOUT_MS = 3_000;

interface ReloadTask {
  readonly spec: ServiceSpec;
  readonly os: OperatingSystem;
  readonly inspector: StartInspector;
  readonly change: Pick<ServiceChange, 'files'> & Partial<Pick<ServiceChange, 'purpose'>>;
  /** See `ServiceState`. Undefined where nothing is remembered from a change to its rollback. */
  readonly state?: { notesBeforeChange?: string | undefined };
}

type RestartTask = ReloadTask & { readonly driver: Restarter };

type ReloadOptions = CommandOptions & { readonly context?: CheckContext };

export interface ReloadResult {
  readonly ok: boolean;
  /** Such as `nginx -s reload: exit 0`. */
  readonly text: string;
  readonly output: string;
  /** Whether the service may have seen the reload. */
  readonly notified: boolean;
  /** Whether confetd has stopped waiting for a command, or for the answer of the service. */
  readonly hasTimedOut?: boolean;
}

/** Whether `main` may be stopped: it is certain to be the service, and something would start it again. */
export async function canRestart(
  spec: ServiceSpec,
  os: OperatingSystem,
  main: ProcessInfo,
  signal: AbortSignal,
): Promise<boolean> {
  if (spec.isSupervised === true) return true;
  const unit = await findUnit(spec, os, signal);
  if (unit !== undefined) return unit.disabledAs !== 'masked';
  // With `reload: 'restart'`, the lookup finds only a process that is certain to be the service.
  const lookup = await findMainProcess({ ...spec, reload: 'restart' }, os, undefined, signal);
  return lookup.state === 'running' && (spec.startCmd !== undefined || hasSupervisor(main, os));
}

/**
 * Makes a running service reload its files, by a signal or a command. A service that reads them only at startup is
 * stopped instead, and the caller starts it.
 */
export async function reload(
  task: RestartTask,
  main: ProcessInfo,
  signal: AbortSignal,
): Promise<ReloadResult> {
  const { spec, os } = task;
  if (spec.reload === undefined)
    return { ok: true, text: 'the service reads the file by itself', output: '', notified: true };
  if (spec.reload === 'restart') return stop(main, task);
  if ('signal' in spec.reload) return sendSignal(main, spec.reload.signal, spec, os, signal);
  return reloadByCommand(spec.reload, task, main, signal);
}

/** Runs a reload command, for each file if it names one. `main` is undefined for a unit without a process. */
export async function reloadByCommand(
  { command, asService, beforeCmd }: ReloadCommand,
  { spec, os, inspector, state = {}, change: { files, purpose } }: ReloadTask,
  main: ProcessInfo | undefined,
  signal: AbortSignal,
): Promise<ReloadResult> {
  let context: CheckContext | undefined;
  try {
    if (asService !== undefined) context = await inspector.commandContext(spec, main, { asService });
  } catch (error) {
    return { ok: false, text: messageOf(error), output: '', notified: false };
  }
  let options: ReloadOptions = { ...(context && { context }), timeoutMs: spec.reloadTimeoutMs, signal };
  if (beforeCmd !== undefined) {
    const { extraMs, notes } = await runBeforeReload(beforeCmd, options, os);
    if (purpose === 'change') state.notesBeforeChange ??= notes;
    const env = { CONFETD_BEFORE_CHANGE: (purpose === 'rollback' && state.notesBeforeChange) || '' };
    options = { ...options, env, timeoutMs: options.timeoutMs + extraMs };
  }
  const [first = command, ...others] = hasPlaceholder(command)
    ? files.map(({ dest }) => substituteDest(command, dest))
    : [];
  let result = await runReload(first, options, os);
  for (const next of others)
    if (result.ok) result = { ...(await runReload(next, options, os)), notified: true };
  return result;
}

async function runReload(
  command: CommandSpec,
  options: ReloadOptions,
  os: OperatingSystem,
): Promise<ReloadResult> {
  const { ok, exit, output: printed } = await os.run(command, options);
  const output = hideSecrets(printed, options.context?.secrets ?? {}, commandText(command));
  const text = `${commandTitle(command)}: ${describeExit(exit)}`;
  const denial = ok ? undefined : describeDenial(output);
  if (denial !== undefined) return { ok, text: `${text}: ${denial}`, output, notified: false };
  return {
    ok,
    text,
    output,
    notified: !['notFound', 'notExecutable', 'notStarted'].includes(exit.type),
    hasTimedOut: exit.type === 'timedOut',
  };
}

/** Sends a signal once the process has a handler for it. The signal would terminate a process that is still starting. */
export async function sendSignal(
  main: ProcessInfo,
  name: NodeJS.Signals,
  spec: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<ReloadResult> {
  const { processes, clock } = os;
  if (!(await pollUntil(() => processes.handles(main.pid, name), SIGNAL_HANDLER_TIMEOUT_MS, clock))) {
    const text = `${name} would terminate ${main.program} (process ${main.pid}), which has no handler for it`;
    return { ok: false, text, output: '', notified: false };
  }
  try {
    processes.signal(main, name);
    return signalled(main, name);
  } catch (error) {
    // Without root, a polkit rule may let confetd have systemd do the reload.
    const unit = systemCode(error) === 'EPERM' ? await findUnit(spec, os, signal) : undefined;
    return unit?.mainPid === main.pid
      ? runReload(['systemctl', 'reload', '--', unit.name], { timeoutMs: spec.reloadTimeoutMs, signal }, os)
      : notSignalled(main, name, spec, error);
  }
}

/**
 * Stops a service, provided that it can be started again. The stop can't be aborted, because nothing else would start
 * the service.
 */
async function stop(main: ProcessInfo, task: RestartTask): Promise<ReloadResult> {
  const { spec, os } = task;
  const { stopSignal = 'SIGTERM' } = spec;
  const start = await findStartCommand(task);
  if ('problem' in start && !(await hasSupervisor(main, os))) {
    const text = `it has to be restarted, and ${start.problem}`;
    return { ok: false, text, output: '', notified: false };
  }
  try {
    await terminateProcesses([main], spec.reloadTimeoutMs, os, stopSignal);
    return signalled(main, stopSignal);
  } catch (error) {
    if (systemCode(error) === 'EPERM') return notSignalled(main, stopSignal, spec, error);
    // The process has got the signal. Without `notified`, it would pass for a service that somebody else has stopped.
    const { text } = signalled(main, stopSignal);
    return {
      ok: false,
      text: `${text}: can't see whether it exits: ${messageOf(error)}`,
      output: '',
      notified: true,
    };
  }
}

function signalled({ program, pid }: ProcessInfo, name: NodeJS.Signals): ReloadResult {
  return { ok: true, text: `${name} to ${program} (process ${pid})`, output: '', notified: true };
}

function notSignalled(
  { program, pid }: ProcessInfo,
  signal: NodeJS.Signals,
  { name }: ServiceSpec,
  error: unknown,
): ReloadResult {
  const target = `${program} (process ${pid})`;
  const text =
    systemCode(error) === 'EPERM'
      ? `confetd has no permission to send ${signal} to ${target}: run it as the same user or as root, or set a reload_cmd for ${name}`
      : `can't send ${signal} to ${target}: ${messageOf(error)}`;
  return { ok: false, text, output: '', notified: false };
}
