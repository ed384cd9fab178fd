import { isDeepStrictEqual } from 'node:util';
import { inSubtrees } from '../../../../src/backends/subtree.ts';
import type { HookState } from '../../../../src/render/hooks/index.ts';
import type { Gap } from '../../../../src/render/hooks/input.ts';
import { parse, SHARED_KEY } from '../content.ts';
import type { SimulatedHook } from '../hooks/hook.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { Exemptions } from './exemptions.ts';
import type { Invariant } from './invariants.ts';

/** A line of a command's input, or an object in a request. */
export interface ReceivedEvent {
  readonly type: 'put' | 'delete';
  readonly change?: string;
  readonly key: string;
  readonly value?: string;
  readonly previous?: string;
  readonly modRevision: number;
}

/** The input of one run. */
export interface Received {
  readonly events: readonly ReceivedEvent[];
  /** Set if it says that changes up to this revision may be missing. */
  readonly gapRevision: number | undefined;
}

const idOf = (key: string, revision: number): string => `${key}@${revision}`;

/** Compares what one hook receives with what has happened to the keys and the files. */
export class HookCheck {
  readonly hook: SimulatedHook;
  readonly #world: World;
  /** The keys as the receiver knows them, or would if no change had been skipped. */
  #picture = new Map<string, string | undefined>();
  /** The changes that it has processed, or that an operator has skipped, and the newest one of each key. */
  readonly #settled = new Set<string>();
  readonly #newest = new Map<string, number>();
  /** The keys of which an operator has skipped a change, and the revision of the last one. */
  readonly #skipped = new Map<string, number>();
  /** No change up to here is due: the hook was new, or it has been told of a gap. */
  #floor = 0;
  /** The changes up to here can't be read from the source any more. */
  #lostThrough = 0;
  /** Whether the hook has ever got a snapshot without keys, in place of the changes that led to it. */
  #mayBeDoubted = false;
  /** The revisions of such snapshots in this process, unless an operator has accepted the hook's block since. */
  readonly #doubted = new Set<number>();
  /** The revision that the source has delivered in this process. */
  #received = 0;
  /** Whether the hook has been shown as started, so that it may not start anew. */
  #isEstablished = false;
  /** The failed file operations before the hook's first start. */
  #diskFailures = 0;
  /** The last event of each key in a successful run of this process, and the first run since the last success. */
  readonly #last = new Map<string, ReceivedEvent>();
  #attempted: Received | undefined;
  /** The value of `#attempted` when a run last failed. */
  #failed: Received | undefined;
  #isRunning = false;
  #warnedGap: Gap | undefined;
  /** With `on_start`: the revision at which this process began, and the keys that it has yet to give the receiver. */
  #startedAt = 0;
  #owed = new Set<string>();
  /** The contents of each file that count as applied, besides those that its program has loaded. */
  readonly #applied = new Map<ManagedFile, Set<Text>>();

  constructor(world: World, hook: SimulatedHook) {
    this.#world = world;
    this.hook = hook;
  }

  get hasReceivedAll(): boolean {
    return this.#received === this.#world.keys.revision;
  }

