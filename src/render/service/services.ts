import { isDeepStrictEqual } from 'node:util';
import { Mutex } from '../../lib/index.js';
import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import { Attempt, type ServiceState } from './attempt.js';
import type { Host } from './host.js';
import { markLogEnd } from './log-tail.js';
import { findPortConflicts } from './port-conflict.js';
import { findMainProcess, type ProcessLookup } from './process/find.js';
import { findOwningUnit } from './process/systemd.js';
import { describeObservationError } from './proof/prove.js';
import { createProofStrategy } from './proof/select.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import type {
  FileChange,
  Health,
  Preparation,
  Service,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  Services,
} from './types.js';

/** Timeout for inspecting a service without changing it. */
const INSPECT_TIMEOUT_MS = 5_000;

const PLAIN_RELOAD: Preparation = { method: 'reload', pressure: undefined, conflicts: new Map() };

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

  async health(): Promise<Health> {
    const lookup = await this.#inspect((signal) => this.#find(signal));
    if (lookup === undefined) return { status: 'unknown', reason: "its process can't be looked up" };
    if (lookup.state === 'running') return { status: 'running', reason: `process ${lookup.main.pid}` };
    if (lookup.state === 'oneshot') return { status: 'running', reason: `${lookup.unit.name} is active` };
    const hasCrashed = lookup.state === 'stopped' && this.#state.hasCrashed;
    return { status: hasCrashed ? 'crashed' : lookup.state, reason: lookup.reason };
  }

  prepare(files: readonly FileChange[]): Promise<Preparation> {
    return this.#locks.run(
      this.#spec,
      async () => (await this.#inspect((signal) => this.#prepare(files, signal))) ?? PLAIN_RELOAD,
    );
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

  async #prepare(files: readonly FileChange[], signal: AbortSignal): Promise<Preparation> {
    const [spec, strategy] = [this.#spec, this.#strategy];
    const lookup = await this.#find(signal);
    if (lookup.state === 'crashed')
      return { ...PLAIN_RELOAD, conflicts: await findPortConflicts(spec, this.#host, undefined, files) };
    if (lookup.state !== 'running') return PLAIN_RELOAD;
    const { main } = lookup;
    // Each of these can fail by itself, as for lack of permission, and must not hide the results of the others.
    const [ports, others, canUpdate, poll] = await Promise.all([
      findPortConflicts(spec, this.#host, main, files).catch(() => undefined),
      strategy.findConflicts?.(files, main).catch(() => undefined),
      strategy.canUpdate?.(files, main, signal).catch(() => false),
      // If the service detects replaced files by itself, the state to compare with must be captured before the swap.
      spec.reload === undefined ? strategy.captureBaseline(main, signal).catch(() => undefined) : undefined,
    ]);
    if (!signal.aborted) this.#preSwapPoll = poll;
    return {
      method: canUpdate === true ? 'runtime' : 'reload',
      pressure: undefined,
      conflicts: new Map([...(others ?? []), ...(ports ?? [])]),
    };
  }

  #find(signal: AbortSignal): Promise<ProcessLookup> {
    return findMainProcess(this.#spec, this.#host, this.#state.lastMain, signal);
  }

  /** Resolves with undefined on an error or a timeout, so that neither blocks a change or a status request. */
  #inspect<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    return withDeadline(this.#host.clock, INSPECT_TIMEOUT_MS, undefined, (deadline) =>
      unlessAborted(action(deadline), deadline),
    ).catch(() => undefined);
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
