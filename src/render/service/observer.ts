import type { StartInspector } from './check/inspector.js';
import { CrashLoopDetector } from './crash-loop.js';
import type { Host, ProcessInfo } from './host.js';
import { findMainProcess, type NotRunning, type ProcessLookup } from './process/find.js';
import { findOwningUnit, findUnit } from './process/systemd.js';
import { processKey } from './process/tree.js';
import { isSupervised } from './supervisor/processes.js';
import type { Health, ServiceSpec } from './types.js';

/** Follows the main process of one service over time, to know its unit and whether it keeps crashing. */
export class ServiceObserver {
  readonly #host: Host;
  readonly #inspector: StartInspector;
  readonly #crashes: CrashLoopDetector;
  /** The unit that ran the service when it was last seen, if the configuration doesn't name it. */
  #detectedUnit: string | undefined;
  #isInOtherContainer = false;
  #isSupervised = false;

  constructor(host: Host, inspector: StartInspector) {
    this.#host = host;
    this.#inspector = inspector;
    this.#crashes = new CrashLoopDetector(host.clock);
  }

  get isCrashLooping(): boolean {
    return this.#crashes.loop !== undefined;
  }

  /** Whether the service ran in another container than confetd when it was last seen. */
  get isInOtherContainer(): boolean {
    return this.#isInOtherContainer;
  }

  /** Whether it belonged to the supervised command then. */
  get isSupervised(): boolean {
    return this.#isSupervised;
  }

  /** Fills in the detected unit, or the supervised command, so that `start_cmd` doesn't start the service outside of it. */
  withUnit(spec: ServiceSpec): ServiceSpec {
    if (this.#isSupervised) return { ...spec, unit: undefined, isSupervised: true };
    return this.#detectedUnit === undefined
      ? spec
      : { ...spec, unit: this.#detectedUnit, isUnitAssumed: false };
  }

  /** Finds the main process, and records it if it is new. `lastMain` is the one from the last change. */
  async observe(
    spec: ServiceSpec,
    lastMain: ProcessInfo | undefined,
    signal: AbortSignal,
  ): Promise<ProcessLookup> {
    const lookup = await findMainProcess(
      this.withUnit(spec),
      this.#host,
      lastMain,
      signal,
      this.#crashes.current,
    );
    if (lookup.state === 'running') await this.#record(spec, lookup.main, signal);
    else if (lookup.state === 'stopped' && lookup.unit?.state !== 'deactivating') this.#crashes.reset();
    return lookup;
  }

  /**
   * Like {@link observe}, but for a service without a PID file, it saves the query to systemd while the same process runs.
   * `seesWorkers` is that of the service's `ProofStrategy`.
   */
  async health(
    spec: ServiceSpec,
    lastMain: ProcessInfo | undefined,
    seesWorkers: boolean,
    signal: AbortSignal,
  ): Promise<Health> {
    const { current } = this.#crashes;
    if (spec.pidFile === undefined && current !== undefined && (await this.#isAlive(current)))
      return this.#runningHealth(current, seesWorkers);
    const lookup = await this.observe(spec, lastMain, signal);
    switch (lookup.state) {
      case 'running':
        return this.#runningHealth(lookup.main, seesWorkers);
      case 'oneshot':
        return this.#crashLoopHealth() ?? { status: 'running', reason: `${lookup.unit.name} is active` };
      case 'unknown':
        return { status: 'unknown', reason: lookup.reason };
      default:
        return this.#crashLoopHealth() ?? healthWithoutProcess(lookup);
    }
  }

  /** Records that the service runs with new files as `main`. Crashes before that no longer count. */
  async recordActivation(spec: ServiceSpec, main: ProcessInfo, signal: AbortSignal): Promise<void> {
    await this.#record(spec, main, signal);
    this.#crashes.reset();
  }

  async #runningHealth(main: ProcessInfo, seesWorkers: boolean): Promise<Health> {
    const children = seesWorkers ? await this.#host.processes.children(main.pid) : [];
    // Old workers exit at any time after a reload, so only the newest one counts.
    const [newest] = children
      .filter(({ program }) => program === main.program)
      .sort((a, b) => b.started - a.started || b.pid - a.pid);
    const generation = [main, newest ?? []].flat().map(processKey).join();
    return {
      ...(this.#crashLoopHealth() ?? { status: 'running', reason: `process ${main.pid}` }),
      generation,
    };
  }

  #crashLoopHealth(): Health | undefined {
    const reason = this.#crashes.loop;
    return reason === undefined ? undefined : { status: 'crashed', reason };
  }

  async #record(spec: ServiceSpec, main: ProcessInfo, signal: AbortSignal): Promise<void> {
    const host = this.#host;
    const previous = this.#crashes.current;
    if (previous?.pid === main.pid && previous.started === main.started) return;
    await this.#inspector.remember(main);
    if (host.supervised !== undefined) this.#isSupervised = await isSupervised(main, host);
    // A container with systemd is a host of its own. There, units have their own mounts, and so has each start of confetd.
    this.#isInOtherContainer =
      (await host.processes.isContained()) &&
      !(await host.hasSystemd()) &&
      (await host.processes.hasOtherMounts(main.pid));
    if (spec.startCmd !== undefined && (await host.hasSystemd()))
      this.#detectedUnit = await findOwningUnit(main.pid, spec, host, signal).catch(() => this.#detectedUnit);
    const unit = await findUnit(this.withUnit(spec), host, signal);
    const isHandover = previous !== undefined && (await this.#isAlive(previous));
    const startedAtMs = host.clock.monotonicMs() - (await host.processes.ageMs(main));
    // A concurrent call may have recorded this process, or a newer one, in the meantime.
    if (this.#crashes.current !== previous || signal.aborted) return;
    // While the unit is down, the process runs outside of it.
    const restarts = unit?.state === 'inactive' || unit?.state === 'failed' ? undefined : unit?.restarts;
    this.#crashes.record({ process: main, startedAtMs, restarts }, isHandover);
    // Other files restart the command too, and confetd exits if that crashes.
    if (this.#isSupervised) this.#crashes.reset();
  }

  async #isAlive({ pid, started }: ProcessInfo): Promise<boolean> {
    return (await this.#host.processes.find(pid))?.started === started;
  }
}

function healthWithoutProcess(lookup: NotRunning): Health {
  const socket =
    lookup.state === 'stopped' ? lookup.unit?.sockets?.find(({ hasFailed }) => !hasFailed) : undefined;
  return socket === undefined
    ? { status: statusWithoutProcess(lookup), reason: lookup.reason }
    : { status: 'running', reason: `${socket.name} starts it on demand` };
}

function statusWithoutProcess({ state, unit }: NotRunning): Health['status'] {
  // A unit is also `activating` during a deliberate start.
  if (unit?.state === 'activating') return unit.isAwaitingRestart ? 'crashed' : 'unknown';
  // A unit remains `failed` after it is stopped, so only disabling it shows that it is meant to stay down.
  return unit?.disabledAs === undefined ? state : 'stopped';
}
