import {
  type ChangeBatch,
  inSubtrees,
  isRestoredSince,
  type KeyUpdate,
  keyOfChange,
  type Pair,
  type Snapshot,
  type SourcePosition,
} from '../../backends/index.ts';
import { compareBytes } from '../../lib/text/index.ts';
import { hasHistory } from '../key-loss/index.ts';
import { type Checkpoint, LOST_CHECKPOINT } from './checkpoints.ts';
import { changeOfPut, type HookEvent } from './event.ts';
import type { Gap, HookBatch } from './input.ts';
import { type HookKeys, isHookKey } from './keys.ts';

export interface HookFeedOptions {
  readonly keys: HookKeys;
  /** Undefined for a new hook, which starts at `declaredAt`, or else at the first snapshot. */
  readonly start: Checkpoint | undefined;
  /** Where the store was when the hook got its present `keys`, if that is known. */
  readonly declaredAt?: SourcePosition | undefined;
  /** See `Source.canResume`. */
  readonly canResume: boolean;
}

/**
 * Converts the snapshots and changes of a subscription to the events of one hook: each change after its checkpoint, once
 * and in order. Where the source can't supply them, the feed reports a gap, with the changes that a snapshot reveals.
 *
 * A new hook gets no change from before the daemon has begun to serve or has noticed the hook's file, or from before the
 * first read if the backend has no history or doesn't answer. If over 10,000 changes are waiting, a hook gets only the
 * newest values of a layer beside the store, possibly early, and without a gap.
 */
export class HookFeed {
  readonly #options: HookFeedOptions;
  #checkpoint: Checkpoint | undefined;
  /**
   * The pair of each key; undefined before the first snapshot. The pairs supply the previous value of an event, and
   * show what has changed if the source starts over with another snapshot.
   */
  #known: Map<string, Pair> | undefined;
  /** The revision that the source has reached. A lagging member may be behind the checkpoint. */
  #sourceRevision = 0;
  /**
   * The checkpoint's revision, if the last snapshot wasn't newer; otherwise 0. An older snapshot means either that the
   * member lags, or that the store was restored. {@link newest} tells which.
   */
  #unconfirmed = 0;
  /**
   * The revision of `declaredAt`, or else of the store at the first snapshot. Keys that are new to the hook count only
   * after it. If `/db` is added to a hook that resumes from an old checkpoint, the hook doesn't get the old changes of
   * `/db`.
   */
  #startedAt = 0;
  /**
   * The checkpoint's revision at the last snapshot. A lagging member repeats the changes up to here, which are left
   * out. The current checkpoint wouldn't do as the limit, because it would also drop the changes that etcd reports
   * late.
   */
  #seenUntil = 0;
  /** See `SourceListener.newest`. A member that has just started reaches it only after the changes that it has missed. */
  #newest = Number.POSITIVE_INFINITY;
  #restoredAt: number | undefined;

  constructor(options: HookFeedOptions) {
    this.#options = options;
    this.#checkpoint = options.start;
  }

  /** Covers all batches so far; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#known && this.#checkpoint;
  }

  /** The revision after which keys count that are new to the hook; undefined before the first snapshot. */
  get startedAt(): number | undefined {
    return this.#known && this.#startedAt;
  }

