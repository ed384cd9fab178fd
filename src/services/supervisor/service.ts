import { formatSeconds } from '../../lib/index.ts';
import { unlessAborted } from '../../lib/io/index.ts';
import { type ReloadResult, sendSignal } from '../control/reload.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import type { SupervisedProgram } from '../os/supervised-program.ts';
import { runsProgram } from '../process/search.ts';
import { supervisedProcesses } from '../process/supervised.ts';
import {
  defaultProbes,
  judgeByProbe,
  type PlannedProbe,
  type ProbeOutcome,
  planProbes,
  probeBaseline,
  recordProbes,
  repeatProbes,
  runProbes,
} from '../proof/change-probes.ts';
import { describeObservationError, STOPPING } from '../proof/prove.ts';
import { probesTimeoutMs } from '../recipe/probe-settings.ts';
import { StepRecorder } from '../report/steps.ts';
import type { ActivationContext, Preparation, ProcessMonitor, Service } from '../service.ts';
import type {
  FileChange,
  Health,
  NotInEffect,
  Probe,
  RecheckRequest,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
} from '../types.ts';

const NOT_STARTED = "it hasn't been started";
const NO_PROOF = 'which shows no proof that it has loaded the files';

export interface SupervisedServiceDeps {
  readonly os: OperatingSystem;
  readonly program: SupervisedProgram;
  /** The services with a recipe. The command may run one of them. */
  readonly others: () => readonly ServiceSpec[];
  /** Keeps those from being reloaded meanwhile. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
}

interface Task extends Pick<ActivationContext, 'beforeStart'> {
  readonly change: ServiceChange;
  readonly probes: readonly PlannedProbe[];
  readonly steps: StepRecorder;
  readonly signal: AbortSignal;
}

/** The supervised command as the service of the files that have no other. It rejects files by exiting, or by failing its probe. */
export class SupervisedService implements Service, ProcessMonitor {
  readonly process: ProcessMonitor = this;
  #spec: ServiceSpec;
  readonly #deps: SupervisedServiceDeps;
  /** Whether the last change has given up waiting for the command's signal handler. */
  #isSignalDue = false;

  constructor(spec: ServiceSpec, deps: SupervisedServiceDeps) {
    this.#spec = spec;
    this.#deps = deps;
  }

  configure(spec: ServiceSpec): void {
    this.#spec = spec;
  }

  async health(): Promise<Health> {
    const starting = this.#isSignalDue
      ? await this.#describeMissingHandler().catch(describeObservationError)
      : undefined;
    if (starting !== undefined) return { status: 'unknown', reason: starting };
    const state = await this.#deps.program.state();
    if (state.is === 'running')
      return { status: 'running', reason: `process ${state.pid}`, generation: String(state.pid) };
    if (state.is === 'stopped') return { status: 'stopped', reason: NOT_STARTED };
    return state.is === 'exited'
      ? { status: 'crashed', reason: state.reason }
      : { status: 'unknown', reason: 'it is being restarted' };
  }

