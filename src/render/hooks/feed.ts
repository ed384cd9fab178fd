import { RESERVED_DIRECTORY } from '../../lib/index.js';
import type { Change, ChangeBatch, Pair, Snapshot, SourceListener } from '../backends/index.js';
import { cleanKey, inSubtrees, keyOfChange, revisionOfChange, withoutRevision } from '../backends/index.js';
import type { Checkpoint } from './checkpoints.js';
import type { Gap, HookBatch } from './input.js';

export interface HookFeedOptions {
  readonly subtrees: readonly string[];
  /** Undefined for a new hook, which starts at the present. */
  readonly start: Checkpoint | undefined;
  /** See `Source.canResume`. */
  readonly canResume: boolean;
  /** Called whenever the checkpoint has moved, possibly without events. */
  readonly onBatch: (batch: HookBatch) => void;
}

/** Identifies a state of a key: its revision, or its value if the source has no revisions. */
type KeyVersion = number | string;

/**
 * Converts the snapshots and changes of a subscription to the events of one hook: each change after its checkpoint, once
 * and in order. Where the source can't supply them, the feed reports a gap, with the changes that a snapshot reveals.
 */
export class HookFeed implements Omit<SourceListener, 'connected' | 'disconnected'> {
  readonly #options: HookFeedOptions;
  #checkpoint: Checkpoint | undefined;
  /** The version of each key; undefined before the first snapshot. */
  #known: Map<string, KeyVersion> | undefined;
  /** The revision that the source has reached. A lagging member may be behind the checkpoint. */
  #sourceRevision = 0;
  /** The checkpoint's revision, if the last snapshot was older: either the member lags, or the store was restored. */
  #unconfirmed = 0;
  /** The store's revision at the first snapshot. Keys that an edit has added to the hook count only after it. */
  #startedAt = 0;
  /** The checkpoint's revision at the last snapshot. If that was older, the source repeats the changes up to it. */
  #seenUntil = 0;

  constructor(options: HookFeedOptions) {
    this.#options = options;
    this.#checkpoint = options.start;
  }

  /** Covers all batches so far; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#known && this.#checkpoint;
  }

  resumeFrom(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  snapshot(snapshot: Snapshot): void {
    const { origin, revision, pairs, layers } = snapshot;
    // The revisions of a store that was moved are valid in its successor.
    if (this.#checkpoint !== undefined && this.#checkpoint.origin === snapshot.predecessor)
      this.#checkpoint = { ...this.#checkpoint, origin };
    const previous = this.#checkpoint;
    const known = this.#known;
    // A revision can have other keys than before: after a restore, or if a layer beside the store has changed.
    const rewritten =
      known !== undefined && revision === this.#sourceRevision ? differences(snapshot, known, 0) : [];
    this.#seenUntil = previous?.revision ?? 0;
    this.#known = new Map(pairs.map((pair) => [pair.key, versionOf(pair, layers)]));
    this.#sourceRevision = revision;
    this.#unconfirmed = 0;
    if (known === undefined) this.#startedAt = snapshot.currentRevision ?? revision;

    if (previous === undefined) this.#restart(origin);
    else if (!this.#options.canResume && known === undefined) this.#restart(origin, 'no_history');
    else if (previous.origin !== origin) this.#restart(origin, 'replaced');
    else if (!this.#options.canResume)
      this.#emit(previous, revision, differences(snapshot, known, previous.revision));
    else if (rewritten.length > 0 && layers === undefined) this.#restart(origin, 'replaced');
    else if (revision > previous.revision)
      this.#emit(previous, revision, differences(snapshot, known, previous.revision), 'compacted');
    else {
      this.#unconfirmed = previous.revision;
      this.#emit(previous, previous.revision, rewritten.map(withoutRevision));
    }
  }

  newest(revision: number): void {
    if (this.#checkpoint !== undefined && revision < this.#unconfirmed)
      this.#restart(this.#checkpoint.origin, 'replaced');
    this.#unconfirmed = 0;
  }

  changes({ revision, changes, layers }: ChangeBatch): void {
    for (const change of changes) {
      if (change.type === 'put') this.#known?.set(change.pair.key, versionOf(change.pair, layers));
      else this.#known?.delete(change.key);
    }
    this.#sourceRevision = revision;
    const previous = this.#checkpoint;
    if (previous === undefined) return;
    if (this.#options.canResume) this.#emit(previous, Math.max(revision, previous.revision), changes);
    else this.#emit(previous, revision, changes);
  }

  /** Continues from the source's revision, without regard to the checkpoint. */
  #restart(origin: string, cause?: Gap['cause']): void {
    const revision = this.#sourceRevision;
    this.#startedAt = revision;
    this.#seenUntil = revision;
    this.#emit({ origin, revision, subtrees: this.#options.subtrees }, revision, [], cause);
  }

  #emit(previous: Checkpoint, revision: number, changes: readonly Change[], cause?: Gap['cause']): void {
    const { subtrees, canResume, onBatch } = this.#options;
    const isNew = (change: Change): boolean =>
      revisionOfChange(change) === 0 ||
      (revisionOfChange(change) > this.#seenUntil &&
        (revisionOfChange(change) > this.#startedAt || inSubtrees(previous.subtrees, keyOfChange(change))));
    const batch = toHookBatch({ revision, changes: canResume ? changes.filter(isNew) : changes }, subtrees);
    this.#checkpoint = {
      origin: previous.origin,
      revision,
      subtrees: revision < this.#startedAt ? previous.subtrees : subtrees,
    };
    onBatch(cause === undefined ? batch : { ...batch, gap: { cause, revision } });
  }
}

/**
 * The changes that a snapshot reveals: against the known versions if there are any, otherwise against the revision
 * `since`, which reveals no deletions.
 */
function differences(
  { pairs, revision, layers }: Snapshot,
  known: ReadonlyMap<string, KeyVersion> | undefined,
  since: number,
): readonly Change[] {
  const present = new Set(pairs.map(({ key }) => key));
  const puts = pairs
    .filter((pair) =>
      known === undefined ? pair.modRevision > since : known.get(pair.key) !== versionOf(pair, layers),
    )
    .sort((a, b) => a.modRevision - b.modRevision);
  const deleted = [...(known?.keys() ?? [])].filter((key) => !present.has(key));
  return [
    ...puts.map((pair): Change => ({ type: 'put', pair })),
    ...deleted.map((key): Change => ({ type: 'delete', key, modRevision: revision })),
  ];
}

/** With layers, a value that a deletion has uncovered has another revision in that change than in a snapshot. */
function versionOf({ modRevision, value }: Pair, layers: Snapshot['layers']): KeyVersion {
  return modRevision === 0 || layers !== undefined ? value : modRevision;
}

/** Whether a hook gets the changes of a key. It never gets confetd's own keys, among which is its own position. */
export function isHookKey(subtrees: readonly string[], key: string): boolean {
  return inSubtrees(subtrees, key) && !cleanKey(key).startsWith(RESERVED_DIRECTORY);
}

/** Converts a batch of the source for a hook: only the changes in the hook's subtrees. */
export function toHookBatch(
  batch: Pick<ChangeBatch, 'revision' | 'changes'>,
  subtrees: readonly string[],
): HookBatch {
  const relevant = batch.changes.filter((change) => isHookKey(subtrees, keyOfChange(change)));
  const events = relevant.map((change) => {
    const { key, value, modRevision } = change.type === 'put' ? change.pair : { ...change, value: '' };
    return { type: change.type, key, value, modRevision };
  });
  return { revision: batch.revision, events };
}
