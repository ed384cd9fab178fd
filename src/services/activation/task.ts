/** What the steps of `activate.ts` are given, and what they return. */

import { unlessAborted, withDeadline } from '../../lib/io/index.ts';
import type { StartInspector } from '../check/inspector.ts';
import type { Analysis, Driver } from '../drivers/driver.ts';
import type { ServiceObserver } from '../observation/observer.ts';
import type { TrackedService } from '../observation/state.ts';
import type { LogTail } from '../os/log-tail.ts';
import type { LaunchedCommand, ProcessInfo } from '../os/operating-system.ts';
import { type Action, timeOfCheck } from '../plan/decide.ts';
import type { Plan } from '../plan/plan.ts';
import type { ProcessLookup } from '../process/find.ts';
import type { StaleHolders } from '../process/holders.ts';
import type { SocketUnit } from '../process/systemd.ts';
import { planProbes } from '../proof/change-probes.ts';
import type { ReplacedVersions } from '../proof/replaced-versions.ts';
import type { ProofPoll, ProofStrategy } from '../proof/strategy.ts';
import type { FileAddress } from '../recipe/addresses.ts';
import { type Load, loadKey, planLoads, planStart } from '../recipe/roles.ts';
import type { StepRecorder } from '../report/steps.ts';
import type { ActivationContext, Baseline } from '../service.ts';
import type { ServiceChange, ServiceResult, ServiceSpec } from '../types.ts';
import { type DeferredCheck, REFUSED } from './deferred-check.ts';
import type { HealthTask } from './health.ts';
import type { Interference } from './interference.ts';

/**
 * The proof verifies that a service has loaded its new files. Its timeout is at least BASE_PROOF_MS plus
 * CHECK_TIME_FACTOR times the duration of the check command.
 */
const BASE_PROOF_MS = 1_000;
const CHECK_TIME_FACTOR = 3;
/** Extra time for a rollback. After a failed reload, some services are unresponsive for a while: nginx for 2.5 s. */
const RECOVERY_MS = 3_000;

/** One change or rollback on its way into a service with a recipe. */
export interface Activation extends TrackedService, Pick<ActivationContext, 'onRestart'> {
  readonly change: ServiceChange;
  readonly plan: Plan;
  readonly baseline: Baseline | undefined;
  readonly check: DeferredCheck;
  /** The service as it was found at the beginning. */
  readonly lookup: ProcessLookup;
  readonly isInOtherContainer: boolean;
  /** The spec as conf.d gives it. `spec` is adjusted to the running service, and to its `sockets`. */
  readonly configuredSpec: ServiceSpec;
  readonly sockets: readonly SocketUnit[];
  readonly driver: Driver;
  readonly inspector: StartInspector;
  readonly observer: ServiceObserver;
  readonly interference: Interference;
  readonly replaced: ReplacedVersions;
  readonly steps: StepRecorder;
  readonly logTail: LogTail;
}

/**
 * One update, reload, restart or start of a service, with its proof and its probe. `spec` and `change` are narrowed to the
 * files that are loaded in this way.
 */
