import { isDeepStrictEqual } from 'node:util';
import { Mutex, messageOf } from '../lib/index.ts';
import { unlessAborted, withDeadline, withTimeout } from '../lib/io/index.ts';
import { activate } from './activation/activate.ts';
import { DeferredCheck, REFUSED } from './activation/deferred-check.ts';
import { Interference } from './activation/interference.ts';
import { unobservable } from './activation/result.ts';
import type { Activation } from './activation/task.ts';
import { UNIT_USER, WORKER_USER } from './check/context.ts';
import { StartInspector } from './check/inspector.ts';
import { canRestart } from './control/reload.ts';
import { DrainObserver } from './drain/observer.ts';
import { whyNotStopped } from './drain/stopped.ts';
import type { Lookups } from './drain/targets.ts';
import type { DrainObservation, DrainRequest } from './drain/types.ts';
import type { Analysis, AnalyzedChange, Driver, FileRole, FileUses, SyntaxLookup } from './drivers/driver.ts';
import { findLinkedSince } from './drivers/links.ts';
import { type CreateDriver, createDriver } from './drivers/select.ts';
import { ServiceObserver, type Subject } from './observation/observer.ts';
import { OldWorkers } from './observation/old-workers.ts';
import { recheck } from './observation/recheck.ts';
import { mainProcess, type ServiceState } from './observation/state.ts';
import { UnprovenBackends } from './observation/unproven-backends.ts';
import { markLogEnd } from './os/log-tail.ts';
import type { OperatingSystem, ProcessInfo } from './os/operating-system.ts';
import { pollUntil } from './os/poll.ts';
import { findConflicts, findIncompatibleSettings } from './plan/conflicts.ts';
import { staysStopped, timeOfCheck } from './plan/decide.ts';
import { type ObservedService, planChange } from './plan/plan.ts';
import { findSocketUnits, withSocketUnits } from './plan/socket-activation.ts';
import { findCredentials } from './process/copies.ts';
import type { ProcessLookup } from './process/find.ts';
import { SocketHolders } from './process/holders.ts';
import type { SocketUnit } from './process/systemd.ts';
import { isInTransition } from './process/transition.ts';
import { ifAlive } from './process/tree.ts';
import { defaultProbes, planProbes, probeBaseline, repeatProbes } from './proof/change-probes.ts';
import { ReplacedVersions } from './proof/replaced-versions.ts';
import type { ProofPoll } from './proof/strategy.ts';
import type { DownBackend, Readiness, ReadinessRequest } from './readiness.ts';
import { loadingOf, loadKey, planLoads } from './recipe/roles.ts';
import { StepRecorder } from './report/steps.ts';
import type {
  ActivationContext,
  ConfigurationInspector,
  LoadBalancer,
  Prediction,
  Preparation,
  ProcessMonitor,
  Service,
  Services,
} from './service.ts';
import { SupervisedService } from './supervisor/service.ts';
import { SUPERVISED_COMMAND } from './supervisor/settings.ts';
import type {
  BackendCause,
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  NewContent,
  NotInEffect,
  Pressure,
  Probe,
  RecheckRequest,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceWarning,
  ShadowedFiles,
  WarningSource,
} from './types.ts';
import { applyWithoutProc, isStoppedWithoutProc, NO_PROC } from './without-proc.ts';

/** Timeout for inspecting a service without changing it. */
const INSPECT_TIMEOUT_MS = 5_000;
/** How long an inspection waits for a running change. */
const CHANGE_WAIT_MS = 1_000;
/** Timeout for examining a drain, which counts the connections of a host that may be busy. */
const DRAIN_TIMEOUT_MS = 30_000;

const PLAIN_RELOAD: Preparation = { method: 'reload', pressure: undefined, conflicts: new Map() };

/** A lookup, and the spec with the paths that it has used. */
interface Found {
  readonly spec: ServiceSpec;
  readonly lookup: ProcessLookup;
}

/** What is known of an activation before the service has been looked up. */
type ActivationRequest = Omit<ActivationContext, 'passesCheck'> &
  Pick<Activation, 'os' | 'inspector' | 'change' | 'steps' | 'check'>;

