import { isDeepStrictEqual } from 'node:util';
import { Mutex } from '../../lib/index.js';
import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import { Activation } from './activation.js';
import { isRunning, type ServiceState } from './attempt.js';
import { StartInspector } from './check/inspector.js';
import { findConflicts } from './conflicts.js';
import type { Host, ProcessInfo } from './host.js';
import { markLogEnd } from './log-tail.js';
import { ServiceObserver } from './observer.js';
import { OldWorkers, seesWorkers } from './old-workers.js';
import { BASELINE_ATTEMPTS, type ProbeResult, probe } from './probe.js';
import type { ProcessLookup } from './process/find.js';
import { describeObservationError } from './proof/prove.js';
import { createProofStrategy } from './proof/select.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import { recheck } from './recheck.js';
import { canRestart } from './reload.js';
import { ReplacedVersions } from './replaced-versions.js';
import { loadKey, planLoads } from './roles.js';
import { findSocketUnits, withIgnoredPorts, withSocketUnits } from './socket-activation.js';
import { StepRecorder } from './steps.js';
import type {
  CheckContext,
  FileChange,
  Health,
  Preparation,
  RecheckRequest,
  RestartRequired,
  Service,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  Services,
} from './types.js';

/** Timeout for inspecting a service without changing it. */
const INSPECT_TIMEOUT_MS = 5_000;

const PLAIN_RELOAD: Preparation = { method: 'reload', pressure: undefined, conflicts: new Map() };
const NO_PROC = 'this host has no /proc, so confetd sees no processes';

/** What the proofs of a change's roles find before the swap. */
interface PreparedLoads {
  canUpdate: boolean;
  conflicts: readonly (readonly [dest: string, description: string])[];
  /** By `loadKey`. */
  readonly polls: Map<string, ProofPoll>;
}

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

/** A {@link Service} on a {@link Host}. It keeps the state between changes; {@link Activation} applies each of them. */
class ManagedService implements Service {
  readonly #host: Host;
  readonly #observer: ServiceObserver;
  readonly #inspector: StartInspector;
  readonly #state: ServiceState;
  readonly #locks: ServiceLocks;
  #spec: ServiceSpec;
  readonly #strategies = new Map<string, ProofStrategy>();
  readonly #replaced = new ReplacedVersions();
  #preSwapPolls: ReadonlyMap<string, ProofPoll> = new Map();
  #preSwapProbe: ProbeResult | undefined;
  /** Whether `recheck` has been called since the last change. */
  #isRechecked = false;
  #isApplying = false;

