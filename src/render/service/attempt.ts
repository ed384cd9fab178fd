import { assert, formatSeconds } from '../../lib/index.js';
import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import { addedAddresses } from './addresses.js';
import type { StartInspector } from './check/inspector.js';
import { type Action, appearsStopped, decideWithoutProcess, isDisabledByOperator } from './decide.js';
import type { Analysis, Driver, WorkerSlots } from './driver.js';
import { awaitHandover } from './handover.js';
import { confirmByProbe, type HealthTask } from './health.js';
import type { LaunchedCommand, ProcessInfo } from './host.js';
import { isShortage } from './host-errors.js';
import { rollbackReserve } from './old-workers.js';
import { pollUntil } from './poll.js';
import { findUnitProcess, type NotRunning, type ProcessLookup } from './process/find.js';
import type { StaleHolders } from './process/holders.js';
import { describeUnresponsiveSystemd, findUnit, resetStartLimit, type Unit } from './process/systemd.js';
import { processKey, workersOf } from './process/tree.js';
import { describeObservationError, type ProofResult, prove, STOPPING } from './proof/prove.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import { quoted } from './quotes.js';
import { type ReloadResult, reload, reloadByCommand } from './reload.js';
import type { Operation } from './service.js';
import { type StartTask, startService } from './start.js';
import {
  describeStopped,
  findAgain,
  findCurrent,
  isNotRunning,
  isRunning,
  rejectedOrStopped,
} from './state.js';
import type { StepResult } from './steps.js';
import type { ServiceResult } from './types.js';

/**
 * The proof verifies that a service has loaded its new files. Its timeout is at least BASE_PROOF_MS plus
 * CHECK_TIME_FACTOR times the duration of the check command.
 */
const BASE_PROOF_MS = 1_000;
const CHECK_TIME_FACTOR = 3;
/** Extra time for a rollback. After a failed reload, some services are unresponsive for a while: nginx for 2.5 s. */
const RECOVERY_MS = 3_000;
/** A start that is older than this is assumed not to count toward systemd's start limit, whose default period is 10 s. */
const START_LIMIT_PERIOD_MS = 3_600_000;

export interface AttemptOptions extends HealthTask {
  readonly inspector: StartInspector;
  readonly driver: Driver;
  readonly strategy: ProofStrategy;
  readonly action: Action;
  /** The service as it was last found. */
  readonly lookup: ProcessLookup;
  /** See `Analysis`. The addresses are those of this attempt's files. */
  readonly addresses: Analysis['addresses'];
  readonly reloadCause: string | undefined;
  readonly workerCount: number | undefined;
  readonly workerSlots: Analysis['workerSlots'];
  /** `Analysis.graceMs`. Undefined for a service whose listening sockets aren't observed. */
  readonly graceMs: number | undefined;
  readonly isInOtherContainer: boolean;
  /**
   * The proof's poll, if its baseline was captured before the files were replaced: for a service that detects new files
   * by itself.
   */
  readonly preSwapPoll: ProofPoll | undefined;
  /** Whether this is the first attempt of its change, so that the service is still as it was before. */
  readonly isFirst: boolean;
  /** Whether no other reload follows. Only then can the probe be expected to succeed. */
  readonly isLast: boolean;
  /** Whether the files have settings that this reload can't apply, possibly their addresses. */
  readonly isPartial: boolean;
}

/** The operation that an attempt needs next, or its result if it has ended. */
export type Outcome = Operation | ServiceResult;

/** A reload or a start that has happened, and hasn't been proved yet. */
interface Unproved {
  readonly main: ProcessInfo;
  readonly poll: ProofPoll;
  /** The output of the reload or start command. */
  readonly output: string;
  readonly launched?: LaunchedCommand | undefined;
}

/**
 * One update, reload, restart or start of a service, with its proof and its probe. A change takes several attempts if
 * its files have roles that are loaded in different ways. The public methods are the operations of `Activation`.
 */