/** Creates the registry of a host's services, which lives as long as the renderer. */
export function createServices(os: OperatingSystem, driverOf: CreateDriver = createDriver): Services {
  const services = new Map<string, ManagedService>();
  const locks = new ServiceLocks();
  const program = os.supervised;
  let supervised: SupervisedService | undefined;
  return (spec) => {
    if (spec.id === SUPERVISED_COMMAND && program !== undefined) {
      supervised ??= new SupervisedService(spec, {
        os,
        program,
        others: () => [...services.values()].map((service) => service.spec),
        exclusively: (task) => locks.supervised.run(task),
      });
      supervised.configure(spec);
      return supervised;
    }
    const service = services.get(spec.id) ?? new ManagedService(spec, os, locks, driverOf);
    services.set(spec.id, service);
    // The spec changes when conf.d is reloaded.
    service.configure(spec);
    return service;
  };
}

/** A {@link Service} with a recipe. It keeps the state between changes, each of which goes through {@link activate}. */
class ManagedService implements Service, ProcessMonitor, ConfigurationInspector, LoadBalancer {
  readonly process: ProcessMonitor = this;
  readonly configuration: ConfigurationInspector = this;
  readonly #os: OperatingSystem;
  readonly #observer: ServiceObserver;
  readonly #inspector: StartInspector;
  readonly #state: ServiceState;
  readonly #locks: ServiceLocks;
  #spec: ServiceSpec;
  readonly #driverOf: CreateDriver;
  #driver: Driver;
  readonly #replaced = new ReplacedVersions();
  readonly #drains: DrainObserver;
  /** When the last activation has ended. An earlier process of confetd may have made one just before this one began. */
  #changedAtMs: number;
  /** Drains are examined one at a time, which bounds their cost. */
  readonly #drainMutex = new Mutex();
  /** The `Analysis.reloadWarnings` of the last activation. */
  #reloadWarnings: readonly ServiceWarning[] = [];
  /** The `Analysis.warnings` of the last activation. */
  #analysisWarnings: readonly ServiceWarning[] | undefined;
  /** False from a change to the first `recheck` after it, which has to assume that the service may have reloaded. */
  #isRechecked = false;

