import { assert } from '../../lib/index.js';
import { truncated } from '../../lib/text/index.js';
import type { FileAddress } from './addresses.js';
import { Attempt, type AttemptOptions, type Outcome } from './attempt.js';
import { type Comparison, compareFiles } from './compare.js';
import { type Action, appearsStopped, decideWithoutProcess, timeOfCheck } from './decide.js';
import type { Driver, StartupSettings } from './driver.js';
import { describeHolders } from './handover.js';
import { type HealthTask, monitorHealth } from './health.js';
import type { ProcessInfo } from './host.js';
import { errorLines, reportsHostError } from './host-errors.js';
import type { ServiceObserver } from './observer.js';
import type { Plan } from './plan.js';
import { findStaleMounts, STALE_MOUNT } from './process/copies.js';
import type { ProcessLookup } from './process/find.js';
import { findUnit, type SocketUnit } from './process/systemd.js';
import { isInTransition } from './process/transition.js';
import { processKey } from './process/tree.js';
import { describeObservationError, STOPPING } from './proof/prove.js';
import { quoted } from './quotes.js';
import { canRestart } from './reload.js';
import { contentDigest, type ReplacedVersions } from './replaced-versions.js';
import { type Load, loadingOf, loadKey, planLoads, planStart } from './roles.js';
import type { Activation, Baseline, Effects, Next } from './service.js';
import { withIgnoredPorts } from './socket-activation.js';
import { isNotRunning, isRunning, type ServiceState } from './state.js';
import type { StepRecorder } from './steps.js';
import type { FileChange, NotInEffect, ServiceResult, ServiceSpec, ServiceStep } from './types.js';

const MAX_QUOTE_LENGTH = 100;
const OTHER_SETTINGS = 'the file changes a setting that it reads only when it starts';
const CREDENTIAL = 'it reads a copy of the file, which systemd makes only at a start (LoadCredential=)';
const AFTER_TRANSITION = 'confetd reloads it as soon as it has';
/** How often an attempt is repeated because the main process was replaced. After that, the files are the likelier cause. */
const MAX_REPETITIONS = 4;
const RESTART: Action = { type: 'restart', isCrashLooping: false };
const RELOAD: Action = { type: 'reload', isSafe: false };
const SAME_SETTINGS: StartupSettings = { state: 'same', loaded: '', example: '' };
const UNKNOWN_SETTINGS =
  "it isn't known whether it has started with the settings in the file that it reads only at a start";

interface ActivationOptions
  extends Pick<
    AttemptOptions,
    'spec' | 'host' | 'inspector' | 'state' | 'change' | 'steps' | 'lookup' | 'isInOtherContainer' | 'signal'
  > {
  /** The spec as conf.d gives it. `spec` is adjusted to the running service, and to its `sockets`. */
  readonly configuredSpec: ServiceSpec;
  readonly sockets: readonly SocketUnit[];
  readonly driver: Driver;
  readonly observer: ServiceObserver;
  /** Waits for the end of a transition, with a bound, and finds the service again. */
  readonly settle: () => Promise<ProcessLookup>;
  readonly plan: Plan;
  readonly baseline: Baseline | undefined;
  readonly replaced: ReplacedVersions;
  /** Reads what the service has logged since the activation began. */
  readonly readLogTail: () => Promise<string>;
  /** Releases the lock of the service. */
  readonly release: () => void;
}

/** A file of the change, and what is known of whether the service runs with it. */
interface ChangedFile {
  readonly file: FileChange;
  readonly settings: StartupSettings;
  /** Undefined before the comparison, and if its role has none. */
  comparison?: Comparison | undefined;
  /** Whether the main process sees other content at that path. */
  hasStaleMount?: boolean;
}

/**
 * The activation of a service with a recipe. It passes each operation to the current {@link Attempt}, and makes one
 * attempt for each distinct reload. After the last one, it compares the service with each file, and asks for a restart if
 * that is needed and allowed. Otherwise it reports the file as not in effect. An attempt that somebody else's stop, start
 * or upgrade has disturbed doesn't count, and is repeated with the process that is there afterwards.
 */
