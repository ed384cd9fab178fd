/**
 * A result that may come later. It can be awaited like a promise, but costs less: `then` calls back directly, in the
 * turn in which the result is known, even before `then` returns. It must be called only once, and the callbacks must
 * not throw.
 */
export interface Eventual<T> {
  then(done: (result: T) => void, failed: (error: Error) => void): void;
}
