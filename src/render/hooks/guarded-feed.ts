import type { Log } from '../../lib/io/index.js';
import {
  type ChangeBatch,
  cleanKey,
  ENVIRONMENT,
  type LayerKeys,
  Mirror,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourcePosition,
} from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import { hasHistory, populatedIn } from '../guards/index.js';
import { explain } from '../model/index.js';
import { Blockage, type LossCause } from './blockage.js';
import type { Checkpoint } from './checkpoints.js';
import { eventsToRun, type HookEvent } from './event.js';
import { differences, HookFeed } from './feed.js';
import { type HookBatch, hasWork } from './input.js';
import { isHookKey } from './keys.js';
import { type EmptiedEntry, emptiedEntries, type LossInput, lostEvents } from './losses.js';
import { reasonOfBlock, situationOf } from './reasons.js';
import type { HookBlock } from './report.js';

/** `min_entries` waits for no more deleted keys than this: keys could come and go below the minimum without end. */
const MAX_MISSING_FOR_MINIMUM = 100_000;

export interface GuardedFeedOptions {
  /** Returns the hook's current settings, in which `keys` never changes. */
  readonly hook: () => Hook;
  readonly start: Checkpoint | undefined;
  /** See `HookFeedOptions.declaredAt`. */
  readonly declaredAt?: SourcePosition | undefined;
  readonly source: Pick<Source, 'canResume' | 'history'>;
  readonly log: Log;
  /** Called for all events and gaps, also for those that a blocked hook doesn't get. */
  readonly onChanges: (batch: HookBatch) => void;
  /** Called with what the hook gets, whenever the checkpoint has changed, possibly without events. */
  readonly onBatch: (batch: HookBatch) => void;
  /** Called when `block` or `owesKeys` has changed. */
  readonly onChange: () => void;
}

/**
 * A {@link HookFeed} that leaves out puts that change nothing, and blocks the hook while its keys seem lost. A blocked
 * hook gets no events, and its checkpoint doesn't move. When the keys are back, or an operator accepts their loss, the
 * hook resumes with a gap. The block is part of the checkpoint, so it survives a restart. With `on_start`, the feed
 * also passes on the keys that exist, as soon as it has caught up with the store and isn't blocked.
 */
export class GuardedFeed implements Omit<SourceListener, 'connected' | 'disconnected'> {
  readonly #options: GuardedFeedOptions;
  readonly #feed: HookFeed;
  readonly #keys = new Mirror();
  /** Set while the hook is blocked. */
  #blockage: Blockage | undefined;
  /** Entries that have lost their keys without events: while confetd was stopped, or with their store. */
  #emptied: readonly EmptiedEntry[] = [];
  #checkpoint: Checkpoint | undefined;
  #block: HookBlock | undefined;
  #hasGivenKeys = false;

