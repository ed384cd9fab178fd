/**
 * Lets synchronous calls that are made together, as by `Promise.all(paths.map(…))`, share what they find out about the
 * file system. It is emptied in a microtask, so a call that has awaited another one never sees that one's results.
 */
export class BurstCache<Value> {
  readonly #values = new Map<string, Value>();

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  /** Returns the value. */
  set(key: string, value: Value): Value {
    if (this.#values.size === 0) queueMicrotask(() => this.#values.clear());
    this.#values.set(key, value);
    return value;
  }
}
