import { ConfetdError, messageOf, systemCode } from '../../lib/index.js';
import { BackendFullError } from '../mvcc/index.js';

/**
 * Converts an exception that ends a member, or keeps it from starting, into an error for the user. An error of the disk
 * isn't reported as a defect.
 */
export function failureOf(error: unknown): ConfetdError {
  if (error instanceof ConfetdError) return error;
  const text = messageOf(error);
  const cause = { cause: error };
  if (error instanceof BackendFullError || systemCode(error) !== undefined)
    return new ConfetdError('disk', `${text}: check the disk, then start again`, cause);
  return new ConfetdError('internal', `${text} (this is a defect of confetd: please report it)`, cause);
}

/** Why a member can't go on. Only the first reason counts; a listener added afterwards is called at once. */
export class Halt {
  readonly #listeners: ((reason: ConfetdError) => void)[] = [];
  #reason: ConfetdError | undefined;

  get isDecided(): boolean {
    return this.#reason !== undefined;
  }

  because(error: unknown): void {
    if (this.#reason !== undefined) return;
    const reason = failureOf(error);
    this.#reason = reason;
    for (const listener of this.#listeners) listener(reason);
  }

  /** Listeners are called in the order in which they were added. */
  hear(listener: (reason: ConfetdError) => void): void {
    if (this.#reason === undefined) this.#listeners.push(listener);
    else listener(this.#reason);
  }
}
