/** The value of a key; null if the key doesn't exist. */
export type Value = string | null;

/** A client's request for one key. */
export type Action =
  | { readonly kind: 'put'; readonly value: string }
  | { readonly kind: 'get' }
  | { readonly kind: 'delete' }
  /** Puts `value` if the key's value is `expected`. */
  | { readonly kind: 'compareAndSwap'; readonly expected: Value; readonly value: string };

/** The response to an {@link Action}. */
export type Output =
  /** The response to a put, or to a delete that doesn't report whether the key existed. */
  | { readonly kind: 'done' }
  /** The response to a get. */
  | { readonly kind: 'found'; readonly value: Value }
  /** Whether a delete found the key, or whether a compare-and-swap succeeded. */
  | { readonly kind: 'changed'; readonly changed: boolean };

/**
 * One call of one client. Calls that certainly had no effect (rejected before they were proposed) must be left out of
 * the history.
 */
export interface Operation {
  /** Used only in the explanation. */
  readonly client: string;
  readonly key: string;
  readonly action: Action;
  /**
   * A timestamp in any unit. An operation precedes another if it returned strictly before the other was called. With a
   * coarse clock, use {@link History}, whose timestamps are distinct.
   */
  readonly called: number;
  /** Infinity if `output` is undefined. */
  readonly returned: number;
  /**
   * Undefined if the outcome is unknown, as after a timeout: the operation takes effect at any time after the call, or
   * never.
   */
  readonly output: Output | undefined;
}

/** A call in progress. The three ways to complete it are Jepsen's `:ok`, `:info` and `:fail`. */
export interface PendingCall {
  ok(output: Output): void;
  /** The call may have taken effect, or still may. A call that is never completed counts as this. */
  unknown(): void;
  /** The call has no effect, so it is removed from the history. */
  fail(): void;
}

/** Minimum difference between two timestamps. A double still resolves it at the size of `Date.now()`. */
const MIN_TIME_STEP = 0.001;

/** Records the calls of clients and their outputs, with strictly increasing timestamps. */
export class History {
  readonly #now: () => number;
  readonly #calls = new Set<{ operation: Operation }>();
  #last = Number.NEGATIVE_INFINITY;

  /** `now` is the clock, such as `performance.now`. */
  constructor(now: () => number) {
    this.#now = now;
  }

  call(client: string, key: string, action: Action): PendingCall {
    const pending = { returned: Number.POSITIVE_INFINITY, output: undefined };
    const call = { operation: { client, key, action, called: this.#timestamp(), ...pending } as Operation };
    this.#calls.add(call);
    let ended = false;
    const end = (finish: () => void): void => {
      if (ended) throw new Error('this call has ended already');
      ended = true;
      finish();
    };
    return {
      ok: (output) =>
        end(() => {
          call.operation = { ...call.operation, returned: this.#timestamp(), output };
        }),
      unknown: () => end(() => {}),
      fail: () => end(() => this.#calls.delete(call)),
    };
  }

  /** The operations in the order of their calls. Pending ones have an unknown outcome. */
  get operations(): Operation[] {
    return [...this.#calls].map(({ operation }) => operation);
  }

  #timestamp(): number {
    this.#last = Math.max(this.#now(), this.#last + MIN_TIME_STEP);
    return this.#last;
  }
}