  constructor(spec: ServiceSpec, host: Host, locks: ServiceLocks) {
    this.#host = host;
    this.#locks = locks;
    this.#spec = spec;
    this.#inspector = new StartInspector(host);
    this.#observer = new ServiceObserver(host, this.#inspector);
    this.#state = {
      lastMain: undefined,
      hasCrashed: false,
      wasRestarted: false,
      portsBeforeChange: new Set(),
      oldWorkers: new OldWorkers(host.processes),
      reloadsInPlace: true,
    };
  }

  configure(spec: ServiceSpec): void {
    if (isDeepStrictEqual(spec, this.#spec)) return;
    this.#spec = spec;
    this.#strategies.clear();
  }

  async health(): Promise<Health> {
    const state = this.#state;
    const wasApplying = this.#isApplying;
    const health = await this.#inspect<Health>(async (signal) =>
      (await this.#host.processes.visible())
        ? this.#observer.health(this.#spec, state.lastMain, signal)
        : { status: 'unknown', reason: NO_PROC },
    );
    if (health === undefined) return { status: 'unknown', reason: "its process can't be looked up" };
    if (health.status === 'running') return health;
    // confetd may be restarting the service itself, and the result of the change will tell more.
    if (wasApplying || this.#isApplying) return { status: 'unknown', reason: 'a change is being applied' };
    return health.status === 'stopped' && state.hasCrashed ? { ...health, status: 'crashed' } : health;
  }

  async checkContext(user: string): Promise<CheckContext> {
    const spec = this.#spec;
    // Observing the process may also detect its unit.
    const lookup =
      (await this.#inspector.unit(this.#observer.withUnit(spec))) === undefined
        ? await this.#inspect((signal) => this.#observer.observe(spec, this.#state.lastMain, signal))
        : undefined;
    const main = lookup?.state === 'running' ? lookup.main : undefined;
    return this.#inspector.context(this.#observer.withUnit(spec), user, main);
  }

  prepare(files: readonly FileChange[]): Promise<Preparation> {
    return this.#locks.run(this.#spec, async () => {
      this.#preSwapProbe = await this.#probeBeforeSwap(files);
      return (await this.#inspect((signal) => this.#prepare(files, signal))) ?? PLAIN_RELOAD;
    });
  }

  /** A service that detects replaced files by itself no longer shows afterwards whether it was healthy before. */
  async #probeBeforeSwap(files: readonly FileChange[]): Promise<ProbeResult | undefined> {
    const spec = this.#spec;
    if (spec.probe === undefined || planLoads(spec, files).every((load) => load.spec.reload !== undefined))
      return undefined;
    return probe(spec.probe, this.#host, new AbortController().signal, BASELINE_ATTEMPTS);
  }

  apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    return this.#locks.run(this.#spec, async () => {
      this.#isApplying = true;
      const result = await this.#apply(change, signal);
      this.#isApplying = false;
      this.#isRechecked = false;
      return result;
    });
  }

  recheck(request: RecheckRequest, signal: AbortSignal): Promise<ReadonlyMap<string, RestartRequired>> {
    const unchanged = new Map(request.files.map(({ dest, restartRequired }) => [dest, restartRequired]));
    return this.#locks.run(this.#spec, async () => {
      const [spec, host, replaced] = [this.#spec, this.#host, this.#replaced];
      const lookup = await this.#inspect((deadline) =>
        this.#observer.observe(spec, this.#state.lastMain, deadline),
      );
      if (lookup?.state !== 'running' && lookup?.state !== 'oneshot') return unchanged;
      const main = lookup.state === 'running' ? lookup.main : undefined;
      const mayHaveReloaded = !this.#isRechecked;
      this.#isRechecked = true;
      const service = { spec: this.#observer.withUnit(spec), host, inspector: this.#inspector, main };
      return recheck({ ...request, ...service, replaced, mayHaveReloaded }, signal).catch(() => unchanged);
    });
  }

  /** Roles with the same proof share a strategy, which may remember what it has done to the service. */
  #strategyOf(spec: ServiceSpec): ProofStrategy {
    const { proof, reload, logFile, unit } = spec;
    const key = JSON.stringify([
      proof,
      proof.type === 'exit' && reload,
      proof.type === 'log' && logFile,
      (proof.type === 'log' || proof.type === 'query') && unit,
    ]);
    const strategy = this.#strategies.get(key) ?? createProofStrategy(spec, this.#host, this.#inspector);
    this.#strategies.set(key, strategy);
    return strategy;
  }

  async #prepare(files: readonly FileChange[], signal: AbortSignal): Promise<Preparation> {
    const configured = this.#spec;
    const lookup = await this.#observer.observe(configured, this.#state.lastMain, signal);
    const spec = withSocketUnits(configured, await findSocketUnits(configured, lookup, this.#host, signal));
    const deps = { host: this.#host, inspector: this.#inspector };
    const conflicts = await findConflicts(this.#observer.withUnit(spec), lookup, files, deps);
    if (lookup.state !== 'running') return { ...PLAIN_RELOAD, conflicts };
    const { main } = lookup;
    // Each of these can fail by itself, as for lack of permission, and must not hide the results of the others.
    const [pressure, loads] = await Promise.all([
      this.#pressure(main).catch(() => undefined),
      this.#prepareLoads(files, main, signal),
    ]);
    if (!signal.aborted) this.#preSwapPolls = loads.polls;
    return {
      method: loads.canUpdate ? 'runtime' : 'reload',
      pressure,
      conflicts: new Map([...loads.conflicts, ...conflicts]),
    };
  }

  async #prepareLoads(
    changed: readonly FileChange[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<PreparedLoads> {
    const prepared: PreparedLoads = {
      canUpdate: !this.#observer.isCrashLooping,
      conflicts: [],
      polls: new Map(),
    };
    for (const { spec, files } of planLoads(this.#spec, changed)) {
      const strategy = this.#strategyOf(spec);
      const [conflicts, canUpdate, poll] = await Promise.all([
        strategy.findConflicts?.(files, main).catch(() => undefined),
        prepared.canUpdate && strategy.canUpdate?.(files, main, signal).catch(() => false),
        // If the service detects replaced files by itself, the state to compare with must be captured before the swap.
        spec.reload === undefined ? strategy.captureBaseline(main, signal).catch(() => undefined) : undefined,
      ]);
      prepared.canUpdate = canUpdate === true;
      prepared.conflicts = [...prepared.conflicts, ...(conflicts ?? [])];
      if (poll !== undefined) prepared.polls.set(loadKey(spec), poll);
    }
    return prepared;
  }

  async #pressure(main: ProcessInfo): Promise<number | undefined> {
    const { oldWorkers, reloadsInPlace } = this.#state;
    const isKnown = seesWorkers(this.#spec) && this.#spec.reload !== 'restart' && reloadsInPlace;
    return isKnown ? oldWorkers.pressure(main) : undefined;
  }

  async #apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    const [host, state, configured, preSwapPolls] = [this.#host, this.#state, this.#spec, this.#preSwapPolls];
    const preSwapProbe = this.#preSwapProbe;
    this.#preSwapPolls = new Map();
    this.#preSwapProbe = undefined;
    const steps = new StepRecorder(host.clock);
    try {
      if (!(await host.processes.visible())) {
        const reason = `${NO_PROC} and has not reloaded it: mount /proc, or set a reload_cmd`;
        return { status: 'unverified', reason, output: '', notified: false, steps: [] };
      }
      const lookup = await this.#observer.observe(configured, state.lastMain, signal);
      const logFile = await this.#findLogFile(lookup).catch(() => configured.logFile);
      const sockets = await findSocketUnits(configured, lookup, host, signal);
      const spec = withSocketUnits({ ...this.#observer.withUnit(configured), logFile }, sockets);
      const isCrashLooping =
        this.#observer.isCrashLooping &&
        lookup.state === 'running' &&
        (await canRestart(spec, host, lookup.main, signal));
      const activation = new Activation({
        spec,
        host,
        inspector: this.#inspector,
        strategyOf: (load) => this.#strategyOf(load),
        replaced: this.#replaced,
        steps,
        state,
        change,
        lookup,
        isCrashLooping,
        isInOtherContainer: this.#observer.isInOtherContainer,
        preSwapPolls,
        preSwapProbe,
        signal,
      });
      const readLogTail = await markLogEnd(spec, host);
      const result = withIgnoredPorts(await activation.run(), configured, change.files, sockets);
      if (state.lastMain !== undefined && isRunning(result))
        await this.#observer.recordActivation(configured, state.lastMain, signal);
      const [answer, log] = [result.output.trimEnd(), await readLogTail()];
      // A service may log what it answers to a reload.
      const output = log.includes(answer) ? log : `${answer}\n${log}`.trimEnd();
      const logged = { ...result, output };
      return (await activation.mayHeal(logged)) ? { ...logged, mayHeal: true } : logged;
    } catch (error) {
      const reason = `it can't be observed: ${describeObservationError(error)}`;
      // Nothing shows that it runs with the files, so they are rolled back, or their reload stays due.
      const notified = steps.hasActed;
      // A restart may have been cut short, so the next attempt starts the service if it finds none.
      state.hasCrashed ||= notified;
      return { status: 'rejected', reason, output: '', notified, mayHeal: true, steps: steps.recorded };
    }
  }

  /** If the configured log file is missing or empty, returns the file to which the service writes its standard error. */
  async #findLogFile(lookup: ProcessLookup): Promise<string | undefined> {
    const { files, processes } = this.#host;
    const { logFile } = this.#spec;
    if (logFile === undefined || lookup.state !== 'running' || (await files.size(logFile)) > 0)
      return logFile;
    return (await processes.errorFile(lookup.main.pid)) ?? logFile;
  }

  /** Resolves with undefined on an error or a timeout, so that neither blocks a change or a status request. */
  #inspect<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    return withDeadline(this.#host.clock, INSPECT_TIMEOUT_MS, undefined, (deadline) =>
      unlessAborted(action(deadline), deadline),
    ).catch(() => undefined);
  }
}

/**
 * One mutex for each running program. It isn't keyed by the ID, because two recipes can share a program, as `dnsmasq`
 * and `dnsmasq-hosts` do.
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
