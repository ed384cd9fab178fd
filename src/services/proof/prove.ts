import { formatSeconds, messageOf, systemCode } from '../../lib/index.ts';
import { type Clock, sleep, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import { isShortage } from '../os/errors.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { FileAddress } from '../recipe/addresses.ts';
import { quoted, quotedSetting } from '../report/quotes.ts';
import type { ServiceResult, TimeoutSetting } from '../types.ts';
import type { PollResult, ProofPoll } from './strategy.ts';

const MIN_POLL_INTERVAL_MS = 10;
const MAX_POLL_INTERVAL_MS = 200;
/** The interval between polls, as a share of the time since the reload. The end of a reload is seen at most that late. */
const POLL_INTERVAL_SHARE = 0.2;
const LAST_POLL_TIMEOUT_MS = 500;
const NO_RESPONSE: PollResult = { state: 'pending', reason: 'no response' };

/**
 * A service counts as exited after this long without a main process. A shorter gap is normal while it re-executes
 * itself.
 */
const MAX_GAP_MS = 300;
const LIVENESS_INTERVAL_MS = 50;

/** The reason of a change that is unverified because confetd is shutting down. */
export const STOPPING = 'confetd is stopping and no longer monitors it';

interface ProofTask {
  readonly os: OperatingSystem;
  readonly poll: ProofPoll;
  readonly find: FindMainAgain;
  /** Addresses that the service must listen on. */
  readonly addresses: readonly FileAddress[];
  /** For the proof, and then again for the addresses. */
  readonly timeoutMs: number;
  /** The timeout of a proof that may come late: see `Proof.slowMs`. */
  readonly slowTimeoutMs?: number | undefined;
  /** See ServiceSpec.healthyForMs. */
  readonly healthyForMs: number;
}

export interface ProofResult extends Pick<ServiceResult, 'status' | 'reason' | 'output' | 'exceeded'> {
  /** The main process after the proof; undefined if the service has exited. */
  readonly main: ProcessInfo | undefined;
  /** Whether the service has said that it rejects the files, without ever having seemed to load them. */
  readonly isRejectedOutright?: boolean;
}

/**
 * Runs a proof, which verifies that a reload took effect: polls the service until it has loaded or rejected its files,
 * has exited, or the proof times out.
 */
export async function prove(task: ProofTask, main: ProcessInfo, signal: AbortSignal): Promise<ProofResult> {
  const { clock } = task.os;
  const start = clock.monotonicMs();
  const monitor = new LivenessMonitor(main, task.find, clock);
  const { result, waitedMs, timeout } = await awaitProof(task, monitor, signal);
  const { state, reason, output = '', isInconclusive, hint, limitedBy = timeout } = result;
  const activeReason = `${reason} after ${formatSeconds(clock.monotonicMs() - start)}`;
  const endMs = clock.monotonicMs() + (state === 'active' || state === 'unverified' ? task.healthyForMs : 0);
  if (!monitor.hasExited) await monitor.checkUntil(endMs, signal);
  if (monitor.hasExited) {
    const exitReason = `it exited ${formatSeconds(monitor.lastSeenMs - start)} after the reload`;
    return { status: 'rejected', reason: exitReason, output, main: undefined };
  }
  if (signal.aborted) return { status: 'unverified', reason: STOPPING, output, main: monitor.main };
  if (state === 'active') {
    // Poll once more: some services log the reload before its errors, and systemd restarts a unit that has exited.
    const later = await pollFor(LAST_POLL_TIMEOUT_MS, task, monitor, signal);
    if (later.state !== 'rejected')
      return { status: state, reason: activeReason, output, main: monitor.main };
    return { status: 'rejected', reason: later.reason, output: later.output ?? '', main: monitor.main };
  }
  if (state !== 'pending')
    return { status: state, reason, output, main: monitor.main, isRejectedOutright: state === 'rejected' };
  if (isInconclusive === true) return { status: 'unverified', reason, output, main: monitor.main };
  const timeoutReason = `${reason} within ${formatSeconds(waitedMs)}${hint === undefined ? '' : ` (${hint})`}`;
  return { status: 'rejected', reason: timeoutReason, output, main: monitor.main, exceeded: limitedBy };
}

/** Waits for the proof, and then for the addresses. `waitedMs` and `timeout` describe the wait that has come last. */
async function awaitProof(
  task: ProofTask,
  monitor: LivenessMonitor,
  signal: AbortSignal,
): Promise<{ result: PollResult; waitedMs: number; timeout: TimeoutSetting }> {
  const { timeoutMs, slowTimeoutMs } = task;
  let result = NO_RESPONSE;
  let waitedMs = 0;
  let nextMs = timeoutMs;
  do {
    result = await pollFor(nextMs, { ...task, addresses: [] }, monitor, signal, result);
    waitedMs += nextMs;
    if (result.isLoading === true) nextMs = timeoutMs;
    // More time doesn't help if confetd can't see enough.
    else nextMs = result.isInconclusive === true ? 0 : (slowTimeoutMs ?? 0) - waitedMs;
  } while (result.state === 'pending' && nextMs > 0 && !monitor.hasExited && !signal.aborted);
  if (result.state !== 'active')
    return { result, waitedMs, timeout: slowTimeoutMs === undefined ? 'proofTimeout' : 'reloadTimeout' };
  result = await requireListeners(result, task, monitor.main);
  if (result.state === 'pending') result = await pollFor(timeoutMs, task, monitor, signal, result);
  return { result, waitedMs: timeoutMs, timeout: 'proofTimeout' };
}

/** Polls for at most `ms`, and puts the quote into the reason. `known` is the result if no poll ends in that time. */
function pollFor(
  ms: number,
  task: ProofTask,
  monitor: LivenessMonitor,
  signal: AbortSignal,
  known = NO_RESPONSE,
): Promise<PollResult> {
  return withDeadline(task.os.clock, ms, signal, async (deadline) => {
    const { quote, ...polled } = await pollUntilFinal(task, monitor, known, deadline);
    return quote === undefined ? polled : { ...polled, reason: `${polled.reason} ${quoted(quote)}` };
  });
}

/** Describes an error in observing a service. A lack of permission is the usual one, if confetd doesn't run as root. */
export function describeObservationError(error: unknown): string {
  const code = systemCode(error);
  if (code !== 'EPERM' && code !== 'EACCES') return messageOf(error);
  const path = error instanceof Error && 'path' in error ? error.path : undefined;
  const action = typeof path === 'string' ? `read ${path}` : 'observe it';
  return `confetd has no permission to ${action}: run confetd as root or as the user of the service`;
}

/** Polls until the result is final, the service has exited or the deadline has passed. */
async function pollUntilFinal(
  task: ProofTask,
  monitor: LivenessMonitor,
  known: PollResult,
  deadline: AbortSignal,
): Promise<PollResult> {
  const { os, poll } = task;
  // A strategy that no longer answers must not extend the wait.
  let last: PollResult = { ...known, isLoading: false };
  const startMs = os.clock.monotonicMs();
  while (!deadline.aborted && !monitor.hasExited) {
    if (await monitor.check()) {
      const polled = poll(monitor.main, deadline).catch(
        (error): PollResult => ({
          state: isShortage(error) ? 'pending' : 'unverified',
          reason: describeObservationError(error),
        }),
      );
      last = (await unlessAborted(polled, deadline)) ?? last;
      if (last.state === 'active') last = await requireListeners(last, task, monitor.main);
      if (last.state !== 'pending') break;
    }
    const delayMs = (os.clock.monotonicMs() - startMs) * POLL_INTERVAL_SHARE;
    await sleep(os.clock, Math.min(Math.max(delayMs, MIN_POLL_INTERVAL_MS), MAX_POLL_INTERVAL_MS), deadline);
  }
  return last;
}

/**
 * Keeps a result pending until all addresses are bound: some services accept a configuration even if they can't bind
 * them.
 */
async function requireListeners(
  active: PollResult,
  { os, addresses }: ProofTask,
  main: ProcessInfo,
): Promise<PollResult> {
  if (addresses.length === 0) return active;
  const listeners = await os.sockets.listeners(main.pid);
  const open = new Set(listeners.flatMap(({ protocol, port }) => [`${protocol} ${port}`, `any ${port}`]));
  const missing = addresses.find(({ protocol = 'any', port }) => !open.has(`${protocol} ${port}`));
  return missing === undefined
    ? active
    : { state: 'pending', reason: `nothing listens on port ${quotedSetting(missing.port, missing)}` };
}

/** Finds the current main process of a service, which may have replaced `last`. */
type FindMainAgain = (last: ProcessInfo) => Promise<ProcessInfo | undefined>;

/** Tracks whether a service is alive, even if its main process is replaced. */
class LivenessMonitor {
  /** The main process when it was last seen. */
  main: ProcessInfo;
  /** Clock.monotonicMs() at that time. */
  lastSeenMs: number;
  hasExited = false;
  readonly #find: FindMainAgain;
  readonly #clock: Clock;

  constructor(main: ProcessInfo, find: FindMainAgain, clock: Clock) {
    this.main = main;
    this.lastSeenMs = clock.monotonicMs();
    this.#find = find;
    this.#clock = clock;
  }

  /** Whether the service has a main process at this moment. */
  async check(): Promise<boolean> {
    const found = await this.#find(this.main);
    const now = this.#clock.monotonicMs();
    if (found === undefined) {
      this.hasExited = now - this.lastSeenMs >= MAX_GAP_MS;
      return false;
    }
    this.main = found;
    this.lastSeenMs = now;
    return true;
  }

  /** Keeps checking the service until `endMs`, and beyond that while it is unclear whether it has exited. */
  async checkUntil(endMs: number, signal: AbortSignal): Promise<void> {
    let running = await this.check();
    while ((!running || this.#clock.monotonicMs() < endMs) && !this.hasExited && !signal.aborted) {
      await sleep(this.#clock, LIVENESS_INTERVAL_MS, signal);
      running = await this.check();
    }
  }
}
