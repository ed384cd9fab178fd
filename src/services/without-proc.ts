// Without /proc, as on macOS, confetd sees no processes. It can reload a service, but neither verify that nor start it.
import { sleep } from '../lib/io/index.ts';
import type { StartInspector } from './check/inspector.ts';
import { type ReloadResult, reloadByCommand } from './control/reload.ts';
import type { OperatingSystem } from './os/operating-system.ts';
import { programNames } from './process/search.ts';
import { judgeByProbe, type PlannedProbe, recordProbes, runProbes } from './proof/change-probes.ts';
import { type Load, planLoads } from './recipe/roles.ts';
import type { StepRecorder } from './report/steps.ts';
import type { ServiceChange, ServiceResult, ServiceSpec } from './types.ts';

export const NO_PROC = 'this host has no /proc, so confetd sees no processes';

/** Any group will do for sending a signal. */
const NOGROUP = 65_534;
const PS_TIMEOUT_MS = 5_000;
/** A longer number could overflow, and then stand for a process group. */
const PID = /^\s*(\d{1,9})\s*$/m;

interface Task {
  readonly probes: readonly PlannedProbe[];
  readonly spec: ServiceSpec;
  /** Whether the resource or the service's own configuration states the PID file, so that it isn't just a default. */
  readonly isPidFileStated: boolean;
  readonly os: OperatingSystem;
  readonly inspector: StartInspector;
  readonly steps: StepRecorder;
  readonly change: ServiceChange;
  readonly signal: AbortSignal;
}

/** Reloads a service through its PID file or its command. The best result is `unverified`. Rejects if the file can't be read. */
export async function applyWithoutProc(task: Task): Promise<ServiceResult> {
  const { spec, os, steps, change, signal } = task;
  let [output, notified] = ['', false];
  const result = (status: ServiceResult['status'], reason: string): ServiceResult => ({
    status,
    reason,
    output,
    notified,
    steps: steps.recorded,
    ...(status === 'rejected' && !notified && { mayHeal: true }),
  });

  const before = await lookUpPidFile(spec, os, signal);
  if (before.state !== 'running' && (await isStopped(task, before)))
    return result('stopped', `it wasn't running when the file changed: ${before.reason}`);

  for (const load of planLoads(spec, change.files)) {
    const reloaded = await steps.record('reload', () => reload(load, before, task));
    output += reloaded.output;
    notified ||= reloaded.notified;
    if (reloaded.ok) continue;
    const hasStalled =
      reloaded.hasTimedOut === true && before.state === 'running' && os.processes.exists(before.pid);
    return {
      ...result('rejected', reloaded.text),
      ...(hasStalled && { mayHeal: true, exceeded: 'reloadTimeout' }),
    };
  }
  const done = steps.recorded.map(({ text }) => text).join('; ');
  let judged = result('unverified', `${done}, but ${NO_PROC}`);

  await sleep(os.clock, Math.max(spec.healthyForMs, change.healthyForMs ?? 0), signal);
  const probes = task.probes.filter((probe) => probe.before !== 'failed' || change.requiresProbe === true);
  if (change.purpose === 'change' && probes.length > 0) {
    const probed = await recordProbes(steps, () => runProbes(probes, os, signal));
    if (!signal.aborted) judged = judgeByProbe(judged, probed, change);
    if (judged.status === 'rejected') return judged;
  }
  if (before.state === 'running' && !os.processes.exists(before.pid)) {
    // Some services continue in a new process.
    const after = await lookUpPidFile(spec, os, signal);
    if (after.state !== 'running') return result('rejected', `${done}, and it has exited`);
  }
  return judged;
}

type StopQuery = Pick<Task, 'spec' | 'isPidFileStated' | 'os' | 'signal'> & {
  readonly change: Pick<ServiceChange, 'files'>;
};

/** Whether {@link applyWithoutProc} would find the service stopped. Rejects if the PID file can't be read. */
export async function isStoppedWithoutProc(query: StopQuery): Promise<boolean> {
  return isStopped(query, await lookUpPidFile(query.spec, query.os, query.signal));
}

/** A service that lacks the default PID file may be running with another one. */
async function isStopped(
  { spec, isPidFileStated, os, change }: StopQuery,
  { state }: PidFileLookup,
): Promise<boolean> {
  if (state !== 'missing') return state === 'stopped';
  if (isPidFileStated || (os.startsCommand === true && spec.pidFile !== undefined)) return true;
  if (change.files.some(({ role, isNew }) => role === 'main' && isNew)) return true;
  const installed = await Promise.all(spec.programs.map((program) => os.files.hasProgram(program)));
  return installed.length > 0 && !installed.includes(true);
}

