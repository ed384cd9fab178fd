import { messageOf } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { sleep, unlessAborted, withDeadline } from '../../lib/io/index.js';
import { commandText } from '../../lib/subprocess/index.js';
import { type Address, addedAddresses, addressesIn } from './addresses.js';
import type { Host, ProcessInfo } from './host.js';
import { seconds } from './poll.js';
import { type ProbeResult, probe } from './probe.js';
import { findMainProcess, type NotRunning, type ProcessLookup } from './process/find.js';
import { noAnswerFor, resetStartLimit, type Unit, unitOf } from './process/systemd.js';
import { prove, STOPPING } from './proof/prove.js';
import type { ProofPoll, ProofStrategy } from './proof/strategy.js';
import { needsRestart, reload, reloadBy } from './reload.js';
import { type StartTask, startAgain } from './start.js';
import type { ServiceChange, ServiceResult, ServiceSpec, ServiceStep } from './types.js';

/** A service gets this much time, and so many times as long as the check of its files took. */
const BASE_MS = 1_000;
const CHECKS_PER_RELOAD = 3;
/** How often to look at a service that has to stay healthy. */
const LOOK_MS = 1_000;
/** After a failed reload, some services react to nothing for a while: nginx for 2.5 s. */
const RECOVERY_MS = 3_000;
/**
 * Within about a second. If the probe fails so often before a change, a failure after it isn't the fault of the new files.
 */
const BASELINE_ATTEMPTS = 5;

/** What is known of a service between two changes. */
export interface ServiceState {
  /** The main process when it was last seen. */
  last: ProcessInfo | undefined;
  /** PID of the main process before the last change. */
  changedPid?: number;
  /** Whether it has ended because of a change, although it looks as if somebody had stopped it. */
  hasEnded: boolean;
  /** Whether the last change needed a restart. Going back from it needs one as well. */
  wasRestarted: boolean;
  /** Ports that were in use before the last change, on the host or in the container of the service. */
  ports: ReadonlySet<number>;
}

export interface AttemptOptions {
  readonly spec: ServiceSpec;
  readonly host: Host;
  readonly evidence: ProofStrategy;
  /** The attempt updates it. */
  readonly state: ServiceState;
  readonly change: ServiceChange;
  /** From before the swap, for a service that may already have noticed the new files. */
  readonly earlyJudge: ProofPoll | undefined;
  readonly signal: AbortSignal;
}

type Outcome = Omit<ServiceResult, 'steps'>;

/** One attempt to make a service use the files that are in place. */
export class Attempt {
  readonly #options: AttemptOptions;
  readonly #steps: Steps;
  /** Time limit for the proof. */
  readonly #timeoutMs: number;
  /** Why the probe failed before the change, if it did. */
  #oldFault: string | undefined;
  readonly #redact: (text: string) => string;

  constructor(options: AttemptOptions) {
    const { spec, change, state } = options;
    if (change.purpose === 'change') state.wasRestarted = needsRestart(spec, change.files);
    this.#options = state.wasRestarted ? { ...options, spec: { ...spec, reload: 'restart' } } : options;
    this.#redact = change.redact ?? ((text) => text);
    this.#steps = new Steps(options.host.clock);
    this.#timeoutMs =
      Math.max(spec.proofTimeoutMs, BASE_MS + CHECKS_PER_RELOAD * change.checkMs) +
      (change.purpose === 'rollback' ? RECOVERY_MS : 0);
  }

  get steps(): readonly ServiceStep[] {
    return this.#steps.done;
  }

