import { assert, formatSeconds } from '../../lib/index.js';
import { sleep, unlessAborted, withDeadline } from '../../lib/io/index.js';
import { commandText } from '../../lib/subprocess/index.js';
import { addedAddresses } from './addresses.js';
import type { StartInspector } from './check/inspector.js';
import { type Action, decideWithoutProcess, isDisabledByOperator } from './decide.js';
import type { Analysis } from './driver.js';
import type { Host, ProcessInfo } from './host.js';
import { isShortage } from './host-errors.js';
import { type OldWorkers, seesWorkers } from './old-workers.js';
import { pollUntil } from './poll.js';
import { BASELINE_ATTEMPTS, type ProbeResult, probe } from './probe.js';
import { findMainProcess, findUnitProcess, type NotRunning, type ProcessLookup } from './process/find.js';
import { describeUnresponsiveSystemd, findUnit, resetStartLimit, type Unit } from './process/systemd.js';
import { processKey } from './process/tree.js';
import { describeObservationError, prove, STOPPING } from './proof/prove.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import { type ReloadResult, reload, reloadByCommand } from './reload.js';
import { type StartTask, startService } from './start.js';
import type { StepRecorder, StepResult } from './steps.js';
import type { ServiceChange, ServiceResult, ServiceSpec } from './types.js';

/**
 * The proof verifies that a service has loaded its new files. Its timeout is at least BASE_PROOF_MS plus
 * CHECK_TIME_FACTOR times the duration of the check command.
 */
const BASE_PROOF_MS = 1_000;
const CHECK_TIME_FACTOR = 3;
const HEALTH_CHECK_INTERVAL_MS = 1_000;
/** Extra time for a rollback. After a failed reload, some services are unresponsive for a while: nginx for 2.5 s. */
const RECOVERY_MS = 3_000;

const CHECK_FAILED = 'the files fail their check';

/** The state of a service that is carried from one change to the next. */
export interface ServiceState {
  /** The main process when it was last seen. */
  lastMain: ProcessInfo | undefined;
  pidBeforeChange?: number;
  /** Whether the service exited because of a change, although it appears to have been stopped on purpose. */
  hasCrashed: boolean;
  /** Whether the last change needed a restart, in which case its rollback needs one too. */
  wasRestarted: boolean;
  /** Ports that were in use before the last change, on the host or in the container of the service. */
  portsBeforeChange: ReadonlySet<number>;
  readonly oldWorkers: OldWorkers;
  /**
   * Whether the last reload was verified and kept the main process. If not, `oldWorkers` doesn't show what reloads cost:
   * a reload_cmd that restarts the service leaves no workers behind.
   */
  reloadsInPlace: boolean;
}

/** What the attempts of one change have in common. */
export interface AttemptState {
  readonly steps: StepRecorder;
  /** Whether an attempt has been made, so that the service is no longer as it was before the change. */
  hasBegun: boolean;
  /** Why the probe failed before the change, if it did. */
  baselineProbeError: string | undefined;
  /** `ServiceChange.check`, until it has run; and how long the check took. */
  check: ServiceChange['check'];
  checkMs: number;
}

export interface AttemptOptions {
  readonly spec: ServiceSpec;
  readonly host: Host;
  readonly inspector: StartInspector;
  readonly strategy: ProofStrategy;
  /** Modified by the attempt. */
  readonly state: ServiceState;
  readonly change: ServiceChange;
  /** The service as it was found after the swap. */
  readonly lookup: ProcessLookup;
  /** See `Analysis`. The addresses are those of this attempt's files. */
  readonly addresses: Analysis['addresses'];
  readonly reloadCause: string | undefined;
  readonly isInOtherContainer: boolean;
  /**
   * The proof's poll, if its baseline was captured before the files were replaced: for a service that detects new files
   * by itself.
   */
  readonly preSwapPoll: ProofPoll | undefined;
  /** The result of the probe before the files were replaced, if it has run. */
  readonly preSwapProbe: ProbeResult | undefined;
  /** Modified by the attempt. */
  readonly progress: AttemptState;
  /** Whether no other reload follows. Only then can the probe be expected to succeed. */
  readonly isLast: boolean;
  /** Whether the files have settings that this reload can't apply, possibly their addresses. */
  readonly isPartial: boolean;
  readonly signal: AbortSignal;
}

