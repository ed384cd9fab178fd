import { assert } from '../../lib/index.ts';
import { type Entry, EntryType, type Snapshot, type SnapshotMetadata } from '../../proto/generated/raft.ts';
import type { EntriesUnavailable, LogStorage } from './types.ts';
import { Unstable } from './unstable.ts';

/** Thrown if this member's log lacks entries that it had acknowledged. */
export class LogLostError extends Error {
  override readonly name = 'LogLostError';
}

/** The index and term of a snapshot. */
export function snapshotMetadata(snapshot: Snapshot): SnapshotMetadata {
  assert(snapshot.metadata !== undefined, 'a snapshot without metadata');
  return snapshot.metadata;
}

/** Total size of the entries' data, which is what the limits here refer to. */
export function payloadBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

/**
 * One member's log: the durable part in {@link LogStorage}, the rest in {@link Unstable}. Entries up to `committed`
 * never change. Those that are also durable on this member are handed out once, in order, to the state machine: applied
 * ≤ handedOut ≤ min(committed, durableIndex).
 */
export class RaftLog {
  readonly #storage: LogStorage;
  readonly #unstable: Unstable;
  #committed: number;
  #applied: number;
  #handedOut: number;
  /** Bytes handed out since the state machine last caught up. */
  #handedOutBytes = 0;

