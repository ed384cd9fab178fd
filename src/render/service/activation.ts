import { truncated } from '../../lib/text/index.js';
import type { FileAddress } from './addresses.js';
import { Attempt, type AttemptOptions, type AttemptState, isRunning } from './attempt.js';
import { type Comparison, compareFiles } from './compare.js';
import { type Action, timeOfCheck } from './decide.js';
import type { StartupSettings } from './driver.js';
import { errorLines, reportsHostError } from './host-errors.js';
import type { Plan } from './plan.js';
import type { ProcessLookup } from './process/find.js';
import { processKey } from './process/tree.js';
import { STOPPING } from './proof/prove.js';
import type { ProofStrategy } from './proof/strategy.js';
import { canRestart } from './reload.js';
import { contentDigest, type ReplacedVersions } from './replaced-versions.js';
import { type Load, loadingOf, loadKey, planLoads, planStart } from './roles.js';
import type { Baseline } from './service.js';
import type { StepRecorder } from './steps.js';
import type { FileChange, RestartRequired, ServiceResult, ServiceSpec, ServiceStep } from './types.js';

const MAX_QUOTE_LENGTH = 100;
const OTHER_SETTINGS = 'the file changes a setting that it reads only when it starts';
const RESTART: Action = { type: 'restart', isCrashLooping: false };
const RELOAD: Action = { type: 'reload', isSafe: false };
const SAME_SETTINGS: StartupSettings = { state: 'same', loaded: '', example: '' };
const UNKNOWN_SETTINGS =
  "it isn't known whether it has started with the settings in the file that it reads only at a start";

interface ActivationOptions
  extends Pick<
    AttemptOptions,
    'spec' | 'host' | 'inspector' | 'state' | 'change' | 'lookup' | 'isInOtherContainer' | 'signal'
  > {
  readonly strategyOf: (spec: ServiceSpec) => ProofStrategy;
  readonly plan: Plan;
  readonly baseline: Baseline | undefined;
  readonly replaced: ReplacedVersions;
  readonly steps: StepRecorder;
}

/** A file of the change, and what is known of whether the service runs with it. */
interface ChangedFile {
  readonly file: FileChange;
  readonly settings: StartupSettings;
  /** Undefined before the comparison, and if its role has none. */
  comparison?: Comparison | undefined;
}

/**
 * Carries out the plan of one change or rollback: makes an {@link Attempt} for each distinct reload, compares the
 * service with each file, and restarts it if that is needed and allowed. Otherwise it reports the file as not in effect.
 */
export class Activation {
  readonly #options: ActivationOptions;
  readonly #progress: AttemptState;
  readonly #files: readonly ChangedFile[];
  readonly #redact: (text: string) => string;