  async run(): Promise<ServiceResult> {
    const outcome = await this.#apply();
    const { purpose, healthyForMs = 0 } = this.#options.change;
    // A change that couldn't be proven has to be watched all the more.
    const runs = outcome.status === 'active' || outcome.status === 'unverified';
    const isWatched = runs && purpose === 'change' && healthyForMs > 0;
    return { ...(isWatched ? await this.#stay(outcome, healthyForMs) : outcome), steps: this.steps };
  }

  /** Watches a service with its new files, until it has been healthy for the given time. */
  async #stay(outcome: Outcome, forMs: number): Promise<Outcome> {
    const { host, signal } = this.#options;
    const untilMs = host.clock.monotonicMs() + forMs;
    let sick: Outcome | undefined;
    await this.#steps.take('health', async () => {
      while (sick === undefined && !signal.aborted && host.clock.monotonicMs() < untilMs) {
        await sleep(host.clock, Math.min(LOOK_MS, untilMs - host.clock.monotonicMs()), signal);
        if (!signal.aborted) sick = await this.#sickness(outcome);
      }
      const text = sick?.reason ?? `healthy for ${seconds(forMs)}`;
      return { ok: sick === undefined, text };
    });
    if (signal.aborted) return { ...outcome, status: 'unverified', reason: STOPPING };
    return sick ?? outcome;
  }

  async #sickness(outcome: Outcome): Promise<Outcome | undefined> {
    const { spec, host, state, signal } = this.#options;
    if (state.last !== undefined) {
      const now = await this.#findAgain(state.last);
      if (hasEnded(now)) return this.#refuse(now, { ...outcome, reason: 'it has ended' }, true);
    }
    if (spec.probe === undefined || this.#oldFault !== undefined) return undefined;
    const probed = await probe(spec.probe, host, signal);
    return probed.ok || signal.aborted ? undefined : probeFailed(outcome, probed);
  }

  async #apply(): Promise<Outcome> {
    const { host } = this.#options;
    const undisturbed = { output: '', notified: false };
    if (!(await host.processes.visible())) {
      const reason =
        'this host has no /proc, so confetd sees no processes and has not reloaded it: set a reload_cmd';
      return { status: 'unverified', reason, ...undisturbed };
    }
    const finding = await this.#find();
    if (finding.state === 'running') return this.#update(finding.main);
    if (finding.state === 'oneshot') return this.#reloadUnit(finding.unit);
    if (finding.state === 'unknown') return { status: 'rejected', reason: finding.reason, ...undisturbed };
    return this.#startIfEnded(finding);
  }

  /** Leaves a service alone that somebody has stopped. */
  async #startIfEnded(finding: NotRunning): Promise<Outcome> {
    const { state, change } = this.#options;
    return finding.state === 'crashed' || state.hasEnded || change.isRestarting === true
      ? this.#startAgain(finding, finding.reason)
      : leftAlone(finding);
  }

  /** Changes the running process without a reload if it can do that, and reloads it otherwise. */
  async #update(main: ProcessInfo): Promise<Outcome> {
    const { spec, host, evidence, change, state, signal } = this.#options;
    state.last = main;
    state.hasEnded = false;
    if (change.purpose === 'rollback') return this.#restore(main);
    state.changedPid = main.pid;
    state.ports = new Set((await host.sockets.listeners(main.pid)).map(({ port }) => port));
    if (spec.probe !== undefined && change.isResumed !== true) {
      const { ok, text } = await probe(spec.probe, host, signal, BASELINE_ATTEMPTS);
      this.#oldFault = ok ? undefined : text;
    }
    if (evidence.update === undefined) return this.#reload(main);
    const update = await this.#steps.take('update', async () => {
      const done = await this.#inTime((limit) => evidence.update?.(change.files, main, limit));
      if (done === undefined) return undefined;
      return { ok: done.complete, text: done.complete ? done.text : this.#redact(done.text) };
    });
    if (update?.ok !== true) return this.#reload(main);
    return this.#probe({ status: 'active', reason: update.text, output: '', notified: true });
  }

  /**
   * After a change that has ended a service, systemd may just be starting it again. The signal of a reload then kills
   * it, and the unit looks as if somebody had stopped it.
   */
  async #restore(main: ProcessInfo): Promise<Outcome> {
    const outcome = await this.#reload(main);
    if (outcome.status !== 'stopped' || main.pid === this.#options.state.changedPid) return outcome;
    const now = await this.#find();
    if (now.state !== 'stopped' || now.unit === undefined) return outcome;
    return this.#startAgain(now, 'it was reloaded during its start');
  }

  async #reload(main: ProcessInfo): Promise<Outcome> {
    const { spec, host, change, earlyJudge, signal } = this.#options;
    // Before the baseline of the proof, because it also clears the unit's NRestarts.
    await this.#allowRestartByCommand();
    const judge = earlyJudge ?? (await this.#captureBaseline(main));
    if (signal.aborted) return { status: 'unverified', reason: STOPPING, output: '', notified: false };
    if (judge === undefined) {
      const reason = `it didn't answer within ${seconds(this.#timeoutMs)}, so it wasn't reloaded`;
      return { status: 'rejected', reason, output: '', notified: false };
    }
    const unit = spec.reload === 'restart' ? await unitOf(spec, host, signal) : undefined;
    if (unit?.state === 'unknown')
      return { status: 'rejected', reason: noAnswerFor(unit), output: '', notified: false };
    if (unit?.disabledAs === 'masked') {
      const reason = `it has to be restarted, but ${unit.name} is masked: unmask or stop it`;
      return { status: 'rejected', reason, output: '', notified: false };
    }
    // A restart isn't interrupted, because nobody else would start the service.
    const restart = () => this.#start(judge, { unit, endedPid: main.pid }, new AbortController().signal);
    // systemd stops its units itself.
    if (unit !== undefined) return restart();
    if (spec.reload === 'restart') await change.recordRestart?.();
    const done = await this.#steps.take('reload', () => reload(spec, host, main, change, signal));
    const { ok, text, output, notified } = done;
    if (ok) return spec.reload === 'restart' ? restart() : this.#prove(judge, main, output);
    if (signal.aborted) return { status: 'unverified', reason: STOPPING, output, notified };
    const now = await this.#findAgain(main);
    if (!hasEnded(now)) return { status: 'rejected', reason: text, output, notified };
    if (!notified) return this.#startIfEnded(now);
    return this.#refuse(now, { reason: `${text}, and it has ended`, output, notified });
  }

  /** A restart above systemd's start limit stops the service and doesn't start it. */
  async #allowRestartByCommand(): Promise<void> {
    const { spec, host, change, signal } = this.#options;
    if (typeof spec.reload !== 'object' || !('command' in spec.reload)) return;
    const command = commandText(spec.reload.command);
    // A script may restart the unit too, which matters when the refused files have used up the limit.
    const mayRestart =
      command.includes('restart') || (change.purpose === 'rollback' && !command.includes('reload'));
    const unit = mayRestart ? await unitOf(spec, host, signal) : undefined;
    if (unit !== undefined) await resetStartLimit(unit, host, signal);
  }

  /**
   * Decides whether a service has refused its files, or somebody has stopped it meanwhile. `hadPidFile`: it had one after
   * it had taken the files. During a reload, a missing PID file says nothing, because some services, such as sshd, also
   * remove it when they end because of their files.
   */
  #refuse(finding: ProcessLookup, outcome: Omit<Outcome, 'status'>, hadPidFile = false): Outcome {
    const { state } = this.#options;
    const looksStopped = finding.state === 'stopped';
    if (looksStopped && (finding.unit === undefined ? hadPidFile : finding.unit.state === 'inactive'))
      return { ...outcome, status: 'stopped', reason: notRunning(finding) };
    state.hasEnded = looksStopped;
    return { ...outcome, status: 'rejected' };
  }

  /** Reloads a unit that has no process. Its state is the only proof. */
  async #reloadUnit(unit: Unit): Promise<Outcome> {
    const { spec, host, signal } = this.#options;
    const { name } = unit;
    await resetStartLimit(unit, host, signal);
    const { reload: way } = spec;
    const restart = ['systemctl', 'restart', '--', name];
    const command = typeof way === 'object' && 'command' in way ? way.command : restart;
    const done = await this.#steps.take('reload', () => reloadBy(command, spec, host, signal));
    const { ok, text, output, notified } = done;
    if (signal.aborted) return { status: 'unverified', reason: STOPPING, output, notified };
    const state = (await unitOf(spec, host, signal))?.state;
    if (!ok || state !== 'active')
      return { status: 'rejected', reason: ok ? `${name} is ${state}` : text, output, notified };
    return this.#probe({ status: 'active', reason: `${name} is active`, output, notified });
  }

  /** Starts a service that has ended by itself, unless the operator has turned its unit off. */
  async #startAgain(ended: NotRunning, why: string): Promise<Outcome> {
    if (ended.unit !== undefined && isTurnedOff(ended.unit, this.#options.change)) return leftAlone(ended);
    const outcome = await this.#start(await this.#markStart(), ended, this.#options.signal);
    const runs = outcome.status === 'active' || outcome.status === 'unverified';
    const then = runs ? ' and was started again' : ', and starting it again failed';
    return { ...outcome, reason: `it had ended (${why})${then}: ${outcome.reason}` };
  }

  /** Starts a service that isn't running. */
  async #start(
    judge: ProofPoll,
    { unit, endedPid }: Pick<StartTask, 'unit' | 'endedPid'>,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { spec, host, state, change } = this.#options;
    const find = () => this.#find().then(mainOf);
    const task = { spec, host, unit, last: state.last, endedPid, addresses: this.#addresses(), find };
    const started = await this.#steps.take('start', () => startAgain(task, signal));
    const { ok, main, launched, text: reason, output } = started;
    if (ok && main === undefined) return this.#probe({ status: 'active', reason, output, notified: true });
    if (main === undefined) {
      if (signal.aborted) return { status: 'unverified', reason: STOPPING, output, notified: true };
      state.hasEnded = (await this.#find()).state === 'stopped';
      // A new file isn't withdrawn only because confetd can't start the service.
      const status =
        change.purpose === 'rollback' || unit !== undefined || spec.startCmd !== undefined
          ? 'rejected'
          : 'stopped';
      return { status, reason, output, notified: true };
    }
    state.last = main;
    try {
      const outcome = await this.#prove(judge, main, output);
      return { ...outcome, output: (await launched?.look())?.output ?? outcome.output };
    } finally {
      await launched?.close();
    }
  }

  /** `output` is what the command has printed. */
  async #prove(judge: ProofPoll, reloaded: ProcessInfo, output: string): Promise<Outcome> {
    const { spec, host, state, change, signal } = this.#options;
    const task = {
      host,
      judge,
      find: (last: ProcessInfo) => this.#findAgain(last).then(mainOf),
      addresses:
        change.purpose === 'change'
          ? addedAddresses(spec, change.files)
          : this.#addresses().filter(({ port }) => state.ports.has(port)),
      timeoutMs: this.#timeoutMs,
      redact: this.#redact,
    };
    const proven = await this.#steps.take('proof', async () => {
      const result = await prove(task, reloaded, signal);
      return { ...result, ok: result.status !== 'rejected', text: result.reason };
    });
    const { status, reason, main } = proven;
    const outcome = { status, reason, output: `${output}${proven.output}`, notified: true };
    if (main === undefined) return this.#refuse(await this.#find(), outcome);
    state.last = main;
    return status === 'rejected' || signal.aborted ? outcome : this.#probe(outcome);
  }

  async #probe(outcome: Outcome): Promise<Outcome> {
    const { spec, host, state, signal } = this.#options;
    if (spec.probe === undefined) return outcome;
    const before = await this.#find();
    const { probe: wanted } = spec;
    const attempts = this.#oldFault === undefined ? undefined : BASELINE_ATTEMPTS;
    const { ok, text, output } = await this.#steps.take('probe', () => probe(wanted, host, signal, attempts));
    if (ok) return outcome;
    if (signal.aborted) return { ...outcome, status: 'unverified', reason: STOPPING };
    const now = state.last === undefined ? before : await this.#findAgain(state.last);
    if (this.#oldFault !== undefined && !hasEnded(now))
      return { ...outcome, reason: `${outcome.reason}, but the probe fails as it did before: ${text}` };
    return this.#refuse(
      now,
      probeFailed(outcome, { text, output }),
      before.state === 'running' && before.hasPidFile,
    );
  }

  /**
   * Reads what the proof needs before the reload. If that fails, the change remains unproven. Resolves with undefined if
   * the service doesn't answer at all.
   */
  async #captureBaseline(main: ProcessInfo): Promise<ProofPoll | undefined> {
    const { spec, evidence, change } = this.#options;
    if (spec.reload === undefined) return unproven('it reads them by itself');
    try {
      const judge = await this.#inTime((limit) => evidence.captureBaseline(main, limit));
      if (judge !== undefined || change.purpose === 'change') return judge;
    } catch (error) {
      return unproven(messageOf(error));
    }
    // If it answers once the previous files are back, it has taken them.
    return this.#markStart();
  }

  async #markStart(): Promise<ProofPoll> {
    try {
      const judge = await this.#inTime((limit) => this.#options.evidence.captureBaseline(undefined, limit));
      return judge ?? unproven('no answer');
    } catch (error) {
      return unproven(messageOf(error));
    }
  }

  /** Resolves with undefined if the call takes longer than a proof may. */
  #inTime<T>(call: (limit: AbortSignal) => Promise<T> | undefined): Promise<T | undefined> {
    const { host, signal } = this.#options;
    return withDeadline(host.clock, this.#timeoutMs, signal, (limit) =>
      unlessAborted(Promise.resolve(call(limit)), limit),
    );
  }

  /** The addresses in the files that are in place. */
  #addresses(): readonly Address[] {
    const { spec, change } = this.#options;
    return change.files.flatMap(({ after }) => addressesIn(after, spec));
  }

  #find(): Promise<ProcessLookup> {
    const { spec, host, state, signal } = this.#options;
    return findMainProcess(spec, host, state.last, signal);
  }

  /** Finds the main process, which may have been replaced by a new one. */
  async #findAgain(last: ProcessInfo): Promise<ProcessLookup> {
    const same = await this.#options.host.processes.find(last.pid);
    return same?.started === last.started
      ? { state: 'running', main: same, hasPidFile: false }
      : this.#find();
  }
}

