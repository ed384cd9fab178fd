// Which keys an operator has to roll back, so that a file recovers from a bad change.

import type { RenderCause } from '../../../proto/generated/render.js';
import { inSubtrees, type Mirror, type Subtree, textPrefix } from '../../backends/index.js';
import { hasHistory } from '../../guards/index.js';
import { type Reason, stateOf, type Undo } from '../../model/index.js';

/** More keys don't belong in a command line. */
const MAX_KEYS = 20;

/**
 * The rollback of some changes. Undefined if `confetctl rollback` couldn't undo any of them, because the keys belong to
 * another backend or come and go with leases. If not all keys are known, it restores the `subtrees` that they are in.
 */
export function undoOf(
  { keys: changed, count }: RenderCause,
  subtrees: readonly Subtree[],
  mirror: Pick<Mirror, 'get' | 'origin'>,
): Undo | undefined {
  const stored = changed.filter(
    ({ key, revision, changedBy }) =>
      revision > 1 && changedBy?.isInternal !== true && mirror.get(key)?.lease === undefined,
  );
  if (stored.length === 0 || !hasHistory(mirror.origin)) return undefined;
  const prefixOf = (key: string): string => {
    const subtree = subtrees.find((one) => inSubtrees([one], key)) ?? '';
    const end = key.indexOf('/', Math.max(1, (textPrefix(subtree) ?? subtree).length));
    return end < 0 ? key : key.slice(0, end + 1);
  };
  const isComplete = count <= changed.length;
  return combineUndos(
    stored.map(({ key, revision }) => ({ keys: [isComplete ? key : prefixOf(key)], revision: revision - 1 })),
  );
}

/** One rollback that does the work of several; undefined if there are none, or if they have too many keys. */
export function combineUndos(undos: readonly Undo[]): Undo | undefined {
  const keys = [...new Set(undos.flatMap((undo) => undo.keys))].sort();
  if (keys.length === 0 || keys.length > MAX_KEYS) return undefined;
  return {
    keys,
    revision: undos.reduce((oldest, { revision }) => Math.min(oldest, revision), Number.POSITIVE_INFINITY),
  };
}

/** How a reconcile has ended. A change is `Untried` while a pause, a rollout or another file holds it back. */
type Ending = 'UpToDate' | 'Failed' | 'Untried';

export function endingOf(reason: Reason | undefined): Ending {
  if (reason === undefined) return 'UpToDate';
  return stateOf(reason) === 'Paused' || 'rollout' in reason || 'by' in reason ? 'Untried' : 'Failed';
}

/** Follows the reconciles of one file, and knows how to get back to the last keys with which it worked. */
export class UndoTracker {
  #ending: Ending = 'UpToDate';
  #undos: readonly Undo[] = [];

  /**
   * While the file fails: the rollback of the change with which that began, and then one that includes all later changes.
   * While it is up to date: the rollback of its last change, for a service that crashes afterwards.
   */
  get undos(): readonly Undo[] {
    return this.#undos;
  }

  /** `change` undoes the keys that have caused the reconcile. `isNew`: it had other keys or wrote another content. */
  record(ending: Ending, change: Undo | undefined, isNew: boolean): void {
    const before = this.#ending;
    this.#ending = ending;
    // Undoing a correction would bring the failure back.
    if (ending === 'UpToDate' && before !== 'UpToDate') this.clear();
    else if (before === 'UpToDate') {
      if (isNew || ending !== 'UpToDate') this.#undos = change === undefined ? [] : [change];
    } else if (change !== undefined) this.#addLater(change, before);
  }

  clear(): void {
    this.#undos = [];
  }

  #addLater(change: Undo, before: Ending): void {
    const [first] = this.#undos;
    // Keys aren't the cause of a failure that began without them.
    if (first === undefined && before === 'Failed') return;
    const all = combineUndos([...this.#undos, change]);
    // The first change stays the likely cause if it has failed by itself, and nobody has changed its keys since.
    const isLikely = before === 'Failed' && !first?.keys.some((key) => change.keys.includes(key));
    this.#undos = [isLikely ? first : undefined, all].filter((undo) => undo !== undefined);
  }
}
