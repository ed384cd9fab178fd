import { createHash } from 'node:crypto';
import { inSubtrees, type Mirror } from '../../../backends/index.ts';
import type { RootFileSystem } from '../../../lib/fs/index.ts';
import { bytesOf } from '../../../lib/text/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { ReadonlyRecord } from '../../disk/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import { isEdited, type KeyBaseline } from '../../model/index.ts';
import { scopeOf } from '../definitions/definition.ts';
import type { DriftTracker } from '../drift.ts';
import type { EditWindow } from '../edit-window.ts';
import { isInReadSet } from '../keys/read-set.ts';
import type { Destination } from './destination.ts';

interface EditedFile {
  readonly resource: Resource;
  readonly record: ReadonlyRecord;
  readonly destination: Destination;
  readonly drift: DriftTracker;
}

export interface EmergencyEditDeps {
  /** Only a daemon has one. Without it, no edit is kept. */
  readonly editWindow: EditWindow | undefined;
  readonly root: RootFileSystem;
}

/**
 * Decides whether other content in one file is an emergency edit, which acts as a pause until the file's keys change.
 * `reconcile/steps/keep-edit.ts` records the beginning and the end of such an edit.
 *
 * One known case is misjudged: an edit is overwritten if the daemon couldn't record it, because its default state
 * directory was full or read-only.
 */
export class EmergencyEdit {
  /** What the keys gave while the edit was last kept. A drain needs it to recognize a server that the edit has removed. */
  rendered: { readonly content: Buffer; endedAt?: number } | undefined;
  /** The `stat` of the edit that the service's check has last examined. */
  checkedStat: string | undefined;
  readonly root: RootFileSystem;
  readonly #file: EditedFile;
  readonly #window: EditWindow | undefined;
  /** The `EditWindow.epoch` in which the file was last looked at; undefined until the first look after the start. */
  #seenIn: number | undefined;
  /** The `stat` of the file at the first look after the start. */
  #statAtStart: string | undefined;

  constructor(file: EditedFile, { editWindow: window, root }: EmergencyEditDeps) {
    this.root = root;
    this.#file = file;
    this.#window = window;
    this.#seenIn = window?.isStarting === false ? window.epoch : undefined;
  }

  /** Whether the daemon has yet to look at the file for the first time since its start. */
  get isAtStart(): boolean {
    return this.#window !== undefined && this.#seenIn === undefined;
  }

  /** Whether the file has an emergency edit, or a look at it may find one. */
  get isPossible(): boolean {
    const window = this.#window;
    if (window === undefined) return false;
    return window.isLost || this.#seenIn !== window.epoch || this.#file.record.value.keptEdit !== undefined;
  }

  /** Whether the file had an emergency edit at the latest look, recorded or not. */
  get isKept(): boolean {
    if (!this.isPossible) return false;
    const { resource, record, destination, drift } = this.#file;
    const { applied, keptEdit, endedEdit } = record.value;
    const { last } = destination;
    if (resource.absent || applied === undefined || last?.is !== 'Read') return false;
    const { sha256 } = last.disk;
    if (sha256 === '' || !isEdited(record.value, last.disk)) return false;
    if (this.isPackaged(sha256, last.modifiedAtMs)) return false;
    return keptEdit !== undefined || ![endedEdit, drift.swappedSha256].includes(sha256);
  }

  /**
   * Whether other content is no edit: the file that confetd has first replaced, or what a new container brings. An image's
   * file is old, or has been seen before. Elsewhere that shows nothing, because removing the newest server by hand also
   * gives an earlier version, and `cp -p` an old file.
   *
   * So an edit on a volume is overwritten if it is such a file, and no daemon has seen it before the container was
   * replaced. With the storage driver ZFS, a new container isn't recognized, and the file of its image passes for an
   * edit.
   */
  isPackaged(sha256: string, modifiedAtMs: number): boolean {
    const { record, destination } = this.#file;
    const { applied, keptEdit, endedEdit, originalDigest, previousDigests, replacedDigests } = record.value;
    if (applied === undefined) return false;
    if (sha256 === originalDigest) return true;
    // A volume takes an edit along to the next container.
    if (sha256 === endedEdit || (keptEdit !== undefined && (keptEdit.sha256 ?? sha256) === sha256))
      return false;
    const { root } = record.value;
    const isNewRoot = root === '' ? this.root.createdAtMs > applied.nowMs : root !== this.root.id;
    const isFromStart = this.#seenIn === undefined || this.#statAtStart === (destination.disk?.stat ?? '');
    const isKnown = [...previousDigests, ...replacedDigests].includes(sha256);
    return isNewRoot && isFromStart && (isKnown || modifiedAtMs < applied.nowMs);
  }

  /** Must be called before a look. The returned function says that any edit which that look has found is recorded. */
  beginLook(): () => void {
    const epoch = this.#window?.epoch;
    return () => {
      if (this.isAtStart) this.#statAtStart = this.#file.destination.disk?.stat;
      this.#seenIn = epoch;
    };
  }

  /** The state of the file's keys from which a change ends the edit; undefined while they may be outdated. */
  baseline(keys: Mirror): KeyBaseline | undefined {
    const { keptEdit } = this.#file.record.value;
    const saved = keptEdit?.baseline;
    if (saved !== undefined && this.#isComparable(saved, keys)) return saved;
    const isFromOutage = keptEdit === undefined && !this.isAtStart;
    const before = isFromOutage ? this.#window?.lastKeys : undefined;
    const found = before !== undefined && this.#sourceOf(before) === this.#sourceOf(keys) ? before : keys;
    // The changes that a member only catches up with are older than the edit.
    if (hasHistory(found.origin) && found.revision < (found.newest ?? Number.POSITIVE_INFINITY))
      return saved?.source === this.#sourceOf(keys) ? saved : undefined;
    return { source: this.#sourceOf(found), revision: found.revision, digest: this.#digestOf(found) };
  }

  hasKeyChange(baseline: KeyBaseline, keys: Mirror): boolean {
    return this.#isComparable(baseline, keys) && !keys.isCorrupt && baseline.digest !== this.#digestOf(keys);
  }

  /** Keys that differ because of a restore, or of an edit of the resource, haven't been changed. */
  #isComparable({ source, revision }: KeyBaseline, keys: Mirror): boolean {
    return source === this.#sourceOf(keys) && (!hasHistory(keys.origin) || keys.revision >= revision);
  }

  #sourceOf({ origin, restoredAt }: Mirror): string {
    return JSON.stringify([origin, restoredAt, scopeOf(this.#file.resource)]);
  }

  /** Covers the keys that the applied version has read, so that an edit of the template changes nothing. */
  #digestOf(keys: Mirror): string {
    const { resource, record } = this.#file;
    const { applied } = record.value;
    const readSet = applied?.scope === scopeOf(resource) ? applied.readSet : undefined;
    const digest = createHash('sha256');
    keys.scan(resource.prefix, ({ key, value }) => {
      if (inSubtrees(resource.subtrees, key) && (readSet === undefined || isInReadSet(readSet, key)))
        digest.update(bytesOf(`${key.length} ${value.length} ${key}${value}`));
      return true;
    });
    return digest.digest('hex');
  }
}

/** Whether two contents differ only in comments and in white space, as when an edit has commented a line out. */
export function hasSameWords(one: Buffer, other: Buffer): boolean {
  const wordsOf = (content: Buffer): string =>
    content
      .toString('latin1')
      .replace(/(?<=^|[\s;])#.*/g, '')
      .replace(/\s+/g, ' ')
      .trim();
  return wordsOf(one) === wordsOf(other);
}
