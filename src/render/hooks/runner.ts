import type { Log } from '../../lib/io/index.js';
import type { CommandResult, CommandSpec, RunCommand } from '../../lib/subprocess/index.js';
import { EventQueue, type QueueLimits } from './event-queue.js';
import { type HookBatch, type HookInput, hookEnvironment, toJsonLines } from './input.js';

export interface HookOptions {
  /** Name for log entries. */
  readonly name: string;
  readonly command: CommandSpec;
  readonly timeoutMs: number;
  readonly run: RunCommand;
  readonly log: Log;
  readonly limits?: QueueLimits;
  /** Called at the end of each run. */
  readonly onResult?: (result: CommandResult, input: HookInput) => void;
  /** Called with output as it arrives. */
  readonly onOutput?: (chunk: Buffer) => void;
}

/**
 * Runs a command for changes, one run at a time; changes that arrive meanwhile go to the next run, in order. A failed
 * run isn't repeated. Above the limits only the last change of each key is kept.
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
    const { command, timeoutMs, run, onOutput, onResult } = this.#options;
    const { signal } = this.#abort;
    // RunCommand never rejects, and the code after it can only fail through a faulty callback.
    for (let input = this.#queue.drain(); input && !signal.aborted; input = this.#queue.drain()) {
      const result = await run(command, {
        timeoutMs,
        env: hookEnvironment(input),
        input: toJsonLines(input),
        signal,
        ...(onOutput === undefined ? {} : { onOutput }),
      });
      onResult?.(result, input);
    }
    this.#running = undefined;
  }
}
