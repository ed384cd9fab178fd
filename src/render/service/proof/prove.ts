import { messageOf } from '../../../lib/index.js';
import { sleep, unlessAborted, withDeadline } from '../../../lib/io/index.js';
import type { Host, ProcessInfo } from '../host.js';
import type { Address } from '../process/addresses.js';
import { seconds } from '../time.js';
import type { Judge, Verdict } from './evidence.js';
import { type FindAgain, MainWatch } from './main-watch.js';

const FIRST_REST_MS = 20;
const MAX_REST_MS = 200;
/** Some services take a configuration and end a moment later. */
const SETTLE_MS = 500;

/** The reason when a change is no longer observed. */
export const STOPPING = 'confetd is stopping and no longer watches it';

export interface ProofTask {
  readonly host: Host;
  readonly judge: Judge;
  readonly find: FindAgain;
  /** The service must listen on them. */
  readonly addresses: readonly Address[];
  readonly timeoutMs: number;
  /** See ServiceChange.redact. */
  readonly redact: (text: string) => string;
}

export interface Proven {
  readonly status: 'taken' | 'refused' | 'unproven';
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
  const verdictWithin = (ms: number): Promise<Verdict> =>
    withDeadline(clock, ms, signal, async (limit) => {
      const { quote, ...verdict } = await verdictOf(task, watch, limit);
      return quote === undefined
        ? verdict
        : { ...verdict, reason: `${verdict.reason} ${task.redact(quote)}` };
    });
  const { state, reason, output = '' } = await verdictWithin(task.timeoutMs);
  const taken = `${reason} after ${seconds(clock.monotonicMs() - start)}`;
  if (!watch.hasEnded) await watch.during(state === 'taken' || state === 'unproven' ? SETTLE_MS : 0, signal);
  if (watch.hasEnded) {
    const ended = `it ended ${seconds(watch.seenMs - start)} after the reload`;
    return { status: 'refused', reason: ended, output, main: undefined };
  }
  if (signal.aborted) return { status: 'unproven', reason: STOPPING, output, main: watch.main };
  if (state === 'taken') {
    // Some write that they reload before they write what is wrong, and systemd starts a unit that has ended again.
    const later = await verdictWithin(SETTLE_MS);
    if (later.state !== 'refused') return { status: state, reason: taken, output, main: watch.main };
    return { status: 'refused', reason: later.reason, output: later.output ?? '', main: watch.main };
  }
  if (state !== 'pending') return { status: state, reason, output, main: watch.main };
  const late = `${reason} within ${seconds(task.timeoutMs)}`;
  return { status: 'refused', reason: late, output, main: watch.main };
}

/** Asks until the verdict is final, the service has ended or the time is up. */
async function verdictOf(task: ProofTask, watch: MainWatch, limit: AbortSignal): Promise<Verdict> {
  const { host, judge } = task;
  let last: Verdict = { state: 'pending', reason: 'no answer' };
  let restMs = FIRST_REST_MS;
  while (!limit.aborted && !watch.hasEnded) {
    if (await watch.look()) {
      const asked = judge(watch.main, limit).catch(
        (error): Verdict => ({ state: 'unproven', reason: messageOf(error) }),
      );
      last = (await unlessAborted(asked, limit)) ?? last;
      if (last.state === 'taken') last = await withAddresses(last, task, watch.main);
      if (last.state !== 'pending') break;
    }
    await sleep(host.clock, restMs, limit);
    restMs = Math.min(restMs * 1.5, MAX_REST_MS);
  }
  return last;
}

/** Some services take a configuration although they can't listen on all of its addresses. */
async function withAddresses(
  taken: Verdict,
  { host, addresses }: ProofTask,
  main: ProcessInfo,
): Promise<Verdict> {
  if (addresses.length === 0) return taken;
  const ports = new Set((await host.sockets.listeners(main.pid)).map(({ port }) => port));
  const missing = addresses.find(({ port }) => !ports.has(port));
  return missing === undefined
    ? taken
    : { state: 'pending', reason: 'nothing listens on port', quote: String(missing.port) };
}
