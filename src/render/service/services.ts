import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../lib/index.js';
import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import { Attempt, type ServiceState } from './attempt.js';
import type { Host, ProcessInfo } from './host.js';
import { followLog } from './log-tail.js';
import { takenPort } from './port-conflict.js';
import { findMainProcess } from './process/find.js';
import { otherUnitOf } from './process/systemd.js';
import { createProofStrategy } from './proof/select.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import type { FileChange, Service, ServiceChange, ServiceResult, ServiceSpec, Services } from './types.js';

/** Time limit for what is looked at before the files are swapped. */
const LOOK_MS = 5_000;

/** The services of a host. */
export function createServices(host: Host): Services {
  const services = new Map<string, RunningService>();
  const turns = new Turns();
  return (spec) => {
    const service = services.get(spec.id) ?? new RunningService(spec, host, turns);
    services.set(spec.id, service);
    // The configuration may have been read again.
    service.configure(spec);
    return service;
  };
}

/** The real {@link Service}. */
class RunningService implements Service {
  readonly #host: Host;
  readonly #state: ServiceState = { last: undefined, hasEnded: false, wasRestarted: false, ports: new Set() };
  #spec: ServiceSpec;
  #evidence: ProofStrategy;
  #earlyJudge: ProofPoll | undefined;
  /** The unit that ran the service when it was last seen, if the configuration doesn't name it. */
  #otherUnit: string | undefined;
  readonly #turns: Turns;

  constructor(spec: ServiceSpec, host: Host, turns: Turns) {
    this.#host = host;
    this.#turns = turns;
    this.#spec = spec;
    this.#evidence = createProofStrategy(spec, host);
  }

  configure(spec: ServiceSpec): void {
    if (isDeepStrictEqual(spec, this.#spec)) return;
    this.#spec = spec;
    this.#evidence = createProofStrategy(spec, this.#host);
  }

  findConflict(files: readonly FileChange[]): Promise<string | undefined> {
    return this.#look(async (main, signal) => {
      const taken = await takenPort(this.#spec, this.#host, main, files);
      if (taken !== undefined || main === undefined) return taken;
      const obstacle = await this.#evidence.findConflict?.(files, main, signal);
      // A service that notices the swap by itself has to be asked before it.
      if (this.#spec.reload === undefined)
        this.#earlyJudge = await this.#evidence.captureBaseline(main, signal);
      return obstacle;
    });
  }

  async needsReload(files: readonly FileChange[]): Promise<boolean> {
    const canUpdate = await this.#look(async (main, signal) =>
      main === undefined ? false : await this.#evidence.canUpdate?.(files, main, signal),
    );
    return canUpdate !== true;
  }

  apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    return this.#turns.take(this.#spec, async () => {
      const spec = await this.#withItsLog(signal).catch(() => this.#spec);
      await this.#detectUnit(signal).catch(() => undefined);
      const attempt = new Attempt({
        spec: this.#otherUnit === undefined ? spec : { ...spec, unit: this.#otherUnit, isUnitAssumed: false },
        host: this.#host,
        evidence: spec === this.#spec ? this.#evidence : createProofStrategy(spec, this.#host),
        state: this.#state,
        change,
        earlyJudge: this.#earlyJudge,
        signal,
      });
      this.#earlyJudge = undefined;
      const lastLines = await followLog(spec, this.#host);
      try {
        const result = await attempt.run();
        const output = [result.output.trimEnd(), await lastLines()].filter(Boolean).join('\n');
        return { ...result, output };
      } catch (error) {
        const reason = `it can't be observed: ${messageOf(error)}`;
        return { status: 'unverified', reason, output: '', notified: true, steps: attempt.steps };
      }
    });
  }

  /** Asks the running service for its unit, so that `start_cmd` doesn't start it outside of that unit later. */
  async #detectUnit(signal: AbortSignal): Promise<void> {
    if (this.#spec.startCmd === undefined || !(await this.#host.hasSystemd())) return;
    const finding = await findMainProcess(this.#spec, this.#host, this.#state.last, signal);
    if (finding.state === 'running')
      this.#otherUnit = await otherUnitOf(finding.main.pid, this.#spec, this.#host, signal);
  }

  /** If there is no log where it is expected, the main process may show where it writes it. */
  async #withItsLog(signal: AbortSignal): Promise<ServiceSpec> {
    const { files, processes } = this.#host;
    const { logFile } = this.#spec;
    if (logFile === undefined || (await files.size(logFile)) > 0) return this.#spec;
    const finding = await findMainProcess(this.#spec, this.#host, this.#state.last, signal);
    const found = finding.state === 'running' ? await processes.errorFile(finding.main.pid) : undefined;
    return found === undefined || found === logFile ? this.#spec : { ...this.#spec, logFile: found };
  }

  /** Looks at a service before its files are swapped. What can't be seen doesn't prevent a change. */
  #look<T>(
    action: (main: ProcessInfo | undefined, signal: AbortSignal) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const looking = async (limit: AbortSignal): Promise<T | undefined> => {
      const finding = await findMainProcess(this.#spec, this.#host, this.#state.last, limit);
      if (finding.state === 'running') return action(finding.main, limit);
      return finding.state === 'crashed' ? action(undefined, limit) : undefined;
    };
    const inTime = (): Promise<T | undefined> =>
      withDeadline(this.#host.clock, LOOK_MS, undefined, (limit) => unlessAborted(looking(limit), limit));
    return this.#turns.take(this.#spec, inTime).catch(() => undefined);
  }
}

/**
 * Lets one call at a time act on a service. Files with different settings for it, such as a log_file, have different
 * IDs, but the same PID file or unit.
 */
class Turns {
  /** For each service, a promise that settles when its last call has ended. */
  readonly #last = new Map<string, Promise<unknown>>();

  take<T>({ pidFile, unit, id }: ServiceSpec, action: () => Promise<T>): Promise<T> {
    const service = pidFile ?? unit ?? id;
    const result = (this.#last.get(service) ?? Promise.resolve()).then(action);
    this.#last.set(
      service,
      result.catch(() => undefined),
    );
    return result;
  }
}
