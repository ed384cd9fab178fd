import type { Log } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import type { CommandResult, CommandSpec, RunCommand } from '../../lib/subprocess/index.js';
import { Pending, type PendingLimits } from './event-queue.js';
import type { HookBatch, HookInput } from './input.js';
import { environmentOf, linesOf } from './input.js';

export interface HookOptions {
  /** Name for log entries. */
  readonly name: string;
  readonly command: CommandSpec;
  readonly timeoutMs: number;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether to repeat the batch of a failed run: `again` (with backoff, until a run succeeds) or `never`. */
  readonly retry: 'again' | 'never';
  /** Keeps the command's output out of the log. */
  readonly sensitive?: boolean;
  readonly limits?: PendingLimits;
  /** Called at the end of each run. */
  readonly onResult?: (result: CommandResult, input: HookInput) => void;
  /** Called with output as it arrives. */
  readonly onOutput?: (chunk: Buffer) => void;
}

/**
 * Runs a command for changes, one run at a time; changes that arrive meanwhile go to the next run, in order. With
 * `retry: 'again'` every change is part of a successful run at least once, so the command must be idempotent: a failed
 * batch is retried, together with newer changes, after 1 s, 2 s, … 60 s. Above the limits only the last change of each
 * key is kept.
 */
export class HookRunner {
  readonly #options: HookOptions;
  readonly #pending: Pending;
  readonly #abort = new AbortController();
  /** Resolves when no changes are left; undefined while there are none. */
  #running: Promise<void> | undefined;

  constructor(options: HookOptions) {
    this.#options = options;
    this.#pending = new Pending(options.limits);
  }

  /**
   * Adds a batch. Returns false if it was accepted but the limits are exceeded, so that changes to the same key are
   * merged; callers that can wait should do so until {@link idle}.
   */
  push(batch: HookBatch): boolean {
    if (this.#abort.signal.aborted || batch.events.length === 0) return true;
    const mergedBefore = this.#pending.merged;
    this.#pending.add(batch);
    if (this.#pending.merged && !mergedBefore) {
      const fields = { hook: this.#options.name, revision: batch.revision };
      this.#options.log.warn(
        fields,
        'changes arrive faster than the hook runs: only the last change of each key is kept',
      );
    }
    this.#running ??= this.#runAll();
    return !this.#pending.merged;
  }

  /** Resolves when no command runs and no changes are pending, or after {@link close}. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Ends the current run and starts no new one. */
  async close(): Promise<void> {
    this.#abort.abort();
    await this.idle();
  }

  async #runAll(): Promise<void> {
    const { retry, clock } = this.#options;
    const { signal } = this.#abort;
    let failures = 0;
    // RunCommand never rejects, and the code after it can only fail through a faulty callback.
    for (let input = this.#pending.take(); input && !signal.aborted; input = this.#pending.take()) {
      const ok = await this.#run(input);
      if (ok || retry === 'never') failures = 0;
      else {
        this.#pending.putBack(input);
        await sleep(clock, Math.min(FIRST_RETRY_MS * 2 ** failures++, MAX_RETRY_MS), signal);
      }
    }
    this.#running = undefined;
  }

  /** Returns whether the command has succeeded. */
  async #run(input: HookInput): Promise<boolean> {
    const { command, timeoutMs, run, log, name, sensitive, onOutput } = this.#options;
    const result = await run(command, {
      timeoutMs,
      env: environmentOf(input),
      input: linesOf(input),
      signal: this.#abort.signal,
      ...(onOutput === undefined ? {} : { onOutput }),
    });
    const fields = {
      hook: name,
      revision: input.revision,
      count: input.count,
      outcome: result.outcome,
      ms: Math.round(result.durationMs),
    };
    const output = sensitive === true && result.output !== '' ? REDACTED : result.output;
    if (result.ok) log.info(fields, 'hook ran');
    else if (!this.#abort.signal.aborted) log.error({ ...fields, output }, 'hook failed');
    this.#options.onResult?.(result, input);
    return result.ok;
  }
}

const REDACTED = '[redacted: with sensitive = false under [[hook]], it is logged]';
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 60_000;
