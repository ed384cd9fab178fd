import type { Snapshot, SourcePosition } from '../../../backends/index.ts';
import { hasHistory } from '../../key-loss/index.ts';
import {
  changeBetween,
  type KnownStore,
  LOST_REVISION,
  merged,
  NO_STORE,
  type SourceChange,
  storeOf,
} from './known-store.ts';
import { SourceFile, type SourceFileDeps, type SourceRecord } from './source-file.ts';

export interface SourceGuardDeps extends SourceFileDeps {
  /** `--accept-source` */
  readonly acceptsSource: boolean;
}

/** A store between two restores or replacements. Revisions can be compared only within one history. */
interface History {
  store: KnownStore;
  /** See {@link SourceGuard.neededRevision}. */
  neededRevision: number;
  /** See {@link Snapshot.abandoned}. */
  readonly abandoned?: string | undefined;
}

/** A revision that the host has seen. */
export interface Seen {
  readonly history: History;
  readonly revision: number;
}

/**
 * Decides for the whole host whether its store was restored or replaced. All files and hooks are then blocked, until an
 * operator accepts the keys. Either a snapshot shows such a change by itself (see {@link changeBetween}), or the store's
 * newest revision is lower than one that the host had seen before it read that snapshot.
 *
 * A second restore of the same snapshot is missed if new writes have taken the store past the last revision that the host
 * has saved, which can be a second old. Starting all hosts before the first write avoids that.
 */
export class SourceGuard {
  readonly #deps: SourceGuardDeps;
  readonly #file: SourceFile;
  readonly #listeners: (() => void)[] = [];
  /** Follows the present store, also while the host is blocked. */
  #history: History = { store: NO_STORE, neededRevision: 0 };
  /** `previous` is the store from before the block. It stays in the saved record until the block ends. */
  #block: { readonly reason: SourceChange; readonly previous: KnownStore } | undefined;
  #acceptedAt = 0;
  /** `--accept-source` applies only until the first store that this process finds has been judged. */
  #acceptsNext: boolean;

  constructor(deps: SourceGuardDeps) {
    this.#deps = deps;
    this.#file = new SourceFile(deps);
    this.#acceptsNext = deps.acceptsSource;
  }

  /** Why the host is blocked; undefined if it isn't. */
  get reason(): SourceChange | undefined {
    return this.#block?.reason;
  }

  /** A revision that this host has seen, if a snapshot has been older: either the member lags, or it was restored. */
  get neededRevision(): number {
    return this.#history.neededRevision;
  }

  /** When a block for a lost revision was last accepted, in Unix milliseconds; 0 if none has been. */
  get acceptedAt(): number {
    return this.#acceptedAt;
  }

  /** The newest revision that the host has seen. */
  get seen(): Seen {
    return { history: this.#history, revision: this.#history.store.revision };
  }

  /** Adds a listener that is called when `reason` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  async load(): Promise<void> {
    const { block, acceptedAt, ...store } = await this.#file.load();
    this.#acceptedAt = acceptedAt;
    // Later writes hide a lost revision, so that block is taken from the record. A block for another origin begins again
    // with the first snapshot, unless the previous store is back.
    if (block === 'lostRevision') this.#block = { reason: LOST_REVISION, previous: store };
    else this.#history.store = store;
    if (this.#acceptsNext) this.#endBlock();
  }

  /** `earlier` was seen before the snapshot was read. */
  onSnapshot(snapshot: Snapshot, earlier: Seen): void {
    const history = this.#history;
    const found = storeOf(snapshot);
    const change = changeBetween(history.store, found);
    if (change === undefined) history.store = merged(history.store, found);
    else this.#beginHistory(found, change);
    // A snapshot that is older than what the host has seen comes from a member that lags, or from a restored store.
    // Only the store's newest revision tells which, so the host isn't blocked before `onNewest`.
    if (this.#isBehind(found.revision, earlier)) history.neededRevision = earlier.revision;
    else this.#acceptsNext = false;
    this.#file.update(this.#record, true);
  }

  /** `revision` is the newest one in the store itself, after a snapshot. `earlier` is the same as for that snapshot. */
  onNewest(revision: number, earlier: Seen): void {
    if (this.#isBehind(revision, earlier)) {
      this.#beginHistory({ ...this.#history.store, revision, isUsed: revision > 1 }, LOST_REVISION);
      this.#file.update(this.#record, true);
    }
    this.#acceptsNext = false;
  }

  /** A subscription has reached a revision of the present store. */
  onChanges(revision: number, hasChanges: boolean): void {
    const { store } = this.#history;
    // At revision 1, only a backend beside the store can have changed.
    const isUsed = hasChanges && revision > 1;
    this.#history.store = merged(store, { origin: store.origin, revision, isUsed });
    this.#file.update(this.#record, hasChanges);
  }

  /**
   * Examines the keys of a one-shot run, and returns those to render. Another run may have seen newer ones while this one
   * waited for the state directory, so it takes a second read to show that the store has gone back. `findRestore` returns
   * the `restoredAt` of the last read.
   */
  async examine(
    first: Snapshot,
    readAgain: () => Promise<Snapshot>,
    findRestore: () => Promise<number | undefined>,
  ): Promise<Snapshot> {
    const earlier = this.seen;
    const isOlder = first.origin === this.#history.store.origin && first.revision < earlier.revision;
    const read = isOlder ? await readAgain() : first;
    const snapshot = { ...read, restoredAt: (await findRestore()) ?? read.restoredAt };
    this.onSnapshot(snapshot, earlier);
    this.onNewest(snapshot.revision, earlier);
    return snapshot;
  }

  /** Why a host would be blocked that finds these keys. Changes nothing. */
  preview(keys: SourcePosition): SourceChange | undefined {
    const { store } = this.#history;
    return this.reason ?? (store.isUsed ? changeBetween(store, keys) : undefined);
  }

  /** Ends the block. Rejects if that can't be saved. */
  async accept(): Promise<void> {
    this.#endBlock();
    await this.#file.save(this.#record);
  }

  /** Resolves when everything has been saved. Never rejects. */
  close(): Promise<void> {
    return this.#file.close();
  }

  get #record(): SourceRecord {
    const store = this.#block?.previous ?? this.#history.store;
    return { ...store, block: this.reason?.kind, acceptedAt: this.#acceptedAt };
  }

  #isBehind(revision: number, earlier: Seen): boolean {
    return earlier.history === this.#history && revision < earlier.revision;
  }

  /** Blocks the host, unless nothing is lost with the previous store, or `--accept-source` applies. */
  #beginHistory(store: KnownStore, reason: SourceChange): void {
    const previous = this.#block?.previous ?? this.#history.store;
    const isAbandoned = !previous.isUsed && hasHistory(previous.origin) && previous.origin !== store.origin;
    this.#history = { store, neededRevision: 0, abandoned: isAbandoned ? previous.origin : undefined };
    if (this.#block !== undefined || !previous.isUsed || this.#acceptsNext) return;
    this.#block = { reason, previous };
    this.#notify();
  }

  #endBlock(): void {
    if (this.#block === undefined) return;
    if (this.#block.reason.kind === 'lostRevision')
      this.#acceptedAt = Math.max(Math.floor(this.#deps.clock.wallMs()), this.#acceptedAt + 1);
    this.#block = undefined;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
