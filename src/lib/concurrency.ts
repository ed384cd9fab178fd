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
 * Returns a function that runs the task for a key, one run at a time. Callers that arrive during a run share the next
 * one, so none gets a result from before its call, and at most one run waits.
 */
export function coalesced<Key extends object>(
  task: (key: Key) => Promise<void>,
): (key: Key) => Promise<void> {
  const runs = new WeakMap<Key, { readonly mutex: Mutex; next?: Promise<void> | undefined }>();
  return (key) => {
    const run = runs.get(key) ?? { mutex: new Mutex() };
    runs.set(key, run);
    run.next ??= run.mutex.run(() => {
      run.next = undefined;
      return task(key);
    });
    return run.next;
  };
}

/** Like {@link coalesced}, but a run gets the items of all callers who share it. A call without items does nothing. */
export function collecting<Item>(
  task: (items: readonly Item[]) => Promise<void>,
): (items: readonly Item[]) => Promise<void> {
  const waiting = new Set<Item>();
  const run = coalesced(() => {
    const items = [...waiting];
    waiting.clear();
    return task(items);
  });
  return async (items) => {
    for (const item of items) waiting.add(item);
    if (items.length > 0) await run(waiting);
  };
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
