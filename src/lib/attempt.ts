/** Returns the result of a synchronous operation, or undefined if it throws. For failures whose reason doesn't matter. */
export function attempt<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch {
    return undefined;
  }
}