/**
 * One attempt to activate the files that are in place: finds the service, then updates, reloads or starts it, runs the
 * proof and the probe, and monitors its health.
 */
export class Attempt {
  readonly #options: AttemptOptions;
  readonly #steps: StepRecorder;
  readonly #progress: AttemptState;
  #childrenBeforeReload: readonly ProcessInfo[] = [];
  readonly #redact: (text: string) => string;

  constructor(options: AttemptOptions) {
    const { change, progress } = options;
    this.#options = options;
    this.#redact = change.redact ?? ((text) => text);
    this.#steps = progress.steps;
    this.#progress = progress;
  }

  /** Timeout of the proof. */
  get #timeoutMs(): number {
    const { spec, change } = this.#options;
    return (
      Math.max(spec.proofTimeoutMs, BASE_PROOF_MS + CHECK_TIME_FACTOR * this.#progress.checkMs) +
      (change.purpose === 'rollback' ? RECOVERY_MS : 0)
    );
  }

  async run(action: Action): Promise<ServiceResult> {
    const result = await this.#apply(action);
    this.#progress.hasBegun = true;
    return result;
  }

  /** Runs the deferred check, if there is one that hasn't run. Resolves with undefined unless it fails. */
  async check(): Promise<ServiceResult | undefined> {
    const { clock } = this.#options.host;
    const { check } = this.#progress;
    if (check === undefined) return undefined;
    this.#progress.check = undefined;
    const startMs = clock.monotonicMs();
    const hasPassed = await check();
    this.#progress.checkMs = clock.monotonicMs() - startMs;
    return hasPassed ? undefined : this.#result('rejected', CHECK_FAILED);
  }

  /** Follows the service's health for as long as the change asks, after the last attempt has ended with `result`. */
  async monitor(result: ServiceResult): Promise<ServiceResult> {
    const { purpose, healthyForMs = 0 } = this.#options.change;
    // An unverified change is monitored too: its health is all that is known about it.
    const isMonitored = isRunning(result) && purpose === 'change' && healthyForMs > 0;
    return isMonitored ? this.#monitorHealth(result, healthyForMs) : result;
  }