export interface Attempt
  extends HealthTask,
    Pick<Activation, 'plan' | 'check' | 'onRestart' | 'inspector' | 'isInOtherContainer' | 'logTail'> {
  readonly strategy: ProofStrategy;
  readonly action: Action;
  /** The service as it was last found. */
  readonly lookup: ProcessLookup;
  /** Those of `plan.analysis` that are in this attempt's files. */
  readonly addresses: Analysis['addresses'];
  /** `Analysis.graceMs`. Undefined for a service whose listening sockets aren't observed. */
  readonly graceMs: number | undefined;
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

/** Where an attempt stands among those of its activation. */
export type AttemptPlan = Pick<Attempt, 'action' | 'lookup' | 'isFirst' | 'isLast'>;

/** What has been seen of the processes while the files were sent to a service. */
interface Observed {
  /**
   * The main process that the result is about. If a failure goes along with its end, somebody else may be the cause.
   * Undefined if there is none, or if the failure is certain to be that of the files.
   */
  readonly target?: ProcessInfo | undefined;
  /** The children of the main process before the reload. */
  readonly oldChildren?: readonly ProcessInfo[];
  /** Why the service had exited, if it had to be started again. */
  readonly exitCause?: string | undefined;
  /** The start command, which has to be closed at the end of the attempt. */
  readonly launched?: LaunchedCommand | undefined;
}

/** A reload or a start that has happened, and hasn't been proved yet. */
export interface Unproved extends Observed {
  readonly main: ProcessInfo;
  readonly poll: ProofPoll;
  /** The output of the reload or start command. */
  readonly output: string;
}

export interface Outcome extends Observed {
  readonly result: ServiceResult;
  /** Set if processes without the change still accept connections. */
  readonly staleHolders?: StaleHolders | undefined;
}

/** Sending the files has an outcome at once if it fails, or if there is no process whose reload could be proved. */
export type Sent = Unproved | Outcome;

/** The result of the attempts so far, with the service as the last one has found it. */
export type Loaded = Pick<Outcome, 'result' | 'staleHolders'> & Pick<Attempt, 'lookup'>;

export function needsProof(sent: Sent): sent is Unproved {
  return 'poll' in sent;
}

/** A change takes several loads if its files have roles that are loaded in different ways. */
export function loadsOf(task: Activation): readonly Load[] {
  const { spec, change, lookup, plan } = task;
  if (plan.action.type === 'restart') return [restartOf(task)];
  return lookup.state === 'running' ? planLoads(spec, change.files) : [planStart(spec, change.files)];
}

export function restartOf(task: Activation): Load {
  const { spec, files } = planStart(task.spec, task.change.files);
  return { spec: { ...spec, reload: 'restart' }, files };
}

/** The action of an attempt that follows another one. Its check runs beside it only if that was planned for the first. */
export function furtherReload({ plan }: Activation): Action {
  return { type: 'reload', isSafe: timeOfCheck(plan.action) === 'beside' };
}

/** The process that an attempt has left for the next one. */
export function lookupAfter({ state }: Activation, { lookup }: Loaded): ProcessLookup {
  return state.lastMain === undefined
    ? lookup
    : { state: 'running', main: state.lastMain, hasPidFile: false };
}

export function attemptOf(task: Activation, load: Load, planned: AttemptPlan): Attempt {
  const { driver, change, plan, baseline } = task;
  const own = new Set(load.files);
  const others = new Set(change.files.filter((file) => !own.has(file)).map(({ dest }) => dest));
  const ofLoad = (addresses: readonly FileAddress[]) => addresses.filter(({ dest }) => !others.has(dest));
  const { before, after } = plan.analysis.addresses;
  return {
    ...healthTaskOf(task),
    ...planned,
    spec: load.spec,
    strategy: driver.proofStrategy(load.spec),
    preSwapPoll: baseline?.polls.get(loadKey(load.spec)),
    addresses: { before: ofLoad(before), after: ofLoad(after) },
    change: { ...change, files: load.files },
    graceMs: driver.listenAddresses && (plan.analysis.graceMs ?? 0),
    isPartial: isPartial(task, load),
  };
}

/** The probes from before the swap count only for a service that ran steadily then. */
export function healthTaskOf(task: Activation): Activation & HealthTask {
  const { spec, baseline, change, lookup, plan } = task;
  const ranSteadily = lookup.state === 'running' && !endsCrashLoop(plan.action);
  return { ...task, probes: planProbes(spec, change, ranSteadily ? baseline?.probes : undefined) };
}

/** Whether a reload has to leave out settings of its files. */
export function isPartial({ plan }: Activation, { spec, files }: Load): boolean {
  return (
    spec.reload !== 'restart' && files.some(({ dest }) => plan.settings.get(dest)?.state === 'different')
  );
}

export function endsCrashLoop(action: Action): boolean {
  return action.type === 'restart' && action.isCrashLooping;
}

export function proofTimeoutMs({ spec, change, check }: Attempt): number {
  const checkMs = check.durationMs ?? change.checkMs;
  return (
    Math.max(spec.proofTimeoutMs, BASE_PROOF_MS + CHECK_TIME_FACTOR * checkMs) +
    (change.purpose === 'rollback' ? RECOVERY_MS : 0)
  );
}

/** Resolves with undefined if the call exceeds the timeout of the proof. */
export function withTimeout<T>(
  task: Attempt,
  call: (deadline: AbortSignal) => Promise<T> | undefined,
): Promise<T | undefined> {
  const { os, signal } = task;
  return withDeadline(os.clock, proofTimeoutMs(task), signal, (deadline) =>
    unlessAborted(Promise.resolve(call(deadline)), deadline),
  );
}

export function resultOf(
  task: Pick<Attempt, 'steps'>,
  status: ServiceResult['status'],
  reason: string,
  seen?: Partial<Pick<ServiceResult, 'output' | 'notified' | 'mayHeal' | 'exceeded'>>,
): ServiceResult {
  return { status, reason, output: '', notified: false, steps: task.steps.recorded, ...seen };
}

/** The outcome of an attempt whose files have failed the deferred check. */
export function refused(task: Attempt, { notified }: Pick<ServiceResult, 'notified'>): Outcome {
  return { result: resultOf(task, 'rejected', REFUSED.reason, { notified }) };
}
