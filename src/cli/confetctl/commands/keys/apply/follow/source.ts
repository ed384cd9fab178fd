import { backoffMs, defer, formatDuration, messageOf } from '../../../../../../lib/index.ts';
import { type Clock, sleep } from '../../../../../../lib/io/index.ts';
import {
  describeExit,
  type RunCommand,
  uninheritedVariables,
} from '../../../../../../lib/subprocess/index.ts';
import { goQuote, truncated, truncatedList } from '../../../../../../lib/text/index.ts';
import type { ApplyFlags } from '../flags.ts';
import { type List, ListBuffer, parseList } from './list.ts';
import { type FollowLog, RecurringProblem } from './log.ts';

/** The time in which a command must deliver a list, unless --interval is longer. */
const LIST_TIMEOUT_MS = 30_000;
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 5_000;
/** Of a command's standard error, at most this many chunks are logged in a minute. */
const MAX_MESSAGES = 20;
const MAX_NAMED_ENTRIES = 3;

/** A source works from a list until its next failure. Silence is no failure, nor is a command's exit with 0 after a list. */
export type SourceState =
  { readonly list: List; readonly failure?: never } | { readonly list?: never; readonly failure: string };

export interface SourceDeps {
  readonly clock: Clock;
  readonly run: RunCommand;
  readonly log: FollowLog;
  /** Gets each new state. A repetition of the current list or failure is none. */
  readonly onChange: (state: SourceState) => void;
}

type SourceFlags = Pick<ApplyFlags, 'prefix' | 'follow' | 'interval'>;

/** Gets lists from a command or from standard input, and reports when that fails. */
export class ListSource {
  readonly #flags: SourceFlags;
  readonly #deps: SourceDeps;
  readonly #failure: RecurringProblem;
  readonly #messages: RecurringProblem;
  readonly #skipped: RecurringProblem;
  #messageQuota = { untilMs: 0, left: 0 };
  #state: SourceState = { failure: 'the source has printed no list yet' };
  /** The text of the current list, so that a repetition needn't be parsed. */
  #text: Buffer | undefined;

  constructor(flags: SourceFlags, deps: SourceDeps) {
    this.#flags = flags;
    this.#deps = deps;
    this.#failure = new RecurringProblem(deps.log);
    this.#messages = new RecurringProblem(deps.log);
    this.#skipped = new RecurringProblem(deps.log);
  }

  get state(): SourceState {
    return this.#state;
  }

  /** Runs the command again and again. Resolves when the signal has aborted and the command has ended. */
  async runCommand(command: readonly string[], signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const { follow, interval } = this.#flags;
    const backoff = { initialMs: FIRST_RETRY_MS, maxMs: Math.max(interval, MAX_RETRY_MS) };
    for (let retries = 0; !signal.aborted;) {
      const startMs = clock.monotonicMs();
      const hasList = await this.#runOnce(command, signal);
      if (hasList && (!follow || clock.monotonicMs() - startMs >= MAX_RETRY_MS)) retries = 0;
      await sleep(clock, hasList && !follow ? interval : backoffMs(retries++, backoff), signal);
    }
  }

  /** Resolves at the end of the input. */
  async readLines(input: AsyncIterable<Buffer | string>): Promise<void> {
    const buffer = new ListBuffer();
    const timer = this.#deps.clock.schedule(LIST_TIMEOUT_MS, () =>
      this.#fail(this.#silence(LIST_TIMEOUT_MS)),
    );
    using _ = defer(() => timer.cancel());
    for await (const chunk of input)
      for (const line of buffer.lines(Buffer.from(chunk))) if (await this.#accept(line)) timer.cancel();
  }

