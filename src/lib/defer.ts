/** For `using _ = defer(cleanUp)`, which calls `cleanUp` when the block is left in any way, like Go's `defer`. */
export function defer(cleanUp: () => void): Disposable {
  return { [Symbol.dispose]: cleanUp };
}

/** Like {@link defer}, for `await using`. */
export function deferAsync(cleanUp: () => Promise<void>): AsyncDisposable {
  return { [Symbol.asyncDispose]: cleanUp };
}