function mainOf(finding: ProcessLookup): ProcessInfo | undefined {
  return finding.state === 'running' ? finding.main : undefined;
}

function hasEnded(finding: ProcessLookup): finding is NotRunning {
  return finding.state === 'crashed' || finding.state === 'stopped';
}

/**
 * Whether the operator wants a unit without a process to stay down. After a crash, a unit remains `failed` even if it is
 * stopped, so only `disabled` shows that. But a disabled unit may have been started by hand: if systemd is restarting it,
 * or the files that are being rolled back have just ended it, it is meant to run.
 */
function isTurnedOff({ state, disabledAs }: Unit, { purpose, isResumed }: ServiceChange): boolean {
  const wasRunning = state === 'activating' || (purpose === 'rollback' && isResumed !== true);
  return disabledAs === 'masked' || (disabledAs === 'disabled' && !wasRunning);
}

function leftAlone(finding: NotRunning): Outcome {
  return { status: 'stopped', reason: notRunning(finding), output: '', notified: false };
}

function probeFailed(outcome: Outcome, { text, output }: Omit<ProbeResult, 'ok'>): Outcome {
  const reason = `the probe failed: ${text}`;
  return { ...outcome, status: 'rejected', reason, output: outcome.output + output };
}

/** In the past tense, because the status shows this until the next change, also if the service has started since. */
function notRunning({ reason }: NotRunning): string {
  return `it wasn't running when the file changed: ${reason}`;
}

function unproven(why: string): ProofPoll {
  const reason = `it doesn't show whether it has taken the files: ${why}`;
  return () => Promise.resolve({ state: 'unverified', reason });
}

/** Records what was done to a service, and how long it took. */
export class Steps {
  readonly done: ServiceStep[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Nothing is recorded if the action returns undefined, because there was nothing to do. */
  async take<T extends Pick<ServiceStep, 'ok' | 'text'> | undefined>(
    type: ServiceStep['type'],
    action: () => Promise<T>,
  ): Promise<T> {
    const start = this.#clock.monotonicMs();
    const result = await action();
    if (result === undefined) return result;
    const { ok, text } = result;
    this.done.push({ type, ok, text, durationMs: this.#clock.monotonicMs() - start });
    return result;
  }
}
