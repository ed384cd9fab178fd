import { isDeepStrictEqual } from 'node:util';
import { Mutex } from '../../lib/index.js';
import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import { Attempt, type ServiceState } from './attempt.js';
import type { Host, ProcessInfo } from './host.js';
import { markLogEnd } from './log-tail.js';
import { findPortConflict } from './port-conflict.js';
import { findMainProcess } from './process/find.js';
import { findOwningUnit } from './process/systemd.js';
import { describeObservationError } from './proof/prove.js';
import { createProofStrategy } from './proof/select.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import type { FileChange, Service, ServiceChange, ServiceResult, ServiceSpec, Services } from './types.js';

/** Timeout for inspecting a service before its files are swapped. */
const INSPECT_TIMEOUT_MS = 5_000;

/** Creates the registry of a host's services, which lives as long as the renderer. */
export function createServices(host: Host): Services {
  const services = new Map<string, ManagedService>();
  const locks = new ServiceLocks();
  return (spec) => {
    const service = services.get(spec.id) ?? new ManagedService(spec, host, locks);
    services.set(spec.id, service);
    // The spec changes when conf.d is reloaded.
    service.configure(spec);
    return service;
  };
}

/** A {@link Service} on a {@link Host}. It keeps the state between changes; {@link Attempt} applies each of them. */
class ManagedService implements Service {
  readonly #host: Host;
  readonly #state: ServiceState = {
    lastMain: undefined,
    hasCrashed: false,
    wasRestarted: false,
    portsBeforeChange: new Set(),
  };
  #spec: ServiceSpec;
  #strategy: ProofStrategy;
  #preSwapPoll: ProofPoll | undefined;
  /** The unit that ran the service when it was last seen, if the configuration doesn't name it. */
  #detectedUnit: string | undefined;
  readonly #locks: ServiceLocks;

  constructor(spec: ServiceSpec, host: Host, locks: ServiceLocks) {
    this.#host = host;
    this.#locks = locks;
    this.#spec = spec;
    this.#strategy = createProofStrategy(spec, host);
  }

  configure(spec: ServiceSpec): void {
    if (isDeepStrictEqual(spec, this.#spec)) return;
    this.#spec = spec;
    this.#strategy = createProofStrategy(spec, this.#host);
  }

  findConflict(files: readonly FileChange[]): Promise<string | undefined> {
    return this.#inspect(async (main, signal) => {
      const portConflict = await findPortConflict(this.#spec, this.#host, main, files);
      if (portConflict !== undefined || main === undefined) return portConflict;
      const conflict = await this.#strategy.findConflict?.(files, main, signal);
      // If the service detects replaced files by itself, the state to compare with must be captured before the swap.
      if (this.#spec.reload === undefined)
        this.#preSwapPoll = await this.#strategy.captureBaseline(main, signal);
      return conflict;
    });
  }

  async needsReload(files: readonly FileChange[]): Promise<boolean> {
    const canUpdate = await this.#inspect(async (main, signal) =>
      main === undefined ? false : await this.#strategy.canUpdate?.(files, main, signal),
    );
    return canUpdate !== true;
  }

  apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    return this.#locks.run(this.#spec, async () => {
      const spec = await this.#resolveLogFile(signal).catch(() => this.#spec);
      await this.#detectUnit(signal).catch(() => undefined);
      const attempt = new Attempt({
        spec:
          this.#detectedUnit === undefined
            ? spec
            : { ...spec, unit: this.#detectedUnit, isUnitAssumed: false },
        host: this.#host,
        strategy: spec === this.#spec ? this.#strategy : createProofStrategy(spec, this.#host),
        state: this.#state,
        change,
        preSwapPoll: this.#preSwapPoll,
        signal,
      });
      this.#preSwapPoll = undefined;
      const readLogTail = await markLogEnd(spec, this.#host);
      try {
        const result = await attempt.run();
        const output = [result.output.trimEnd(), await readLogTail()].filter(Boolean).join('\n');
        return { ...result, output };
      } catch (error) {
        const reason = `it can't be observed: ${describeObservationError(error)}`;
        return { status: 'unverified', reason, output: '', notified: true, steps: attempt.steps };
      }
    });
  }

  /** Detects the unit of the running service, so that `start_cmd` doesn't later start it outside of that unit. */
  async #detectUnit(signal: AbortSignal): Promise<void> {
    if (this.#spec.startCmd === undefined || !(await this.#host.hasSystemd())) return;
    const lookup = await findMainProcess(this.#spec, this.#host, this.#state.lastMain, signal);
    if (lookup.state === 'running')
      this.#detectedUnit = await findOwningUnit(lookup.main.pid, this.#spec, this.#host, signal);
  }

  /**
   * If the configured log file is missing or empty, substitutes the file to which the main process writes its standard
   * error.
   */
  async #resolveLogFile(signal: AbortSignal): Promise<ServiceSpec> {
    const { files, processes } = this.#host;
    const { logFile } = this.#spec;
    if (logFile === undefined || (await files.size(logFile)) > 0) return this.#spec;
    const lookup = await findMainProcess(this.#spec, this.#host, this.#state.lastMain, signal);
    const found = lookup.state === 'running' ? await processes.errorFile(lookup.main.pid) : undefined;
    return found === undefined || found === logFile ? this.#spec : { ...this.#spec, logFile: found };
  }

  /**
   * Inspects a service before its files are swapped. Resolves with undefined on an error or a timeout, so that neither
   * blocks the change.
   */
  #inspect<T>(
    action: (main: ProcessInfo | undefined, signal: AbortSignal) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const findAndRun = async (deadline: AbortSignal): Promise<T | undefined> => {
      const lookup = await findMainProcess(this.#spec, this.#host, this.#state.lastMain, deadline);
      if (lookup.state === 'running') return action(lookup.main, deadline);
      return lookup.state === 'crashed' ? action(undefined, deadline) : undefined;
    };
    const inspectWithTimeout = (): Promise<T | undefined> =>
      withDeadline(this.#host.clock, INSPECT_TIMEOUT_MS, undefined, (deadline) =>
        unlessAborted(findAndRun(deadline), deadline),
      );
    return this.#locks.run(this.#spec, inspectWithTimeout).catch(() => undefined);
  }
}

/**
 * One mutex for each service. It isn't keyed by the ID: resources with different settings for one service, such as a
 * log_file, have different IDs, but the same PID file or unit.
 */
class ServiceLocks {
  readonly #mutexes = new Map<string, Mutex>();

  run<T>({ pidFile, unit, id }: ServiceSpec, task: () => Promise<T>): Promise<T> {
    const key = pidFile ?? unit ?? id;
    const mutex = this.#mutexes.get(key) ?? new Mutex();
    this.#mutexes.set(key, mutex);
    return mutex.run(task);
  }
}
