/** Runs a task for each item, at most `atOnce` at the same time. Returns the results in the order of the items. */
export async function inParts<Item, Result>(
  items: readonly Item[],
  atOnce: number,
  task: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  // Unlike the array's own iterator, a generator ends for all loops when a task fails in one of them.
  const rest = (function* () {
    yield* items.entries();
  })();
  const runNext = async (): Promise<void> => {
    for (const [at, item] of rest) results[at] = await task(item);
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, runNext));
  return results;
}