  async runsSupervised(): Promise<boolean> {
    return (await this.#deps.program.state()).is === 'running';
  }

  async whyNotStopped(): Promise<string | undefined> {
    return (await this.#deps.program.state()).is === 'stopped'
      ? undefined
      : `${this.#spec.name} may be running`;
  }

  async prepare(_files: readonly FileChange[], probes = defaultProbes(this.#spec)): Promise<Preparation> {
    const { os, program } = this.#deps;
    const { is } = await program.state();
    const staysStopped = is === 'stopped';
    const probed = await probeBaseline(is === 'running' ? probes : [], os);
    // Neither the rate limit nor the splay may delay the files that it starts with.
    return {
      method: staysStopped ? 'runtime' : 'reload',
      pressure: undefined,
      conflicts: new Map(),
      staysStopped,
      baseline: { polls: new Map(), probes: probed },
    };
  }

  activate(
    change: ServiceChange,
    { preparation, beforeStart, signal }: ActivationContext,
  ): Promise<ServiceResult> {
    const { os, exclusively } = this.#deps;
    const probes = planProbes(this.#spec, change, preparation?.baseline?.probes);
    const steps = new StepRecorder(os.clock);
    return exclusively(() =>
      this.#applyWhenReady({ change, probes, steps, beforeStart, signal }).catch((error: unknown) =>
        resultOf(steps, 'rejected', describeObservationError(error)),
      ),
    );
  }

  /** Files that wait for the signal stay as they are: their reload is due once `health` reports a running command. */
  async recheck({ files }: RecheckRequest): Promise<ReadonlyMap<string, NotInEffect>> {
    const waiting = files.filter(({ notInEffect }) => notInEffect.cause === 'transition');
    return new Map(waiting.map(({ dest, notInEffect }) => [dest, notInEffect]));
  }

  repeatProbes(probes: readonly Probe[], signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
    return repeatProbes(probes, this.#deps.os, signal);
  }

  /** A command that is still starting hasn't rejected the files, so they stay in place even after the timeout. */
  async #applyWhenReady(task: Task): Promise<ServiceResult> {
    const { change, steps, signal } = task;
    const { reloadTimeoutMs } = this.#spec;
    let problem: string | undefined;
    const isReady = async (): Promise<boolean> => {
      problem = await this.#describeMissingHandler();
      return problem === undefined;
    };
    this.#isSignalDue = !(await pollUntil(isReady, reloadTimeoutMs, this.#deps.os.clock, signal));
    if (!this.#isSignalDue) return { ...(await this.#apply(task)), notInEffect: new Map() };
    if (signal.aborted) return resultOf(steps, 'unverified', STOPPING);
    const reason = `after ${formatSeconds(reloadTimeoutMs)}, ${problem}`;
    const entry = { cause: 'transition', reason, role: '', process: '', settings: '', content: '' } as const;
    const notInEffect = new Map(change.files.map(({ dest }) => [dest, entry]));
    return { ...resultOf(steps, 'stopped', reason), notInEffect };
  }

  /** Undefined unless the reload signal would terminate the running command. */
  async #describeMissingHandler(): Promise<string | undefined> {
    const { os } = this.#deps;
    const { reload } = this.#spec;
    if (typeof reload !== 'object' || !('signal' in reload)) return undefined;
    const processes = await supervisedProcesses(os);
    const main = this.#mainProcess(processes);
    const target = main ?? processes[0];
    if (target === undefined || (await os.processes.handles(target.pid, reload.signal))) return undefined;
    const mayBeScript = main === undefined && processes.length > 1;
    const advice = mayBeScript ? 'a script has to start its program with exec' : 'check reload_signal';
    return `${target.program} (process ${target.pid}) has no handler for ${reload.signal}. If it is still starting, confetd signals it afterwards. Otherwise, ${advice}`;
  }

  async #apply(task: Task): Promise<ServiceResult> {
    const { change, probes, steps, signal } = task;
    const { os, program } = this.#deps;
    const { reload, healthyForMs } = this.#spec;
    const before = await program.state();
    if (before.is === 'stopped') return resultOf(steps, 'stopped', NOT_STARTED);
    const name =
      before.is === 'running' && typeof reload === 'object' && 'signal' in reload ? reload.signal : undefined;
    const { ok, text } = await (name === undefined
      ? steps.record('start', () => this.#restart(task))
      : steps.record('reload', () => this.#signal(name, signal)));
    if (!ok) return resultOf(steps, 'rejected', text);

    const hasEnded = await pollUntil(() => this.#hasEnded(), healthyForMs, os.clock, signal);
    const probed =
      hasEnded || probes.length === 0
        ? undefined
        : await recordProbes(steps, () => this.#probe(probes, signal));
    const after = await program.state();
    if (after.is === 'exited') {
      const when = probed === undefined ? `within ${formatSeconds(healthyForMs)}` : 'during its probe';
      const reason = `${text}, and it ended ${when} (${after.reason}): see its output`;
      return {
        ...resultOf(steps, 'rejected', reason),
        hasFailedProbe: probed?.ok === false,
        hasPassedProbeBefore: probed?.before === 'passed',
      };
    }
    if (signal.aborted || after.is !== 'running') return resultOf(steps, 'unverified', STOPPING);
    const result =
      name === undefined
        ? resultOf(steps, 'active', `${text} as process ${after.pid}`)
        : resultOf(steps, 'unverified', `${text}, ${NO_PROOF}`);
    return probed === undefined ? result : judgeByProbe(result, probed, change);
  }

  /** Gets its whole timeout even if it has failed before, since the command needs time to start. Ends if the command does. */
  async #probe(probes: readonly PlannedProbe[], signal: AbortSignal): Promise<ProbeOutcome> {
    const { os } = this.#deps;
    const done = new AbortController();
    const either = AbortSignal.any([signal, done.signal]);
    const [probed] = await Promise.all([
      runProbes(probes, os, either).finally(() => done.abort()),
      pollUntil(() => this.#hasEnded(), probesTimeoutMs(probes), os.clock, either).then(
        (hasEnded) => hasEnded && done.abort(),
      ),
    ]);
    return probed;
  }

  async #hasEnded(): Promise<boolean> {
    return (await this.#deps.program.state()).is !== 'running';
  }

  async #restart({ beforeStart, signal }: Task): Promise<Pick<ReloadResult, 'ok' | 'text'>> {
    await unlessAborted(this.#deps.program.restart(beforeStart), signal);
    return { ok: true, text: 'it was restarted' };
  }

  async #signal(name: NodeJS.Signals, signal: AbortSignal): Promise<Pick<ReloadResult, 'ok' | 'text'>> {
    const { os, program } = this.#deps;
    const processes = await supervisedProcesses(os);
    const [child] = processes;
    // There is no /proc.
    if (child === undefined) {
      await program.signal(name);
      return { ok: true, text: `${name} to its process` };
    }
    return sendSignal(this.#mainProcess(processes) ?? child, name, this.#spec, os, signal);
  }

  /** That of the service which the command runs; undefined unless there is exactly one. */
  #mainProcess(processes: readonly ProcessInfo[]): ProcessInfo | undefined {
    const specs = this.#deps.others();
    const [main, ...others] = new Set(
      specs.flatMap((spec) => processes.find((one) => runsProgram(spec, one)) ?? []),
    );
    return others.length === 0 ? main : undefined;
  }
}

function resultOf(
  { recorded }: StepRecorder,
  status: ServiceResult['status'],
  reason: string,
): ServiceResult {
  return { status, reason, output: '', notified: recorded[0]?.ok === true, steps: recorded };
}
