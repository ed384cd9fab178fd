import {
  type ChangeBatch,
  cleanKey,
  inSubtrees,
  type LayerKeys,
  Mirror,
  type Pair,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourcePosition,
} from '../../backends/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { isSecretPair } from '../../lib/text/index.ts';
import type { Hook } from '../confdir/index.ts';
import {
  countKeys,
  type Evidence,
  entryIn,
  hasKeys,
  isLost,
  populatedIn,
  unexplainedDeletions,
  wasPopulated,
} from '../key-loss/index.ts';
import { explain } from '../model/index.ts';
import { Blockage, type LossCause } from './blockage.ts';
import type { Checkpoint, Loss } from './checkpoints.ts';
import { eventsToRun, type HookEvent } from './event.ts';
import { differences, HookFeed } from './feed.ts';
import { type HookBatch, hasWork } from './input.ts';
import { isHookKey } from './keys.ts';
import { reasonOfBlock, situationOf } from './reasons.ts';
import type { HookBlock } from './report.ts';

/** `min_entries` waits for no more deleted keys than this: keys could come and go below the minimum without end. */
const MAX_MISSING_FOR_MINIMUM = 100_000;

/** How keys have gone whose loss is already doubted. */
const UNSEEN: Evidence = { from: 'snapshot', isInHistory: false };

/** The events that confetd doubts, and why. */
type Causes = ReadonlyMap<HookEvent, LossCause>;

interface LostEntries {
  readonly layer: LayerKeys;
  readonly entries: readonly string[];
}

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
 * A {@link HookFeed} that leaves out puts that change nothing, and blocks the hook while its keys seem lost, as
 * {@link isLost} decides for each layer, or there are fewer than `min_entries`. A blocked hook gets no
 * events, and its checkpoint doesn't move. When there are keys again, or an operator accepts the loss, the hook resumes
 * with a gap. The block is part of the checkpoint, so it survives a restart. With `on_start`, the feed also passes on
 * the keys that exist, as soon as it has caught up with the store and isn't blocked.
 */
export class GuardedFeed implements Omit<SourceListener, 'connected' | 'disconnected'> {
  readonly #options: GuardedFeedOptions;
  readonly #feed: HookFeed;
  /** The keys that exist now, in each layer. The guards count them, and look up which layer a deleted key was in. */
  readonly #keys = new Mirror();
  /** Set while the hook is blocked. */
  #blockage: Blockage | undefined;
  /**
   * Entries of `keys`, as {@link entryIn} names them, whose layer has lost all keys without events: while confetd was
   * stopped, or with its store. The names of those keys are unknown, so the blockage can't list them as missing.
   */
  #emptied: readonly (LossCause & { readonly subtree: string; readonly id: string })[] = [];
  #checkpoint: Checkpoint | undefined;
  #block: HookBlock | undefined;
  #hasGivenKeys = false;
  #hasSecrets = false;

