import { formatSeconds } from '../../../lib/index.js';
import { unlessAborted } from '../../../lib/io/index.js';
import type { Host, ProcessInfo } from '../host.js';
import { pollUntil } from '../poll.js';
import { runsProgram } from '../process/search.js';
import { describeObservationError, STOPPING } from '../proof/prove.js';
import { type ReloadResult, sendSignal } from '../reload.js';
import type { Activation, Preparation, Service } from '../service.js';
import { singleStep } from '../single-step.js';
import { StepRecorder } from '../steps.js';
import type { Health, ServiceChange, ServiceResult, ServiceSpec } from '../types.js';
import { supervisedProcesses } from './processes.js';
import type { SupervisedProgram } from './program.js';

const NOT_STARTED = "it hasn't been started";
const NO_PROOF = 'which shows no proof that it has loaded the files';

export interface SupervisedServiceDeps {
  readonly host: Host;
  readonly program: SupervisedProgram;
  /** The services with a recipe. The command may run one of them. */
  readonly others: () => readonly ServiceSpec[];
  /** Keeps those from being reloaded meanwhile. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
}

type Verdict = Pick<ServiceResult, 'status' | 'reason'>;

/** The supervised command as the service of the files that have no other. It rejects files by exiting. */
export class SupervisedService implements Service {
  readonly #spec: ServiceSpec;
  readonly #deps: SupervisedServiceDeps;

  constructor(spec: ServiceSpec, deps: SupervisedServiceDeps) {
    this.#spec = spec;
    this.#deps = deps;
  }

  async health(): Promise<Health> {
    const state = await this.#deps.program.state();
    if (state.is === 'running')
      return { status: 'running', reason: `process ${state.pid}`, generation: String(state.pid) };
    if (state.is === 'stopped') return { status: 'stopped', reason: NOT_STARTED };
    return state.is === 'exited'
      ? { status: 'crashed', reason: state.reason }
      : { status: 'unknown', reason: 'it is being restarted' };
  }

  async prepare(): Promise<Preparation> {
    const { is } = await this.#deps.program.state();
    const staysStopped = is === 'stopped';
    // Neither the rate limit nor the splay may delay the files that it starts with.
    return {
      method: staysStopped ? 'runtime' : 'reload',
      pressure: undefined,
      conflicts: new Map(),
      staysStopped,
    };
  }

  async begin(_change: ServiceChange, signal: AbortSignal): Promise<Activation> {
    return singleStep(() => this.#reload(signal));
  }

  #reload(signal: AbortSignal): Promise<ServiceResult> {
    return this.#deps.exclusively(async () => {
      const steps = new StepRecorder(this.#deps.host.clock);
      const verdict = await this.#apply(steps, signal).catch(
        (error: unknown): Verdict => ({ status: 'rejected', reason: describeObservationError(error) }),
      );
      return { ...verdict, output: '', notified: steps.recorded[0]?.ok === true, steps: steps.recorded };
    });
  }

  async #apply(steps: StepRecorder, signal: AbortSignal): Promise<Verdict> {
    const { program } = this.#deps;
    const { reload, healthyForMs } = this.#spec;
    const before = await program.state();
    if (before.is === 'stopped') return { status: 'stopped', reason: NOT_STARTED };
    const name =
      before.is === 'running' && typeof reload === 'object' && 'signal' in reload ? reload.signal : undefined;
    const { ok, text } = await (name === undefined
      ? steps.record('start', () => this.#restart(signal))
      : steps.record('reload', () => this.#signal(name, signal)));
    if (!ok) return { status: 'rejected', reason: text };

    const hasEnded = async (): Promise<boolean> => (await program.state()).is !== 'running';
    await pollUntil(hasEnded, healthyForMs, this.#deps.host.clock, signal);
    const after = await program.state();
    if (after.is === 'exited') {
      const exit = `it ended within ${formatSeconds(healthyForMs)} (${after.reason})`;
      return { status: 'rejected', reason: `${text}, and ${exit}: see its output` };
    }
    if (signal.aborted || after.is !== 'running') return { status: 'unverified', reason: STOPPING };
    return name === undefined
      ? { status: 'active', reason: `${text} as process ${after.pid}` }
      : { status: 'unverified', reason: `${text}, ${NO_PROOF}` };
  }

  async #restart(signal: AbortSignal): Promise<Pick<ReloadResult, 'ok' | 'text'>> {
    await unlessAborted(this.#deps.program.restart(), signal);
    return { ok: true, text: 'it was restarted' };
  }

  async #signal(name: NodeJS.Signals, signal: AbortSignal): Promise<Pick<ReloadResult, 'ok' | 'text'>> {
    const { host, program } = this.#deps;
    const processes = await supervisedProcesses(host);
    const [child] = processes;
    // There is no /proc.
    if (child === undefined) {
      await program.signal(name);
      return { ok: true, text: `${name} to its process` };
    }
    const main = this.#mainProcess(processes);
    const { ok, text } = await sendSignal(main ?? child, name, this.#spec, host, signal);
    const mayBeScript = !ok && main === undefined && processes.length > 1;
    return { ok, text: mayBeScript ? `${text}: a script has to start its program with exec` : text };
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
