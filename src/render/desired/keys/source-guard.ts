import * as v from 'valibot';
import { clusterOf, Mutex, messageOf, SOURCE_FILE } from '../../../lib/index.js';
import type { Clock, Log, Timer } from '../../../lib/io/index.js';
import { parseJson } from '../../../lib/text/index.js';
import { isRestoredSince, type Snapshot, type Source, type SourceListener } from '../../backends/index.js';
import type { StateDirectory } from '../../disk/index.js';
import { hasHistory } from '../../guards/index.js';
import type { GuardReason } from '../../model/index.js';

/** A newer revision is saved after this delay, so that a burst of changes costs one write. */
const SAVE_DELAY_MS = 1_000;

const MemorySchema = v.object({
  /** The newest position that this host has seen in its store. It stays as it is while the host is blocked. */
  origin: v.string(),
  revision: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  restoredAt: v.optional(v.number()),
  /** Whether the store has ever been written to, unlike the one that installing the package starts. */
  isUsed: v.boolean(),
  /** The store has lost that position. Its revision soon exceeds the lost one, which would hide the loss. */
  isLost: v.boolean(),
  /** When such a loss was last accepted, in Unix milliseconds; 0 if none has been. */
  acceptedAt: v.number(),
});

type Memory = Readonly<v.InferOutput<typeof MemorySchema>>;

const NOTHING: Memory = { origin: '', revision: 0, isUsed: false, isLost: false, acceptedAt: 0 };

export interface SourceGuardDeps {
  readonly directory: Pick<StateDirectory, 'readText' | 'saveText'>;
  readonly clock: Clock;
  readonly log: Log;
  /** `--accept-source` */
  readonly acceptsSource: boolean;
}

/**
 * Decides for the whole host whether its store was restored or replaced. All files and hooks are then blocked, until an
 * operator accepts the keys. The guard sees each snapshot before they do.
 */
export class SourceGuard {
  readonly #deps: SourceGuardDeps;
  readonly #listeners: (() => void)[] = [];
  readonly #saving = new Mutex();
  #memory = NOTHING;
  /** The store as it was last seen. It differs from the memory only while the host is blocked. */
  #present: Memory | undefined;
  /** The origin of another store that this process has met. A restart with the previous store ends that block. */
  #foreign: string | undefined;
  /** The origin of an unused store that another one has replaced. */
  #abandoned: string | undefined;
  /** `--accept-source` applies only to the store that this process finds at first. */
  #acceptsNext: boolean;
  /** Counts the acceptances. What the host had seen before one is no evidence afterwards. */
  #generation = 0;
  #neededRevision = 0;
  #savedRevision = 0;
  #saveTimer: Timer | undefined;
  #isClosed = false;

  constructor(deps: SourceGuardDeps) {
    this.#deps = deps;
    this.#acceptsNext = deps.acceptsSource;
  }

  /** Why the host is blocked; undefined if it isn't. */
  get reason(): Extract<GuardReason, { code: 'SourceChanged' }> | undefined {
    const { origin: before, isLost } = this.#memory;
    const now = this.#foreign ?? before;
    const code = 'SourceChanged';
    if (now === before) return isLost ? { code, kind: 'lostRevision' } : undefined;
    return clusterOf(now) === clusterOf(before)
      ? { code, kind: 'restored' }
      : { code, kind: 'otherCluster', before, now };
  }

  /** A revision that this host has seen, if a snapshot has been older: either the member lags, or it was restored. */
  get neededRevision(): number {
    return this.#neededRevision;
  }

