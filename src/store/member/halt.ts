import { ConfetdError, isAddonError, messageOf, originalError, systemCode } from '../../lib/index.ts';
import { BackendFullError } from '../mvcc/index.ts';

/**
 * Converts an exception that halts a member, or keeps it from starting, into an error for the user. A disk error isn't
 * reported as a bug.
 */
export function toFatalError(thrown: unknown): ConfetdError {
  const error = originalError(thrown);
  if (error instanceof ConfetdError) return error;
  const text = messageOf(error);
  const cause = { cause: error };
  if (isAddonError(error)) return new ConfetdError('config', text, cause);
  if (systemCode(error) === 'EACCES')
    return new ConfetdError(
      'disk',
      `${text}: give the data directory to the account that runs confetd`,
      cause,
    );
  if (error instanceof BackendFullError || systemCode(error) !== undefined)
    return new ConfetdError('disk', `${text}: check the disk, then start again`, cause);
  return new ConfetdError('internal', `${text} (this is a bug in confetd: please report it)`, cause);
}

/**
 * Signals the fatal error that halts a member. Only the first error counts; a listener that is added afterwards is
 * called immediately.
 */
export class Halt {
  readonly #listeners: ((reason: ConfetdError) => void)[] = [];
  #reason: ConfetdError | undefined;

  get isHalted(): boolean {
    return this.#reason !== undefined;
  }

  trigger(error: unknown): void {
    if (this.#reason !== undefined) return;
    const reason = toFatalError(error);
    this.#reason = reason;
    for (const listener of this.#listeners) listener(reason);
  }

  /** Listeners are called in the order in which they were added. */
  onHalt(listener: (reason: ConfetdError) => void): void {
    if (this.#reason === undefined) this.#listeners.push(listener);
    else listener(this.#reason);
  }
}
