import type { Clock, Log, Timer } from '../../lib/io/index.js';
import {
  type ChangeBatch,
  cleanKey,
  ENVIRONMENT,
  inSubtree,
  inSubtrees,
  type LayerKeys,
  Mirror,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourcePosition,
} from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import { hasHistory, LeaseGuard, populatedIn } from '../guards/index.js';
import type { Checkpoint, GuardState } from './checkpoints.js';
import type { HookEvent } from './event.js';
import { HookFeed } from './feed.js';
import { type HeldChange, HeldChanges, type Hold } from './held-changes.js';
import type { Gap, HookBatch } from './input.js';
import { isHookKey } from './keys.js';
import { type EmptiedEntry, emptiedEntries, type LossInput, lostEvents } from './losses.js';

/** The longest wait for further expiries, and the wait if the TTL is unknown. */
const MAX_EXPIRY_WAIT_MS = 5_000;
const DEFAULT_EXPIRY_WAIT_MS = 2_000;
/** After an outage, how long the other owners of leases have to register again. */
const RETURN_WAIT_MS = 10_000;
/** With more held changes, `min_entries` holds no further ones: keys could come and go below the minimum without end. */
const MAX_HELD_FOR_MINIMUM = 100_000;
/** The only reader of the lease guard. */
const READER = 'hook';

/** What keeps changes from a hook. */
export type HookBlock =
  /** A lease has expired, and those of other keys may be about to. This ends by itself. */
  | { readonly kind: 'expiring' }
  /** `held` is the number of changes, and `count` that of the hook's keys, up to `min_entries`. */
  | (Omit<Hold, 'path'> & {
      readonly paths: readonly string[];
      readonly held: number;
      readonly count: number;
    });

export interface GuardedFeedOptions {
  /** The current settings. Its keys never change. */
  readonly hook: () => Hook;
  readonly start: Checkpoint | undefined;
  /** See `HookFeedOptions.declaredAt`. */
  readonly declaredAt?: SourcePosition | undefined;
  readonly source: Pick<Source, 'canResume' | 'history'>;
  readonly clock: Clock;
  readonly log: Log;
  /** Called whenever the checkpoint has moved, possibly without events. */
  readonly onBatch: (batch: HookBatch) => void;
  readonly onBlockChange: () => void;
}

/**
 * A {@link HookFeed} without the events that a hook mustn't get: puts that change nothing, and deletions that may be a loss
 * of keys. Such a deletion is held until its key is back, which cancels it, or until it is released. Changes of other keys
 * are delivered meanwhile. What is held is part of the checkpoint, so it survives a restart.
 */
export class GuardedFeed implements Omit<SourceListener, 'connected' | 'disconnected'> {
  readonly #options: GuardedFeedOptions;
  readonly #feed: HookFeed;
  readonly #keys = new Mirror();
  readonly #leases: LeaseGuard;
  readonly #held: HeldChanges;
  /** Entries that have lost their keys without events to hold: while confetd was stopped, or with their store. */
  #emptied: readonly EmptiedEntry[] = [];
  /** A gap makes the command read the keys again, so it is held while they are lost. */
  #gap: Gap | undefined;
  /** Expiries that wait for further ones. The checkpoint stays before them. */
  #expiring: { readonly events: HookEvent[]; readonly timer: Timer } | undefined;
  #returnTimer: Timer | undefined;
  #checkpoint: Checkpoint | undefined;
  #block: HookBlock | undefined;