  /** Checks the service's health for `forMs`, and returns the first failure, or else `result`. */
  async #monitorHealth(result: ServiceResult, forMs: number): Promise<ServiceResult> {
    const { host, signal } = this.#options;
    const untilMs = host.clock.monotonicMs() + forMs;
    let unhealthy: ServiceResult | undefined;
    await this.#steps.record('health', async () => {
      while (unhealthy === undefined && !signal.aborted && host.clock.monotonicMs() < untilMs) {
        await sleep(
          host.clock,
          Math.min(HEALTH_CHECK_INTERVAL_MS, untilMs - host.clock.monotonicMs()),
          signal,
        );
        if (!signal.aborted) unhealthy = await this.#checkHealth(result);
      }
      const text = unhealthy?.reason ?? `healthy for ${formatSeconds(forMs)}`;
      return { ok: unhealthy === undefined, text };
    });
    if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
    return unhealthy ?? result;
  }

  async #checkHealth(result: ServiceResult): Promise<ServiceResult | undefined> {
    const { spec, host, state, signal } = this.#options;
    if (state.lastMain !== undefined) {
      const current = await this.#findAgain(state.lastMain);
      if (isNotRunning(current))
        return this.#rejectedOrStopped(current, { ...result, reason: 'it has exited' }, true);
    }
    if (spec.probe === undefined || this.#progress.baselineProbeError !== undefined) return undefined;
    const probed = await probe(spec.probe, host, signal);
    return probed.ok || signal.aborted ? undefined : probeFailed(result, probed);
  }

  async #apply(action: Action): Promise<ServiceResult> {
    const { lookup, state, signal } = this.#options;
    if (action.type === 'none')
      return action.lookup.state === 'unknown'
        ? this.#result('rejected', action.lookup.reason)
        : this.#result('stopped', describeStopped(action.lookup));
    if (action.type === 'start')
      return action.lookup.state === 'stopped' && action.lookup.unit?.sockets !== undefined
        ? this.#start(await this.#captureStartBaseline(), action.lookup, signal)
        : this.#recover(action.lookup, action.lookup.reason);
    if (lookup.state === 'oneshot') return this.#reloadUnit(lookup.unit);
    assert(lookup.state === 'running', `a service that is ${lookup.state} can't get a ${action.type}`);
    state.lastMain = lookup.main;
    if (action.type !== 'restart' || !action.isCrashLooping) return this.#change(lookup.main, action);
    const result = await this.#reload(lookup.main, await this.#captureStartBaseline());
    return { ...result, reason: `it was in a crash loop, which takes a restart: ${result.reason}` };
  }

  /** Updates, reloads or restarts a running service. */
  async #change(main: ProcessInfo, action: Action): Promise<ServiceResult> {
    const { spec, change, state, reloadCause } = this.#options;
    state.hasCrashed = false;
    if (!(await this.#waitForOtherReload(main))) {
      if (this.#options.signal.aborted) return this.#result('unverified', STOPPING);
      // That reload may have read the new files.
      const reason = `another reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
      return this.#result('rejected', reason, { notified: true, mayHeal: true });
    }
    if (change.purpose === 'rollback') return this.#rollBack(main);
    if (!this.#progress.hasBegun) await this.#recordBaseline(main);
    if (action.type !== 'update') {
      if (action.type === 'reload' && reloadCause !== undefined)
        this.#steps.add('update', { ok: false, text: `it takes a reload: ${this.#redact(reloadCause)}` });
      return this.#reload(main);
    }
    const update = await this.#recordUpdate((deadline) => action.update.run(deadline));
    if (update?.ok) return this.#probe(this.#result('active', update.text, { notified: true }));
    // An incomplete update may have changed the process, so a rollback has to reload it even if this reload isn't sent.
    return { ...((await this.check()) ?? (await this.#reload(main))), notified: true };
  }

  /**
   * Resolves with whether no reload is under way any more. One that is may have read the previous files, and its end
   * would pass for the proof of this change. Every later one reads the files that are in place.
   */
  async #waitForOtherReload(main: ProcessInfo): Promise<boolean> {
    const { spec, host, strategy, signal } = this.#options;
    // An exit code is about confetd's own command.
    if (typeof spec.reload !== 'object' || spec.proof.type === 'exit') return true;
    // Most services show a reload only by being busy. One that is always busy has finished it by the proof's timeout.
    if (spec.proof.type !== 'haproxy')
      await pollUntil(
        async () => !(await host.processes.isBusy(main.pid)),
        this.#timeoutMs,
        host.clock,
        signal,
      );
    const isIdle = async (): Promise<boolean> => (await strategy.isReloading?.(main)) !== true;
    return pollUntil(isIdle, spec.reloadTimeoutMs, host.clock, signal);
  }

  /** Runs a runtime update as a step. Resolves with undefined if it had nothing to do. */
  #recordUpdate(
    update: (deadline: AbortSignal) => Promise<StepResult | undefined> | undefined,
  ): Promise<StepResult | undefined> {
    return this.#steps.record('update', async () => {
      const finished = await this.#withTimeout(async (deadline) => ({ result: await update(deadline) }));
      if (finished === undefined) {
        const timeout = `changing the running process didn't finish within ${formatSeconds(this.#timeoutMs)}`;
        return { ok: false, text: this.#options.signal.aborted ? STOPPING : timeout };
      }
      const { result } = finished;
      return result?.ok === false ? { ok: false, text: this.#redact(result.text) } : result;
    });
  }

  /** Corrects what a service has kept from before, although it has loaded the files. */
  async #correct(result: ServiceResult, main: ProcessInfo): Promise<ServiceResult> {
    const { strategy } = this.#options;
    if (strategy.correct === undefined || result.status !== 'active') return result;
    const update = await this.#recordUpdate((deadline) => strategy.correct?.(main, deadline));
    if (update === undefined) return result;
    return {
      ...result,
      status: update.ok ? 'active' : 'unverified',
      reason: `${result.reason}; ${update.text}`,
    };
  }

  /** Records how the service was before the change. */
  async #recordBaseline(main: ProcessInfo): Promise<void> {
    const { change, state, preSwapProbe } = this.#options;
    await this.#recordPorts(main);
    state.pidBeforeChange = main.pid;
    if (preSwapProbe?.ok === false && change.isResumed !== true)
      this.#progress.baselineProbeError = preSwapProbe.text;
  }

  /**
   * Records the ports that a rollback has to get back. Reading them delays the reload by several milliseconds, so it is
   * skipped if the same process was already seen listening on all ports of the old files.
   */
  async #recordPorts(main: ProcessInfo): Promise<void> {
    const { host, state, change, addresses } = this.#options;
    const areKnown =
      main.pid === state.pidBeforeChange &&
      change.isResumed !== true &&
      addresses.before.every(({ port }) => state.portsBeforeChange.has(port));
    if (!areKnown)
      state.portsBeforeChange = new Set((await host.sockets.listeners(main.pid)).map(({ port }) => port));
  }

  /**
   * Reloads the previous files. If the change made the service crash, systemd may be in the middle of restarting it.
   * The reload signal then kills the new process and the unit appears to be stopped on purpose, so it is started here.
   */
  async #rollBack(main: ProcessInfo): Promise<ServiceResult> {
    const result = await this.#reload(main);
    if (result.status !== 'stopped' || main.pid === this.#options.state.pidBeforeChange) return result;
    const current = await this.#find();
    if (current.state !== 'stopped' || current.unit === undefined) return result;
    return this.#recover(current, 'it was reloaded during its start');
  }

  async #reload(main: ProcessInfo, baseline = this.#options.preSwapPoll): Promise<ServiceResult> {
    const { spec, host, change, state, signal } = this.#options;
    // This precedes the baseline of the proof, because it also clears the unit's NRestarts.
    await this.#resetStartLimitForCommand();
    const poll = baseline ?? (await this.#captureBaseline(main));
    if (signal.aborted) return this.#result('unverified', STOPPING);
    if (poll === undefined) {
      const reason = `it didn't respond within ${formatSeconds(this.#timeoutMs)}, so it wasn't reloaded`;
      return this.#result('rejected', reason);
    }
    const unit = spec.reload === 'restart' ? await findUnit(spec, host, signal) : undefined;
    if (unit?.state === 'unknown') return this.#result('rejected', describeUnresponsiveSystemd(unit));
    if (unit?.disabledAs === 'masked') {
      const reason = `it has to be restarted, but ${unit.name} is masked: unmask or stop it`;
      return this.#result('rejected', reason);
    }
    // A restart can't be aborted, because nothing else would start the service.
    const restart = () => this.#start(poll, { unit, exitedPid: main.pid }, new AbortController().signal);
    // systemd stops its units itself, and so does the supervisor of the command.
    if (unit !== undefined || (spec.reload === 'restart' && spec.isSupervised === true)) return restart();
    if (spec.reload === 'restart') await change.recordRestart?.();
    if (seesWorkers(spec)) this.#childrenBeforeReload = await host.processes.children(main.pid);
    const { ok, text, output, notified } = await this.#steps.record('reload', () => this.#sendReload(main));
    if (ok) return spec.reload === 'restart' ? restart() : this.#prove(poll, main, output);
    if (signal.aborted) return this.#result('unverified', STOPPING, { output, notified });
    const current = await this.#findAgain(main);
    if (!isNotRunning(current)) return this.#result('rejected', text, { output, notified });
    if (!notified) {
      const action = decideWithoutProcess(current, state.hasCrashed || change.isRestarting === true);
      return (await this.check()) ?? this.#apply(action);
    }
    return this.#rejectedOrStopped(
      current,
      this.#result('rejected', `${text}, and it has exited`, { output, notified }),
    );
  }

  /** Prefers the strategy's way of reloading to a signal, which has no result. */
  async #sendReload(main: ProcessInfo): Promise<ReloadResult> {
    const { spec, host, strategy, signal } = this.#options;
    if (strategy.reload !== undefined && typeof spec.reload === 'object' && 'signal' in spec.reload) {
      const text = `its reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
      const result = await withDeadline(host.clock, spec.reloadTimeoutMs, signal, async (deadline) => {
        const answer = await strategy.reload?.(main, deadline);
        return answer ?? (deadline.aborted ? { ok: false, text, output: '', notified: true } : undefined);
      });
      if (result !== undefined) return result;
    }
    return reload(this.#options, main, signal);
  }

  /**
   * Lets a reload command restart the unit. Beyond systemd's start limit, a restart stops the service without starting
   * it.
   */
  async #resetStartLimitForCommand(): Promise<void> {
    const { spec, host, change, signal } = this.#options;
    if (typeof spec.reload !== 'object' || !('command' in spec.reload)) return;
    const command = commandText(spec.reload.command);
    // A script may restart the unit too, which matters when the rejected files have used up the limit.
    const mayRestart =
      command.includes('restart') || (change.purpose === 'rollback' && !command.includes('reload'));
    const unit = mayRestart ? await findUnit(spec, host, signal) : undefined;
    if (unit !== undefined) await resetStartLimit(unit, host, signal);
  }

  /**
   * Classifies a failure: either the service rejected its files, or it was stopped on purpose in the meantime.
   *
   * `hadPidFile` is true if the service had a PID file after it had loaded the files; the file's removal then indicates
   * a clean stop. During a reload it indicates nothing, because some services, such as sshd, also remove their PID file
   * when they exit on a bad configuration.
   */
  #rejectedOrStopped(lookup: ProcessLookup, result: ServiceResult, hadPidFile = false): ServiceResult {
    const { state } = this.#options;
    const appearsStopped = lookup.state === 'stopped';
    if (appearsStopped && (lookup.unit === undefined ? hadPidFile : lookup.unit.state === 'inactive'))
      return { ...result, status: 'stopped', reason: describeStopped(lookup) };
    state.hasCrashed = appearsStopped;
    return { ...result, status: 'rejected' };
  }

  /** Reloads a unit that has no process. Its state is the only proof. */
  async #reloadUnit(unit: Unit): Promise<ServiceResult> {
    const { spec, host, signal } = this.#options;
    const { name } = unit;
    await resetStartLimit(unit, host, signal);
    const { reload: method } = spec;
    const restart = { command: ['systemctl', 'restart', '--', name] };
    const command = typeof method === 'object' && 'command' in method ? method : restart;
    const { ok, text, output, notified } = await this.#steps.record('reload', () =>
      reloadByCommand(command, this.#options, undefined, signal),
    );
    if (signal.aborted) return this.#result('unverified', STOPPING, { output, notified });
    const { unit: reloaded, main } = await findUnitProcess(spec, host, signal);
    const { state, mainPid } = reloaded ?? {};
    if (!ok || state !== 'active')
      return this.#result('rejected', ok ? `${name} is ${state}` : text, { output, notified });
    // /proc may hide the processes of other users.
    if (mainPid !== undefined && main === undefined) {
      const reason = `confetd can't see process ${mainPid} of ${name}: run confetd as root or as the user of the service`;
      return this.#probe(this.#result('unverified', reason, { output, notified }));
    }
    return this.#probe(this.#result('active', `${name} is active`, { output, notified }));
  }

  /** Starts a service that has crashed, unless the operator has disabled its unit. */
  async #recover(lookup: NotRunning, cause: string): Promise<ServiceResult> {
    if (lookup.unit !== undefined && isDisabledByOperator(lookup.unit, this.#options.change))
      return this.#result('stopped', describeStopped(lookup));
    const result = await this.#start(await this.#captureStartBaseline(), lookup, this.#options.signal);
    const summary = isRunning(result) ? ' and was started again' : ', and starting it again failed';
    return { ...result, reason: `it had exited (${cause})${summary}: ${result.reason}` };
  }

  /** Starts a service that isn't running. */
  async #start(
    poll: ProofPoll,
    { unit, exitedPid }: Pick<StartTask, 'unit' | 'exitedPid'>,
    signal: AbortSignal,
  ): Promise<ServiceResult> {
    const { spec, host, inspector, state, change, isInOtherContainer } = this.#options;
    const find = () => this.#find().then(mainProcess);
    const task = {
      spec,
      host,
      inspector,
      unit,
      lastMain: state.lastMain,
      exitedPid,
      isInOtherContainer,
      addresses: this.#options.addresses.after,
      find,
    };
    const started = await this.#steps.record('start', () => startService(task, signal));
    const { ok, main, launched, text: reason, output } = started;
    if (started.isDenied === true) return this.#result('rejected', reason, { output });
    if (ok && main === undefined)
      return this.#probe(this.#result('active', reason, { output, notified: true }));
    if (main === undefined) {
      if (signal.aborted) return this.#result('unverified', STOPPING, { output, notified: true });
      state.hasCrashed = (await this.#find()).state === 'stopped';
      // A new file isn't rolled back merely because confetd has no way to start the service.
      const canStart =
        unit !== undefined ||
        spec.isSupervised === true ||
        (spec.startCmd !== undefined && !isInOtherContainer);
      const status = change.purpose === 'rollback' || canStart ? 'rejected' : 'stopped';
      return this.#result(status, reason, { output, notified: true });
    }
    state.lastMain = main;
    try {
      const result = await this.#prove(poll, main, output);
      return { ...result, output: (await launched?.poll())?.output ?? result.output };
    } finally {
      await launched?.close();
    }
  }

  /** Runs the proof and then the probe. `output` is that of the reload or start command. */
  async #prove(poll: ProofPoll, reloaded: ProcessInfo, output: string): Promise<ServiceResult> {
    const { spec, host, state, change, addresses, signal } = this.#options;
    // A deferred check runs while the service reads the same files.
    const refusal = await this.check();
    const task = {
      host,
      poll,
      find: (lastMain: ProcessInfo) => this.#findAgain(lastMain).then(mainProcess),
      addresses: this.#options.isPartial
        ? []
        : change.purpose === 'change'
          ? addedAddresses(addresses)
          : addresses.after.filter(({ port }) => state.portsBeforeChange.has(port)),
      timeoutMs: this.#timeoutMs,
      healthyForMs: spec.healthyForMs,
      redact: this.#redact,
    };
    const proof = await this.#steps.record('proof', async () => {
      const result = await prove(task, reloaded, signal);
      return { ...result, ok: result.status !== 'rejected', text: result.reason };
    });
    const { status, reason, main } = proof;
    if (status === 'active') state.oldWorkers.recordReload(this.#childrenBeforeReload);
    state.reloadsInPlace = status === 'active' && main?.pid === state.pidBeforeChange;
    const result = this.#result(status, reason, { output: `${output}${proof.output}`, notified: true });
    if (main === undefined) return this.#rejectedOrStopped(await this.#find(), result);
    state.lastMain = main;
    if (refusal !== undefined) {
      // If it has said that it rejects the files and has kept its workers, their rollback needs no reload. The
      // rejection alone may be that of somebody else's reload, which has followed ours during the check.
      const isUnchanged = proof.isRejectedOutright === true && (await this.#hasKeptWorkers(main));
      return { ...refusal, notified: !isUnchanged };
    }
    if (status === 'rejected' || signal.aborted) return result;
    return this.#probe(await this.#correct(result, main));
  }

  async #hasKeptWorkers({ pid }: ProcessInfo): Promise<boolean> {
    const { spec, host } = this.#options;
    if (!seesWorkers(spec)) return false;
    const old = new Set(this.#childrenBeforeReload.map(processKey));
    return (await host.processes.children(pid)).every((child) => old.has(processKey(child)));
  }

  async #probe(result: ServiceResult): Promise<ServiceResult> {
    const { spec, host, state, signal } = this.#options;
    if (spec.probe === undefined || !this.#options.isLast) return result;
    const before = await this.#find();
    const { probe: probeSpec } = spec;
    const attempts = this.#progress.baselineProbeError === undefined ? undefined : BASELINE_ATTEMPTS;
    const { ok, text, output } = await this.#steps.record('probe', () =>
      probe(probeSpec, host, signal, attempts),
    );
    if (ok) return result;
    if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
    const current = state.lastMain === undefined ? before : await this.#findAgain(state.lastMain);
    if (this.#progress.baselineProbeError !== undefined && !isNotRunning(current)) {
      if (this.#options.change.requiresProbe === true)
        return { ...probeFailed(result, { text, output }), mayHeal: true };
      // The new files aren't the cause, but nothing shows that the service is healthy with them.
      const reason = `${result.reason}, but the probe fails as it did before: ${text}`;
      return { ...result, status: 'unverified', reason };
    }
    return this.#rejectedOrStopped(
      current,
      probeFailed(result, { text, output }),
      before.state === 'running' && before.hasPidFile,
    );
  }

  /**
   * Captures the proof's baseline before a reload. If that is impossible, the change will be unverified. Resolves with
   * undefined if the service doesn't respond in time.
   */
  async #captureBaseline(main: ProcessInfo): Promise<ProofPoll | undefined> {
    const { spec, strategy, change } = this.#options;
    if (spec.reload === undefined) return unverifiablePoll('it reads them by itself');
    try {
      const poll = await this.#withTimeout((deadline) => strategy.captureBaseline(main, deadline, change));
      if (poll !== undefined || change.purpose === 'change') return poll;
    } catch (error) {
      if (isShortage(error)) throw error;
      return unverifiablePoll(describeObservationError(error));
    }
    // The service hangs. If it responds after the rollback, it has loaded the previous files.
    return this.#captureStartBaseline();
  }

  async #captureStartBaseline(): Promise<ProofPoll> {
    try {
      const poll = await this.#withTimeout((deadline) =>
        this.#options.strategy.captureBaseline(undefined, deadline, this.#options.change),
      );
      return poll ?? unverifiablePoll('no response');
    } catch (error) {
      return unverifiablePoll(describeObservationError(error));
    }
  }

  #result(
    status: ServiceResult['status'],
    reason: string,
    seen?: Partial<Pick<ServiceResult, 'output' | 'notified' | 'mayHeal'>>,
  ): ServiceResult {
    return { status, reason, output: '', notified: false, steps: this.#steps.recorded, ...seen };
  }

  /** Resolves with undefined if the call exceeds the timeout of the proof. */
  #withTimeout<T>(call: (deadline: AbortSignal) => Promise<T> | undefined): Promise<T | undefined> {
    const { host, signal } = this.#options;
    return withDeadline(host.clock, this.#timeoutMs, signal, (deadline) =>
      unlessAborted(Promise.resolve(call(deadline)), deadline),
    );
  }

  #find(): Promise<ProcessLookup> {
    const { spec, host, state, signal } = this.#options;
    return findMainProcess(spec, host, state.lastMain, signal);
  }

  /** Returns `lastMain` if it still runs, and otherwise looks for the process that has replaced it. */
  async #findAgain(lastMain: ProcessInfo): Promise<ProcessLookup> {
    const same = await this.#options.host.processes.find(lastMain.pid);
    return same?.started === lastMain.started
      ? { state: 'running', main: same, hasPidFile: false }
      : this.#find();
  }
}

export function isRunning({ status }: ServiceResult): boolean {
  return status === 'active' || status === 'unverified';
}

function mainProcess(lookup: ProcessLookup): ProcessInfo | undefined {
  return lookup.state === 'running' ? lookup.main : undefined;
}

function isNotRunning(lookup: ProcessLookup): lookup is NotRunning {
  return lookup.state === 'crashed' || lookup.state === 'stopped';
}

function probeFailed(result: ServiceResult, { text, output }: Omit<ProbeResult, 'ok'>): ServiceResult {
  const reason = `the probe failed: ${text}`;
  return { ...result, status: 'rejected', reason, output: result.output + output };
}

/**
 * Uses the past tense, because the status shows this reason until the next change, even if the service has been started
 * since.
 */
function describeStopped({ reason }: NotRunning): string {
  return `it wasn't running when the file changed: ${reason}`;
}

function unverifiablePoll(cause: string): ProofPoll {
  const reason = `it gives no indication that it has loaded the files: ${cause}`;
  return () => Promise.resolve({ state: 'unverified', reason });
}