export class RecipeActivation implements Activation {
  readonly checksFirst: boolean;
  readonly first: Next;
  readonly #options: ActivationOptions & HealthTask;
  readonly #files: readonly ChangedFile[];
  /** The loads for which no attempt has been made yet. */
  readonly #remaining: Load[];
  #load: Load;
  #attempt: Attempt;
  /** The service as the current attempt has found it. */
  #lookup: ProcessLookup;
  #repetitions = 0;
  /** Whether the current attempt is the restart that follows reloads which haven't put all files into effect. */
  #isLastResort = false;
  /** The result of the attempts that have ended. */
  #result: ServiceResult;
  /** Set if an error has ended the activation. It takes the place of `#result`. */
  #failure: ServiceResult | undefined;

  constructor(options: ActivationOptions) {
    const { change, state, steps, plan } = options;
    const { action } = plan;
    this.#options = { ...options, hasProbeFailedBefore: hasProbeFailedBefore(options) };
    this.#files = plan.files.map((file) => ({
      file,
      settings: plan.settings.get(file.dest) ?? SAME_SETTINGS,
    }));
    if (change.purpose === 'change') state.wasRestarted = action.type === 'restart';
    const [load, ...remaining] = loadsOf(options);
    assert(load !== undefined, 'every change has a load');
    this.#remaining = remaining;
    this.#load = load;
    this.#lookup = options.lookup;
    this.#attempt = new Attempt(this.#attemptOptions(action, true), change.checkMs);
    this.#result = { status: 'active', reason: '', output: '', notified: false, steps: steps.recorded };
    this.checksFirst = timeOfCheck(action) === 'before';
    const outcome = this.#attempt.begin();
    // Only a service that isn't running, and won't be started, has a result at once.
    if (typeof outcome !== 'string') this.#result = outcome;
    this.first = typeof outcome === 'string' ? outcome : endOf(outcome);
  }

  update(): Promise<Next> {
    return this.#advance(this.#attempt.update());
  }

  reload(): Promise<Next> {
    return this.#advance(this.#attempt.reload());
  }

  restart(): Promise<Next> {
    if (this.#isLastResort) this.#options.state.wasRestarted = true;
    return this.#advance(this.#attempt.restart());
  }

  stopAndStart(): Promise<Next> {
    return this.#advance(this.#attempt.stopAndStart());
  }

  start(): Promise<Next> {
    return this.#advance(this.#attempt.start());
  }

  prove(): Promise<Next> {
    return this.#advance(this.#attempt.prove());
  }

  async monitor(): Promise<void> {
    this.#result = await this.#monitor().catch((error) => this.#fail(error));
  }

  setCheckMs(checkMs: number): void {
    this.#attempt.checkMs = checkMs;
  }

  end(): Promise<ServiceResult> {
    return this.#close(() => this.#finalResult());
  }

  cancel(): Promise<Effects> {
    return this.#close(async () => {
      const notified = (await this.#attempt.cancel()) || this.#result.notified;
      return { output: await this.#withLog(this.#result.output), notified, steps: this.#steps };
    });
  }

  get #steps(): readonly ServiceStep[] {
    return this.#options.steps.recorded;
  }

  /** Monitors the health, and begins again after somebody else's restart. */
  async #monitor(): Promise<ServiceResult> {
    const { state } = this.#options;
    const result = await monitorHealth(this.#options, this.#result);
    const successor =
      result.status === 'rejected' ? await this.#findSuccessor(state.lastMain, result) : undefined;
    // A crash while the health is monitored is what the monitoring looks for.
    if (successor === undefined || successor.state === 'crashed') return result;
    if (successor.state !== 'running')
      return {
        ...this.#result,
        status: 'unverified',
        reason: 'somebody else has stopped it while its health was monitored',
      };
    state.lastMain = successor.main;
    return this.#monitor();
  }

  /** Waits for an operation of the current attempt, and returns what is needed next. */
  async #advance(operation: Promise<Outcome>): Promise<Next> {
    try {
      return await this.#follow(await operation);
    } catch (error) {
      this.#fail(error);
      return 'end';
    }
  }

  /** When an attempt has ended, goes on with the next load, or else with the comparison. Stops at the first failure. */
  async #follow(outcome: Outcome): Promise<Next> {
    if (typeof outcome === 'string') return outcome;
    const { change, signal } = this.#options;
    const successor = await this.#findSuccessor(this.#attempt.target, outcome);
    if (successor !== undefined) return this.#follow(this.#repeatAttempt(successor, outcome));
    this.#result = this.#isLastResort ? merged(this.#result, outcome) : await this.#addLoad(outcome);
    const load = isRunning(this.#result) ? this.#remaining.shift() : undefined;
    if (load !== undefined) return this.#follow(this.#beginAttempt(load, RELOAD));

    if (isRunning(this.#result)) await this.#compare();
    else if (change.purpose === 'rollback' && !this.#isLastResort)
      this.#result = await this.#explainFailedProbe(this.#result);
    if (!isRunning(this.#result)) return endOf(this.#result);
    if (!this.#isLastResort && (await this.#shouldRestart())) {
      this.#isLastResort = true;
      return this.#follow(this.#beginAttempt(restartOf(this.#options), RESTART));
    }
    this.#result = signal.aborted
      ? { ...this.#result, status: 'unverified', reason: STOPPING }
      : this.#judgeByComparison(this.#result);
    return endOf(this.#result);
  }

  /** Returns the result of the earlier loads together with that of the current one. */
  async #addLoad(own: ServiceResult): Promise<ServiceResult> {
    const all = this.#result;
    const result = (await this.#isExpectedRejection(own)) ? { ...own, status: 'unverified' as const } : own;
    if (!isRunning(result)) return this.#explainIncompatible(merged(all, result));
    const status = all.status === 'active' ? result.status : all.status;
    return merged(all, { ...result, status, reason: [all.reason, result.reason].filter(Boolean).join('; ') });
  }

  /**
   * Returns the service as it is now, if somebody else has stopped or replaced `target`, so that `result` says nothing about
   * the files. Returns undefined if the result stands, as it does after a crash.
   */
  async #findSuccessor(
    target: ProcessInfo | undefined,
    result: ServiceResult,
  ): Promise<ProcessLookup | undefined> {
    const { spec, host, driver, observer, state, lookup, settle, signal } = this.#options;
    if (target === undefined || signal.aborted || this.#repetitions >= MAX_REPETITIONS) return undefined;
    // A process that is younger than the target has read the files. An older one returns when an upgrade is abandoned.
    if (result.status !== 'rejected' && (state.lastMain ?? target).started >= target.started)
      return undefined;
    const now = await settle();
    if (now.state === 'running' && (processKey(now.main) === processKey(target) || observer.isCrashLooping))
      return undefined;
    const hasUnit = (await findUnit(spec, host, signal)) !== undefined;
    // Without systemd, the exit of most services may be their answer to the files.
    const isUnrelated = !result.notified || driver.survivesReloads === true;
    const isOthersDoing = {
      running: hasUnit || isUnrelated,
      stopped:
        (hasUnit && state.lacksMainPid !== true) ||
        (isUnrelated && lookup.state === 'running' && lookup.hasPidFile),
      // A start with the new files shows whether they are at fault. Where a change makes no start, the rollback has to.
      crashed: !hasUnit && isUnrelated && spec.healthyForMs === 0 && !appearsStopped(now),
      unknown: isInTransition(now),
      oneshot: false,
    }[now.state];
    if (!isOthersDoing) return undefined;
    this.#repetitions++;
    state.hasCrashed = false;
    return now;
  }

  #repeatAttempt(lookup: ProcessLookup, disturbed: ServiceResult): Outcome {
    this.#options.steps.add('proof', { ok: true, text: 'its process was stopped or replaced meanwhile' });
    this.#result = { ...this.#result, notified: this.#result.notified || disturbed.notified };
    const withoutProcess = isNotRunning(lookup) ? decideWithoutProcess(lookup, false) : undefined;
    const action: Action = lookup.state === 'unknown' ? { type: 'none', lookup } : (withoutProcess ?? RELOAD);
    return this.#beginAttempt(this.#load, action, lookup);
  }

  /** By default, the attempt is for the process that the previous one has left. */
  #beginAttempt(load: Load, action: Action, lookup?: ProcessLookup): Outcome {
    const { lastMain: main } = this.#options.state;
    this.#lookup =
      lookup ?? (main === undefined ? this.#lookup : { state: 'running', main, hasPidFile: false });
    this.#load = load;
    this.#attempt = new Attempt(this.#attemptOptions(action, false), this.#attempt.checkMs);
    return this.#attempt.begin();
  }

  #attemptOptions(action: Action, isFirst: boolean): AttemptOptions {
    const { driver, change, plan, baseline } = this.#options;
    const load = this.#load;
    const own = new Set(load.files);
    const others = new Set(change.files.filter((file) => !own.has(file)).map(({ dest }) => dest));
    const ofLoad = (addresses: readonly FileAddress[]) => addresses.filter(({ dest }) => !others.has(dest));
    const { before, after } = plan.analysis.addresses;
    return {
      ...this.#options,
      spec: load.spec,
      strategy: driver.proofStrategy(load.spec),
      action,
      preSwapPoll: baseline?.polls.get(loadKey(load.spec)),
      addresses: { before: ofLoad(before), after: ofLoad(after) },
      reloadCause: plan.analysis.reloadCause,
      workerCount: plan.analysis.workerCount,
      workerSlots: plan.analysis.workerSlots,
      change: { ...change, files: load.files },
      graceMs: driver.listenAddresses && (plan.analysis.graceMs ?? 0),
      lookup: this.#lookup,
      isFirst,
      isLast: this.#remaining.length === 0,
      isPartial: this.#isPartial(load),
    };
  }

  #fail(error: unknown): ServiceResult {
    this.#failure = unobservable(error, this.#options.steps, this.#options.state);
    return this.#failure;
  }

  /** Computes the last result, unless an error has ended the activation, and releases the service. */
  async #close<Result>(finish: () => Promise<Result>): Promise<Result | ServiceResult> {
    const result = this.#failure ?? (await finish().catch((error) => this.#fail(error)));
    this.#options.release();
    return result;
  }

  async #finalResult(): Promise<ServiceResult> {
    const { spec, configuredSpec, change, sockets, state, observer, signal } = this.#options;
    const isFinal = this.#result.status !== 'rejected' && !signal.aborted;
    const restarts = isFinal && { notInEffect: this.#findNotInEffect(this.#result) };
    const process = this.#result.status === 'stopped' ? undefined : this.#currentProcess;
    const result = withIgnoredPorts(
      { ...this.#result, ...restarts, process },
      configuredSpec,
      change.files,
      sockets,
    );
    if (state.lastMain !== undefined && isRunning(result))
      await observer.recordActivation(spec, state.lastMain, signal);
    // A service answers a runtime update itself, and reading its log would take longer than the update.
    if (result.status === 'active' && this.#steps.every(({ type, ok }) => type === 'update' && ok))
      return result;
    const logged = { ...result, output: await this.#withLog(result.output) };
    return (await this.#mayHeal(logged)) ? { ...logged, mayHeal: true } : logged;
  }

  /** Adds what the service has logged to what it has answered. A service may log its answer too. */
  async #withLog(output: string): Promise<string> {
    const [answer, log] = [output.trimEnd(), await this.#options.readLogTail()];
    return log.includes(answer) ? log : `${answer}\n${log}`.trimEnd();
  }

  /**
   * Whether a reload has been rejected, with this output, for something other than the files. A service that has exited
   * because of the files isn't given them again, and neither is one whose probe has failed.
   */
  async #mayHeal({ status, notified, output }: ServiceResult): Promise<boolean> {
    const last = this.#steps.at(-1)?.type;
    if (status !== 'rejected' || !notified || (last !== 'reload' && last !== 'proof')) return false;
    return (errorLines(output).length === 0 || reportsHostError(output)) && this.#hasSurvived();
  }

  /** Whether a reload has to leave out settings of its files. */
  #isPartial({ spec, files }: Load): boolean {
    const dests = new Set(files.map(({ dest }) => dest));
    return (
      spec.reload !== 'restart' &&
      this.#files.some(({ file, settings }) => settings.state === 'different' && dests.has(file.dest))
    );
  }

  /** Says how to apply a valid change that only a reload rejects. */
  #explainIncompatible(result: ServiceResult): ServiceResult {
    const { change, plan } = this.#options;
    const found = this.#files.find(({ settings }) => settings.state === 'incompatible');
    const isOfReload = result.status === 'rejected' && plan.action.type === 'reload';
    if (found === undefined || !isOfReload || change.purpose !== 'change') return result;
    const advice =
      'set allow_restart = true in its service, or stop the service and run `confetctl render retry`';
    const reason = `${result.reason}. Only a restart can change this setting${quoteOf(found.settings)}. To apply it, ${advice}`;
    return { ...result, reason };
  }

  /** Some services log an error at a reload for a setting that takes a restart. The file isn't at fault then. */
  async #isExpectedRejection({ status, notified }: ServiceResult): Promise<boolean> {
    if (this.#options.driver.rejectsAsWhole === true) return false;
    const isOfReload = status === 'rejected' && notified && this.#steps.at(-1)?.type !== 'probe';
    return isOfReload && this.#isPartial(this.#load) && this.#hasSurvived();
  }

  /** If the probe still fails after a rollback, the restored files aren't at fault unless the service has loaded them. */
  async #explainFailedProbe(result: ServiceResult): Promise<ServiceResult> {
    if (this.#steps.at(-1)?.type !== 'probe' || !(await this.#hasSurvived())) return result;
    await this.#compare();
    return this.#first('different') === undefined ? result : { ...result, status: 'unverified' };
  }

  /** Whether the main process from before the change still runs. */
  async #hasSurvived(): Promise<boolean> {
    const { host, lookup } = this.#options;
    if (lookup.state !== 'running') return false;
    return (await host.processes.find(lookup.main.pid))?.started === lookup.main.started;
  }

  /** Whether the service has a new main process, which has read all files. A `reload_cmd` may have caused that too. */
  get #hasStarted(): boolean {
    return this.#currentProcess !== this.#options.plan.process;
  }

  get #currentProcess(): string {
    const { lookup, state } = this.#options;
    return lookup.state === 'oneshot' || state.lastMain === undefined ? '' : processKey(state.lastMain);
  }

  async #compare(): Promise<void> {
    const { spec, host, inspector, state, replaced, signal } = this.#options;
    const dests = this.#files.map(({ file }) => file.dest);
    const stale = state.lastMain && (await findStaleMounts(dests, state.lastMain, host));
    for (const changed of this.#files) changed.hasStaleMount = stale?.has(changed.file.dest) === true;
    const requests = this.#files
      .filter(({ settings }) => this.#hasStarted || settings.state !== 'different')
      .flatMap(({ file }) => replaced.comparisonFor(spec, file) ?? []);
    if (requests.length === 0 || signal.aborted) return;
    await this.#options.steps.record('compare', async () => {
      const answers = await compareFiles(requests, { spec, host, inspector, main: state.lastMain }, signal);
      for (const changed of this.#files) changed.comparison = answers.get(changed.file.dest);
      const problem = this.#first('different') ?? this.#first('unknown');
      return { ok: problem === undefined, text: problem ?? 'it runs with what the files say' };
    });
  }

  /** The quoted detail of the first comparison with this result. */
  #first(state: Comparison['state']): string | undefined {
    const found = this.#files.find(({ comparison }) => comparison?.state === state)?.comparison;
    return found && quoted(found.detail);
  }

  async #shouldRestart(): Promise<boolean> {
    const { spec, host, lookup, signal } = this.#options;
    if (this.#hasStarted || lookup.state !== 'running' || signal.aborted) return false;
    return (
      this.#files.some(
        (changed) => changed.file.allowsRestart === true && this.#whyRestartRequired(changed),
      ) && canRestart(spec, host, lookup.main, signal)
    );
  }

  /** Why a file isn't in effect; undefined if nothing shows that. */
  #whyRestartRequired({
    file,
    settings,
    comparison,
    hasStaleMount,
  }: ChangedFile): Pick<NotInEffect, 'cause' | 'reason'> | undefined {
    const { spec, replaced } = this.#options;
    if (hasStaleMount === true) return { cause: 'mount', reason: STALE_MOUNT };
    if (comparison?.state === 'different') return { cause: 'comparison', reason: quoted(comparison.detail) };
    if (this.#hasStarted) return undefined;
    if (settings.state === 'different')
      return {
        cause: 'settings',
        reason: settings.isCredential ? CREDENTIAL : OTHER_SETTINGS + quoteOf(settings),
      };
    const isOpen = comparison?.state === 'unknown' || replaced.lacksPreviousVersions(spec, file);
    return isOpen && file.notInEffect?.cause === 'comparison' ? file.notInEffect : undefined;
  }

  /** Corrects the result of the proof by that of the comparison. */
  #judgeByComparison(result: ServiceResult): ServiceResult {
    const [difference, unknown] = [this.#first('different'), this.#first('unknown')];
    // A restart is the last resort, so nothing would ever put this file into effect.
    if (difference !== undefined && this.#hasStarted && this.#options.change.purpose === 'change')
      return {
        ...result,
        status: 'rejected',
        reason: `it differs from the file even after a start: ${difference}`,
      };
    if (unknown !== undefined)
      return { ...result, status: 'unverified', reason: `it can't be compared with the file: ${unknown}` };
    if (!this.#hasStarted && this.#files.some(({ settings }) => settings.state === 'unknown'))
      return { ...result, status: 'unverified', reason: UNKNOWN_SETTINGS };
    // A comparison doesn't make up for a probe that fails.
    const isProven =
      this.#files.length > 0 &&
      this.#files.every((changed) => this.#isProvenByComparison(changed)) &&
      this.#steps.findLast(({ type }) => type === 'probe')?.ok !== false;
    return result.status === 'unverified' && isProven
      ? { ...result, status: 'active', reason: 'it runs with what the files say' }
      : result;
  }

  /** Where a recipe has a proof of its own, its comparison may look only for what that proof misses. */
  #isProvenByComparison({ file, comparison }: ChangedFile): boolean {
    const { proof, reload } = loadingOf(this.#options.spec, file);
    return comparison?.state === 'same' && (proof.type === 'exit' || reload === undefined);
  }

  #findNotInEffect(result: ServiceResult): ReadonlyMap<string, NotInEffect> {
    const { replaced } = this.#options;
    const { staleHolders } = this.#attempt;
    const found = new Map<string, NotInEffect>();
    for (const changed of this.#files) {
      const { file, settings } = changed;
      // A service that is stopped reads all files when it starts.
      const restart = isRunning(result) ? this.#whyRestartRequired(changed) : undefined;
      if (restart === undefined) replaced.delete(file.dest);
      else replaced.add(file);
      const common = { role: file.role ?? '', process: this.#currentProcess, settings: '', content: '' };
      if (restart !== undefined)
        found.set(file.dest, {
          ...common,
          ...restart,
          settings: this.#hasStarted ? '' : settings.loaded,
          content: file.notInEffect?.content || contentDigest(file.before),
        });
      else if (isInTransition(this.#lookup))
        found.set(file.dest, {
          ...common,
          cause: 'transition',
          reason: `${result.reason}. ${AFTER_TRANSITION}`,
        });
      else if (isRunning(result) && staleHolders !== undefined)
        found.set(file.dest, { ...common, ...describeHolders(staleHolders) });
    }
    return found;
  }
}

/** The later result, with what the service has seen and said during the earlier one. */
function merged(earlier: ServiceResult, later: ServiceResult): ServiceResult {
  return { ...later, output: earlier.output + later.output, notified: earlier.notified || later.notified };
}

/** What follows the result of the last attempt. An unverified change is monitored too: its health is all that is known. */
function endOf(result: ServiceResult): Next {
  if (isRunning(result)) return 'monitor';
  return result.status === 'stopped' ? 'stopped' : 'end';
}

function loadsOf(options: ActivationOptions): readonly Load[] {
  const { spec, change, lookup, plan } = options;
  if (plan.action.type === 'restart') return [restartOf(options)];
  return lookup.state === 'running' ? planLoads(spec, change.files) : [planStart(spec, change.files)];
}

function restartOf(options: ActivationOptions): Load {
  const { spec, files } = planStart(options.spec, options.change.files);
  return { spec: { ...spec, reload: 'restart' }, files };
}

/** The probe from before the swap counts only for a service that ran steadily then, and with the previous files. */
function hasProbeFailedBefore({ baseline, change, lookup, plan: { action } }: ActivationOptions): boolean {
  const ranSteadily = lookup.state === 'running' && !(action.type === 'restart' && action.isCrashLooping);
  const isNewChange = change.purpose === 'change' && change.isResumed !== true;
  return ranSteadily && isNewChange && baseline?.probe?.ok === false;
}

function quoteOf({ example }: StartupSettings): string {
  return example && `: ${quoted(truncated(example, MAX_QUOTE_LENGTH))}`;
}

/**
 * The result of an activation that an error has ended. Nothing shows that the service runs with the files, so they are
 * rolled back, or their reload stays due.
 */
export function unobservable(error: unknown, steps: StepRecorder, state: ServiceState): ServiceResult {
  const reason = `it can't be observed: ${describeObservationError(error)}`;
  const notified = steps.hasActed;
  // A restart may have been cut short, so the next activation starts the service if it finds no process.
  state.hasCrashed ||= notified;
  return { status: 'rejected', reason, output: '', notified, mayHeal: true, steps: steps.recorded };
}