  constructor(options: ActivationOptions) {
    const { change, steps, plan } = options;
    this.#options = options;
    this.#progress = {
      steps,
      hasBegun: false,
      baselineProbeError: undefined,
      check: change.check,
      checkMs: change.checkMs,
    };
    this.#redact = change.redact ?? ((text) => text);
    this.#files = plan.files.map((file) => ({
      file,
      settings: plan.settings.get(file.dest) ?? SAME_SETTINGS,
    }));
  }

  get #steps(): readonly ServiceStep[] {
    return this.#progress.steps.recorded;
  }

  async run(): Promise<ServiceResult> {
    const { spec, change, plan, state, signal } = this.#options;
    const { action } = plan;
    if (change.purpose === 'change') state.wasRestarted = action.type === 'restart';
    const all = { spec, files: change.files };
    const refusal = timeOfCheck(action) === 'before' ? await this.#attempt(all).check() : undefined;
    if (refusal !== undefined) return refusal;
    let result = this.#explainIncompatible(await this.#loadAll(action));
    // The service may have been stopped before the reload that the check was to run beside.
    if (result.status === 'stopped') result = (await this.#attempt(all).check()) ?? result;
    if (isRunning(result)) await this.#compare();
    else if (change.purpose === 'rollback') result = await this.#explainFailedProbe(result);
    if (isRunning(result) && (await this.#shouldRestart())) {
      // A runtime update may have needed no check.
      const failure = await this.#attempt(all).check();
      if (failure !== undefined) return merged(result, failure);
      state.wasRestarted = true;
      result = merged(result, await this.#attempt(this.#restart()).run(RESTART));
      if (isRunning(result)) await this.#compare();
    }
    if (isRunning(result))
      result = signal.aborted ? { ...result, status: 'unverified', reason: STOPPING } : this.#finish(result);
    result = await this.#attempt(all).monitor(result);
    const isFinal = result.status !== 'rejected' && !signal.aborted;
    return isFinal ? { ...result, restartRequired: this.#findRestartRequired(result) } : result;
  }

  /**
   * Whether a reload has been rejected, with this output, for something other than the files. A service that has exited
   * because of them isn't given them again, and neither is one whose probe has failed.
   */
  async mayHeal({ status, notified, output }: ServiceResult): Promise<boolean> {
    const last = this.#steps.at(-1)?.type;
    if (status !== 'rejected' || !notified || (last !== 'reload' && last !== 'proof')) return false;
    return (errorLines(output).length === 0 || reportsHostError(output)) && this.#hasSurvived();
  }

  #loads({ type }: Action): readonly Load[] {
    const { spec, change, lookup } = this.#options;
    if (type === 'restart') return [this.#restart()];
    return lookup.state === 'running' ? planLoads(spec, change.files) : [planStart(spec, change.files)];
  }

  #restart(): Load {
    const { spec, files } = planStart(this.#options.spec, this.#options.change.files);
    return { spec: { ...spec, reload: 'restart' }, files };
  }

  /** Stops at the first load that fails. */
  async #loadAll(action: Action): Promise<ServiceResult> {
    const loads = this.#loads(action);
    let all: ServiceResult = {
      status: 'active',
      reason: '',
      output: '',
      notified: false,
      steps: this.#steps,
    };
    for (const load of loads) {
      const own = await this.#attempt(load, load === loads.at(-1)).run(load === loads[0] ? action : RELOAD);
      const result = (await this.#isExpectedRejection(load, own))
        ? { ...own, status: 'unverified' as const }
        : own;
      if (!isRunning(result)) return merged(all, result);
      const status = all.status === 'active' ? result.status : all.status;
      all = merged(all, {
        ...result,
        status,
        reason: [all.reason, result.reason].filter(Boolean).join('; '),
      });
    }
    return all;
  }

  #attempt(load: Load, isLast = true): Attempt {
    const { strategyOf, change, plan, baseline, state } = this.#options;
    const { hasBegun } = this.#progress;
    const lookup: ProcessLookup =
      hasBegun && state.lastMain !== undefined
        ? { state: 'running', main: state.lastMain, hasPidFile: false }
        : this.#options.lookup;
    const own = new Set(load.files);
    const others = new Set(change.files.filter((file) => !own.has(file)).map(({ dest }) => dest));
    const ofLoad = (addresses: readonly FileAddress[]) => addresses.filter(({ dest }) => !others.has(dest));
    const { before, after } = plan.analysis.addresses;
    return new Attempt({
      ...this.#options,
      spec: load.spec,
      strategy: strategyOf(load.spec),
      preSwapPoll: baseline?.polls.get(loadKey(load.spec)),
      preSwapProbe: baseline?.probe,
      addresses: { before: ofLoad(before), after: ofLoad(after) },
      reloadCause: hasBegun ? undefined : plan.analysis.reloadCause,
      change: { ...change, files: load.files },
      lookup,
      progress: this.#progress,
      isLast,
      isPartial: this.#isPartial(load),
    });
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
    const reason = `${result.reason}. Only a restart can change this setting${this.#quote(found.settings)}. To apply it, ${advice}`;
    return { ...result, reason };
  }

  #quote({ example }: StartupSettings): string {
    return example && `: ${this.#redact(truncated(example, MAX_QUOTE_LENGTH))}`;
  }

  /** Some services log an error at a reload for a setting that takes a restart. That is no fault of the file. */
  async #isExpectedRejection(load: Load, { status, notified }: ServiceResult): Promise<boolean> {
    const isOfReload = status === 'rejected' && notified && this.#steps.at(-1)?.type !== 'probe';
    // nginx ignores such a setting silently, and loads nothing of the files that it rejects.
    return isOfReload && load.spec.driver !== 'nginx' && this.#isPartial(load) && this.#hasSurvived();
  }

  /** The restored files aren't the cause of a probe that still fails if the service hasn't taken them. */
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
    const requests = this.#files
      .filter(({ settings }) => this.#hasStarted || settings.state !== 'different')
      .flatMap(({ file }) => replaced.comparisonFor(spec, file) ?? []);
    if (requests.length === 0 || signal.aborted) return;
    await this.#progress.steps.record('compare', async () => {
      const answers = await compareFiles(requests, { spec, host, inspector, main: state.lastMain }, signal);
      for (const changed of this.#files) changed.comparison = answers.get(changed.file.dest);
      const problem = this.#first('different') ?? this.#first('unknown');
      return { ok: problem === undefined, text: problem ?? 'it runs with what the files say' };
    });
  }

  /** The redacted detail of the first comparison with this result. */
  #first(state: Comparison['state']): string | undefined {
    const found = this.#files.find(({ comparison }) => comparison?.state === state)?.comparison;
    return found && this.#redact(found.detail);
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
  }: ChangedFile): Pick<RestartRequired, 'cause' | 'reason'> | undefined {
    const { spec, replaced } = this.#options;
    if (comparison?.state === 'different')
      return { cause: 'comparison', reason: this.#redact(comparison.detail) };
    if (this.#hasStarted) return undefined;
    if (settings.state === 'different')
      return { cause: 'settings', reason: OTHER_SETTINGS + this.#quote(settings) };
    const isOpen = comparison?.state === 'unknown' || replaced.lacksPreviousVersions(spec, file);
    return isOpen && file.restartRequired?.cause === 'comparison' ? file.restartRequired : undefined;
  }

  /** Corrects the result of the proof by that of the comparison. */
  #finish(result: ServiceResult): ServiceResult {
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

  #findRestartRequired(result: ServiceResult): ReadonlyMap<string, RestartRequired> {
    const { replaced } = this.#options;
    const found = new Map<string, RestartRequired>();
    for (const changed of this.#files) {
      const { file, settings } = changed;
      // A service that is stopped reads all files when it starts.
      const problem = isRunning(result) ? this.#whyRestartRequired(changed) : undefined;
      if (problem === undefined) replaced.delete(file.dest);
      else {
        replaced.add(file);
        found.set(file.dest, {
          ...problem,
          role: file.role ?? '',
          process: this.#currentProcess,
          settings: this.#hasStarted ? '' : settings.loaded,
          content: file.restartRequired?.content ?? contentDigest(file.before),
        });
      }
    }
    return found;
  }
}

/** The later result, with what the service has seen and said during the earlier one. */
function merged(earlier: ServiceResult, later: ServiceResult): ServiceResult {
  return { ...later, output: earlier.output + later.output, notified: earlier.notified || later.notified };
}
