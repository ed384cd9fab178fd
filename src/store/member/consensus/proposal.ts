import type { ConfetdError, Thenable } from '../../../lib/index.js';
import { assert } from '../../../lib/index.js';

/** An outcome that nobody has asked for yet. */
type Settled = { readonly response: unknown } | { readonly error: ConfetdError };

/**
 * A request on its way through the log, and its outcome at the same time: every put creates this object and nothing
 * else to wait for. The type of the response depends on the request.
 */
export class Proposal implements Thenable<unknown> {
  readonly sequence: number;
  /** The encoded request. */
  readonly data: Buffer;
  /** The request is valid only in this term, because its leader decided on it; 0 if any leader may handle it. */
  readonly boundTo: number;
  readonly deadlineMs: number;
  /** Term of the leader that received it; 0 while it waits for one. */
  term = 0;
  /** Whether it may be sent to another leader once it is certain that the first one's log has lost it. */
  repeatable: boolean;
  #done: ((response: never) => void) | undefined = undefined;
  #failed: ((error: ConfetdError) => void) | undefined = undefined;
  #settled: Settled | undefined = undefined;

  constructor(sequence: number, data: Buffer, boundTo: number, deadlineMs: number) {
    this.sequence = sequence;
    this.data = data;
    this.boundTo = boundTo;
    this.deadlineMs = deadlineMs;
    this.repeatable = boundTo === 0;
  }

  // biome-ignore lint/suspicious/noThenProperty: proposals can be awaited.
  then(done: (response: never) => void, failed: (error: ConfetdError) => void): void {
    assert(this.#done === undefined, 'only one caller can wait for a proposal');
    this.#done = done;
    this.#failed = failed;
    const settled = this.#settled;
    if (settled === undefined) return;
    if ('error' in settled) failed(settled.error);
    else done(settled.response as never);
  }

  /** Its entry has been applied. Either this or {@link fail} is called, once. */
  succeed(response: unknown): void {
    if (this.#done === undefined) this.#settled = { response };
    else this.#done(response as never);
  }

  fail(error: ConfetdError): void {
    if (this.#failed === undefined) this.#settled = { error };
    else this.#failed(error);
  }
}
