/** For `using _ = defer(cleanUp)`, which calls `cleanUp` when the block is left in any way, like Go's `defer`. */
export function defer(cleanUp: () => void): Disposable {
  return { [Symbol.dispose]: cleanUp };
}