  constructor(storage: LogStorage, committed: number, applied: number) {
    this.#storage = storage;
    this.#unstable = new Unstable(storage.lastIndex() + 1);
    // Everything applied was committed, even if the hard state wasn't updated before the crash.
    this.#committed = storage.firstIndex() - 1;
    this.commitTo(Math.max(committed, applied, this.#committed));
    this.#applied = applied;
    this.#handedOut = applied;
  }

  get committed(): number {
    return this.#committed;
  }

  get applied(): number {
    return this.#applied;
  }

  get firstIndex(): number {
    const snapshot = this.#unstable.snapshot;
    return snapshot === undefined ? this.#storage.firstIndex() : snapshotMetadata(snapshot).index + 1;
  }

  get lastIndex(): number {
    return this.#unstable.lastIndex;
  }

  get lastTerm(): number {
    const term = this.term(this.lastIndex);
    assert(term !== undefined, 'the last entry of the log has no term');
    return term;
  }

  /** The log is written and synced on this member up to this index. */
  get durableIndex(): number {
    return this.#unstable.offset - 1;
  }

  /** A snapshot that isn't durable yet, if any. */
  get pendingSnapshot(): Snapshot | undefined {
    return this.#unstable.snapshot;
  }

  /** Undefined if the entry was compacted or doesn't exist yet. */
  term(index: number): number | undefined {
    if (index > this.lastIndex) return undefined;
    if (index >= this.#unstable.offset) return this.#unstable.at(index)?.term;
    const snapshot = this.#unstable.snapshot;
    if (snapshot === undefined) return this.#storage.term(index);
    const metadata = snapshotMetadata(snapshot);
    return index === metadata.index ? metadata.term : undefined;
  }

  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /**
   * Whether a log that ends with this index and term is at least as up to date as this one (Raft paper, section 5.4.1).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    const ownTerm = this.lastTerm;
    return lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= this.lastIndex);
  }

  /**
   * The last index at or before `index` whose term isn't above `term`: after it, the two logs can't agree. Stops at the
   * first entry held.
   */
  findConflictByTerm(index: number, term: number): number {
    let at = Math.min(index, this.lastIndex);
    for (const first = this.firstIndex - 1; at > first; at--) {
      if ((this.term(at) ?? 0) <= term) break;
    }
    return at;
  }

  /** Appends a leader's own new entry. */
  push(entry: Entry): void {
    this.#unstable.push(entry);
  }

  /**
   * Appends entries on a follower (log matching, Raft paper, figure 2). The entries follow an index at which both logs
   * agree. Existing entries are kept, and the first one that differs replaces everything from there on.
   */
  append(entries: readonly Entry[]): void {
    let from = 0;
    for (; from < entries.length; from++) {
      const { index, term } = entries[from] as Entry;
      if (index > this.lastIndex) break;
      if (this.matches(index, term)) continue;
      assert(index > this.#committed, `entry ${index} conflicts with a committed one`);
      this.#unstable.truncate(index);
      break;
    }
    for (; from < entries.length; from++) {
      const entry = entries[from] as Entry;
      assert(entry.index === this.lastIndex + 1, `a gap in the log before entry ${entry.index}`);
      this.#unstable.push(entry);
    }
  }

  /** The entries from `low` on, at least one if there is any, or the reason why the first one isn't available. */
  entriesFrom(low: number, maxBytes: number): Entry[] | EntriesUnavailable {
    if (low > this.lastIndex) return [];
    if (low < this.firstIndex) return 'compacted';
    const { offset } = this.#unstable;
    const entries: Entry[] = [];
    let bytes = 0;
    if (low < offset) {
      const durable = this.#storage.entries(low, offset, maxBytes);
      if (typeof durable === 'string') return durable;
      for (const entry of durable) entries.push(entry);
      bytes = payloadBytes(entries);
      if (entries.length < offset - low) return entries;
    }
    for (let index = Math.max(low, offset); index <= this.lastIndex; index++) {
      const entry = this.#unstable.at(index) as Entry;
      bytes += entry.data.length;
      if (bytes > maxBytes && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  /**
   * Never limits the index to the end of the log: a commit index beyond it means that this member has lost entries that
   * it had acknowledged, and continuing would be unsafe.
   */
  commitTo(index: number): void {
    if (index <= this.#committed) return;
    const last = this.lastIndex;
    if (index > last) {
      throw new LogLostError(`log lost: ${index} is committed, but this member's log ends at ${last}`);
    }
    this.#committed = index;
  }

  /** Whether {@link takeCommitted} would return any entries. */
  hasCommitted(maxBytes: number): boolean {
    return (
      this.#handedOut < Math.min(this.#committed, this.durableIndex) &&
      this.#unstable.snapshot === undefined &&
      (this.#handedOutBytes < maxBytes || this.#handedOut === this.#applied)
    );
  }

  /**
   * Returns committed and durable entries, each one once, as long as at most `maxBytes` of them are waiting to be
   * applied.
   */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (!this.hasCommitted(maxBytes)) return [];
    const high = Math.min(this.#committed, this.durableIndex) + 1;
    const entries = this.#storage.entries(this.#handedOut + 1, high, maxBytes - this.#handedOutBytes);
    assert(typeof entries !== 'string', `entry ${this.#handedOut + 1} isn't in memory`);
    const last = entries.at(-1);
    assert(last !== undefined, `entry ${this.#handedOut + 1} is committed, and the log has none`);
    this.#handedOut = last.index;
    this.#handedOutBytes += payloadBytes(entries);
    return entries;
  }

  /** Indexes of the configuration changes that haven't been applied. Reads all unapplied entries, so use it rarely. */
  *unappliedConfChanges(pageBytes: number): Generator<number> {
    for (let next = this.#applied + 1; next <= this.lastIndex;) {
      const page = this.entriesFrom(next, pageBytes);
      assert(typeof page !== 'string' && page.length > 0, `entry ${next} isn't in memory`);
      for (const { type, index } of page) if (type === EntryType.CONF_CHANGE) yield index;
      next += page.length;
    }
  }

  appliedTo(index: number): void {
    if (index <= this.#applied) return;
    assert(index <= this.#handedOut, `entry ${index} was applied before it was handed out`);
    this.#applied = index;
    if (index === this.#handedOut) this.#handedOutBytes = 0;
  }

  /** The snapshot for a follower that is too far behind; undefined if it isn't ready yet. */
  snapshot(): Snapshot | undefined {
    return this.#unstable.snapshot ?? this.#storage.snapshot();
  }

  /** Replaces the log with a leader's snapshot. */
  restore(snapshot: Snapshot): void {
    const { index } = snapshotMetadata(snapshot);
    this.#unstable.restore(snapshot, index);
    this.#committed = index;
  }

  get hasUnwritten(): boolean {
    return this.#unstable.hasWaiting;
  }

  /** The contents of the next write. */
  takeUnwritten(): { snapshot: Snapshot | undefined; entries: readonly Entry[] } {
    return this.#unstable.take();
  }

  /** That write is durable; if it had a snapshot, the state machine has been replaced too. */
  written(snapshot: Snapshot | undefined): void {
    this.#unstable.written();
    if (snapshot === undefined) return;
    const { index } = snapshotMetadata(snapshot);
    this.#applied = Math.max(this.#applied, index);
    this.#handedOut = Math.max(this.#handedOut, index);
    if (this.#applied === this.#handedOut) this.#handedOutBytes = 0;
  }
}