  constructor(options: GuardedFeedOptions) {
    const { start, declaredAt, source } = options;
    const hook = options.hook();
    this.#options = options;
    this.#feed = new HookFeed({ keys: hook, start, declaredAt, canResume: source.canResume === true });
    this.#held = new HeldChanges(start?.guard?.held.filter(({ event }) => isHookKey(hook, event.key)));
    this.#gap = start?.guard?.gap && { cause: start.guard.gap, revision: start.revision };
    // A hook counts as a template that lists each directory of its keys.
    const dependencies = {
      directories: { has: (directory: string) => inSubtrees(hook.subtrees, directory) },
      patterns: [],
      isAffectedBy: (key: string) => isHookKey(hook, key),
    };
    const outages = this.#held.all
      .filter(({ hold }) => hold.kind === 'expired')
      .map(
        ({ hold: { origin, path }, event }) =>
          [path, { origin, directory: path, pairs: [event], dests: new Set([READER]) }] as const,
      );
    this.#leases = new LeaseGuard(
      () => [{ dest: READER, prefix: '', dependencies }],
      [...new Map(outages).values()],
    );
  }

  /** Covers all batches so far; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  get startedAt(): number | undefined {
    return this.#feed.startedAt;
  }

  get block(): HookBlock | undefined {
    return this.#block;
  }

  /**
   * Whether a change of one of the keys is held; without keys, whether one of a revision from `since` on is. A gap that
   * is held may stand for any change.
   */
  holds(keys: readonly string[], since: number): boolean {
    if (this.#gap !== undefined && since <= this.#gap.revision) return true;
    const names = new Set(keys.map(cleanKey));
    if (names.size > 0) return this.#held.all.some(({ event }) => names.has(cleanKey(event.key)));
    return since === 0 ? this.#isBlocked : this.#held.all.some(({ event }) => event.modRevision >= since);
  }

  resumeFrom(): Checkpoint | undefined {
    return this.#feed.resumeFrom();
  }

  snapshot(snapshot: Snapshot): void {
    const isFirst = this.#checkpoint === undefined;
    const saved = (this.#checkpoint ?? this.#options.start)?.guard;
    const before = this.#keys.clone();
    this.#keys.load(snapshot);
    this.#leases.load(snapshot);
    const batch = this.#feed.snapshot(snapshot);
    const isOwnMember = this.#options.source.history?.isOwnMember === true;
    // Either the member lags, or the store has lost its data.
    const isBehind = snapshot.revision < batch.revision;
    const hasGap = isBehind || (batch.gap ?? this.#gap) !== undefined;
    // Without a gap, the history of a store has shown each deletion.
    const input = this.#lossInput(
      ({ origin }) => hasHistory(origin) && (isOwnMember || (isFirst && !hasGap)),
    );
    if (isFirst || isBehind || batch.gap?.cause === 'replaced')
      this.#emptied = emptiedEntries(input, saved?.populated ?? []);
    // A source that has restarted empty may already have got a few keys again.
    const lost = lostEvents(input, before, batch.events, (gone, remaining) => gone > remaining);
    // A member that lags has keys that have been deleted since.
    const returned = isFirst && !isBehind ? this.#returnedIn(snapshot) : [];
    const returnedKeys = new Set(returned.map(({ key }) => key));
    const events = [...returned, ...batch.events.filter(({ key }) => !returnedKeys.has(key))];
    this.#deliver({ ...batch, events }, lost);
    if (saved?.isAccepted === true) this.accept();
  }

  newest(revision: number): void {
    const batch = this.#feed.newest(revision);
    if (batch !== undefined) this.#deliver(batch);
  }

  changes(changes: ChangeBatch): void {
    const mayRemove = changes.layers !== undefined || changes.changes.some(({ type }) => type === 'delete');
    const before = mayRemove ? this.#keys.clone() : this.#keys;
    this.#keys.apply(changes);
    this.#leases.apply(changes, this.#options.clock.wallMs());
    const batch = this.#feed.changes(changes);
    if (batch === undefined || this.#waitsForExpiries(batch, before)) return;
    // A source that can only be listed may not notice that it was flushed.
    const unexplained = batch.events.filter(({ key }) => changes.deletions?.get(key) !== 'deleted');
    const input = this.#lossInput(({ origin }) => !mayRemove || hasHistory(origin) || this.#mayBeEmptied);
    this.#deliver(
      batch,
      lostEvents(input, before, unexplained, (gone, left) => gone > 1 && left === 0),
    );
  }

  /** Delivers everything that is held. Returns false if the hook isn't blocked. */
  accept(): boolean {
    if (!this.#isBlocked) return false;
    this.#emptied = [];
    this.#leases.accept(new Set([READER]));
    this.#release(() => true);
    return true;
  }

  /** Applies settings that have changed. */
  refresh(): void {
    if (this.#isBlocked) this.#release(({ kind }) => kind === 'expired' && this.#mayBeEmptied);
  }

  close(): void {
    this.#expiring?.timer.cancel();
    this.#returnTimer?.cancel();
  }

  get #isBlocked(): boolean {
    return this.#checkpoint !== undefined && this.#held.all.length + this.#emptied.length > 0;
  }

  get #mayBeEmptied(): boolean {
    return this.#options.hook().minEntries === 0;
  }

  #lossInput(isTrusted: (layer: LayerKeys) => boolean): LossInput {
    const { subtrees } = this.#options.hook();
    return {
      subtrees,
      keys: this.#keys,
      isTrusted: (layer) => layer.origin === ENVIRONMENT || isTrusted(layer),
    };
  }

  /** The puts of held keys that have come back while confetd was stopped. */
  #returnedIn({ pairs }: Snapshot): readonly HookEvent[] {
    const held = new Map(this.#held.all.map(({ event }) => [event.key, event]));
    return pairs.flatMap(({ key, value, modRevision }) => {
      const event = held.get(key);
      const isBack = event !== undefined && (event.type === 'delete' || event.value !== value);
      return isBack ? { type: 'put' as const, key, value, modRevision, isLate: true } : [];
    });
  }

  /**
   * The lease guard detects an outage only at the last expiry, and unlike a file, a command can't be undone. So an expiry
   * waits for the others, for about the usual interval of keep-alives. Any other event ends the wait.
   */
  #waitsForExpiries({ events }: HookBatch, before: Mirror): boolean {
    const leases = events.map(({ key }) => before.get(cleanKey(key))?.lease);
    const areExpiries = events.every(
      (event, index) => mayBeExpiry(event) && leases[index] !== undefined && !this.#outageOf(event.key),
    );
    if (!areExpiries || !this.#leases.hasLeasedKeys || this.#mayBeEmptied) return false;
    if (this.#expiring === undefined) {
      if (events.length === 0) return false;
      const ttlMs = leases[0]?.ttlMs;
      const waitMs =
        ttlMs === undefined ? DEFAULT_EXPIRY_WAIT_MS : Math.min(ttlMs / 3 + 1_000, MAX_EXPIRY_WAIT_MS);
      this.#expiring = {
        events: [],
        timer: this.#options.clock.schedule(waitMs, () => this.#release(() => false)),
      };
    }
    for (const event of events) this.#expiring.events.push(event);
    this.#updateBlock();
    return true;
  }

  #outageOf(key: string): Hold | undefined {
    const outage = this.#leases.outages.findLast(({ directory }) => inSubtree(directory, key));
    return outage && { kind: 'expired', path: outage.directory, origin: outage.origin };
  }

  #release(isReleased: (hold: Hold) => boolean): void {
    this.#deliver({ revision: this.#feed.checkpoint?.revision ?? 0, events: [] }, undefined, isReleased);
  }

  /** Passes on a batch, except for what is to be held, together with the held changes that are released. */
  #deliver(
    { revision, events: arrived, gap }: HookBatch,
    lost?: ReadonlyMap<HookEvent, Hold>,
    isReleased?: (hold: Hold) => boolean,
  ): void {
    const hook = this.#options.hook();
    const events = this.#expiring?.events.concat(arrived) ?? arrived;
    this.#expiring?.timer.cancel();
    this.#expiring = undefined;
    // The keys of another store say nothing about those that the previous one had lost.
    if (gap?.cause === 'replaced') this.#held.release(() => true);
    const hasEnough = this.#countKeys() >= (hook.minEntries ?? 0);
    const needsKeys = !hasEnough && this.#held.all.length < MAX_HELD_FOR_MINIMUM;
    const holdOf = (event: HookEvent): Hold | undefined =>
      lost?.get(event) ??
      (mayBeExpiry(event) && !this.#mayBeEmptied ? this.#outageOf(event.key) : undefined) ??
      (needsKeys && event.type === 'delete'
        ? { kind: 'tooFew', path: '', origin: this.#keys.origin }
        : undefined);
    // Another host may have been told to deliver the deletion that a put cancels here.
    const isKept = ({ type }: HookEvent): boolean => hook.once === 'cluster' && type === 'put';
    const passed = events
      .flatMap((event) => {
        const hold = holdOf(event);
        return this.#held.pass(event, hold) ?? (hold === undefined && isKept(event) ? event : []);
      })
      .filter(({ change }) => change !== 'unchanged' || hook.onUnchanged === 'run');
    const released = this.#held.release(
      (hold) => isReleased?.(hold) === true || (hasEnough && hold.kind === 'tooFew'),
    );
    const populated = populatedIn(this.#keys, hook.subtrees);
    this.#emptied = this.#emptied.filter(({ id }) => !populated.includes(id));
    const cause = (gap ?? this.#gap)?.cause;
    const isLost = this.#emptied.length + this.#held.holds.length > 0;
    this.#gap = isLost ? (gap ?? this.#gap) : undefined;

    const checkpoint = this.#feed.checkpoint;
    this.#checkpoint = checkpoint && { ...checkpoint, guard: this.#state(populated) };
    this.#awaitReturns();
    const batch = { revision, events: released.length === 0 ? passed : [...released, ...passed] };
    this.#options.onBatch(isLost || cause === undefined ? batch : { ...batch, gap: { cause, revision } });
    this.#updateBlock();
  }

  /** The owners of leases come back one by one. Those that haven't, some time after the first one, are gone. */
  #awaitReturns(): void {
    const isOverdue = ({ kind, path }: Hold): boolean => kind === 'expired' && !this.#outageOf(path);
    if (this.#returnTimer !== undefined || !this.#held.holds.some(isOverdue)) return;
    this.#returnTimer = this.#options.clock.schedule(RETURN_WAIT_MS, () => {
      this.#returnTimer = undefined;
      this.#release(isOverdue);
    });
  }

  /** Counts the hook's keys, up to `min_entries`. */
  #countKeys(): number {
    const hook = this.#options.hook();
    const { minEntries = 0 } = hook;
    let count = 0;
    if (minEntries > 0) this.#keys.scan('', ({ key }) => !isHookKey(hook, key) || ++count < minEntries);
    return count;
  }

  #state(populated: readonly string[]): GuardState {
    const { all } = this.#held;
    const { sensitive } = this.#options.hook();
    return {
      populated: [...populated, ...this.#emptied.map(({ id }) => id)],
      // Most checkpoints are never read.
      get held() {
        return sensitive ? withoutValues(all) : all;
      },
      gap: this.#gap?.cause,
    };
  }

  #updateBlock(): void {
    const { hook, log, onBlockChange } = this.#options;
    const [before, block] = [this.#block, this.#currentBlock()];
    if (JSON.stringify(block) === JSON.stringify(before)) return;
    this.#block = block;
    if (block !== undefined && block.kind !== 'expiring' && block.kind !== before?.kind)
      log.warn(
        { hook: hook().name, guard: block.kind, keys: block.paths.join(', ') },
        'a hook is blocked, because its keys may have been lost: see confetctl render status',
      );
    onBlockChange();
  }

  #currentBlock(): HookBlock | undefined {
    const holds = [...this.#emptied, ...this.#held.holds];
    const [first] = holds;
    if (first === undefined) return this.#expiring && { kind: 'expiring' };
    const { kind, origin } = first;
    const paths = [...new Set(holds.filter((hold) => hold.kind === kind).map(({ path }) => path || '/'))];
    return { kind, origin, paths, held: this.#held.all.length, count: this.#countKeys() };
  }
}

/** The values of a sensitive hook aren't written to the disk. */
function withoutValues(held: readonly HeldChange[]): readonly HeldChange[] {
  return held
    .filter(({ event }) => event.type === 'delete')
    .map(({ hold, event }) => ({ hold, event: { ...event, previous: undefined } }));
}

function mayBeExpiry({ type, change }: HookEvent): boolean {
  return type === 'delete' && change !== 'deleted';
}