  constructor(options: GuardedFeedOptions) {
    const { start, declaredAt, source } = options;
    const hook = options.hook();
    this.#options = options;
    const saved = start?.guard?.blockage;
    this.#feed = new HookFeed({
      keys: hook,
      // The checkpoint of a blocked hook is from before the loss, but its saved losses are as of `received`. Read on
      // from there.
      start: start && { ...start, ...saved?.received },
      declaredAt,
      canResume: source.canResume === true,
    });
    this.#blockage = start && saved && new Blockage(start, saved);
    // `keys` may have been edited since the blockage was saved. A key that the hook no longer has mustn't block it.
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

  /** Whether any key of the hook has looked like a secret, by its name or its value. */
  get hasSecrets(): boolean {
    return this.#hasSecrets;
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
    this.#hasSecrets ||= snapshot.pairs.some((pair) => this.#isSecret(pair));
    const batch = this.#feed.snapshot(snapshot);
    const isOwnMember = this.#options.source.history?.isOwnMember === true;
    // A snapshot is behind the checkpoint if the member lags, or if the store has lost its data.
    const isBehind = snapshot.revision < batch.revision;
    const hasGap = isBehind || batch.gap !== undefined || (this.#blockage?.gap ?? 'blocked') !== 'blocked';
    // Without a gap, the store's history has shown each deletion.
    const doubted = this.#lostEntries({ from: 'snapshot', isInHistory: isOwnMember || !hasGap });
    // Such a snapshot yields no deletions, so only the checkpoint shows that an entry of `keys` used to have keys.
    if (isFirst || isBehind || batch.gap?.cause === 'replaced')
      this.#emptied = doubted.flatMap(({ layer, entries }) =>
        entries
          .map((subtree) => ({ ...vanished(layer), subtree, id: entryIn(layer, this.#keys, subtree) }))
          .filter(({ id }) => wasPopulated(saved?.populated ?? [], id)),
      );
    // A lagging member may still have keys that were deleted later, so its snapshot shows no return.
    if (isFirst && !isBehind) this.#restoreBlockage(snapshot);
    // The previous process may have kept a change of any revision from the blocked hook. Report a gap to the intake, or
    // a wait for such a change would find no event for the hook, and succeed.
    if (isFirst && this.#blockage !== undefined)
      this.#options.onChanges({ ...batch, gap: { cause: this.#blockage.gap, revision: batch.revision } });
    this.#deliver(batch, this.#causes(doubted, before, batch.events));
    if (saved?.isAccepted === true) this.accept();
  }

  newest(revision: number): void {
    const batch = this.#feed.newest(revision);
    if (batch !== undefined) this.#deliver(batch);
    else this.#giveKeys();
  }

  changes(changes: ChangeBatch): void {
    const gone = unexplainedDeletions(this.#keys, changes);
    const before = gone.size > 0 ? this.#keys.clone() : this.#keys;
    this.#keys.apply(changes);
    this.#hasSecrets ||= changes.changes.some((one) => one.type === 'put' && this.#isSecret(one.pair));
    const batch = this.#feed.changes(changes);
    if (batch === undefined) return;
    const unexplained = batch.events.filter(({ key }) => gone.has(cleanKey(key)));
    const doubted =
      gone.size > 0 ? this.#lostEntries({ from: 'changes', unexplained: unexplained.length }) : [];
    this.#deliver(batch, this.#causes(doubted, before, unexplained));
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

  #isSecret(pair: Pair): boolean {
    return isSecretPair(pair) && isHookKey(this.#options.hook(), pair.key);
  }

  /** For each layer, the entries of `keys` that have no key in it, and may have lost their keys. */
  #lostEntries(evidence: Evidence): readonly LostEntries[] {
    const { subtrees, minEntries } = this.#options.hook();
    if (minEntries === 0) return [];
    return this.#keys.layers.map((layer) => {
      const empty = subtrees.filter((subtree) => !hasKeys(layer, subtree));
      const hasOtherKeys = empty.length < subtrees.length;
      return { layer, entries: isLost(layer, { paths: empty, hasOtherKeys }, evidence) ? empty : [] };
    });
  }

  /** Finds the events whose keys were in one of the `doubted` entries. Such an event is a put if it uncovers a default. */
  #causes(doubted: readonly LostEntries[], before: Mirror, events: readonly HookEvent[]): Causes {
    return new Map(
      doubted.flatMap(({ layer, entries }) => {
        const former = before.layers[this.#keys.layers.indexOf(layer)];
        const gone = events.filter(
          ({ key }) => inSubtrees(entries, key) && former?.get(cleanKey(key)) !== undefined,
        );
        return gone.map((event) => [event, vanished(layer)] as const);
      }),
    );
  }

  /** The entries of `keys` in which a loss goes on: no key has come back, and the source hasn't confirmed it. */
  #stillLost({ origin }: LossCause): readonly string[] {
    const doubted = this.#lostEntries(UNSEEN);
    return doubted.find(({ layer }) => layer.origin === origin)?.entries ?? [];
  }

  /** The keys among which a loss has to end. A default in a lower layer isn't the return of a key. */
  #layerOf({ kind, origin }: LossCause): LayerKeys {
    return this.#keys.layers.find((layer) => kind === 'vanished' && layer.origin === origin) ?? this.#keys;
  }

  /** Whether the source now says that the keys are gone on purpose, as a blank file does once it is repaired. */
  #isConfirmed(cause: LossCause): boolean {
    const absence = { paths: this.#options.hook().subtrees, hasOtherKeys: false };
    return !isLost(this.#layerOf(cause), absence, UNSEEN);
  }

  #isInUseAgain(loss: Loss): boolean {
    const entries = this.#stillLost(loss);
    return this.#hasKeyAgain(loss) && !loss.keys.some((key) => inSubtrees(entries, key));
  }

  #hasKeyAgain(cause: LossCause): boolean {
    const hook = this.#options.hook();
    return countKeys(this.#layerOf(cause), hook.subtrees, 1, ({ key }) => !isHookKey(hook, key)) > 0;
  }

  /** Updates a saved blockage from the first snapshot: keys may have returned, and the sum of changes wasn't saved. */
  #restoreBlockage(snapshot: Snapshot): void {
    const blockage = this.#blockage;
    if (blockage === undefined) return;
    const { hook, source } = this.#options;
    blockage.forgetKeys((key, cause) => this.#layerOf(cause).get(cleanKey(key)) !== undefined);
    if (source.canResume !== true || blockage.since.origin !== snapshot.origin) return;
    const missing = new Set(blockage.losses.flatMap(({ keys }) => keys));
    for (const put of differences(snapshot, undefined, blockage.since.revision))
      if (isHookKey(hook(), put.key) && !missing.has(put.key)) blockage.add(put);
  }

  /** Passes on a batch unless the hook is blocked. The batch may itself begin or end the block. */
  #deliver(arrived: HookBatch, lost?: Causes): void {
    const { hook, onChanges, onBatch } = this.#options;
    const { subtrees } = hook();
    this.#emptied = this.#emptied.filter((cause) => this.#stillLost(cause).includes(cause.subtree));
    const blockage = this.#updateBlockage(arrived, lost);
    const isHeld = blockage !== undefined && blockage.missingCount + this.#emptied.length > 0;
    this.#blockage = isHeld ? blockage : undefined;
    this.#checkpoint = this.#currentCheckpoint(populatedIn(this.#keys, subtrees));

    const { revision, events } = arrived;
    // If this batch ends the block, the hook gets the sum of the changes during the block instead, with a gap.
    const batch =
      blockage === undefined || isHeld
        ? { ...arrived, events: eventsToRun(events, hook()) }
        : { revision, events: blockage.changes, gap: { cause: blockage.gap, revision } };
    if (hasWork(batch)) onChanges(batch);
    onBatch(isHeld ? { revision, events: [] } : batch);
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
  #updateBlockage({ revision, events, gap }: HookBatch, lost: Causes | undefined): Blockage | undefined {
    const { minEntries } = this.#options.hook();
    const hasEnough = this.#countKeys() >= (minEntries ?? 0);
    const needsKeys = !hasEnough && (this.#blockage?.missingCount ?? 0) < MAX_MISSING_FOR_MINIMUM;
    const tooFew: LossCause = { kind: 'tooFew', origin: this.#keys.origin };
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
    if (!hasEnough) return blockage;
    blockage.endLosses((cause) => cause.kind === 'tooFew' || minEntries === 0 || this.#isConfirmed(cause));
    // A new key shows that the layer is in use again, but not that the lost keys were deleted on purpose. What a
    // command does for a deletion can't be undone, so the hook resumes without those deletions. The keys of a member
    // that lags behind the checkpoint may be the lost ones, and don't count as new.
    if (this.#keys.revision >= revision) blockage.discardLosses((loss) => this.#isInUseAgain(loss));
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
      // Emptied entries stay in the list, so that the next start finds them emptied too, and the block goes on.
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
        { hook: hook().name, guard: block.kind },
        `a hook is blocked: ${explain(reasonOfBlock(block, hook()), situationOf(hook().name))}`,
      );
    onChange();
  }

  #currentBlock(): HookBlock | undefined {
    const cause = this.#emptied[0] ?? this.#blockage?.losses[0];
    if (cause === undefined) return undefined;
    const count = this.#countKeys();
    // Once some keys are back, what still blocks the hook is `min_entries`, even if the block began for another reason.
    const isTooFew = count < (this.#options.hook().minEntries ?? 0) && this.#hasKeyAgain(cause);
    const missing = this.#blockage?.missingCount ?? 0;
    return { kind: isTooFew ? 'tooFew' : cause.kind, origin: cause.origin, missing, count };
  }
}

function vanished({ origin }: LayerKeys): LossCause {
  return { kind: 'vanished', origin };
}
