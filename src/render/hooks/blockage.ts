import type { SourcePosition } from '../../backends/index.ts';
import type { Loss, SavedBlockage } from './checkpoints.ts';
import { coalesceEvents, type HookEvent } from './event.ts';
import type { Gap } from './input.ts';

/** Why keys seem lost. */
export type LossCause = Omit<Loss, 'keys'>;

/**
 * One period in which a hook is blocked, because its keys seem lost. A blockage knows the keys that are missing,
 * and sums up the changes since its beginning. The sum isn't saved: the gap with which the hook resumes covers it.
 * After a restart, the hook's input therefore lacks the earlier deletions, or without a history all earlier changes.
 */
export class Blockage {
  /** The position up to which the hook has got its events. */
  readonly since: SourcePosition;
  /**
   * The cause of the gap with which the hook resumes: `blocked`, unless the source has had a gap of its own meanwhile.
   */
  gap: Gap['cause'];
  /**
   * By cause, because losses end separately: a new key in one layer says nothing about the keys that another has lost.
   */
  readonly #missing = new Map<string, { readonly cause: LossCause; readonly keys: Set<string> }>();
  readonly #changes = new Map<string, HookEvent>();
  #losses: readonly Loss[] | undefined;

  constructor({ origin, revision }: SourcePosition, saved?: SavedBlockage) {
    this.since = { origin, revision };
    this.gap = saved?.gap ?? 'blocked';
    for (const { keys, ...cause } of saved?.losses ?? [])
      for (const key of keys) this.#addMissing(key, cause);
  }

  /** The missing keys, by cause, oldest first. The array stays the same until one of them changes. */
  get losses(): readonly Loss[] {
    this.#losses ??= [...this.#missing.values()].map(({ cause, keys }) => ({ ...cause, keys: [...keys] }));
    return this.#losses;
  }

  get missingCount(): number {
    return [...this.#missing.values()].reduce((sum, { keys }) => sum + keys.size, 0);
  }

  /** One event for each key that differs from what it was before the blockage, in the order of their last changes. */
  get changes(): readonly HookEvent[] {
    return [...this.#changes.values()];
  }

  /** Takes the next event of a key. With a `cause`, the key counts as missing; without one, it no longer does. */
  add(event: HookEvent, cause?: LossCause): void {
    const { key } = event;
    this.#removeMissing(key);
    if (cause !== undefined) this.#addMissing(key, cause);
    const older = this.#changes.get(key);
    const sum = older === undefined ? event : coalesceEvents(older, event);
    // The hook has never heard of a key that was created and deleted during the block, so it needn't hear of the
    // deletion.
    const hasComeAndGone = sum.type === 'delete' && sum.first?.change === 'created';
    this.#changes.delete(key);
    if (sum.change !== 'unchanged' && !hasComeAndGone) this.#changes.set(key, sum);
  }

  /** Ends losses. Their deletions stay among the changes. */
  endLosses(hasEnded: (cause: LossCause) => boolean): void {
    for (const [id, { cause }] of this.#missing) {
      if (!hasEnded(cause)) continue;
      this.#missing.delete(id);
      this.#losses = undefined;
    }
  }

  /** Ends losses, and removes their deletions from the changes. */
  discardLosses(hasEnded: (loss: Loss) => boolean): void {
    for (const { keys } of this.losses.filter(hasEnded))
      for (const key of keys) {
        this.#changes.delete(key);
        this.#removeMissing(key);
      }
  }

  /** Stops waiting for single keys. */
  forgetKeys(isForgotten: (key: string, cause: LossCause) => boolean): void {
    for (const loss of this.losses)
      for (const key of loss.keys) if (isForgotten(key, loss)) this.#removeMissing(key);
  }

  #addMissing(key: string, cause: LossCause): void {
    const id = `${cause.kind}\0${cause.origin}`;
    this.#missing.set(id, { cause, keys: (this.#missing.get(id)?.keys ?? new Set<string>()).add(key) });
    this.#losses = undefined;
  }

  #removeMissing(key: string): void {
    for (const [id, { keys }] of this.#missing) {
      if (!keys.delete(key)) continue;
      if (keys.size === 0) this.#missing.delete(id);
      this.#losses = undefined;
    }
  }
}
