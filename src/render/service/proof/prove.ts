import { messageOf } from '../../../lib/index.js';
import { type Clock, sleep, unlessAborted, withDeadline } from '../../../lib/io/index.js';
import type { Address } from '../addresses.js';
import type { Host, ProcessInfo } from '../host.js';
import { seconds } from '../poll.js';
import type { PollResult, ProofPoll } from './strategy.js';

const FIRST_REST_MS = 20;
const MAX_REST_MS = 200;
/** Some services take a configuration and end a moment later. */
const SETTLE_MS = 500;

/** The reason when a change is no longer observed. */
export const STOPPING = 'confetd is stopping and no longer watches it';

export interface ProofTask {
  readonly host: Host;
  readonly judge: ProofPoll;
  readonly find: FindAgain;
  /** The service must listen on them. */
  readonly addresses: readonly Address[];
  readonly timeoutMs: number;
  /** See ServiceChange.redact. */
  readonly redact: (text: string) => string;
}

export interface Proven {
  readonly status: 'active' | 'rejected' | 'unverified';
  readonly reason: string;
  readonly output: string;
  /** The main process at the end; undefined if the service has ended. */
  readonly main: ProcessInfo | undefined;
}

/** Watches a service after a reload until it is certain whether it has taken its files, or the time is up. */
export async function prove(task: ProofTask, main: ProcessInfo, signal: AbortSignal): Promise<Proven> {
  const { clock } = task.host;
  const start = clock.monotonicMs();
  const watch = new MainWatch(main, task.find, clock);
  const verdictWithin = (ms: number): Promise<PollResult> =>
    withDeadline(clock, ms, signal, async (limit) => {
      const { quote, ...verdict } = await verdictOf(task, watch, limit);
      return quote === undefined
        ? verdict
        : { ...verdict, reason: `${verdict.reason} ${task.redact(quote)}` };
    });
  const { state, reason, output = '' } = await verdictWithin(task.timeoutMs);
  const taken = `${reason} after ${seconds(clock.monotonicMs() - start)}`;
  if (!watch.hasEnded)
    await watch.during(state === 'active' || state === 'unverified' ? SETTLE_MS : 0, signal);
  if (watch.hasEnded) {
    const ended = `it ended ${seconds(watch.seenMs - start)} after the reload`;
    return { status: 'rejected', reason: ended, output, main: undefined };
  }
  if (signal.aborted) return { status: 'unverified', reason: STOPPING, output, main: watch.main };
  if (state === 'active') {
    // Some write that they reload before they write what is wrong, and systemd starts a unit that has ended again.
    const later = await verdictWithin(SETTLE_MS);
    if (later.state !== 'rejected') return { status: state, reason: taken, output, main: watch.main };
    return { status: 'rejected', reason: later.reason, output: later.output ?? '', main: watch.main };
  }
  if (state !== 'pending') return { status: state, reason, output, main: watch.main };
  const late = `${reason} within ${seconds(task.timeoutMs)}`;
  return { status: 'rejected', reason: late, output, main: watch.main };
}

/** Asks until the verdict is final, the service has ended or the time is up. */
async function verdictOf(task: ProofTask, watch: MainWatch, limit: AbortSignal): Promise<PollResult> {
  const { host, judge } = task;
  let last: PollResult = { state: 'pending', reason: 'no answer' };
  let restMs = FIRST_REST_MS;
  while (!limit.aborted && !watch.hasEnded) {
    if (await watch.look()) {
      const asked = judge(watch.main, limit).catch(
        (error): PollResult => ({ state: 'unverified', reason: messageOf(error) }),
      );
      last = (await unlessAborted(asked, limit)) ?? last;
      if (last.state === 'active') last = await withAddresses(last, task, watch.main);
      if (last.state !== 'pending') break;
    }
    await sleep(host.clock, restMs, limit);
    restMs = Math.min(restMs * 1.5, MAX_REST_MS);
  }
  return last;
}

/** Some services take a configuration although they can't listen on all of its addresses. */
async function withAddresses(
  taken: PollResult,
  { host, addresses }: ProofTask,
  main: ProcessInfo,
): Promise<PollResult> {
  if (addresses.length === 0) return taken;
  const ports = new Set((await host.sockets.listeners(main.pid)).map(({ port }) => port));
  const missing = addresses.find(({ port }) => !ports.has(port));
  return missing === undefined
    ? taken
    : { state: 'pending', reason: 'nothing listens on port', quote: String(missing.port) };
}

/** While a service restarts, it has no main process for a moment. */
const MAX_GAP_MS = 300;
const REST_MS = 50;

/** Finds the main process of a service again. It may be a new one. */
export type FindAgain = (last: ProcessInfo) => Promise<ProcessInfo | undefined>;

/** Watches whether a service is alive, also when its main process is replaced by another one. */
export class MainWatch {
  /** The main process when it was last seen. */
  main: ProcessInfo;
  /** Clock.monotonicMs() at that time. */
  seenMs: number;
  hasEnded = false;
  readonly #find: FindAgain;
  readonly #clock: Clock;

  constructor(main: ProcessInfo, find: FindAgain, clock: Clock) {
    this.main = main;
    this.seenMs = clock.monotonicMs();
    this.#find = find;
    this.#clock = clock;
  }

  /** Whether the service has a main process at this moment. */
  async look(): Promise<boolean> {
    const found = await this.#find(this.main);
    const now = this.#clock.monotonicMs();
    if (found === undefined) {
      this.hasEnded = now - this.seenMs >= MAX_GAP_MS;
      return false;
    }
    this.main = found;
    this.seenMs = now;
    return true;
  }

  /** Watches for a while, or until the service has ended. */
  async during(ms: number, signal: AbortSignal): Promise<void> {
    const end = this.#clock.monotonicMs() + ms;
    let running = await this.look();
    while ((!running || this.#clock.monotonicMs() < end) && !this.hasEnded && !signal.aborted) {
      await sleep(this.#clock, REST_MS, signal);
      running = await this.look();
    }
  }
}