  onDaemon(): void {
    this.#last.clear();
    this.#attempted = undefined;
    this.#isRunning = false;
    this.#received = 0;
    this.#doubted.clear();
    const { keys } = this.#world;
    this.#startedAt = keys.revision;
    this.#owed = new Set(
      this.#keys().filter((key) => this.hook.runsOnStart && keys.value(key) !== undefined),
    );
  }

  /** The source gives the hook a snapshot, because it has no position, or because its position is of no use. */
  onSnapshot(revision: number, isNew: boolean): void {
    this.#last.clear();
    if (!isNew) {
      this.#lostThrough = revision;
      const { keys } = this.#world;
      const { definition, minEntries } = this.hook;
      const isLeft = ({ key }: { key: string }) =>
        inSubtrees(definition.subtrees, key) && keys.value(key) !== undefined;
      if (minEntries === 0 || keys.changes(0, revision).some(isLeft)) return;
      this.#mayBeDoubted = true;
      this.#doubted.add(revision);
      return;
    }
    this.#check('a hook keeps its position', !this.#isEstablished, `starts anew at revision ${revision}`);
    this.#diskFailures = this.#world.diskFaults.count;
    this.#floor = revision;
    this.#reread();
  }

  onReceived(revision: number): void {
    this.#received = revision;
  }

  onState({ is }: HookState): void {
    // The log says if the first position can't be saved.
    this.#isEstablished ||= is === 'Idle' && this.#world.diskFaults.count === this.#diskFailures;
    for (const file of this.#world.destinations) this.observe(file);
  }

  /** The hook is blocked because its keys seem lost. `isSettled`: it has had the time to read the newest keys. */
  onDoubt(isSettled: boolean): void {
    const left = this.#keys().filter((key) => isSettled && this.#world.keys.value(key) !== undefined);
    this.#check(
      'a hook is doubted only while none of its keys is left',
      this.#mayBeDoubted && left.length === 0,
      `is blocked with min_entries = ${this.hook.minEntries}, and has ${left.join(' ')}`,
    );
  }

  /** Remembers the content of a file if a wait for it may succeed. */
  observe(file: ManagedFile): void {
    const { program, text, isUnproven, believed } = file;
    const needsNoLoad = program?.kind === 'none' || program?.state !== 'running' || isUnproven;
    if ((needsNoLoad && !this.#world.checks.files.isUnverified(file)) || believed.has(text))
      this.#applied.set(file, (this.#applied.get(file) ?? new Set()).add(text));
  }

  /** Checks the input of a run. The returned function takes note of its end. */
  beginRun(input: Received): (hasSucceeded: boolean) => void {
    const { events, gapRevision } = input;
    const described = events.map(describeEvent).concat(gapRevision ? `gap ${gapRevision}` : []);
    this.#world.trace.add(this.hook.kind, `gets ${described.join(', ')}`);
    this.#check('one run of a hook at a time', !this.#isRunning, 'runs twice');
    this.#check(
      'a command runs without a key only if it asks for that',
      events.length > 0 || this.hook.mayGetGaps,
      'has no key',
    );
    this.#isRunning = true;
    this.#attempted ??= input;
    const last = new Map(this.#last);
    const earlier = new Set<string>();
    // With one run for each change, the gap comes last. The changes that it covers count as missing until then.
    const mayFollowBlock = this.#mayBlock && (gapRevision !== undefined || events.length === 1);
    for (const event of events) {
      if (event.change === 'existing')
        this.#checkExisting(event, last.get(event.key), earlier, mayFollowBlock);
      else {
        this.#checkTruth(event);
        this.#checkOrder(event, last.get(event.key), earlier, mayFollowBlock);
        if (this.hook.runsOnStart) this.#checkNotLate(event, last);
      }
      if (this.hook.afterFiles) this.#checkFiles(event);
      last.set(event.key, event);
      earlier.add(idOf(event.key, event.modRevision));
    }
    return (hasSucceeded) => {
      this.#isRunning = false;
      this.#failed = hasSucceeded ? undefined : this.#attempted;
      if (!hasSucceeded) return;
      this.#attempted = undefined;
      for (const event of events) this.#last.set(event.key, event);
    };
  }

  /** The receiver has done its work, whether or not confetd learns of it. */
  onProcessed(input: Received): void {
    if (input.gapRevision !== undefined) this.#world.count('gaps');
    this.#settle(input);
  }

  /** The status warns of a gap that the command didn't run for, so an operator makes up for it. */
  onGapWarning(gap: Gap): void {
    if (isDeepStrictEqual(gap, this.#warnedGap)) return;
    this.#warnedGap = gap;
    this.#attempted = undefined;
    this.onProcessed({ events: [], gapRevision: gap.revision });
  }

  onBlockAccepted(): void {
    this.#doubted.clear();
  }

  /** An operator accepts the hook, which skips its first failed run, and nothing that it hasn't tried. */
  onAccept({ is }: HookState, isBlocked: boolean): void {
    if (isBlocked) this.onBlockAccepted();
    const isPausedAfterFailure = is === 'Paused' && this.#failed === this.#attempted;
    if (is !== 'Failed' && is !== 'Refused' && !isPausedAfterFailure) return;
    const { events = [], gapRevision } = this.#attempted ?? {};
    this.#attempted = undefined;
    for (const { key, modRevision } of events)
      this.#skipped.set(key, Math.max(modRevision, this.#skipped.get(key) ?? 0));
    // The retry of a batch may have given the receiver later changes of the same keys.
    const isNewest = ({ key, modRevision }: ReceivedEvent) => modRevision >= (this.#newest.get(key) ?? 0);
    this.#settle({ events: events.filter(isNewest), gapRevision });
  }

  onWait(from: number, to: number): void {
    const missing = this.#missing(from, to);
    const detail = `lacks ${missing.join(' ')} after a wait for revision ${to}`;
    this.#check('a successful wait means that the hook has run', missing.length === 0, detail);
    if (from === 0) this.#checkOwed();
  }

  onUpToDate(): void {
    this.#checkOwed();
    const missing = this.#missing(0, this.#received);
    this.#check(
      'an up-to-date hook has got every change',
      missing.length === 0,
      `lacks ${missing.join(' ')}`,
    );
  }

  /** `reason` is why the hook isn't up to date, or ''. */
  onRecovered(reason: string): void {
    const { keys } = this.#world;
    this.#check('a hook recovers', reason === '' && this.hasReceivedAll, `is behind: ${reason}`);
    const wrong = this.#keys().filter((key) => this.#picture.get(key) !== keys.value(key));
    const detail = wrong.map((key) => `knows ${key} as ${this.#picture.get(key)}`).join(', ');
    this.#check("a hook's picture equals the keys", wrong.length === 0, detail);
  }

  #checkOwed(): void {
    if (!this.hook.runsOnStart) return;
    const { keys } = this.#world;
    const deleted = keys
      .changes(this.#startedAt + 1, keys.revision)
      .filter(({ key, revision }) => keys.value(key, revision) === undefined);
    const owed = [...this.#owed].filter((key) => !deleted.some((one) => one.key === key));
    this.#check(
      'a hook with on_start has got the keys that exist',
      this.#owed.size === 0,
      `lacks ${owed.join(' ')}`,
      { 'a key was deleted before the hook read it': this.#owed.size > 0 && owed.length === 0 },
    );
  }

  #checkExisting(
    event: ReceivedEvent,
    last: ReceivedEvent | undefined,
    earlier: ReadonlySet<string>,
    mayFollowBlock: boolean,
  ): void {
    const { keys } = this.#world;
    const { key, value, modRevision } = event;
    const until = Math.max(this.#startedAt, modRevision);
    const isPut =
      this.hook.reads(key) && keys.isPut(key, modRevision) && keys.value(key, modRevision) === value;
    const isLatest =
      modRevision >= (last?.modRevision ?? 0) &&
      !keys.changes(modRevision + 1, until).some((one) => one.key === key);
    const passed = this.#missing(this.#lostThrough + 1, until).filter((id) => !earlier.has(id));
    const isTrue = this.hook.runsOnStart && isPut && isLatest;
    this.#check(
      'existing keys come after the missed changes, with their latest values',
      isTrue && passed.length === 0,
      `gets ${describeEvent(event)}, without ${passed.join(' ')}`,
      { 'a blocked hook may miss changes': isTrue && passed.length > 0 && mayFollowBlock },
    );
  }

  /** A block may excuse that a missed change never arrives, but not that it arrives after an existing key. */
  #checkNotLate(event: ReceivedEvent, last: ReadonlyMap<string, ReceivedEvent>): void {
    this.#check(
      'existing keys come after the missed changes, with their latest values',
      event.modRevision > this.#startedAt || [...last.values()].every(({ change }) => change !== 'existing'),
      `gets ${describeEvent(event)} after an existing key`,
    );
  }

  #checkTruth(event: ReceivedEvent): void {
    const { keys } = this.#world;
    const { type, change, key, value, previous, modRevision } = event;
    const detail = `gets ${describeEvent(event)}`;
    // A snapshot reveals neither when a key was deleted, nor after a restart what its value was.
    const isFromSnapshot = modRevision <= this.#lostThrough;
    const before = Array.from({ length: modRevision }, (_, revision) => keys.value(key, revision));
    const isDated = keys.isPut(key, modRevision) || (type === 'delete' && isFromSnapshot);
    const hasHappened = this.hook.reads(key) && isDated && keys.value(key, modRevision) === value;
    if (type === 'put') this.#check('a hook gets only puts that have happened', hasHappened, detail);
    else
      this.#check(
        'a hook gets only deletions that have happened',
        hasHappened && before.some(Boolean),
        detail,
      );
    if (type === 'delete')
      this.#check(
        'a hook gets a doubted deletion only after accept',
        !this.#doubted.has(modRevision),
        detail,
      );
    const isPrevious = this.hook.afterFiles ? before.includes(previous) : before.at(-1) === previous;
    const ofPut = previous === value ? 'unchanged' : 'changed';
    const expected = { delete: 'deleted', put: previous === undefined ? 'created' : ofPut }[type];
    // A change that is merged with one from a snapshot has an unknown past, too, as has one of a block before a restart.
    const isUnknown = change === undefined && previous === undefined && this.#mayBlock;
    this.#check('previous and change are true', isPrevious && change === expected, detail, {
      "a snapshot doesn't show a key's past": isUnknown || (change === undefined && isFromSnapshot),
      'a blocked hook may miss changes':
        this.#mayBlock && !isPrevious && before.includes(previous) && change === expected,
    });
    if (!this.hook.runsOnUnchanged && !this.hook.afterFiles)
      this.#check('a put that changes nothing runs no hook', change !== 'unchanged', detail);
  }

  /** `earlier` are the changes before it in the same run. */
  #checkOrder(
    event: ReceivedEvent,
    last: ReceivedEvent | undefined,
    earlier: ReadonlySet<string>,
    mayFollowBlock: boolean,
  ): void {
    const { key, previous, modRevision } = event;
    const detail = `gets ${describeEvent(event)} after ${last ? describeEvent(last) : 'no other'}`;
    const passed = this.#missing(this.#lostThrough + 1, modRevision - 1, key).filter(
      (id) => !earlier.has(id),
    );
    const isNewer = modRevision > (last?.modRevision ?? 0);
    this.#check(
      'a hook gets the changes of a key in order',
      isNewer && (this.hook.afterFiles || passed.length === 0),
      `${detail}, without ${passed.join(' ')}`,
      { 'a blocked hook may miss changes': isNewer && passed.length > 0 && mayFollowBlock },
    );
    if (last === undefined) return;
    this.#check('previous is what the hook has got last', previous === last.value, detail, {
      'an operator has skipped a change': last.modRevision < (this.#skipped.get(key) ?? 0),
      "a snapshot doesn't show a key's past": last.modRevision < this.#lostThrough,
    });
  }

  #checkFiles(event: ReceivedEvent): void {
    const { keys, destinations } = this.#world;
    const { key, value, modRevision } = event;
    const revisions = Array.from({ length: keys.revision - modRevision + 1 }, (_, at) => modRevision + at);
    for (const file of destinations) {
      // A template that misses its own key doesn't get to the shared one.
      const readsShared = !file.isItem && revisions.every((one) => keys.value(file.key, one) !== undefined);
      const reads = key === SHARED_KEY ? readsShared : key === file.key;
      // No content has the value of a deleted item.
      if (!reads || (file.isItem && value === undefined)) continue;
      this.observe(file);
      const hasValue = (texts: Iterable<Text> = []): boolean =>
        [...texts].some((text) => parse(text)?.[key === SHARED_KEY ? 'shared' : 'own'] === (value ?? ''));
      const detail = `gets ${describeEvent(event)}, but ${file.dest} is ${file.text}, and ${file.loaded} is loaded`;
      const isApplied = hasValue(file.everLoaded) || hasValue(this.#applied.get(file));
      this.#check('after_files gets only what the files have applied', isApplied, detail, {
        'an edit of conf.d is taking effect': file.movedAtMs >= 0,
        'a reload_cmd succeeds whatever becomes of the file': !isApplied && hasValue(file.editedAway),
      });
    }
  }

  /** The changes of these revisions that the hook should get, and hasn't. */
  #missing(from: number, to: number, onlyKey?: string): readonly string[] {
    const { keys } = this.#world;
    const { hook } = this;
    const isDue = (key: string, revision: number): boolean => {
      const [value, previous] = [keys.value(key, revision), keys.value(key, revision - 1)];
      if (value === previous && !hook.runsOnUnchanged) return false;
      return !hook.afterFiles || (this.#newest.get(key) ?? 0) <= revision;
    };
    return keys
      .changes(Math.max(from, this.#floor + 1), to)
      .filter(({ key }) => (onlyKey ?? key) === key && hook.reads(key))
      .filter(({ key, revision }) => !this.#settled.has(idOf(key, revision)) && isDue(key, revision))
      .map(({ key, revision }) => idOf(key, revision));
  }

  /** Whether a guard may have blocked the hook. */
  get #mayBlock(): boolean {
    return (this.hook.minEntries ?? 0) > 0 || this.#lostThrough > 0;
  }

  /** Takes note of what the receiver has processed, or an operator has skipped. An existing key stands for no change. */
  #settle({ events, gapRevision }: Received): void {
    for (const { key, value, change, modRevision } of events) {
      this.#picture.set(key, value);
      this.#newest.set(key, Math.max(modRevision, this.#newest.get(key) ?? 0));
      if (change === 'existing') this.#owed.delete(key);
      else this.#settled.add(idOf(key, modRevision));
    }
    if (gapRevision === undefined) return;
    this.#floor = Math.max(this.#floor, gapRevision);
    this.#reread();
  }

  /** All keys of the hook that have ever existed. */
  #keys(): readonly string[] {
    const { keys } = this.#world;
    return [...new Set(keys.changes(0, keys.revision).map(({ key }) => key))].filter((key) =>
      this.hook.reads(key),
    );
  }

  #reread(): void {
    this.#picture = new Map(this.#keys().map((key) => [key, this.#world.keys.value(key)]));
  }

  #check(invariant: Invariant, holds: boolean, detail: string, exemptions?: Exemptions): void {
    this.#world.check(invariant, holds, `the ${this.hook.kind} ${detail}`, exemptions);
  }
}

function describeEvent({
  type,
  change = type,
  key,
  value = '',
  previous = '',
  modRevision,
}: ReceivedEvent): string {
  return `${idOf(key, modRevision)} ${change} ${previous}>${value}`;
}