async function reload({ spec, files }: Load, lookup: PidFileLookup, task: Task): Promise<ReloadResult> {
  const { os, inspector, signal } = task;
  const { reload: method } = spec;
  const refusal = (text: string): ReloadResult => ({ ok: false, text, output: '', notified: false });
  if (method === undefined)
    return { ok: true, text: 'the service reads the file by itself', output: '', notified: true };
  if (method === 'restart') return refusal(`it has to be restarted, but ${NO_PROC}: set a reload_cmd`);
  if ('command' in method)
    return reloadByCommand(method, { spec, os, inspector, change: { files } }, undefined, signal);
  if (lookup.state !== 'running') {
    const advice =
      lookup.state === 'missing'
        ? `start it, or set its pid_file, as in service = { name = "${spec.name}", pid_file = "…" }`
        : 'remove the file if it is left over, or set a reload_cmd';
    return refusal(`${lookup.reason}, and ${NO_PROC}: ${advice}`);
  }

  // With the account of the file's owner, so that the kernel keeps that user from directing a signal at others.
  const { pid, owner } = lookup;
  const { ok, output } = await os.run(`kill -s ${method.signal.replace(/^SIG/, '')} ${pid}`, {
    ...(owner !== undefined && { uid: owner, gid: NOGROUP }),
    timeoutMs: spec.reloadTimeoutMs,
    signal,
  });
  const target = `${method.signal} to process ${pid}`;
  if (ok) return { ok, text: target, output, notified: true };
  const sender = owner === undefined ? '' : ` as user ${owner}, who owns the PID file`;
  return { ...refusal(`can't send ${target}${sender}`), output };
}

/** What the PID file of a service says about it. Each reason is a message for the operator. */
type PidFileLookup =
  /** `owner` is the user ID of the file's owner, unless that is root or confetd's own user. */
  | { readonly state: 'running'; readonly pid: number; readonly owner: number | undefined }
  | { readonly state: 'stopped'; readonly reason: string }
  /** The service may be stopped, or have another PID file. */
  | { readonly state: 'missing'; readonly reason: string }
  /** It names a process that may not be the service. */
  | { readonly state: 'doubtful'; readonly reason: string };

/** Rejects if the file can't be read. */
async function lookUpPidFile(
  { pidFile: path, programs }: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<PidFileLookup> {
  if (path === undefined) return { state: 'missing', reason: 'it has no PID file' };
  const file = await os.files.read(path);
  const unwritten = `no process has written the PID file ${path}`;
  if (file === undefined) return { state: 'missing', reason: unwritten };
  // The check of some services, such as nginx -t, creates an empty file.
  if (file.text.trim() === '') return { state: 'stopped', reason: unwritten };
  const [, digits] = PID.exec(file.text) ?? [];
  if (digits === undefined)
    return { state: 'doubtful', reason: `the PID file ${path} contains no process ID` };

  const pid = Number(digits);
  const names = `the PID file ${path} names process ${pid}`;
  // 0 stands for confetd's own process group, and 1 is init or belongs to another container.
  if (pid <= 1) return { state: 'doubtful', reason: `${names}, which confetd doesn't signal` };
  if (!os.processes.exists(pid)) return { state: 'stopped', reason: `${names}, which doesn't exist` };
  if (file.changedMs < os.clock.wallMs() - (await os.processes.uptimeMs()))
    return { state: 'doubtful', reason: `${names}, but is older than the last boot` };
  if (file.untrustedUid !== undefined && os.accounts.ownUid !== 0)
    return { state: 'doubtful', reason: `${names}, but belongs to user ${file.untrustedUid}` };
  // On macOS, this prints a path or a title. On Linux, it fails without /proc.
  const ps = await os.run(['ps', '-o', 'comm=', '-p', String(pid)], { timeoutMs: PS_TIMEOUT_MS, signal });
  if (ps.ok && programs.length > 0 && !programNames({ programs }).some((name) => ps.output.includes(name)))
    return { state: 'stopped', reason: `${names}, which is another program` };
  return { state: 'running', pid, owner: file.untrustedUid };
}
