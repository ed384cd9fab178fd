import type { Mirror } from '../../backends/index.ts';

/**
 * Says when an edit by hand may be an emergency edit: at a daemon's start, and while its source is lost. No key could
 * reach the file then, so the edit may have been the only remedy. Nothing is saved, because a restart opens the window too.
 */
export class EditWindow {
  /** Until the files of the first configuration are known. */
  isStarting = true;
  #isLost = false;
  #losses = 0;
  #lastKeys: Mirror | undefined;

  get isLost(): boolean {
    return this.#isLost;
  }

  /** Grows with each loss and each return of the source, so that a file can tell whether it has been looked at since. */
  get epoch(): number {
    return 2 * this.#losses - Number(this.#isLost);
  }

  /** The keys from before the source has returned; undefined while it is lost. */
  get lastKeys(): Mirror | undefined {
    return this.#isLost ? undefined : this.#lastKeys;
  }

  /** May be repeated with newer keys, which a member without a majority can still apply. */
  onLost(keys: Mirror): void {
    if (!this.#isLost) this.#losses++;
    this.#isLost = true;
    this.#lastKeys = keys;
  }

  onBack(): void {
    this.#isLost = false;
  }
}
