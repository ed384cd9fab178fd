import { messageOf, systemCode } from '../../lib/index.js';
import type { CommandSpec } from '../../lib/subprocess/index.js';
import { commandTitle, substitute } from '../../lib/subprocess/index.js';
import type { Host, ProcessInfo } from './host.js';
import { waitUntil } from './poll.js';
import { endProcesses } from './process/terminate.js';
import { matchesIn } from './regex-search.js';
import { hasSupervisor } from './start.js';
import type { FileChange, ServiceChange, ServiceSpec } from './types.js';

/** Time for a process to prepare for signals after its start. nginx tries for 2.5 s to get a port that is taken. */
const PREPARE_MS = 3_000;

export interface Reloaded {
  readonly ok: boolean;
  /** Such as `nginx -s reload: exit 0`. */
  readonly text: string;
  readonly output: string;
  /** Whether the service may have noticed. */
  readonly notified: boolean;
}

/** Whether the files differ in something that the service reads only when it starts. */
export function needsRestart({ restartFor }: ServiceSpec, files: readonly FileChange[]): boolean {
  return restartFor.some((pattern) => {
    const found = (file: Buffer | undefined): string => matchesIn(file, pattern).join('\n');
    return files.some(({ before, after }) => found(before) !== found(after));
  });
}

/**
 * Tells a running service to read its files. One that only reads them when it starts is stopped. A command that takes
 * too long is ended.
 */
export async function reload(
  spec: ServiceSpec,
  host: Host,
  main: ProcessInfo,
  { files }: ServiceChange,
  signal: AbortSignal,
): Promise<Reloaded> {
  if (spec.reload === undefined)
    return { ok: true, text: 'the service reads the file by itself', output: '', notified: true };
  if (spec.reload === 'restart') return stop(main, spec, host);
  if ('signal' in spec.reload) return signalTo(main, spec.reload.signal, spec, host);
  const dest = files[0]?.dest ?? '';
  return reloadBy(substitute(spec.reload.command, { src: dest, dest }), spec, host, signal);
}

export async function reloadBy(
  command: CommandSpec,
  spec: ServiceSpec,
  host: Host,
  signal: AbortSignal,
): Promise<Reloaded> {
  const { ok, outcome, output } = await host.run(command, { timeoutMs: spec.reloadTimeoutMs, signal });
  const notified = !/^not (found|executable)/.test(outcome);
  return { ok, text: `${commandTitle(command)}: ${outcome}`, output, notified };
}

/** A process that is still starting isn't prepared for the signal yet, and would end. */
async function signalTo(
  main: ProcessInfo,
  name: NodeJS.Signals,
  spec: ServiceSpec,
  { processes, clock }: Host,
): Promise<Reloaded> {
  if (!(await waitUntil(() => processes.handles(main.pid, name), PREPARE_MS, clock))) {
    const text = `${name} would end ${main.program} (process ${main.pid}), because it isn't prepared for it`;
    return { ok: false, text, output: '', notified: false };
  }
  try {
    processes.signal(main, name);
    return signalled(main, name);
  } catch (error) {
    return notSignalled(main, name, spec, error);
  }
}

/** Ends a service that can be started again. This isn't interrupted, because nobody else would start it. */
async function stop(main: ProcessInfo, spec: ServiceSpec, host: Host): Promise<Reloaded> {
  if (spec.startCmd === undefined && !(await hasSupervisor(main, host))) {
    const text = `it has to be restarted, and ${spec.name} has no start_cmd`;
    return { ok: false, text, output: '', notified: false };
  }
  try {
    await endProcesses([main], spec.reloadTimeoutMs, host);
    return signalled(main, 'SIGTERM');
  } catch (error) {
    return notSignalled(main, 'SIGTERM', spec, error);
  }
}

function signalled({ program, pid }: ProcessInfo, name: NodeJS.Signals): Reloaded {
  return { ok: true, text: `${name} to ${program} (process ${pid})`, output: '', notified: true };
}

function notSignalled(
  { program, pid }: ProcessInfo,
  signal: NodeJS.Signals,
  { name }: ServiceSpec,
  error: unknown,
): Reloaded {
  const target = `${program} (process ${pid})`;
  const text =
    systemCode(error) === 'EPERM'
      ? `confetd has no permission to send ${signal} to ${target}: run it as the same user or as root, or set a reload_cmd for ${name}`
      : `can't send ${signal} to ${target}: ${messageOf(error)}`;
  return { ok: false, text, output: '', notified: false };
}
