import { type Backoff, backoffMs } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { type Clock, sleep } from '../../lib/io/index.js';
import type { CommandResult, CommandSpec, RunCommand } from '../../lib/subprocess/index.js';
import { EventQueue, type QueueLimits } from './event-queue.js';
import type { HookBatch, HookInput } from './input.js';
import { hookEnvironment, toJsonLines } from './input.js';

const REDACTED = '[redacted: with sensitive = false under [[hook]], it is logged]';
const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };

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
  readonly limits?: QueueLimits;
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
  readonly #queue: EventQueue;
  readonly #abort = new AbortController();
  /** Resolves when no changes are left; undefined while there are none. */
  #running: Promise<void> | undefined;

  constructor(options: HookOptions) {
    this.#options = options;
    this.#queue = new EventQueue(options.limits);
  }

  /**
   * Adds a batch. Returns false if it was accepted but the limits are exceeded, so that changes to the same key are
   * coalesced; callers that can wait should do so until {@link idle}.
   */
  push(batch: HookBatch): boolean {
    if (this.#abort.signal.aborted || batch.events.length === 0) return true;
    const wasCoalesced = this.#queue.isCoalesced;
    this.#queue.add(batch);
    if (this.#queue.isCoalesced && !wasCoalesced) {
      const fields = { hook: this.#options.name, revision: batch.revision };
      this.#options.log.warn(
        fields,
        'changes arrive faster than the hook runs: only the last change of each key is kept',
      );
    }
    this.#running ??= this.#runAll();
    return !this.#queue.isCoalesced;
  }

  /** Resolves when no command runs and no changes are pending, or after {@link close}. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Terminates the running command and starts no new one. */
  async close(): Promise<void> {
    this.#abort.abort();
    await this.idle();
  }

  async #runAll(): Promise<void> {
    const { retry, clock } = this.#options;
    const { signal } = this.#abort;
    let failures = 0;
    // RunCommand never rejects, and the code after it can only fail through a faulty callback.
    for (let input = this.#queue.drain(); input && !signal.aborted; input = this.#queue.drain()) {
      const ok = await this.#run(input);
      if (ok || retry === 'never') failures = 0;
      else {
        this.#queue.requeue(input);
        await sleep(clock, backoffMs(failures++, RETRY_BACKOFF), signal);
      }
    }
    this.#running = undefined;
  }

  /** Returns whether the command has succeeded. */
  async #run(input: HookInput): Promise<boolean> {
    const { command, timeoutMs, run, log, name, sensitive, onOutput } = this.#options;
    const result = await run(command, {
      timeoutMs,
      env: hookEnvironment(input),
      input: toJsonLines(input),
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
