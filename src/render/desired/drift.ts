import { type FileNow, fingerprintOf } from '../disk/index.ts';
import type { FileVersion, Warning } from '../model/index.ts';

/** This many repairs within this time are more than manual edits: another program writes the file, too. */
const MANY_REPAIRS = 3;
const REPAIRS_WITHIN_MS = 3_600_000;

/** Whether a file that differs has been edited, since nothing that it is rendered from has changed. */
export function isDrift(applied: FileVersion | undefined, desired: FileVersion): boolean {
  return (
    applied?.sha256 === desired.sha256 &&
    applied.origin === desired.origin &&
    applied.attributes === desired.attributes &&
    !becomesPrivate(applied, desired)
  );
}

/** Whether a file that confetd has created gains private content, and so has its mode narrowed. */
export function becomesPrivate(applied: FileVersion | undefined, desired: FileVersion): boolean {
  return applied?.isCreated === true && applied.secrecy !== 'private' && desired.secrecy === 'private';
}

/**
 * Notices and counts the edits of one file by others.
 *
 * An edit that is made, loaded and undone within one check or reload isn't seen. Neither is a symbolic link that is
 * switched and switched back, unless the link is the `dest`, or a daemon's nginx or HAProxy includes the file by the
 * link's own path.
 */
export class DriftTracker {
  #count = 0;
  /** The edit that was counted last, unless it has been repaired. */
  #counted: string | undefined;
  /** In terms of Clock.monotonicMs(). */
  #repairsAtMs: readonly number[] = [];
  /** The edit that the last scan has found, so that an edit which stays in place is logged only once. */
  #logged: string | undefined;
  #swappedSha256: string | undefined;

  /**
   * The digest of the content that this process, or the journal that it has taken over, has last put in place. The
   * record has it only after the reload, so until then confetd's own write would look like an edit.
   */
  get swappedSha256(): string | undefined {
    return this.#swappedSha256;
  }

  get count(): number {
    return this.#count;
  }

  /** Counts each edit once, however often it is found. */
  onEdit(file: FileNow | undefined): void {
    const found = fingerprintOf(file);
    if (found !== this.#counted) this.#count++;
    this.#counted = found;
  }

  /** `edit` identifies what a scan has found, if anything. Returns whether the previous scan had found something else. */
  onScanned(edit: string | undefined): boolean {
    const isNew = edit !== this.#logged;
    this.#logged = edit;
    return isNew;
  }

  onReplaced(nowMs: number, sha256: string): void {
    this.#swappedSha256 = sha256;
    this.#logged = undefined;
    if (this.#counted !== undefined) this.#repairsAtMs = [...this.#repairsAtMs, nowMs].slice(-MANY_REPAIRS);
    this.#counted = undefined;
  }

  /** Each repair leaves the file up to date, so only their number shows that something is wrong. */
  warning(nowMs: number): Warning | undefined {
    const [first = 0] = this.#repairsAtMs;
    const isFrequent = this.#repairsAtMs.length === MANY_REPAIRS && nowMs - first < REPAIRS_WITHIN_MS;
    return isFrequent ? { code: 'OtherWriter' } : undefined;
  }
}