  constructor(spec: ServiceSpec, os: OperatingSystem, locks: ServiceLocks, driverOf: CreateDriver) {
    this.#os = os;
    this.#locks = locks;
    this.#spec = spec;
    this.#inspector = new StartInspector(os);
    this.#driverOf = driverOf;
    this.#driver = driverOf(spec, os, this.#inspector);
    const holders = new SocketHolders(os);
    this.#observer = new ServiceObserver(os, this.#inspector, holders);
    this.#changedAtMs = os.clock.monotonicMs();
    this.#drains = new DrainObserver(os, holders);
    this.#state = {
      lastMain: undefined,
      hasCrashed: false,
      wasRestarted: false,
      portsBeforeChange: new Set(),
      oldWorkers: new OldWorkers(os.processes),
      holders,
      backends: new UnprovenBackends(os.clock),
      reloadsInPlace: true,
    };
  }

  get spec(): ServiceSpec {
    return this.#spec;
  }

  configure(spec: ServiceSpec): void {
    if (isDeepStrictEqual(spec, this.#spec)) return;
    this.#spec = spec;
    this.#driver = this.#driverOf(spec, this.#os, this.#inspector);
  }

  async health(saved: readonly BackendCause[] = []): Promise<Health> {
    const state = this.#state;
    state.backends.restore(saved);
    const { hasCrashed } = state;
    const health = await this.#inspect<Health>(async (signal) =>
      (await this.#os.processes.visible())
        ? this.#observer.health(this.#subject(await this.#locate()), signal)
        : { status: 'unknown', reason: NO_PROC },
    );
    if (health === undefined) return { status: 'unknown', reason: "its process can't be looked up" };
    if (health.status === 'running') {
      // The service has run since the crash was noted, so its next stop isn't that crash.
      if (hasCrashed) state.hasCrashed = false;
      return this.#withBackends(health);
    }
    return health.status === 'stopped' && state.hasCrashed ? { ...health, status: 'crashed' } : health;
  }

  async #withBackends(health: Health): Promise<Health> {
    const { backends } = this.#state;
    if (backends.list(this.#spec).length === 0) return health;
    await this.#inspect(async (signal) => {
      const spec = await this.#locate();
      const main = await this.#findMain(spec, signal);
      if (main !== undefined) await backends.look(this.#driver, spec, main);
    });
    return { ...health, unprovenBackends: backends.list(this.#spec) };
  }

  async loadedAt(role: string | undefined): Promise<number | undefined> {
    const { processes, clock } = this.#os;
    const { reload } = loadingOf(this.#spec, { role });
    const strategy = this.#driver.proofStrategy(this.#spec);
    const replacesWorkers = reload !== undefined && isDeepStrictEqual(reload, this.#spec.reload);
    if (reload !== 'restart' && !(replacesWorkers && strategy.firstLoaded)) return undefined;
    return this.#inspect(async (signal) => {
      const { lookup } = await this.#observe({}, signal);
      if (lookup.state !== 'running') return undefined;
      const first = reload === 'restart' ? lookup.main : await strategy.firstLoaded?.(lookup.main);
      if (first === undefined) return undefined;
      const ageMs = await processes.ageMs(first);
      return clock.wallMs() - ageMs;
    });
  }

  async runsSupervised(): Promise<boolean> {
    if (this.#os.supervised === undefined) return false;
    const { status } = await this.health();
    return this.#observer.isSupervised && (status === 'running' || status === 'unknown');
  }

  async whyNotStopped(dests: readonly string[]): Promise<string | undefined> {
    const os = this.#os;
    const result = await this.#inspect(async (signal) => {
      if (!(await os.processes.visible())) return { reason: `${this.#spec.name} may be running: ${NO_PROC}` };
      const found = await this.#observe({}, signal);
      return { reason: await whyNotStopped({ ...found, wasSeen: this.#observer.wasSeen }, dests, os) };
    });
    return result === undefined ? `the processes of ${this.#spec.name} can't be looked up` : result.reason;
  }

  async checkContext(user: string): Promise<CheckContext> {
    const spec = await this.#locate();
    // Observing the process may also detect its unit.
    const lookup =
      (await this.#inspector.unit(this.#observer.withUnit(spec))) === undefined
        ? await this.#inspect((signal) => this.#observer.find(this.#subject(spec), signal))
        : undefined;
    const main = lookup && mainProcess(lookup);
    const account = user === WORKER_USER ? await this.#driver.workerUser?.(spec) : user;
    return this.#inspector.context(this.#observer.withUnit(spec), account ?? UNIT_USER, main);
  }

  async keyPairs(contents: readonly NewContent[]): Promise<readonly KeyPair[]> {
    const files = contents.map((content) => ({ ...content, before: undefined }));
    const pairs = await this.#inspect(async (signal) => {
      const spec = await this.#locate();
      // Only a process that is already known is used, because a lookup could run systemctl.
      const main = await ifAlive(this.#state.lastMain, this.#os.processes);
      return this.#driver.keyPairs?.({ spec, files, main }, signal);
    });
    return pairs ?? [];
  }

  get loadBalancer(): LoadBalancer | undefined {
    return this.#driver.routing === undefined ? undefined : this;
  }

  async drainState(request: DrainRequest): Promise<DrainObservation | undefined> {
    const [os, driver] = [this.#os, this.#driver];
    if (driver.routing === undefined) return undefined;
    const observe = async (signal: AbortSignal): Promise<DrainObservation> => {
      if (!(await os.processes.visible())) return { state: { state: 'unobservable', reason: NO_PROC } };
      const spec = await this.#locate();
      const lookup = await this.#observer.observe(this.#subject(spec), signal);
      const found = await this.#drains.observe(
        { spec, lookup, driver, wasSeen: this.#observer.wasSeen },
        request,
        signal,
      );
      const downBefore = found.health?.downBackends?.filter((name) =>
        this.#state.backends.wasDownBefore(name),
      );
      return downBefore?.length ? { ...found, health: { ...found.health, downBefore } } : found;
    };
    const pending = (cause: string) =>
      ({
        state: { state: 'pending', reason: `${this.#spec.name} can't be examined just now${cause}` },
      }) as const;
    const observation = await this.#drainMutex
      .run(() =>
        withDeadline(os.clock, DRAIN_TIMEOUT_MS, undefined, (signal) =>
          unlessAborted(observe(signal), signal),
        ),
      )
      .catch((error: unknown) => pending(`: ${messageOf(error)}`));
    return observation ?? pending('');
  }

  lookUp(names: readonly string[]): Promise<Lookups> {
    return this.#drains.resolver.lookUp(names);
  }

  async downBackends(): Promise<readonly DownBackend[]> {
    const driver = this.#driver;
    if (driver.downBackends === undefined) return [];
    const down = await this.#inspect(async (signal) => {
      const spec = await this.#locate();
      const main = await this.#findMain(spec, signal);
      return main && driver.downBackends?.({ spec, main }, signal);
    });
    if (down !== undefined) this.#state.backends.onFoundDown(new Set(down.map(({ name }) => name)));
    return down ?? [];
  }

  async readiness({ hasWritten, ...request }: ReadinessRequest): Promise<Readiness> {
    const driver = this.#driver;
    if (driver.readiness === undefined) return { state: 'ready' };
    const { changes } = this.#drains;
    const { since, revision, keys } = request;
    const versions = hasWritten ? changes.around(since, revision) : undefined;
    const newest = keys.reduce((last, { valueRevision = since }) => Math.max(last, valueRevision), 0);
    const earlier = newest < since ? changes.causedBy(newest) : undefined;
    const origin = earlier && { revision: newest, versions: earlier };
    const observe = async (signal: AbortSignal) => {
      const spec = await this.#locate();
      const main = await this.#findMain(spec, signal);
      return driver.readiness?.(
        { ...request, spec, main, versions, origin, changedAtMs: this.#changedAtMs },
        signal,
      );
    };
    const found = await this.#drainMutex.run(() => this.#inspect(observe));
    return found ?? { state: 'pending', detail: "its servers can't be examined just now" };
  }

  prepare(files: readonly FileChange[], probes = defaultProbes(this.#spec)): Promise<Preparation> {
    return this.#locks.of(this.#spec).run(async () => {
      const { baseline, ...prepared } =
        (await this.#inspect((signal) => this.#prepare(files, signal))) ?? PLAIN_RELOAD;
      const isDown = prepared.staysStopped === true || prepared.plan?.process === '';
      const probed = await probeBaseline(isDown ? [] : probes, this.#os);
      return { ...prepared, baseline: { polls: baseline?.polls ?? new Map(), probes: probed } };
    });
  }

  async predict(files: readonly FileChange[]): Promise<Prediction> {
    const deps = { os: this.#os, inspector: this.#inspector };
    const predict = async (signal: AbortSignal) => {
      if (!(await this.#os.processes.visible())) return undefined;
      const service = await this.#describe(await this.#find(signal), files, undefined, signal);
      const plan = await planChange(this.#driver, service, { files, purpose: 'change' }, undefined, signal);
      const own = (await plan.analysis.conflictsAmong?.(new Set(files.map(({ dest }) => dest)))) ?? [];
      const { warnings } = plan.analysis;
      if (service.lookup.state !== 'running') return { rejections: new Map(own), warnings };
      const conflicts = await findConflicts(service.spec, service.lookup, plan.analysis, deps);
      const incompatible = findIncompatibleSettings(service.spec, plan);
      const needsNoCheck = timeOfCheck(plan.action) === 'fallback';
      return { rejections: new Map([...own, ...incompatible, ...conflicts]), warnings, needsNoCheck };
    };
    return (await this.#inspectAfterChange(predict)) ?? { rejections: new Map() };
  }

  activate(change: ServiceChange, { passesCheck, ...context }: ActivationContext): Promise<ServiceResult> {
    const os = this.#os;
    const steps = new StepRecorder(os.clock);
    const check = new DeferredCheck(passesCheck, os.clock);
    const request = { ...context, os, inspector: this.#inspector, change, steps, check };
    return this.#whileLocked(async () => {
      const beganAtMs = os.clock.monotonicMs();
      let task: Activation | undefined;
      try {
        if (!(await os.processes.visible())) return await this.#activateWithoutProc(request);
        task = await this.#planActivation(request, beganAtMs);
        return await activate(task);
      } catch (error) {
        return unobservable(error, steps, this.#state, task);
      }
    }).then((result) => check.overrule(result));
  }

  async findShadowed(dests: readonly string[]): Promise<ShadowedFiles | undefined> {
    if (this.#driver.findShadowed === undefined) return new Map();
    return this.#inspect(async (signal) =>
      this.#driver.findShadowed?.(await this.#instance(signal), dests, signal),
    );
  }

  async findEmptyBackends(files: readonly FileChange[]): Promise<readonly ServiceWarning[]> {
    if (this.#driver.findEmptyBackends === undefined) return [];
    const found = await this.#inspect(async (signal) =>
      this.#driver.findEmptyBackends?.({ ...(await this.#instance(signal)), files }, signal),
    );
    return found ?? [];
  }

  async findLinkedSince(dests: readonly string[], sinceMs: number): Promise<readonly string[]> {
    if (this.#driver.configurationPaths === undefined) return [];
    const found = await this.#inspect(async (signal) => {
      const paths = await this.#driver.configurationPaths?.(await this.#instance(signal), signal);
      return findLinkedSince(dests, paths ?? [], sinceMs, this.#os);
    });
    return found ?? [];
  }

  findSyntaxes(): Promise<SyntaxLookup | undefined> {
    return this.#inspect(async (signal) => this.#driver.findSyntaxes?.(await this.#instance(signal)));
  }

  readWarnings(output: string, source: WarningSource): readonly ServiceWarning[] | undefined {
    if (source === 'analysis') return this.#analysisWarnings;
    const found = this.#driver.readWarnings?.(
      output,
      source === 'reload' ? (this.#state.lastMain?.pid ?? 0) : undefined,
    );
    return found && source === 'reload'
      ? [
          ...found,
          ...this.#reloadWarnings.map((warning) => ({ ...warning, isOwn: true, kind: 'remark' as const })),
        ]
      : found;
  }

  findUses(files: readonly FileChange[]): Promise<FileUses | undefined> {
    return this.#examine((service, signal) =>
      this.#driver.analyze({ ...service, files, mayUpdate: false }, signal),
    );
  }

  findPossiblyUnused(files: readonly FileRole[]): Promise<readonly string[] | undefined> {
    return this.#examine(async (service, signal) =>
      this.#driver.findPossiblyUnused?.(service, files, signal),
    );
  }

  recheck(request: RecheckRequest, signal: AbortSignal): Promise<ReadonlyMap<string, NotInEffect>> {
    const unchanged = new Map(request.files.map(({ dest, notInEffect }) => [dest, notInEffect]));
    return this.#locks.of(this.#spec).run(async () => {
      const [spec, os, replaced] = [await this.#locate(), this.#os, this.#replaced];
      const lookup = await this.#inspect((deadline) => this.#observer.observe(this.#subject(spec), deadline));
      if (lookup?.state !== 'running' && lookup?.state !== 'oneshot') return unchanged;
      const main = mainProcess(lookup);
      const mayHaveReloaded = !this.#isRechecked;
      this.#isRechecked = true;
      const service = { spec: this.#observer.withUnit(spec), os, inspector: this.#inspector, main };
      const holders = this.#driver.listenAddresses && this.#state.holders;
      return recheck({ ...request, ...service, replaced, holders, mayHaveReloaded }, signal).catch(
        () => unchanged,
      );
    });
  }

  repeatProbes(probes: readonly Probe[], signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
    return repeatProbes(probes, this.#os, signal);
  }

  get #seesWorkers(): boolean {
    return this.#driver.proofStrategy(this.#spec).seesWorkers === true;
  }

  #locate(): Promise<ServiceSpec> {
    return this.#driver.locate(this.#spec, this.#state.lastMain);
  }

  async #locateWithoutProc(): Promise<{ readonly spec: ServiceSpec; readonly isPidFileStated: boolean }> {
    const spec = await this.#locate();
    const isPidFileStated = spec.givenSettings?.includes('pid_file') || spec.pidFile !== this.#spec.pidFile;
    return { spec, isPidFileStated };
  }

  #subject(spec: ServiceSpec): Subject {
    return { spec, driver: this.#driver, lastMain: this.#state.lastMain };
  }

  async #instance(signal: AbortSignal): Promise<Pick<AnalyzedChange, 'spec' | 'main'>> {
    const spec = await this.#locate();
    const main = await this.#findMain(spec, signal);
    return { spec: this.#observer.withUnit(spec), main };
  }

  async #findMain(spec: ServiceSpec, signal: AbortSignal): Promise<ProcessInfo | undefined> {
    // A process that is already known saves a lookup, which could run systemctl.
    const known = await ifAlive(this.#state.lastMain, this.#os.processes);
    return known ?? mainProcess(await this.#observer.find(this.#subject(spec), signal));
  }

  async #find(signal: AbortSignal): Promise<Found> {
    const spec = await this.#locate();
    return { spec, lookup: await this.#observer.find(this.#subject(spec), signal) };
  }

  async #observe(options: Partial<Subject>, signal: AbortSignal): Promise<Found> {
    const spec = await this.#locate();
    return { spec, lookup: await this.#observer.observe({ ...this.#subject(spec), ...options }, signal) };
  }

  /** Waits until the service is neither starting, stopping nor being upgraded, for at most the timeout of a reload. */
  async #settle(options: Partial<Subject>, signal: AbortSignal): Promise<Found> {
    let found = await this.#observe(options, signal);
    const hasSettled = async (): Promise<boolean> => {
      found = await this.#observe({ ...options, asksSystemd: true }, signal);
      return !isInTransition(found.lookup);
    };
    if (isInTransition(found.lookup))
      await pollUntil(hasSettled, this.#spec.reloadTimeoutMs, this.#os.clock, signal);
    return found;
  }

  /**
   * Returns the spec that holds for the process that was found, and what else a plan depends on. `inPlaceAtMs` is a
   * Clock.monotonicMs() after the swap of the files; undefined before it.
   */
  async #describe(
    { spec: located, lookup }: Found,
    files: readonly FileChange[],
    inPlaceAtMs: number | undefined,
    signal: AbortSignal,
  ): Promise<ObservedService & { readonly sockets: readonly SocketUnit[] }> {
    const os = this.#os;
    const { hasCrashed, wasStopped, wasRestarted, pidBeforeChange } = this.#state;
    const logFile = await this.#findLogFile(located, lookup).catch(() => located.logFile);
    const sockets = await findSocketUnits(located, lookup, os, signal);
    const spec = withSocketUnits({ ...this.#observer.withUnit(located), logFile }, sockets);
    const main = mainProcess(lookup);
    const isCrashLooping =
      this.#observer.isCrashLooping && main !== undefined && (await canRestart(spec, os, main, signal));
    const swappedAt = files.reduce((last, { earlierSwapAt = 0 }) => Math.max(last, earlierSwapAt), 0);
    const inPlaceForMs = (atMs: number): number =>
      swappedAt > 0 ? os.clock.wallMs() - swappedAt : os.clock.monotonicMs() - atMs;
    const hasReadFiles =
      main === undefined ||
      (inPlaceAtMs !== undefined && (await os.processes.ageMs(main)) < inPlaceForMs(inPlaceAtMs));
    const dests = files.map(({ dest }) => dest);
    const credentials =
      main === undefined ? new Set<string>() : await findCredentials(dests, spec, main, os, signal);
    return {
      spec,
      lookup,
      sockets,
      credentials,
      hasReadFiles,
      isCrashLooping,
      hasCrashed,
      wasStopped,
      wasRestarted,
      pidBeforeChange,
    };
  }

  async #prepare(files: readonly FileChange[], signal: AbortSignal): Promise<Preparation> {
    if (!(await this.#os.processes.visible())) {
      const task = { ...(await this.#locateWithoutProc()), os: this.#os, change: { files }, signal };
      return { ...PLAIN_RELOAD, staysStopped: await isStoppedWithoutProc(task) };
    }
    const service = await this.#describe(await this.#observe({}, signal), files, undefined, signal);
    const { spec, lookup } = service;
    const plan = await planChange(this.#driver, service, { files, purpose: 'change' }, undefined, signal);
    const { action, analysis } = plan;
    this.#state.wasStopped = staysStopped(action);
    const main = mainProcess(lookup);
    // Each of the three queries can fail, as for lack of permission, and must not hide the results of the others.
    const [conflicts, pressure, polls] = await Promise.all([
      findConflicts(spec, lookup, analysis, { os: this.#os, inspector: this.#inspector }),
      main && this.#pressure(main, analysis).catch(() => undefined),
      main && this.#captureBaselines(spec, files, main, signal),
    ]);
    return {
      method: action.type === 'update' && !action.update.isLikelyToFail ? 'runtime' : 'reload',
      triesUpdate: action.type === 'update',
      pressure,
      conflicts,
      conflictsAmong: analysis.conflictsAmong,
      uses: analysis,
      defersCheck: timeOfCheck(action) !== 'before',
      staysStopped: staysStopped(action),
      plan,
      ...(polls && { baseline: { polls, probes: new Map() } }),
    };
  }

  async #captureBaselines(
    spec: ServiceSpec,
    files: readonly FileChange[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, ProofPoll>> {
    const polls = new Map<string, ProofPoll>();
    for (const load of planLoads(spec, files)) {
      if (load.spec.reload !== undefined) continue;
      const strategy = this.#driver.proofStrategy(load.spec);
      const poll = await strategy.captureBaseline(main, signal).catch(() => undefined);
      if (poll !== undefined) polls.set(loadKey(load.spec), poll);
    }
    return polls;
  }

  async #pressure(main: ProcessInfo, { workerSlots }: Analysis): Promise<Pressure | undefined> {
    const { oldWorkers, reloadsInPlace } = this.#state;
    if (!this.#seesWorkers || this.#spec.reload === 'restart') return undefined;
    const pressure = await oldWorkers.pressure(main, await workerSlots?.(main));
    if (pressure.level < 1 && !reloadsInPlace) return undefined;
    return { ...pressure, setting: this.#driver.oldWorkersSetting };
  }

  /** Runs an activation as soon as nothing else is using the service. */
  #whileLocked(task: () => Promise<ServiceResult>): Promise<ServiceResult> {
    return this.#locks.of(this.#spec).run(async () => {
      try {
        return await (this.#observer.isSupervised ? this.#locks.supervised.run(task) : task());
      } finally {
        this.#isRechecked = false;
        this.#changedAtMs = this.#os.clock.monotonicMs();
        this.#drains.accepted.endChange();
      }
    });
  }

  /** Finds the process and plans what to do, without acting on the service yet. */
  async #planActivation(request: ActivationRequest, beganAtMs: number): Promise<Activation> {
    const { change, preparation, signal } = request;
    const driver = this.#driver;
    // Whatever state a rollback finds is the result of confetd's own attempt, and may never settle.
    const isOwnDoing = change.purpose === 'rollback' && change.isResumed !== true;
    // A reload could undo a stop. The query is saved where the processes show every transition, and before a runtime update.
    const asksSystemd = driver.transition === undefined && preparation?.triesUpdate !== true;
    const isNew = change.files.some((file) => file.role === 'main' && file.isNew === true);
    const found = await (isOwnDoing ? this.#find(signal) : this.#settle({ asksSystemd, isNew }, signal));
    const service = await this.#describe(found, change.files, beganAtMs, signal);
    const { spec, lookup, sockets } = service;
    this.#state.lacksMainPid = this.#observer.lacksMainPid;
    const plan = await withDeadline(this.#os.clock, INSPECT_TIMEOUT_MS, signal, (deadline) =>
      planChange(driver, service, change, preparation?.plan, deadline),
    );
    if (change.purpose === 'change') this.#state.wasStopped = staysStopped(plan.action);
    if (this.loadBalancer !== undefined)
      this.#drains.changes.add(change, plan.analysis.resolvedServers, plan.action.type === 'reload');
    this.#reloadWarnings = plan.analysis.reloadWarnings ?? [];
    this.#analysisWarnings = plan.analysis.warnings;
    if (driver.workers !== undefined) {
      // After a failure or a crash, it isn't known which of the versions the workers have.
      const isReload = plan.action.type === 'reload' && change.purpose === 'change' && !change.isResumed;
      await this.#drains.accepted.beginChange(change.files, mainProcess(lookup), driver.workers, isReload);
    }
    const task = { ...request, spec, lookup, driver, observer: this.#observer, state: this.#state };
    const settle = async () => (await this.#settle({ asksSystemd: true }, signal)).lookup;
    return {
      ...task,
      configuredSpec: this.#spec,
      sockets,
      interference: new Interference({ ...task, settle }),
      replaced: this.#replaced,
      plan,
      baseline: preparation?.baseline,
      isInOtherContainer: this.#observer.isInOtherContainer,
      logTail: await markLogEnd(spec, this.#os),
    };
  }

  async #activateWithoutProc(request: ActivationRequest): Promise<ServiceResult> {
    const { change, preparation, check } = request;
    if (!(await check.passes())) return REFUSED;
    const probes = planProbes(this.#spec, change, preparation?.baseline?.probes);
    return applyWithoutProc({ ...request, ...(await this.#locateWithoutProc()), probes });
  }

  /** If the configured log file is missing or empty, returns the file to which the service writes its standard error. */
  async #findLogFile({ logFile }: ServiceSpec, lookup: ProcessLookup): Promise<string | undefined> {
    const { files, processes } = this.#os;
    if (logFile === undefined || lookup.state !== 'running' || (await files.size(logFile)) > 0)
      return logFile;
    return (await processes.errorFile(lookup.main.pid)) ?? logFile;
  }

  /** Has `read` inspect the configuration of the current process, once that has settled. */
  #examine<T>(
    read: (service: Pick<AnalyzedChange, 'spec' | 'main'>, signal: AbortSignal) => Promise<T>,
  ): Promise<T | undefined> {
    const examine = async (signal: AbortSignal): Promise<T | undefined> => {
      const located = await this.#locate();
      let main: ProcessInfo | undefined;
      // A process that is starting doesn't show yet which files it reads, and may only be a check, such as `nginx -t`.
      const hasSettled = async (): Promise<boolean> => {
        const lookup = await this.#observer.find(this.#subject(located), signal);
        main = mainProcess(lookup);
        return lookup.state !== 'running' || (await this.#driver.transition?.(lookup)) === undefined;
      };
      if (!(await pollUntil(hasSettled, INSPECT_TIMEOUT_MS, this.#os.clock, signal))) return undefined;
      return read({ spec: this.#observer.withUnit(located), main }, signal);
    };
    return this.#inspectAfterChange(examine);
  }

  /** Lets a running change end first, unless that takes long: with `healthy_for`, it may last for minutes. */
  async #inspectAfterChange<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    const [locked, inspected] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    void this.#locks.of(this.#spec).run(() => {
      locked.resolve();
      return inspected.promise;
    });
    await withTimeout(this.#os.clock, CHANGE_WAIT_MS, locked.promise);
    return await this.#inspect(action).finally(inspected.resolve);
  }

  /** Resolves with undefined on an error or a timeout, so that neither blocks a change or a status request. */
  #inspect<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    return withDeadline(this.#os.clock, INSPECT_TIMEOUT_MS, undefined, (deadline) =>
      unlessAborted(action(deadline), deadline),
    ).catch(() => undefined);
  }
}

/**
 * One mutex for each running program. The key isn't the service's ID, because two recipes can share a program, as `dnsmasq`
 * and `dnsmasq-hosts` do.
 */
class ServiceLocks {
  /** Also held for the services that the supervised command runs, because a restart of the command ends all of them. */
  readonly supervised = new Mutex();
  readonly #mutexes = new Map<string, Mutex>();

  of({ pidFile, unit, id }: ServiceSpec): Mutex {
    const key = pidFile ?? unit ?? id;
    return this.#mutexes.getOrInsertComputed(key, () => new Mutex());
  }
}
