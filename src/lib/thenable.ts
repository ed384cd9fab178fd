/**
 * A result that may come later. It can be awaited like a promise, but costs less: `then` calls back directly, as soon as
 * the result is known, even before `then` returns. It must be called only once, and the callbacks must
 * not throw.
 */
export interface Thenable<T> {
  then(onResult: (result: T) => void, onError: (error: Error) => void): void;
}