  /** Adds a listener that is called when `reason` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  async load(): Promise<void> {
    const { directory, log } = this.#deps;
    const text = await directory.readText(SOURCE_FILE).catch(() => '');
    if (text === undefined) return;
    const parsed = v.safeParse(MemorySchema, parseJson(text));
    if (parsed.success) this.#memory = parsed.output;
    else
      log.warn(
        {},
        `${SOURCE_FILE} in the state directory can't be read: a restore of the store may go unnoticed`,
      );
    this.#savedRevision = this.#memory.revision;
    if (this.#acceptsNext && this.#memory.isLost) await this.accept().catch((error) => this.#warn(error));
  }

  /** Returns a source whose subscriptions this guard observes. */
  observed(source: Source): Source {
    return {
      name: source.name,
      history: source.history,
      canResume: source.canResume,
      mayDeny: source.mayDeny,
      load: (subtrees, signal) => source.load(subtrees, signal),
      subscribe: (subtrees, listener) => source.subscribe(subtrees, this.#observing(listener)),
      close: () => source.close(),
    };
  }

  /**
   * Examines the keys of a one-shot run, and returns those to render. Another run may have seen newer ones while this one
   * waited for the state directory, so it takes a second read to show that the store has gone back.
   */
  async examine(first: Snapshot, readAgain: () => Promise<Snapshot>): Promise<Snapshot> {
    const { origin, revision } = this.#memory;
    const snapshot = first.origin === origin && first.revision < revision ? await readAgain() : first;
    this.#onSnapshot(snapshot, revision);
    if (snapshot.origin === origin) this.#onNewest(snapshot.revision, revision);
    return snapshot;
  }

  /** Why a host would be blocked that finds these keys. Nothing is saved. */
  preview(snapshot: Pick<Snapshot, 'origin'>): SourceGuard['reason'] {
    if (this.#memory.isUsed) this.#foreign = snapshot.origin;
    return this.reason;
  }

  /** Ends the block. Rejects if that can't be saved. */
  async accept(): Promise<void> {
    const { isLost, acceptedAt } = this.#memory;
    this.#adopt(isLost ? Math.max(Math.floor(this.#deps.clock.wallMs()), acceptedAt + 1) : acceptedAt);
    this.#notify();
    await this.#save();
  }

  /** Resolves when everything has been saved. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#saveTimer !== undefined) this.#saveNow();
    await this.#saving.idle();
  }

  /**
   * Subscriptions overtake each other, so each is compared with what the host had seen when it began, and with what it has
   * delivered itself. For hooks, an accepted loss counts as a restore, which tells them of their gap.
   */
  #observing(listener: SourceListener): SourceListener {
    let { origin, revision: expected } = this.#memory;
    let generation = this.#generation;
    let delivered = 0;
    const isHook = listener.resumeFrom !== undefined;
    return {
      acceptsDenials: listener.acceptsDenials,
      connected: (description) => listener.connected(description),
      disconnected: (...outage) => listener.disconnected(...outage),
      ...(isHook && {
        resumeFrom: () => {
          const from = listener.resumeFrom?.();
          return from && isRestoredSince(from, { ...from, restoredAt: this.#memory.acceptedAt })
            ? undefined
            : from;
        },
      }),
      snapshot: (snapshot) => {
        const { revision, currentRevision = revision, restoredAt = 0 } = snapshot;
        const seen = generation === this.#generation ? Math.max(expected, delivered) : delivered;
        expected = snapshot.origin === origin ? Math.min(seen, this.#memory.revision) : 0;
        generation = this.#generation;
        this.#onSnapshot(snapshot, expected);
        if (generation !== this.#generation) expected = 0;
        [origin, generation, delivered] = [snapshot.origin, this.#generation, currentRevision];
        if (!isHook) return listener.snapshot(snapshot);
        const { acceptedAt } = this.#memory;
        listener.snapshot({
          ...snapshot,
          restoredAt: Math.max(restoredAt, acceptedAt),
          abandoned: this.#abandoned,
        });
      },
      changes: (batch) => {
        delivered = Math.max(delivered, batch.revision);
        const present = this.#present;
        if (present?.origin === origin && hasHistory(origin)) {
          // A subscription to other keys may have reported this revision already. At revision 1, only a layer can change.
          const isNotable = batch.changes.length > 0 && batch.revision > 1;
          const revision = Math.max(present.revision, batch.revision);
          this.#advance({ ...present, revision, isUsed: present.isUsed || isNotable }, isNotable);
        }
        listener.changes(batch);
      },
      newest: (revision) => {
        if (generation === this.#generation && origin === this.#memory.origin)
          this.#onNewest(revision, expected);
        listener.newest?.(revision);
      },
    };
  }

  #onSnapshot(snapshot: Snapshot, expected: number): void {
    const { origin, pairs, restoredAt } = snapshot;
    const [memory, before] = [this.#memory, this.#present];
    const revision = snapshot.currentRevision ?? snapshot.revision;
    const isOther = origin !== memory.origin;
    const isRestored = !isOther && isRestoredSince(memory, snapshot);
    const isBehind = !isOther && hasHistory(origin) && revision < expected;
    const present = {
      ...NOTHING,
      origin,
      revision: before?.origin === origin && !isBehind ? Math.max(revision, before.revision) : revision,
      restoredAt,
      // Only a store with a history can be restored. The keys of other layers say nothing about it.
      isUsed: hasHistory(origin) && (revision > 1 || (snapshot.layers === undefined && pairs.length > 0)),
    };
    const reason = JSON.stringify(this.reason);
    this.#present = present;
    if (isOther && !memory.isUsed && hasHistory(memory.origin)) this.#abandoned = memory.origin;
    if ((isOther || isRestored) && (this.#acceptsNext || !memory.isUsed)) {
      this.#adopt();
      this.#saveNow();
    } else if (isOther) this.#foreign = origin;
    else if (isRestored) this.#lose();
    else this.#advance(present, true);
    if (isBehind) this.#neededRevision = expected;
    else this.#acceptsNext = false;
    if (JSON.stringify(this.reason) !== reason) this.#notify();
  }

  /** `newest` is the revision of the store itself, which must have reached `expected`. */
  #onNewest(newest: number, expected: number): void {
    const accepts = this.#acceptsNext;
    this.#acceptsNext = false;
    if (newest >= expected || !this.#memory.isUsed || this.#memory.isLost) return;
    if (accepts) {
      this.#adopt();
      this.#saveNow();
    } else {
      this.#lose();
      this.#notify();
    }
  }

  #lose(): void {
    this.#memory = { ...this.#memory, isLost: true };
    this.#saveNow();
  }

  /** Forgets the previous store. */
  #adopt(acceptedAt = this.#memory.acceptedAt): void {
    this.#memory = { ...(this.#present ?? NOTHING), acceptedAt };
    this.#foreign = undefined;
    this.#neededRevision = 0;
    this.#generation++;
  }

  /** `isNotable`: files or hooks may act on the new revision, so it is worth a write. */
  #advance(present: Memory, isNotable: boolean): void {
    const memory = this.#memory;
    this.#present = present;
    if (this.reason !== undefined) return;
    this.#memory = {
      ...memory,
      revision: Math.max(memory.revision, present.revision),
      restoredAt: present.restoredAt ?? memory.restoredAt,
      isUsed: memory.isUsed || present.isUsed,
    };
    if (this.#memory.isUsed !== memory.isUsed || this.#memory.restoredAt !== memory.restoredAt)
      this.#saveNow();
    else if (
      isNotable &&
      this.#memory.isUsed &&
      this.#memory.revision > this.#savedRevision &&
      !this.#isClosed
    )
      this.#saveTimer ??= this.#deps.clock.schedule(SAVE_DELAY_MS, () => this.#saveNow());
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  #saveNow(): void {
    this.#save().catch((error) => this.#warn(error));
  }

  #save(): Promise<void> {
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    this.#savedRevision = this.#memory.revision;
    return this.#saving.run(() =>
      this.#deps.directory.saveText(SOURCE_FILE, `${JSON.stringify(this.#memory)}\n`),
    );
  }

  #warn(error: unknown): void {
    const message = `${SOURCE_FILE} can't be saved, so a restore of the store may go unnoticed: ${messageOf(error)}`;
    this.#deps.log.warn({}, message);
  }
}
