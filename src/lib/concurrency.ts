import pLimit from 'p-limit';

/**
 * Runs one asynchronous task at a time, in the order of the calls. It isn't reentrant, and its queue has no bound of its
 * own: the caller limits how many tasks wait.
 */
export class Mutex {
  readonly #limit = pLimit(1);

  /** Settles as the task does. The task never starts synchronously, and its failure doesn't affect later tasks. */
  run<Result>(task: () => Result | PromiseLike<Result>): Promise<Result> {
    return this.#limit(task);
  }

  /** Resolves when all tasks that have been queued so far have settled. */
  idle(): Promise<void> {
    return this.#limit(() => {});
  }
}

/**
 * Runs a task for each item, at most `concurrency` at a time, and returns the results in the order of the items. Rejects
 * with the first failure, after which no further task starts.
 */
export function mapConcurrently<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  task: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const limit = pLimit(concurrency);
  return limit.map(items, async (item) => {
    try {
      return await task(item);
    } catch (error) {
      limit.clearQueue();
      throw error;
    }
  });
}
