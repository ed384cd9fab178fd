/** A binary search for the first element that passes a test, which all later ones must pass too. The length if none does. */
export function firstIndex<T>(sorted: ArrayLike<T>, passes: (element: T) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(sorted[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