export class Attempt {
  /** How long the check of the files took. The timeouts grow with it. */
  checkMs: number;
  /**
   * The main process that the result is about. If a failure goes along with its end, somebody else may be the cause.
   * Undefined if there is none, or if the failure is certain to be that of the files.
   */
  target: ProcessInfo | undefined;
  /** Set if processes without the change still accept connections after the attempt. */
  staleHolders: StaleHolders | undefined;
  readonly #options: AttemptOptions;
  /** Set by an operation for the one that it names as the next. */
  #toStop: { readonly main: ProcessInfo; readonly poll: ProofPoll } | undefined;
  #toStart: { readonly lookup: NotRunning; readonly exitCause: string | undefined } | undefined;
  #toProve: Unproved | undefined;
  #childrenBeforeReload: readonly ProcessInfo[] = [];
  #hasTriedUpdate = false;
  /** The process that a rollback has reloaded, until the result of that reload is known. */
  #rolledBack: ProcessInfo | undefined;

  constructor(options: AttemptOptions, checkMs: number) {
    this.#options = options;
    this.checkMs = checkMs;
  }

  /** Returns what the planned action begins with. Doesn't act on the service. */
  begin(): Outcome {
    const { spec, action, lookup } = this.#options;
    if (action.type === 'none' || action.type === 'start') return this.#withoutProcess(action);
    if (lookup.state === 'oneshot') return 'reload';
    if (action.type === 'update') return 'update';
    return spec.reload === 'restart' ? 'restart' : 'reload';
  }