  /** One event for each key of the hook; undefined until the feed has caught up with the store. */
  existingKeys(): readonly HookEvent[] | undefined {
    const { keys, canResume } = this.#options;
    if (this.#known === undefined || (canResume && this.#sourceRevision < this.#newest)) return undefined;
    return [...this.#known.values()]
      .filter(({ key }) => isHookKey(keys, key))
      .sort((a, b) => compareBytes(a.key, b.key))
      .map((pair) => ({ ...putEvent(pair, undefined), change: 'existing' }));
  }

  resumeFrom(): Checkpoint | undefined {
    const { declaredAt, canResume, keys } = this.#options;
    const isNew = this.#checkpoint === undefined || this.#isLost;
    return isNew && canResume && declaredAt ? { ...declaredAt, subtrees: keys.subtrees } : this.#checkpoint;
  }

  /** A hook whose checkpoint is lost starts like a new one, but with a gap. */
  get #isLost(): boolean {
    return this.#checkpoint?.origin === LOST_CHECKPOINT.origin;
  }

  clone(): HookFeed {
    const copy = new HookFeed({ ...this.#options, start: this.#checkpoint });
    copy.#known = this.#known && new Map(this.#known);
    copy.#sourceRevision = this.#sourceRevision;
    copy.#unconfirmed = this.#unconfirmed;
    copy.#startedAt = this.#startedAt;
    copy.#seenUntil = this.#seenUntil;
    copy.#restoredAt = this.#restoredAt;
    return copy;
  }

  snapshot(snapshot: Snapshot): HookBatch {
    const { origin, revision, pairs, layers } = snapshot;
    const gap = this.#isLost ? 'replaced' : undefined;
    // This host has replaced its unused store, as by joining a cluster. The hook starts like a new one, without a gap.
    if (this.#checkpoint?.origin === snapshot.abandoned) this.#checkpoint = undefined;
    // A position in another store means nothing to a new hook, and is no reason for a gap.
    if (this.resumeFrom()?.origin === origin) this.#checkpoint = this.resumeFrom();
    // The revisions of a store that was moved are valid in its successor.
    if (this.#checkpoint !== undefined && this.#checkpoint.origin === snapshot.predecessor)
      this.#checkpoint = { ...this.#checkpoint, origin };
    const previous = this.#checkpoint;
    const known = this.#known;
    // A revision can have other keys than before: after a restore, or if a layer beside the store has changed.
    const rewritten =
      known !== undefined && revision === this.#sourceRevision ? differences(snapshot, known, 0) : [];
    this.#seenUntil = previous?.revision ?? 0;
    this.#known = new Map(pairs.map((pair) => [pair.key, pair]));
    this.#sourceRevision = revision;
    this.#restoredAt = snapshot.restoredAt;
    this.#unconfirmed = 0;
    if (known === undefined) {
      const { declaredAt } = this.#options;
      const current = snapshot.currentRevision ?? revision;
      this.#startedAt = declaredAt?.origin === origin ? Math.min(declaredAt.revision, current) : current;
    }

    if (previous === undefined) return this.#restart(origin);
    const { canResume } = this.#options;
    // The hook has run in an earlier process, and the source can't tell what has changed since.
    if (!canResume && known === undefined) return this.#restart(origin, 'no_history');
    if (previous.origin !== origin || isRestoredSince(previous, snapshot))
      return this.#restart(origin, 'replaced');
    // For a source that can't resume, comparing snapshots is an ordinary way to find changes, so this is no gap.
    if (!canResume) return this.#advance(previous, revision, differences(snapshot, known, previous.revision));
    // A store has other keys at the same revision only if it was restored.
    if (rewritten.length > 0 && layers === undefined) return this.#restart(origin, 'replaced');
    // The source was asked to resume at the checkpoint, and skips ahead only if its history no longer has that
    // revision.
    if (revision > previous.revision)
      return this.#advance(previous, revision, differences(snapshot, known, previous.revision), 'compacted');
    // The source has resumed at the checkpoint, or is behind it. Any differences are those of a layer beside the store.
    this.#unconfirmed = previous.revision;
    const withoutRevisions = rewritten.map((event) => ({ ...event, modRevision: 0 }));
    return this.#advance(previous, previous.revision, withoutRevisions, gap);
  }

  /** Returns a gap if the store turns out to be behind the checkpoint. */
  newest(revision: number): HookBatch | undefined {
    const isBehind = revision < this.#unconfirmed;
    this.#newest = revision;
    this.#unconfirmed = 0;
    return isBehind ? this.#checkpoint && this.#restart(this.#checkpoint.origin, 'replaced') : undefined;
  }

  /** Returns undefined before the first snapshot. */
  changes(batch: ChangeBatch): HookBatch | undefined {
    const [known, previous] = [this.#known, this.#checkpoint];
    if (known === undefined || previous === undefined) return undefined;
    const eventOf = (change: KeyUpdate): HookEvent => {
      const before = known.get(keyOfChange(change));
      if (change.type === 'put') {
        known.set(change.pair.key, change.pair);
        return putEvent(change.pair, before);
      }
      known.delete(change.key);
      return {
        ...deleteEvent(change, before),
        change: causeOfDeletion(change, before, batch, previous.origin),
      };
    };
    const events = batch.changes.map(eventOf).map((event) => {
      const origin = batch.origins?.get(event.modRevision);
      return origin === undefined ? event : { ...event, origin };
    });
    this.#sourceRevision = batch.revision;
    // The changes of a lagging member mustn't move the checkpoint back.
    const revision = this.#options.canResume ? Math.max(batch.revision, previous.revision) : batch.revision;
    return this.#advance(previous, revision, events);
  }

  /** Continues from the source's revision, without regard to the checkpoint. */
  #restart(origin: string, cause?: Gap['cause']): HookBatch {
    const revision = this.#sourceRevision;
    this.#startedAt = revision;
    this.#seenUntil = revision;
    return this.#advance({ origin, revision, subtrees: this.#options.keys.subtrees }, revision, [], cause);
  }

  #advance(
    previous: Checkpoint,
    revision: number,
    all: readonly HookEvent[],
    cause?: Gap['cause'],
  ): HookBatch {
    const { keys, canResume } = this.#options;
    const isNew = ({ key, modRevision }: HookEvent): boolean =>
      modRevision === 0 ||
      (modRevision > this.#seenUntil &&
        (modRevision > this.#startedAt || inSubtrees(previous.subtrees, key)));
    const events = all.filter((event) => isHookKey(keys, event.key) && (!canResume || isNew(event)));
    this.#checkpoint = {
      origin: previous.origin,
      restoredAt: this.#restoredAt,
      revision,
      // Added keys enter the checkpoint only from their start on, or a restart would deliver their older changes.
      subtrees: revision < this.#startedAt ? previous.subtrees : keys.subtrees,
    };
    return cause === undefined ? { revision, events } : { revision, events, gap: { cause, revision } };
  }
}

/**
 * The changes that a snapshot reveals: against the known pairs if there are any, otherwise against the revision `since`,
 * which reveals neither deletions nor previous values.
 */
export function differences(
  { pairs, revision, layers }: Snapshot,
  known: ReadonlyMap<string, Pair> | undefined,
  since: number,
): readonly HookEvent[] {
  const isChanged = ({ key, value, modRevision }: Pair): boolean => {
    if (known === undefined) return modRevision > since;
    // With layers, a value that a deletion has uncovered has another revision in that change than in a snapshot.
    const hasRevision = modRevision !== 0 && layers === undefined;
    return hasRevision ? known.get(key)?.modRevision !== modRevision : known.get(key)?.value !== value;
  };
  const puts = pairs.filter(isChanged).sort((a, b) => a.modRevision - b.modRevision);
  if (known === undefined) return puts.map((pair) => ({ ...putEvent(pair, undefined), change: undefined }));
  const present = new Set(pairs.map(({ key }) => key));
  const deleted = [...known.values()].filter(({ key }) => !present.has(key));
  return [
    ...puts.map((pair) => putEvent(pair, known.get(pair.key))),
    ...deleted.map((pair) => deleteEvent({ key: pair.key, modRevision: revision }, pair)),
  ];
}

type Deletion = Omit<Extract<KeyUpdate, { type: 'delete' }>, 'type'>;

function putEvent({ key, value, modRevision }: Pair, before: Pair | undefined): HookEvent {
  const previous = before?.value;
  return { type: 'put', change: changeOfPut(value, previous), key, value, previous, modRevision };
}

function deleteEvent({ key, modRevision }: Deletion, before: Pair | undefined): HookEvent {
  return { type: 'delete', key, value: '', previous: before?.value, modRevision };
}

function causeOfDeletion(
  { key, modRevision }: Deletion,
  before: Pair | undefined,
  { deletions, origins }: ChangeBatch,
  origin: string,
): HookEvent['change'] {
  const reported = deletions?.get(key);
  if (modRevision === 0 || !hasHistory(origin)) return reported === 'either' ? undefined : reported;
  // A member deletes keys by itself only when they expire.
  const isInternal = origins?.get(modRevision)?.changedBy?.isInternal;
  if (isInternal !== undefined) return isInternal ? 'expired' : 'deleted';
  // etcd's watch reports the end of a lease like any deletion.
  return before !== undefined && before.lease === undefined ? 'deleted' : undefined;
}