  /** Marks the source as not working until its next list. */
  discardList(failure: string): void {
    if (this.#state.failure === failure) return;
    this.#state = { failure };
    this.#text = undefined;
    this.#deps.onChange(this.#state);
  }

  /** Returns whether the command has delivered a list. */
  async #runOnce(command: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { clock, run } = this.#deps;
    const { follow, interval } = this.#flags;
    const buffer = new ListBuffer();
    const kill = new AbortController();
    const stop = (): void => kill.abort();
    signal.addEventListener('abort', stop);
    const timeoutMs = Math.max(interval, LIST_TIMEOUT_MS);
    const timer = clock.schedule(timeoutMs, () => kill.abort(this.#silence(timeoutMs)));
    let hasList = false;
    let parsed = Promise.resolve();
    const acceptLines = async (lines: readonly Buffer[], earlier: Promise<void>): Promise<void> => {
      await earlier;
      for (const line of lines) if (await this.#accept(line)) hasList = true;
      if (hasList) timer.cancel();
    };
    const { ok, exit } = await run(command, {
      timeoutMs: Number.POSITIVE_INFINITY,
      signal: kill.signal,
      leavesNoProcesses: true,
      env: uninheritedVariables(),
      onOutput: (chunk) => this.#logMessage(chunk),
      onStdout: (chunk) => {
        // A pipeline that is being killed may still print a list, which lacks servers.
        if (kill.signal.aborted) return;
        try {
          if (follow) parsed = acceptLines([...buffer.lines(chunk)], parsed);
          else buffer.push(chunk);
        } catch (error) {
          kill.abort(error);
        }
      },
    });
    timer.cancel();
    signal.removeEventListener('abort', stop);
    await parsed;
    if (signal.aborted) return false;
    if (kill.signal.aborted) this.#fail(`${command[0]} was killed: ${messageOf(kill.signal.reason)}`);
    else if (!ok) this.#fail('program' in exit ? describeExit(exit) : `${command[0]}: ${describeExit(exit)}`);
    else if (!follow) return await this.#accept(buffer.take());
    else if (hasList) this.#messages.report(`${command[0]} has exited, and is started again`);
    else this.#fail(`${command[0]} has exited without a list on a complete line`);
    return hasList;
  }

  /** Returns whether the bytes are a list. */
  async #accept(bytes: Buffer): Promise<boolean> {
    if (this.#text?.equals(bytes) === true) return true;
    try {
      this.#state = { list: await this.#parse(bytes) };
    } catch (error) {
      this.#fail(messageOf(error), "the source's output isn't a valid list");
      return false;
    }
    this.#text = bytes;
    if (this.#failure.end('the source works again')) this.#messages.end();
    this.#deps.onChange(this.#state);
    return true;
  }

  /** Parses a list, and warns of the entries that are skipped. */
  async #parse(bytes: Buffer): Promise<List> {
    const { prefix, follow } = this.#flags;
    const skipped: string[] = [];
    try {
      return await parseList(bytes, prefix, follow ? 'line' : 'output', (entry) => skipped.push(entry));
    } finally {
      const names = skipped.slice(0, MAX_NAMED_ENTRIES).map((entry) => goQuote(truncated(entry, 200)));
      if (skipped.length === 0) this.#skipped.end();
      else
        this.#skipped.report(
          `warning: skipped ${truncatedList(names, MAX_NAMED_ENTRIES, skipped.length)}: a key can't have a control character, or a part that is empty, "." or "..". Change the name in the source or in the script`,
        );
    }
  }

  #silence(timeoutMs: number): string {
    const time = formatDuration(timeoutMs);
    return this.#flags.follow
      ? `no list within ${time}: print one at the start, without buffering, as jq --unbuffered -c does`
      : `it didn't exit within ${time}: if it is slow, raise --interval; if it is meant to keep running, use --follow`;
  }

  /** The state gets only `summary`, which other users may see, and which therefore must not quote the output. */
  #fail(reason: string, summary = reason): void {
    this.#failure.report(`warning: the source failed, so the keys stay as they are: ${reason}`);
    this.discardList(summary);
  }

  #logMessage(chunk: Buffer): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs >= this.#messageQuota.untilMs)
      this.#messageQuota = { untilMs: nowMs + 60_000, left: MAX_MESSAGES };
    if (this.#messageQuota.left-- > 0)
      this.#messages.report(chunk.toString().replace(/^(?=.)/gm, 'source: '));
  }
}