  constructor(options: GuardedFeedOptions) {
    const { start, declaredAt, source } = options;
    const hook = options.hook();
    this.#options = options;
    const saved = start?.guard?.blockage;
    this.#feed = new HookFeed({
      keys: hook,
      start: start && { ...start, ...saved?.received },
      declaredAt,
      canResume: source.canResume === true,
    });
    this.#blockage = start && saved && new Blockage(start, saved);
    this.#blockage?.forgetKeys((key) => !isHookKey(hook, key));
  }

  /** Covers all batches that the hook has got; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  get startedAt(): number | undefined {
    return this.#feed.startedAt;
  }

  get block(): HookBlock | undefined {
    return this.#block;
  }

  /** Whether the keys that exist have yet to be passed on. */
  get owesKeys(): boolean {
    return this.#options.hook().onStart === 'run' && !this.#hasGivenKeys;
  }

  resumeFrom(): Checkpoint | undefined {
    return this.#feed.resumeFrom();
  }

  /** Returns an independent feed without guards, which continues where this one is. */
  fork(): HookFeed {
    return this.#feed.clone();
  }

  snapshot(snapshot: Snapshot): void {
    const isFirst = this.#checkpoint === undefined;
    const saved = (this.#checkpoint ?? this.#options.start)?.guard;
    const before = this.#keys.clone();
    this.#keys.load(snapshot);
    const batch = this.#feed.snapshot(snapshot);
    const isOwnMember = this.#options.source.history?.isOwnMember === true;
    // A snapshot is behind the checkpoint if the member lags, or if the store has lost its data.
    const isBehind = snapshot.revision < batch.revision;
    const hasGap = isBehind || batch.gap !== undefined || (this.#blockage?.gap ?? 'blocked') !== 'blocked';
    // A store is trusted if there is no gap, because its history has then shown each deletion.
    const input = this.#lossInput(
      ({ origin, isIntact }) => isIntact ?? (hasHistory(origin) && (isOwnMember || (isFirst && !hasGap))),
    );
    if (isFirst || isBehind || batch.gap?.cause === 'replaced')
      this.#emptied = emptiedEntries(input, saved?.populated ?? []);
    // A source that has restarted empty may already have got a few keys again.
    const lost = lostEvents(input, before, batch.events, (gone, remaining) => gone > remaining);
    // A lagging member may still have keys that were deleted later, so its snapshot shows no return.
    if (isFirst && !isBehind) this.#restoreBlockage(snapshot);
    // The previous process may have seen a change of any revision while the hook was blocked.
    if (isFirst && this.#blockage !== undefined)
      this.#options.onChanges({ ...batch, gap: { cause: this.#blockage.gap, revision: batch.revision } });
    this.#deliver(batch, lost);
    if (saved?.isAccepted === true) this.accept();
  }

  newest(revision: number): void {
    const batch = this.#feed.newest(revision);
    if (batch !== undefined) this.#deliver(batch);
    else this.#giveKeys();
  }

  changes(changes: ChangeBatch): void {
    const mayRemove = changes.layers !== undefined || changes.changes.some(({ type }) => type === 'delete');
    const before = mayRemove ? this.#keys.clone() : this.#keys;
    this.#keys.apply(changes);
    const batch = this.#feed.changes(changes);
    if (batch === undefined) return;
    // A source that can only be listed reports a flush like deletions, so only known causes are trusted.
    const unexplained = batch.events.filter(({ key }) => changes.deletions?.get(key) === undefined);
    const mayBeEmptied = this.#options.hook().minEntries === 0;
    const input = this.#lossInput(({ origin }) => !mayRemove || hasHistory(origin) || mayBeEmptied);
    this.#deliver(
      batch,
      lostEvents(input, before, unexplained, (gone, left) => gone > 1 && left === 0),
    );
  }

  /** Resumes the hook although keys are missing. Returns false if it isn't blocked. */
  accept(): boolean {
    if (!this.#isBlocked) return false;
    this.#emptied = [];
    this.#blockage?.endLosses(() => true);
    this.refresh();
    return true;
  }

  /** Applies settings that have changed. `isNew`: the hook counts as one that hasn't had the keys that exist. */
  refresh(isNew = false): void {
    if (isNew) this.#hasGivenKeys = false;
    if (this.#isBlocked) this.#deliver({ revision: this.#feed.checkpoint?.revision ?? 0, events: [] });
    else this.#giveKeys();
  }

  get #isBlocked(): boolean {
    return this.#checkpoint !== undefined && this.#blockage !== undefined;
  }

  #lossInput(isTrusted: (layer: LayerKeys) => boolean): LossInput {
    const { subtrees } = this.#options.hook();
    return {
      subtrees,
      keys: this.#keys,
      isTrusted: (layer) => layer.origin === ENVIRONMENT || isTrusted(layer),
    };
  }

  /** Updates a saved blockage from the first snapshot: keys may have returned, and the sum of changes wasn't saved. */
  #restoreBlockage(snapshot: Snapshot): void {
    const blockage = this.#blockage;
    if (blockage === undefined) return;
    const { hook, source } = this.#options;
    // A default in a lower layer isn't the return of a key.
    const layerOf = ({ kind, origin }: LossCause): LayerKeys =>
      this.#keys.layers.find((layer) => kind === 'vanished' && layer.origin === origin) ?? this.#keys;
    const isBack = (key: string, cause: LossCause): boolean =>
      layerOf(cause).get(cleanKey(key)) !== undefined;
    blockage.forgetKeys(isBack);
    if (source.canResume !== true || blockage.since.origin !== snapshot.origin) return;
    const missing = new Set(blockage.losses.flatMap(({ keys }) => keys));
    for (const put of differences(snapshot, undefined, blockage.since.revision))
      if (isHookKey(hook(), put.key) && !missing.has(put.key)) blockage.add(put);
  }

  /** Passes on a batch unless the hook is blocked. The batch may itself begin or end the block. */
  #deliver(arrived: HookBatch, lost?: ReadonlyMap<HookEvent, LossCause>): void {
    const { hook, onChanges, onBatch } = this.#options;
    const { subtrees } = hook();
    const populated = populatedIn(this.#keys, subtrees);
    this.#emptied = this.#emptied.filter(({ id }) => !populated.includes(id));
    const blockage = this.#updateBlockage(arrived, lost);
    const isLost = blockage !== undefined && blockage.missingCount + this.#emptied.length > 0;
    this.#blockage = isLost ? blockage : undefined;
    this.#checkpoint = this.#currentCheckpoint(populated);

    const { revision, events } = arrived;
    const batch =
      blockage === undefined || isLost
        ? { ...arrived, events: eventsToRun(events, hook()) }
        : { revision, events: blockage.changes, gap: { cause: blockage.gap, revision } };
    if (hasWork(batch)) onChanges(batch);
    onBatch(isLost ? { revision, events: [] } : batch);
    this.#updateBlock();
    this.#giveKeys();
  }

  #giveKeys(): void {
    const events = this.owesKeys && !this.#isBlocked ? this.#feed.existingKeys() : undefined;
    if (events === undefined) return;
    this.#hasGivenKeys = true;
    this.#options.onBatch({ revision: this.#feed.checkpoint?.revision ?? 0, events });
    this.#options.onChange();
  }

  /** Adds a batch to the blockage, or begins one if the batch loses keys. Returns undefined if there is no blockage. */
  #updateBlockage(
    { events, gap }: HookBatch,
    lost: ReadonlyMap<HookEvent, LossCause> | undefined,
  ): Blockage | undefined {
    const hasEnough = this.#countKeys() >= (this.#options.hook().minEntries ?? 0);
    const needsKeys = !hasEnough && (this.#blockage?.missingCount ?? 0) < MAX_MISSING_FOR_MINIMUM;
    const tooFew: LossCause = { kind: 'tooFew', path: '', origin: this.#keys.origin };
    const causes = events.map(
      (event) => lost?.get(event) ?? (needsKeys && event.type === 'delete' ? tooFew : undefined),
    );
    const since = this.#blockage?.since ?? this.#checkpoint ?? this.#options.start;
    const isBlocked = this.#blockage !== undefined || this.#emptied.length > 0 || causes.some(Boolean);
    if (since === undefined || !isBlocked) return undefined;
    // The keys of another store say nothing about those that the previous one had lost.
    const blockage = (gap?.cause === 'replaced' ? undefined : this.#blockage) ?? new Blockage(since);
    blockage.gap = gap?.cause ?? blockage.gap;
    for (const [index, event] of events.entries()) blockage.add(event, causes[index]);
    blockage.endLosses((cause) => hasEnough && cause.kind === 'tooFew');
    return blockage;
  }

  /** Counts the hook's keys, up to `min_entries`. */
  #countKeys(): number {
    const hook = this.#options.hook();
    const { minEntries = 0 } = hook;
    let count = 0;
    if (minEntries > 0) this.#keys.scan('', ({ key }) => !isHookKey(hook, key) || ++count < minEntries);
    return count;
  }

  #currentCheckpoint(populated: readonly string[]): Checkpoint | undefined {
    const [checkpoint, blockage] = [this.#feed.checkpoint, this.#blockage];
    if (checkpoint === undefined || blockage === undefined)
      return checkpoint && { ...checkpoint, guard: { populated } };
    const { origin, revision, restoredAt, subtrees } = checkpoint;
    const guard = {
      populated: [...populated, ...this.#emptied.map(({ id }) => id)],
      blockage: { received: { origin, revision, restoredAt }, losses: blockage.losses, gap: blockage.gap },
    };
    return { ...blockage.since, subtrees, guard };
  }

  #updateBlock(): void {
    const { hook, log, onChange } = this.#options;
    const [before, block] = [this.#block, this.#currentBlock()];
    if (JSON.stringify(block) === JSON.stringify(before)) return;
    this.#block = block;
    if (block !== undefined && block.kind !== before?.kind)
      log.warn(
        { hook: hook().name, guard: block.kind, keys: block.paths.join(', ') },
        `a hook is blocked: ${explain(reasonOfBlock(block, hook()), situationOf(hook().name))}`,
      );
    onChange();
  }

  #currentBlock(): HookBlock | undefined {
    const causes = [...this.#emptied, ...(this.#blockage?.losses ?? [])];
    const [first] = causes;
    if (first === undefined) return undefined;
    const { kind, origin } = first;
    const paths = [...new Set(causes.filter((cause) => cause.kind === kind).map(({ path }) => path || '/'))];
    return { kind, origin, paths, missing: this.#blockage?.missingCount ?? 0, count: this.#countKeys() };
  }
}
