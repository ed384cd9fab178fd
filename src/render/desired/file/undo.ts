// Which keys an operator has to roll back, so that a file recovers from a bad change.

import { isDeepStrictEqual } from 'node:util';
import type { Mirror } from '../../../backends/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import { type Reason, stateOf, type Undo } from '../../model/index.ts';
import { type Dirty, isClientWrite } from './dirty.ts';
import { coveringPaths, covers, MAX_PATHS } from './key-paths.ts';

/**
 * The rollback of some changes. Undefined if `confetctl rollback` couldn't undo any of them, because the keys belong to
 * another backend or come and go with leases.
 */
export function undoOf(
  { cause, extent }: Pick<Dirty, 'cause' | 'extent'>,
  mirror: Pick<Mirror, 'get' | 'hasPrefix' | 'origin'>,
): Undo | undefined {
  if (extent === undefined || extent.keys.length > MAX_PATHS || !hasHistory(mirror.origin)) return undefined;
  const isStored = (key: string): boolean => mirror.get(key)?.lease === undefined;
  const keys = extent.keys.filter((path) => {
    const known = cause?.keys.filter(({ key }) => covers(path, key)) ?? [];
    return known.length === 0 ? isStored(path) : known.some((one) => isClientWrite(one) && isStored(one.key));
  });
  // A rollback of a key also restores the keys below it, which the operator has to be told.
  const below = keys.map((key) => `${key}/`).filter((directory) => mirror.hasPrefix(directory));
  return combineUndos([{ keys: [...keys, ...below], revision: extent.revision }]);
}

/** One rollback that does the work of several; undefined if there are none, or if they have too many keys. */
export function combineUndos(undos: readonly Undo[]): Undo | undefined {
  const keys = coveringPaths(undos.flatMap((undo) => undo.keys));
  const revision = undos.reduce((oldest, undo) => Math.min(oldest, undo.revision), Number.POSITIVE_INFINITY);
  return keys.length === 0 || keys.length > MAX_PATHS || revision < 1 ? undefined : { keys, revision };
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
  /** The digest of the content with which the file was last up to date. */
  #workingSha256: string | undefined;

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
    // The change that has ended a failure gets no rollback, because undoing it would bring the failure back.
    if (ending === 'UpToDate' && before !== 'UpToDate') this.clear();
    else if (before === 'UpToDate') {
      if (isNew || ending !== 'UpToDate') this.#undos = change === undefined ? [] : [change];
    } else if (change !== undefined) this.#addLater(change, before);
  }

  /**
   * Must be called after {@link record}, with the digest of the content that was tried. If the content that last worked
   * fails too, the keys are already restored, and another rollback wouldn't help.
   */
  onContent(sha256: string): void {
    if (this.#ending === 'UpToDate') this.#workingSha256 = sha256;
    else if (this.#ending === 'Failed' && sha256 === this.#workingSha256) this.clear();
  }

  /** Whether the file fails, and a rollback is advised for that. */
  get isAdvised(): boolean {
    return this.#ending === 'Failed' && this.#undos.length > 0;
  }

  /** Whether a change has written all keys of the advised rollbacks. */
  isFollowedBy(change: Undo): boolean {
    const isWritten = (path: string) => change.keys.some((key) => covers(path, key) || covers(key, path));
    return this.isAdvised && this.#undos.every(({ keys }) => keys.every(isWritten));
  }

  /** Adds a second rollback, for changes of which only the likeliest is in the first. */
  widen(all: Undo | undefined): void {
    const [first] = this.#undos;
    if (first !== undefined && all !== undefined && !isDeepStrictEqual(first, all))
      this.#undos = [first, all];
  }

  clear(): void {
    this.#undos = [];
  }

  #addLater(change: Undo, before: Ending): void {
    const [first] = this.#undos;
    // If the file began to fail without a change of keys, as after an edit of its template, undoing later ones won't
    // help.
    if (first === undefined && before === 'Failed') return;
    const all = combineUndos([...this.#undos, change]);
    // The first change stays the likely cause if it has failed by itself, and nobody has changed its keys since.
    const isLikely =
      before === 'Failed' &&
      !first?.keys.some((key) => change.keys.some((other) => covers(key, other) || covers(other, key)));
    this.#undos = [isLikely ? first : undefined, all].filter((undo) => undo !== undefined);
  }
}
