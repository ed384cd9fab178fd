import { Mutex } from '../../lib/index.ts';
import type { AttemptCount, Checkpoint, PartialRevision } from './checkpoints.ts';
import type { HookInput } from './input.ts';
import type { SharedHook } from './shared-hook.ts';

/**
 * Counts the runs of a hook with `attempts` since its last success. No change overtakes one that has failed, so they
 * are all runs of the same change. A run is counted before it starts, because a crash leaves no time afterwards.
 *
 * The count is saved with the hook's checkpoint. With `once = "cluster"`, the one in the store takes precedence, and a
 * host reads it whenever it has got the lock. The methods reject if the store can't be used.
 */
export class Attempts {
  readonly #shared: SharedHook | undefined;
  /** Keeps a read from overtaking a write. */
  readonly #mutex = new Mutex();
  #count: AttemptCount | undefined;
  /** The number of runs that `retry` has forgiven on this host, until the next run has saved that. */
  #forgiven = 0;

  constructor(saved: AttemptCount | undefined, shared: SharedHook | undefined) {
    this.#count = saved;
    this.#shared = shared;
  }

  get saved(): AttemptCount | undefined {
    return this.#count;
  }

  /** The changes of a transaction that some host has delivered. The shared position has only whole revisions. */
  get partial(): PartialRevision | undefined {
    return this.#count?.partial;
  }

  /** The number of runs that have failed or were interrupted, if that is the limit or more. */
  exhausted(limit: number | undefined): number | undefined {
    const { runs = 0, forgiven = 0 } = this.#count ?? {};
    return limit !== undefined && runs - Math.max(forgiven, this.#forgiven) >= limit ? runs : undefined;
  }

  /**
   * Forgives the runs that this host knows of, rather than all. So a `retry` that is sent to every host allows the
   * same number of further runs as one that is sent to a single host.
   */
  forgive(): void {
    this.#forgiven = this.#count?.runs ?? 0;
  }

  /**
   * Reads the count of the cluster. `delivered`: see `HookWorker.#synchronize`. If the store has none, it gets that of
   * this host, as after an edit that has changed the hook's `sharedId`.
   */
  load(origin: string, delivered: number): Promise<void> {
    return this.#mutex.run(async () => {
      const shared = await this.#shared?.attempts();
      this.discardThrough(delivered);
      if (shared?.origin === origin && shared.revision > delivered) {
        if (shared.revision !== this.#count?.revision) this.#forgiven = 0;
        this.#count = shared;
      } else if (this.#count !== undefined) await this.#shared?.saveAttempts({ ...this.#count, origin });
    });
  }

  /** Counts a run that is about to start. */
  async begin(origin: string, { events, revision }: HookInput): Promise<void> {
    const before = this.#count;
    const { runs = 0, forgiven = 0, partial } = before ?? {};
    const count = {
      origin,
      revision: events[0]?.modRevision || revision,
      runs: runs + 1,
      forgiven: Math.max(forgiven, this.#forgiven),
      partial,
    };
    try {
      await this.#set(count);
    } catch (error) {
      if (this.#count === count) this.#count = before;
      throw error;
    }
  }

  /** Takes back {@link begin}, for a run that hasn't started or was no attempt. */
  async undo(): Promise<void> {
    const count = this.#count;
    if (count !== undefined && count.runs > 0) await this.#set({ ...count, runs: count.runs - 1 });
  }

  /** Ends the count, because its changes were delivered or skipped, which has led to `checkpoint` if there is one. */
  async end(checkpoint: Checkpoint | undefined): Promise<void> {
    const [count, shared] = [this.#count, this.#shared];
    this.#count = undefined;
    this.#forgiven = 0;
    // A position that passes the revision ends the count for all hosts, without another write.
    if (count === undefined || shared === undefined || (checkpoint?.revision ?? 0) >= count.revision) return;
    const ended = { ...count, runs: 0, forgiven: 0, partial: checkpoint?.partial };
    this.#count = ended;
    await this.#mutex.run(async () => {
      // A skip needs no lock, so another host may have skipped the same change, and counted a run of a later one.
      const stored = await shared.attempts();
      if (stored?.origin !== count.origin || !isPast(stored, ended)) await shared.saveAttempts(ended);
    });
  }

  /** Forgets the count if the hook has got past its change without a run on this host. */
  discardThrough(revision: number): void {
    if (this.#count === undefined || this.#count.revision > revision) return;
    this.#count = undefined;
    this.#forgiven = 0;
  }

  #set(count: AttemptCount): Promise<void> {
    this.#count = count;
    return this.#mutex.run(async () => await this.#shared?.saveAttempts(count));
  }
}

/** Whether a count is of the change that follows `ended`, or of a later one. */
function isPast({ revision, partial }: AttemptCount, ended: AttemptCount): boolean {
  if (revision !== ended.revision) return revision > ended.revision;
  return partial !== undefined && partial.count >= (ended.partial?.count ?? 0);
}