  async update(): Promise<Outcome> {
    const { action } = this.#options;
    assert(action.type === 'update', 'only a planned update can be run');
    const failure = await this.#getReady(this.#main);
    if (failure !== undefined) return failure;
    this.#hasTriedUpdate = true;
    const update = await this.#recordUpdate((deadline) => action.update.run(deadline));
    if (update?.ok !== true) return 'reload';
    // An update reaches only the newest worker.
    const [, ...others] = await workersOf(this.#main, this.#options.host.processes);
    await this.#awaitHandover(this.#main, others);
    return this.#probe(this.#result('active', update.text, { notified: true }));
  }

  async reload(): Promise<Outcome> {
    const { lookup } = this.#options;
    if (lookup.state === 'oneshot') return this.#reloadUnit(lookup.unit);
    const failure = this.#hasTriedUpdate ? undefined : await this.#getReady(this.#main);
    return failure ?? this.#finish(await this.#reload(this.#main));
  }

  async restart(): Promise<Outcome> {
    const { state } = this.#options;
    const main = this.#main;
    if (this.#isCrashLooping) {
      state.lastMain = main;
      return this.#finish(await this.#restart(main, await this.#captureStartBaseline()));
    }
    const failure = await this.#getReady(main);
    return failure ?? this.#finish(await this.#restart(main, await this.#captureBaseline(main)));
  }

  async stopAndStart(): Promise<Outcome> {
    assert(this.#toStop !== undefined, 'only a restart stops a service');
    const { main, poll } = this.#toStop;
    this.target = undefined;
    const stopped = await this.#send(main);
    return this.#finish(
      await (stopped.ok ? this.#startAgain(main, poll, undefined) : this.#explainFailure(main, stopped)),
    );
  }

  async start(): Promise<Outcome> {
    assert(this.#toStart !== undefined, 'only a service without a process is started');
    const poll = await this.#captureStartBaseline();
    return this.#finish(await this.#start(poll, this.#toStart.lookup, this.#options.signal));
  }

  /** Runs the proof and then the probe. */
  async prove(): Promise<Outcome> {
    const { signal } = this.#options;
    const unproved = this.#toProve;
    assert(unproved !== undefined, 'a proof follows a reload or a start');
    try {
      const { proof, result: proved } = await this.#runProof(unproved);
      let result = proved;
      if (proof.main !== undefined && proved.status !== 'rejected' && !signal.aborted) {
        result = await this.#correct(proved, proof.main);
        const { program } = proof.main;
        await this.#awaitHandover(
          proof.main,
          this.#childrenBeforeReload.filter((child) => child.program === program),
        );
        result = await this.#probe(result);
      }
      const output = (await unproved.launched?.poll())?.output ?? result.output;
      return await this.#finish({ ...result, output });
    } finally {
      await unproved.launched?.close();
    }
  }

  /**
   * Gives the attempt up, after waiting for the end of a reload that is under way. Resolves with whether the attempt may
   * have changed the service.
   */
  async cancel(): Promise<boolean> {
    if (this.#toProve === undefined) return this.#hasTriedUpdate;
    const { main, isRejectedOutright } = (await this.#runProof(this.#toProve)).proof;
    // A service is unchanged if it has said that it rejects the files, and has kept its workers. The rejection alone may
    // be that of somebody else's reload, which has followed ours during the check.
    return !(main !== undefined && isRejectedOutright === true && (await this.#hasKeptWorkers(main)));
  }

  get #main(): ProcessInfo {
    const { lookup } = this.#options;
    assert(lookup.state === 'running', `a service that is ${lookup.state} has no process to change`);
    return lookup.main;
  }

  get #isCrashLooping(): boolean {
    const { action } = this.#options;
    return action.type === 'restart' && action.isCrashLooping;
  }

  /** Timeout of the proof. */
  get #timeoutMs(): number {
    const { spec, change } = this.#options;
    return (
      Math.max(spec.proofTimeoutMs, BASE_PROOF_MS + CHECK_TIME_FACTOR * this.checkMs) +
      (change.purpose === 'rollback' ? RECOVERY_MS : 0)
    );
  }

  /** Completes a result with what the earlier operations of the attempt have found and done. */
  async #finish(outcome: Outcome): Promise<Outcome> {
    if (typeof outcome === 'string') return outcome;
    const killed = await this.#findKilledByRollback(outcome);
    if (killed !== undefined) return this.#recover(killed, 'it was reloaded during its start');
    let { reason } = outcome;
    const exitCause = this.#toStart?.exitCause;
    if (exitCause !== undefined) {
      const summary = isRunning(outcome) ? ' and was started again' : ', and starting it again failed';
      reason = `it had exited (${exitCause})${summary}: ${reason}`;
    }
    if (this.#isCrashLooping) reason = `it was in a crash loop, which takes a restart: ${reason}`;
    // An incomplete update may have changed the process, so a rollback has to reload it even if no reload was sent.
    return { ...outcome, reason, notified: outcome.notified || this.#hasTriedUpdate };
  }

  /**
   * If a change has made the service crash, systemd may be in the middle of restarting it when the rollback reloads it.
   * The signal then kills the new process, and the unit appears to be stopped on purpose. Returns the lookup in that case.
   */
  async #findKilledByRollback({ status }: ServiceResult): Promise<NotRunning | undefined> {
    const reloaded = this.#rolledBack;
    this.#rolledBack = undefined;
    if (status !== 'stopped' || reloaded === undefined) return undefined;
    if (reloaded.pid === this.#options.state.pidBeforeChange) return undefined;
    const current = await findCurrent(this.#options);
    return current.state === 'stopped' && current.unit !== undefined ? current : undefined;
  }

  #withoutProcess({ type, lookup }: Extract<Action, { type: 'none' | 'start' }>): Outcome {
    if (lookup.state === 'unknown' && lookup.isTransition === true) {
      const { spec, signal } = this.#options;
      const reason = `it hasn't settled after ${formatSeconds(spec.reloadTimeoutMs)}: ${lookup.reason}`;
      return signal.aborted ? this.#result('unverified', STOPPING) : this.#result('stopped', reason);
    }
    if (lookup.state === 'unknown') return this.#result('rejected', lookup.reason);
    if (type === 'none') return this.#result('stopped', describeStopped(lookup));
    const isOnDemand = lookup.state === 'stopped' && lookup.unit?.sockets !== undefined;
    if (!isOnDemand) return this.#recover(lookup, lookup.reason);
    this.#toStart = { lookup, exitCause: undefined };
    return 'start';
  }

  /** Asks for the start of a service that has crashed, unless the operator has disabled its unit. */
  #recover(lookup: NotRunning, exitCause: string): Outcome {
    if (lookup.unit !== undefined && isDisabledByOperator(lookup.unit, this.#options.change))
      return this.#result('stopped', describeStopped(lookup));
    this.#toStart = { lookup, exitCause };
    return 'start';
  }

  /**
   * Waits until a running service can be changed, and records how it is before the change. Returns a result only if the
   * attempt can't go on.
   */
  async #getReady(main: ProcessInfo): Promise<ServiceResult | undefined> {
    const { spec, change, state, steps, action, reloadCause, isFirst, signal } = this.#options;
    this.target = main;
    state.lastMain = main;
    state.hasCrashed = false;
    if (!(await this.#waitForOtherReload(main))) {
      if (signal.aborted) return this.#result('unverified', STOPPING);
      // The service counts as notified, because the other reload may have read the new files.
      const reason = `another reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
      return this.#result('rejected', reason, { notified: true, mayHeal: true });
    }
    if (change.purpose === 'rollback') this.#rolledBack = main;
    else if (isFirst) {
      await this.#recordPorts(main);
      state.pidBeforeChange = main.pid;
      if (action.type === 'reload' && reloadCause !== undefined)
        steps.add('update', { ok: false, text: `it takes a reload: ${quoted(reloadCause)}` });
    }
    return undefined;
  }

  /**
   * Resolves with whether no reload is under way any more. A reload that began before the swap may have read the previous
   * files, and its end would pass for the proof of this change. Every later reload reads the files that are in place.
   */
  async #waitForOtherReload(main: ProcessInfo): Promise<boolean> {
    const { spec, host, strategy, signal } = this.#options;
    // An exit code is about confetd's own command, so no other reload can pass for it.
    if (typeof spec.reload !== 'object' || spec.proof.type === 'exit') return true;
    // Most services show a reload only by being busy. A service that is always busy has finished its reload by the
    // proof's timeout.
    if (strategy.seesEveryReload !== true)
      await pollUntil(
        async () => !(await host.processes.isBusy(main.pid)),
        this.#timeoutMs,
        host.clock,
        signal,
      );
    const isIdle = async (): Promise<boolean> => (await strategy.isReloading?.(main)) !== true;
    return pollUntil(isIdle, spec.reloadTimeoutMs, host.clock, signal);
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

  /** Runs a runtime update as a step. Resolves with undefined if the update had nothing to do. */
  #recordUpdate(
    update: (deadline: AbortSignal) => Promise<StepResult | undefined> | undefined,
  ): Promise<StepResult | undefined> {
    const { steps, signal } = this.#options;
    return steps.record('update', async () => {
      const finished = await this.#withTimeout(async (deadline) => ({ result: await update(deadline) }));
      if (finished === undefined) {
        const timeout = `changing the running process didn't finish within ${formatSeconds(this.#timeoutMs)}`;
        return { ok: false, text: signal.aborted ? STOPPING : timeout };
      }
      const { result } = finished;
      return result?.ok === false ? { ok: false, text: quoted(result.text) } : result;
    });
  }

  async #reload(main: ProcessInfo): Promise<Outcome> {
    const { spec, preSwapPoll, signal } = this.#options;
    const refusal = spec.reload === undefined ? undefined : await this.#requireWorkerSlots(main);
    if (refusal !== undefined) return refusal;
    // The reset precedes the baseline of the proof, because it also clears the unit's NRestarts.
    await this.#resetStartLimitForCommand(main);
    const poll = preSwapPoll ?? (await this.#captureBaseline(main));
    if (poll === undefined || signal.aborted) return this.#notSent();
    const sent = await this.#send(main);
    // A command that has timed out may have left a start hanging, which is then nobody else's.
    if (sent.hasTimedOut === true) this.target = undefined;
    if (!sent.ok) return this.#explainFailure(main, sent);
    // A command may replace the main process itself. The old one may stay for its connections, as after `haproxy -sf`.
    if (typeof spec.reload === 'object' && 'command' in spec.reload)
      this.target = mainProcess(
        await (spec.pidFile === undefined ? findAgain(this.#options, main) : findCurrent(this.#options)),
      );
    this.#toProve = { main: this.target ?? main, poll, output: sent.output };
    return 'prove';
  }

  /** Returns a result if the service has no room for new workers. Waits for that briefly, since idle old workers exit soon. */
  async #requireWorkerSlots(main: ProcessInfo): Promise<ServiceResult | undefined> {
    const { workerSlots, change, host, signal } = this.#options;
    // A resumed change may be the rest of a rollback.
    const mayUseReserve = change.purpose === 'rollback' || change.isResumed === true;
    let slots: WorkerSlots | undefined;
    const hasRoom = async (): Promise<boolean> => {
      slots = await workerSlots?.(main);
      return slots === undefined || slots.needed + (mayUseReserve ? 0 : rollbackReserve(slots)) <= slots.free;
    };
    if ((await pollUntil(hasRoom, this.#timeoutMs, host.clock, signal)) || slots === undefined)
      return undefined;
    if (signal.aborted) return this.#notSent();
    const { free, needed, remedy } = slots;
    const problem =
      free < needed
        ? `it could start only ${free} of ${needed} new processes`
        : 'it would have no room for the processes of a rollback';
    return this.#result('rejected', `${problem}, so it wasn't reloaded: ${remedy}`);
  }

  /**
   * Lets a reload command restart the unit, as any command may: beyond systemd's start limit, a restart stops the service
   * without starting it. Each start makes a new main process, so one reset for each young process is enough.
   */
  async #resetStartLimitForCommand(main: ProcessInfo): Promise<void> {
    const { spec, host, state, signal } = this.#options;
    if (typeof spec.reload !== 'object' || !('command' in spec.reload) || spec.unit === undefined) return;
    if (state.startLimitResetFor === processKey(main)) return;
    const isYoung = (await host.processes.ageMs(main)) < START_LIMIT_PERIOD_MS;
    const unit = isYoung ? await findUnit(spec, host, signal) : undefined;
    if (unit !== undefined) await resetStartLimit(unit, host, signal);
    state.startLimitResetFor = processKey(main);
  }

  async #restart(main: ProcessInfo, poll: ProofPoll | undefined): Promise<Outcome> {
    const { spec, host, signal } = this.#options;
    if (poll === undefined || signal.aborted) return this.#notSent();
    const unit = await findUnit(spec, host, signal);
    if (unit?.state === 'unknown') return this.#result('rejected', describeUnresponsiveSystemd(unit));
    if (unit?.disabledAs === 'masked') {
      const reason = `it has to be restarted, but ${unit.name} is masked: unmask or stop it`;
      return this.#result('rejected', reason);
    }
    // systemd stops its units itself, and so does the supervisor of the command.
    if (unit !== undefined || spec.isSupervised === true) return this.#startAgain(main, poll, unit);
    this.#toStop = { main, poll };
    return 'stopAndStart';
  }

  /** The result if confetd is stopping, or if the service hasn't answered the query for the baseline of the proof. */
  #notSent(): ServiceResult {
    if (this.#options.signal.aborted) return this.#result('unverified', STOPPING);
    const reason = `it didn't respond within ${formatSeconds(this.#timeoutMs)}, so it wasn't reloaded`;
    return this.#result('rejected', reason);
  }

  /** Sends the reload as a step, or stops a service that has to be restarted. */
  async #send(main: ProcessInfo): Promise<ReloadResult> {
    const { host, strategy, steps, signal } = this.#options;
    if (strategy.seesWorkers === true) this.#childrenBeforeReload = await host.processes.children(main.pid);
    return steps.record(
      'reload',
      async () => (await this.#reloadByStrategy(main)) ?? reload(this.#options, main, signal),
    );
  }

  /** Uses the strategy's way of reloading in place of a signal, which has no result. Undefined if there is no such way. */
  async #reloadByStrategy(main: ProcessInfo): Promise<ReloadResult | undefined> {
    const { spec, host, strategy, signal } = this.#options;
    const isBySignal = typeof spec.reload === 'object' && 'signal' in spec.reload;
    if (strategy.reload === undefined || !isBySignal) return undefined;
    const text = `its reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
    return withDeadline(host.clock, spec.reloadTimeoutMs, signal, async (deadline) => {
      const answer = await strategy.reload?.(main, deadline);
      return answer ?? (deadline.aborted ? { ok: false, text, output: '', notified: true } : undefined);
    });
  }

  /** Finds out why a reload or a stop has failed. A service that had exited before it may have to be started instead. */
  async #explainFailure(main: ProcessInfo, { text, output, notified }: ReloadResult): Promise<Outcome> {
    const { change, state, signal } = this.#options;
    if (signal.aborted) return this.#result('unverified', STOPPING, { output, notified });
    const current = await findAgain(this.#options, main);
    if (!isNotRunning(current)) return this.#result('rejected', text, { output, notified });
    const recovers = change.purpose === 'rollback' && current.state === 'crashed';
    if (!notified)
      return this.#withoutProcess(
        decideWithoutProcess(current, state.hasCrashed || change.isRestarting === true || recovers),
      );
    const result = this.#result('rejected', `${text}, and it has exited`, { output, notified });
    return rejectedOrStopped(state, current, result);
  }

  /** Reloads a unit that has no process. The state of the unit is the only proof. */
  async #reloadUnit(unit: Unit): Promise<ServiceResult> {
    const { spec, host, steps, signal } = this.#options;
    const { name } = unit;
    await resetStartLimit(unit, host, signal);
    const { reload: method } = spec;
    const restart = { command: ['systemctl', 'restart', '--', name] };
    const command = typeof method === 'object' && 'command' in method ? method : restart;
    const { ok, text, output, notified } = await steps.record('reload', () =>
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

  /** The start of a restart. It can't be aborted, because nothing else would start the service. */
  #startAgain(main: ProcessInfo, poll: ProofPoll, unit: Unit | undefined): Promise<Outcome> {
    return this.#start(poll, { unit, exitedPid: main.pid }, new AbortController().signal);
  }

  async #start(
    poll: ProofPoll,
    { unit, exitedPid }: Pick<StartTask, 'unit' | 'exitedPid'>,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { spec, host, inspector, state, change, steps, isInOtherContainer } = this.#options;
    const task = {
      spec,
      host,
      inspector,
      commandFrom: (argv: readonly string[]) => this.#options.driver.startCommand?.(argv),
      unit,
      lastMain: state.lastMain,
      exitedPid,
      isInOtherContainer,
      addresses: this.#options.addresses.after,
      find: () => findCurrent(this.#options).then(mainProcess),
    };
    const started = await steps.record('start', () => startService(task, signal));
    const { ok, main, launched, text: reason, output } = started;
    this.target = undefined;
    if (started.isDenied === true) return this.#result('rejected', reason, { output });
    if (main !== undefined) {
      state.lastMain = main;
      state.hasCrashed = false;
      this.#toProve = { main, poll, output, launched };
      return 'prove';
    }
    if (ok) return this.#probe(this.#result('active', reason, { output, notified: true }));
    if (signal.aborted) return this.#result('unverified', STOPPING, { output, notified: true });
    state.hasCrashed = appearsStopped(await findCurrent(this.#options));
    // A new file isn't rolled back merely because confetd has no way to start the service.
    const canStart =
      unit !== undefined ||
      spec.isSupervised === true ||
      (spec.startCmd !== undefined && !isInOtherContainer);
    const status = change.purpose === 'rollback' || canStart ? 'rejected' : 'stopped';
    return this.#result(status, reason, { output, notified: true });
  }

  /** Runs the proof as a step, and records in the state of the service what it has shown. */
  async #runProof(unproved: Unproved): Promise<{ proof: ProofResult; result: ServiceResult }> {
    const { spec, host, state, change, steps, addresses, isPartial, signal } = this.#options;
    this.#toProve = undefined;
    const expected =
      change.purpose === 'change'
        ? addedAddresses(addresses)
        : addresses.after.filter(({ port }) => state.portsBeforeChange.has(port));
    const task = {
      host,
      poll: unproved.poll,
      find: (lastMain: ProcessInfo) => findAgain(this.#options, lastMain).then(mainProcess),
      addresses: isPartial ? [] : expected,
      timeoutMs: this.#timeoutMs,
      healthyForMs: spec.healthyForMs,
    };
    const proof = await steps.record('proof', async () => {
      const result = await prove(task, unproved.main, signal);
      return { ...result, ok: result.status !== 'rejected', text: result.reason };
    });
    const { status, reason, main } = proof;
    if (proof.isRejectedOutright === true) this.target = undefined;
    if (status === 'active') state.oldWorkers.recordReload(this.#childrenBeforeReload);
    state.reloadsInPlace = status === 'active' && main?.pid === state.pidBeforeChange;
    const result = this.#result(status, reason, { output: unproved.output + proof.output, notified: true });
    if (main === undefined)
      return { proof, result: rejectedOrStopped(state, await findCurrent(this.#options), result) };
    state.lastMain = main;
    return { proof, result };
  }

  /** Precedes the probe, which a process without the change might answer. `replaced` are the workers that lack it. */
  async #awaitHandover(main: ProcessInfo, replaced: readonly ProcessInfo[]): Promise<void> {
    const { steps, graceMs } = this.#options;
    if (graceMs === undefined) return;
    const handover = await steps.record('proof', () => awaitHandover(this.#options, main, replaced, graceMs));
    this.staleHolders = handover?.stale;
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

  async #hasKeptWorkers({ pid }: ProcessInfo): Promise<boolean> {
    const { strategy, host } = this.#options;
    if (strategy.seesWorkers !== true) return false;
    const old = new Set(this.#childrenBeforeReload.map(processKey));
    return (await host.processes.children(pid)).every((child) => old.has(processKey(child)));
  }

  async #probe(result: ServiceResult): Promise<ServiceResult> {
    return this.#options.isLast ? confirmByProbe(this.#options, result) : result;
  }

  /**
   * Captures the proof's baseline before a reload. If that is impossible, the change will be unverified. Resolves with
   * undefined if the service doesn't respond in time.
   */
  async #captureBaseline(main: ProcessInfo): Promise<ProofPoll | undefined> {
    const { spec, strategy, change, workerCount } = this.#options;
    if (spec.reload === undefined) return unverifiablePoll('it reads them by itself');
    try {
      const poll = await this.#withTimeout((deadline) =>
        strategy.captureBaseline(main, deadline, { ...change, workerCount }),
      );
      if (poll !== undefined || change.purpose === 'change') return poll;
    } catch (error) {
      if (isShortage(error)) throw error;
      return unverifiablePoll(describeObservationError(error));
    }
    // The service hangs. If it responds after the rollback, it has loaded the previous files.
    return this.#captureStartBaseline();
  }

  async #captureStartBaseline(): Promise<ProofPoll> {
    const { strategy, change } = this.#options;
    try {
      const poll = await this.#withTimeout((deadline) =>
        strategy.captureBaseline(undefined, deadline, change),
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
    return { status, reason, output: '', notified: false, steps: this.#options.steps.recorded, ...seen };
  }

  /** Resolves with undefined if the call exceeds the timeout of the proof. */
  #withTimeout<T>(call: (deadline: AbortSignal) => Promise<T> | undefined): Promise<T | undefined> {
    const { host, signal } = this.#options;
    return withDeadline(host.clock, this.#timeoutMs, signal, (deadline) =>
      unlessAborted(Promise.resolve(call(deadline)), deadline),
    );
  }
}

function mainProcess(lookup: ProcessLookup): ProcessInfo | undefined {
  return lookup.state === 'running' ? lookup.main : undefined;
}

function unverifiablePoll(cause: string): ProofPoll {
  const reason = `it gives no indication that it has loaded the files: ${cause}`;
  return () => Promise.resolve({ state: 'unverified', reason });
}
