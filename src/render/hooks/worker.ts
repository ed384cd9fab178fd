import { type Backoff, backoffMs, codeOf, messageOf } from '../../lib/index.js';
import { type Clock, type Log, sleep, type Timer } from '../../lib/io/index.js';
import { type CommandResult, describeExit, type RunCommand } from '../../lib/subprocess/index.js';
import type { Source, SourcePosition, SourceSubscription } from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import { Backlog } from './backlog.js';
import { type Checkpoint, identityOf } from './checkpoints.js';
import type { HookCoordinator, SharedPosition } from './coordinator.js';
import { GuardedFeed } from './guarded-feed.js';
import { type HookBatch, type HookInput, hookEnvironment, toJsonLines } from './input.js';
import type { HookReport, HookRun, HookState } from './report.js';

const REDACTED = '[redacted: with sensitive = false under [[hook]], it is shown]';
const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };
/** For requests to the coordinator while the store doesn't respond. */
const STORE_BACKOFF: Backoff = { initialMs: 50, maxMs: 1_000 };
/** How long a lock outlasts the command's timeout: the time to terminate the command and to save the position. */
const LOCK_MARGIN_MS = 30_000;
/** How often a checkpoint is saved that has moved without a run, so that compaction doesn't overtake it. */
const IDLE_SAVE_MS = 30_000;
/** The same for the cluster's position. Much rarer, because each save creates a revision, which moves other hooks. */
const IDLE_PUBLISH_MS = 600_000;

export interface HookWorkerDeps {
  readonly source: Source;
  readonly coordinator: HookCoordinator;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
  /** Saves the worker's checkpoint on this host. Never rejects. */
  readonly save: () => Promise<void>;
  /** Called when the state has changed; with the run, if one has ended. */
  readonly onChange: (report: HookReport, run?: HookRun) => void;
}

/** How the wait for a revision ends. `failedEarlier`: the hook is stuck on older changes, and the revision has none for it. */
export type WaitOutcome = 'delivered' | 'failed' | 'failedEarlier' | 'aborted';

/** Number of batches whose revisions are remembered separately. */
const MAX_EVENT_RANGES = 1_024;

/** Consecutive failed runs. */
interface FailedRuns {
  readonly run: HookRun;
  readonly count: number;
  /** The revision that the last run's input covered. */
  readonly through: number;
  /** Clock.monotonicMs(). */
  readonly retryAtMs: number;
}

/** The name of a hook in the cluster. Hosts on which it has other keys don't share its events, nor its position. */
export function sharedId(hook: Hook): string | undefined {
  return hook.once === 'cluster' ? `${hook.name}/${identityOf(hook).keys}` : undefined;
}

/** Whether a hook starts at the cluster's position. A new one does so even at a foreign one, and thus learns of the gap. */
function supersedes(shared: SharedPosition, own: Checkpoint | undefined): boolean {
  if (own === undefined) return true;
  return own.origin === shared.origin ? own.revision < shared.revision : !shared.isForeign;
}

/**
 * Delivers the events of one hook: one run at a time, in order, and at least once. The checkpoint moves past an event
 * only when a run with it has succeeded, here or on another host, or when an operator has skipped it.
 */
export class HookWorker {
  readonly #deps: HookWorkerDeps;
  readonly #sharedId: string | undefined;
  readonly #backlog = new Backlog();
  readonly #closing = new AbortController();
  readonly #waiters = new Set<() => void>();
  readonly #totals = { runs: 0, failures: 0, gaps: 0, skipped: 0 };
  readonly #done: Promise<void>;
  #hook: Hook;
  #checkpoint: Checkpoint | undefined;
  #feed: GuardedFeed | undefined;
  #subscription: SourceSubscription | undefined;
  #activity: HookState = { is: 'Starting' };
  #outage: { readonly error: string; readonly since: number } | undefined;
  #failure: FailedRuns | undefined;
  #lastRun: HookRun | undefined;
  #newestEventRevision = 0;
  /** The revisions of the batches that had events or a gap, ascending. The first range may stand for many. */
  readonly #eventRanges: { from: number; readonly to: number }[] = [];
  #idleSave: Timer | undefined;
  #idlePublish: Timer | undefined;
  /** Ends the current sleep of the main loop. */
  #wakeUp = new AbortController();
  /** Terminates the current run. */
  #cancelRun: AbortController | undefined;
  #isAwaitingLock = false;

  constructor(hook: Hook, checkpoint: Checkpoint | undefined, deps: HookWorkerDeps) {
    this.#hook = hook;
    this.#checkpoint = checkpoint;
    this.#sharedId = sharedId(hook);
    this.#deps = deps;
    this.#done = this.#main();
  }

  get hook(): Hook {
    return this.#hook;
  }

  /** Undefined until a new hook has seen the source. */
  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  /** Undefined until the hook has subscribed. */
  get guard(): Pick<GuardedFeed, 'accept' | 'holds'> | undefined {
    return this.#feed;
  }

  report(): HookReport {
    return {
      hook: this.#hook,
      state: this.#state(),
      block: this.#feed?.block,
      deliveredRevision: this.#checkpoint?.revision ?? 0,
      wantedRevision: this.#newestEventRevision,
      backlog: this.#backlog.count,
      lastRun: this.#lastRun,
      totals: { ...this.#totals },
    };
  }

  /** Applies settings with the same keys and {@link sharedId} to later runs. A new command is tried at once. */
  update(hook: Hook): void {
    const isNewCommand = identityOf(hook).command !== identityOf(this.#hook).command;
    this.#hook = hook;
    this.#feed?.refresh();
    if (isNewCommand) this.retry();
  }

  /** Ends the backoff. Returns false if the hook hasn't failed. */
  retry(): boolean {
    if (this.#failure === undefined) return false;
    this.#failure = { ...this.#failure, retryAtMs: 0 };
    this.#wakeUp.abort();
    return true;
  }

  /**
   * Gives up the events of the first run that failed; later ones are tried at once. Returns false if the hook hasn't
   * failed. Rejects if the other hosts can't be informed.
   */
  async skip(): Promise<boolean> {
    const skipped = this.#failure && this.#backlog.skip();
    if (skipped === undefined) return false;
    const { count, revision } = skipped.input;
    this.#deps.log.warn(
      { hook: this.#hook.name, revision, count },
      'an operator has skipped changes for a hook',
    );
    this.#totals.skipped += count;
    this.#failure = undefined;
    this.#checkpoint = skipped.checkpoint;
    this.#cancelRun?.abort();
    this.#wakeUp.abort();
    this.#notify();
    await this.#deps.save();
    if (this.#sharedId !== undefined)
      await this.#deps.coordinator.advance(this.#sharedId, skipped.checkpoint);
    return true;
  }

  /** Whether it may have received an event of one of these revisions. */
  hasEventsIn(from: number, to: number): boolean {
    return from <= to && this.#eventRanges.some((range) => range.from <= to && from <= range.to);
  }

  /**
   * Resolves when the changes up to `revision` have been delivered or can't be, or when the signal aborts. With `since`,
   * it also does as soon as the revisions from that one on are known to have no event for the hook.
   */
  wait(revision: number, signal: AbortSignal, since?: number): Promise<WaitOutcome> {
    void this.#subscription?.catchUp?.(revision, signal);
    return new Promise((resolve) => {
      const check = (): void => {
        const outcome = this.#outcome(revision, since) ?? (signal.aborted ? 'aborted' : undefined);
        if (outcome === undefined) return;
        this.#waiters.delete(check);
        signal.removeEventListener('abort', check);
        resolve(outcome);
      };
      this.#waiters.add(check);
      signal.addEventListener('abort', check);
      check();
    });
  }

  /** Terminates the running command and starts no new one. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#cancelRun?.abort();
    this.#wakeUp.abort();
    if (this.#isAwaitingLock) await this.#endWait();
    await this.#done;
    await this.#subscription?.close();
    this.#feed?.close();
    this.#idleSave?.cancel();
    this.#idlePublish?.cancel();
    this.#checkWaiters();
  }

  #noteEvents({ events, gap, revision }: HookBatch): void {
    this.#newestEventRevision = events.at(-1)?.modRevision || revision;
    const ranges = this.#eventRanges;
    if (gap === undefined) ranges.push({ from: events[0]?.modRevision ?? 0, to: this.#newestEventRevision });
    else ranges.push({ from: 0, to: revision });
    if (ranges.length <= MAX_EVENT_RANGES) return;
    ranges.shift();
    if (ranges[0] !== undefined) ranges[0].from = 0;
  }

  #state(): HookState {
    const { clock } = this.#deps;
    const activity = this.#activity;
    if (this.#failure !== undefined) {
      const inMs = Math.max(0, this.#failure.retryAtMs - clock.monotonicMs());
      const retryAt = activity.is === 'Running' ? undefined : Math.round(clock.wallMs() + inMs);
      return { is: 'Failed', run: this.#failure.run, retryAt };
    }
    if (this.#outage !== undefined) return { is: 'Disconnected', ...this.#outage };
    return activity.is === 'Idle' && !this.#backlog.isEmpty ? { is: 'Running' } : activity;
  }

  #outcome(revision: number, since: number | undefined): WaitOutcome | undefined {
    const received = this.#feed?.checkpoint?.revision;
    // The revisions of a source without history aren't those that the caller knows.
    const hasHistory = this.#deps.source.canResume === true;
    const wanted = hasHistory ? revision : received;
    // During an outage, the store may have been restored, so that the revisions can't be compared.
    if (received !== undefined && wanted !== undefined && !(hasHistory && this.#outage !== undefined)) {
      if (hasHistory && since !== undefined && received >= wanted && !this.hasEventsIn(since, revision))
        return this.#failure === undefined ? 'delivered' : 'failedEarlier';
      const own = this.#checkpoint;
      const isDelivered =
        own !== undefined && own.origin === this.#feed?.checkpoint?.origin && own.revision >= wanted;
      if (isDelivered && this.#activity.is !== 'Starting' && !this.#backlog.hasLateEvents) return 'delivered';
      if (this.#failure !== undefined && received >= wanted) {
        if (this.#failure.through >= Math.min(wanted, this.#newestEventRevision))
          return hasHistory && this.#newestEventRevision < revision ? 'failedEarlier' : 'failed';
        // The change may be the correction, so the caller needn't wait for the backoff.
        this.retry();
      }
    }
    if (this.#activity.is === 'Uncoordinated' && this.#activity.isPermanent) return 'failed';
    return this.#closing.signal.aborted ? 'aborted' : undefined;
  }

  async #main(): Promise<void> {
    const { clock, log } = this.#deps;
    for (let errors = 0; !this.#closing.signal.aborted; ) {
      this.#wakeUp = new AbortController();
      const { signal } = this.#wakeUp;
      try {
        await this.#step(signal);
        errors = 0;
      } catch (error) {
        const message = messageOf(error);
        if (this.#activity.is !== 'Uncoordinated')
          log.error({ hook: this.#hook.name }, `a hook can't coordinate with other hosts: ${message}`);
        const isPermanent = codeOf(error) === 'failed_precondition' || codeOf(error) === 'permission_denied';
        this.#setActivity({ is: 'Uncoordinated', error: message, isPermanent });
        await sleep(clock, backoffMs(errors++, STORE_BACKOFF), this.#closing.signal);
      }
    }
  }

  /** Does the next thing that is due, or waits until `wakeUp` aborts. Rejects if the coordinator does. */
  async #step(wakeUp: AbortSignal): Promise<void> {
    const id = this.#sharedId;
    const feed =
      this.#feed ?? this.#subscribe(id === undefined ? undefined : await this.#deps.coordinator.position(id));
    if (feed.checkpoint === undefined) return await this.#waitForWork(wakeUp);
    const isStarting = this.#activity.is === 'Starting';
    // Without a saved checkpoint, a new hook would lose the changes that a crash interrupts.
    if (isStarting) await this.#deps.save();
    const needsPosition = isStarting || !this.#backlog.isEmpty || this.#activity.is === 'Uncoordinated';
    const revision = id !== undefined && needsPosition ? await this.#synchronize(id) : 0;
    const delivered = { origin: feed.checkpoint.origin, revision };
    const isBackingOff = (this.#failure?.retryAtMs ?? 0) > this.#deps.clock.monotonicMs();
    if (!this.#backlog.isEmpty && !isBackingOff)
      return await (id === undefined ? this.#run() : this.#runExclusively(id, delivered));
    this.#advanceIfIdle();
    this.#setActivity({ is: 'Idle' });
    if (!isBackingOff || id === undefined) return await this.#waitForWork(wakeUp);
    try {
      // During the backoff, another host may succeed.
      await Promise.race([this.#waitForWork(wakeUp), this.#deps.coordinator.advanced(id, delivered)]);
    } finally {
      this.#wakeUp.abort();
      await this.#endWait();
    }
  }

  /** Ends this hook's wait at the coordinator. */
  async #endWait(): Promise<void> {
    if (this.#sharedId !== undefined)
      await this.#deps.coordinator.unlock(this.#sharedId).catch(() => undefined);
  }

  #waitForWork(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    if (this.#failure !== undefined)
      return sleep(clock, this.#failure.retryAtMs - clock.monotonicMs(), signal);
    return new Promise((resolve) => {
      if (signal.aborted) resolve();
      else signal.addEventListener('abort', () => resolve());
    });
  }

  /** Subscribes from this host's checkpoint, or from the cluster's position if that is later. */
  #subscribe(shared: SharedPosition | undefined): GuardedFeed {
    const { source, clock, log } = this.#deps;
    const { subtrees } = this.#hook;
    const own = this.#checkpoint;
    if (shared !== undefined && supersedes(shared, own))
      this.#checkpoint = { ...own, origin: shared.origin, revision: shared.revision, subtrees };
    const feed = new GuardedFeed({
      hook: () => this.#hook,
      start: this.#checkpoint,
      source,
      clock,
      log,
      onBatch: (batch) => this.#onBatch(batch),
      onBlockChange: () => this.#notify(),
    });
    const setSourceError = (error: string | undefined): void => {
      const fields = { hook: this.#hook.name, source: source.name };
      if (error === this.#outage?.error) return;
      if (error === undefined) log.info(fields, 'hooks resume');
      else log.warn(fields, `hooks are suspended: ${error}`);
      this.#outage =
        error === undefined ? undefined : { error, since: this.#outage?.since ?? clock.wallMs() };
      this.#notify();
    };
    this.#feed = feed;
    this.#activity = { is: 'Starting' };
    this.#subscription = source.subscribe(subtrees, {
      resumeFrom: () => feed.resumeFrom(),
      snapshot: (snapshot) => feed.snapshot(snapshot),
      changes: (batch) => feed.changes(batch),
      newest: (revision) => feed.newest(revision),
      connected: () => setSourceError(undefined),
      disconnected: (reason) => setSourceError(reason),
    });
    return feed;
  }

  #onBatch(batch: HookBatch): void {
    const { log } = this.#deps;
    const fields = { hook: this.#hook.name, revision: batch.revision };
    const { isCoalesced } = this.#backlog;
    this.#backlog.add(batch);
    if (this.#backlog.isCoalesced && !isCoalesced)
      log.warn(fields, 'changes arrive faster than the hook runs: only the last change of each key is kept');
    if (batch.gap !== undefined) {
      this.#totals.gaps++;
      log.warn(
        { ...fields, cause: batch.gap.cause },
        'a hook may have missed changes: it runs with CONFETD_GAP',
      );
    }
    const hasWork = batch.events.length > 0 || batch.gap !== undefined;
    if (hasWork) this.#noteEvents(batch);
    if (hasWork || this.#activity.is === 'Starting') this.#wakeUp.abort();
    this.#advanceIfIdle();
    this.#checkWaiters();
  }

  /** Without a backlog, everything that the feed has seen counts as delivered. */
  #advanceIfIdle(): void {
    const checkpoint = this.#feed?.checkpoint;
    if (!this.#backlog.isEmpty || checkpoint === undefined || checkpoint === this.#checkpoint) return;
    this.#checkpoint = checkpoint;
    this.#idleSave ??= this.#deps.clock.schedule(IDLE_SAVE_MS, () => {
      this.#idleSave = undefined;
      void this.#deps.save();
    });
    const id = this.#sharedId;
    if (id === undefined) return;
    this.#idlePublish ??= this.#deps.clock.schedule(IDLE_PUBLISH_MS, () => {
      this.#idlePublish = undefined;
      // A failure is harmless: the next run saves the position too.
      this.#deps.coordinator.advance(id, this.#checkpoint ?? checkpoint).catch(() => undefined);
    });
  }

  /**
   * Discards what other hosts have delivered, and publishes the checkpoint if they would repeat or miss events. Returns
   * the revision of the source up to which that is known.
   */
  async #synchronize(id: string): Promise<number> {
    const { coordinator } = this.#deps;
    const shared = await coordinator.position(id);
    const seen = this.#feed?.checkpoint;
    const own = this.#checkpoint;
    if (seen === undefined || own === undefined) return 0;
    if (shared?.origin === seen.origin) {
      const { count } = this.#backlog;
      this.#backlog.discardThrough(shared.revision);
      if (!this.#backlog.wasAttempted) this.#failure = undefined;
      const revision = Math.min(shared.revision, seen.revision);
      if (revision > own.revision) this.#checkpoint = { ...own, origin: seen.origin, revision };
      if (this.#backlog.count < count) this.#notify();
    }
    const isUnpublished = this.#activity.is === 'Uncoordinated' || shared === undefined;
    if (isUnpublished && own.origin === seen.origin) await coordinator.advance(id, own);
    return Math.max(...[own, shared].map((known) => (known?.origin === seen.origin ? known.revision : 0)));
  }

  /** Returns false if the position has moved first, or the worker is closed. */
  async #awaitLock(id: string, after: SourcePosition): Promise<boolean> {
    const request = {
      after,
      limitMs: this.#hook.timeoutMs + LOCK_MARGIN_MS,
      failures: this.#failure?.count ?? 0,
    };
    this.#isAwaitingLock = true;
    try {
      for (let knownHolder: string | undefined; !this.#closing.signal.aborted; ) {
        const lock = await this.#deps.coordinator.lock(id, { ...request, knownHolder });
        if (lock.status !== 'held') return lock.status === 'acquired';
        knownHolder = lock.host;
        this.#setActivity({ is: 'RunningElsewhere', host: lock.host });
      }
      return false;
    } finally {
      this.#isAwaitingLock = false;
    }
  }

  async #runExclusively(id: string, after: SourcePosition): Promise<void> {
    const { coordinator } = this.#deps;
    if (!(await this.#awaitLock(id, after))) return;
    const lost = new AbortController();
    const onLost = (): void => lost.abort();
    void coordinator.lockEnded(id).then(onLost, onLost);
    try {
      // The previous holder may have finished since the position was read.
      await this.#synchronize(id);
      await this.#run(lost.signal, (checkpoint) => coordinator.advance(id, checkpoint));
    } finally {
      await coordinator.unlock(id);
    }
  }

  /** Runs the command once, with the whole backlog. A run that is cancelled counts as neither success nor failure. */
  async #run(lockLost?: AbortSignal, publish?: (checkpoint: Checkpoint) => Promise<void>): Promise<void> {
    const checkpoint = this.#feed?.checkpoint;
    if (checkpoint === undefined || this.#closing.signal.aborted || lockLost?.aborted === true) return;
    const input = this.#backlog.begin(checkpoint);
    if (input === undefined) return;
    const cancel = new AbortController();
    lockLost?.addEventListener('abort', () => cancel.abort());
    this.#cancelRun = cancel;
    const run = await this.#execute(input, cancel.signal);
    this.#cancelRun = undefined;
    if (run.result.ok) {
      this.#backlog.commit();
      this.#failure = undefined;
      this.#checkpoint = checkpoint;
      try {
        await Promise.all([this.#deps.save(), publish?.(checkpoint)]);
      } finally {
        this.#record(run);
      }
      return;
    }
    this.#backlog.rollBack();
    if (cancel.signal.aborted) return;
    const count = this.#failure?.count ?? 0;
    const retryAtMs = this.#deps.clock.monotonicMs() + backoffMs(count, RETRY_BACKOFF);
    this.#failure = { run, count: count + 1, through: checkpoint.revision, retryAtMs };
    this.#record(run);
  }

  /** Never rejects: any error is a failed run, so that its events are kept and the failure is reported. */
  async #execute(input: HookInput, signal: AbortSignal): Promise<HookRun> {
    const { command, timeoutMs, sensitive } = this.#hook;
    let result: CommandResult;
    try {
      this.#setActivity({ is: 'Running' });
      const env = hookEnvironment(input);
      result = await this.#deps.run(command, { timeoutMs, env, input: toJsonLines(input), signal });
    } catch (error) {
      const exit = { type: 'notStarted', program: 'the hook', error: messageOf(error) } as const;
      result = { ok: false, exit, output: '', durationMs: 0 };
    }
    const output = sensitive && result.output !== '' ? REDACTED : result.output;
    const { revision, count, gap } = input;
    return { result: { ...result, output }, at: this.#deps.clock.wallMs(), revision, count, gap };
  }

  #record(run: HookRun): void {
    const { ok, exit, output, durationMs } = run.result;
    const outcome = describeExit(exit);
    const { revision, count } = run;
    const fields = { hook: this.#hook.name, revision, count, outcome, ms: Math.round(durationMs) };
    if (ok) this.#deps.log.info(fields, 'hook ran');
    else this.#deps.log.error({ ...fields, output }, 'hook failed');
    this.#totals.runs++;
    if (!ok) this.#totals.failures++;
    this.#lastRun = run;
    this.#activity = { is: 'Idle' };
    this.#notify(run);
  }

  #setActivity(activity: HookState): void {
    const hasChanged = activity.is !== this.#activity.is;
    this.#activity = activity;
    if (hasChanged) this.#notify();
    else this.#checkWaiters();
  }

  #notify(run?: HookRun): void {
    this.#deps.onChange(this.report(), run);
    this.#checkWaiters();
  }

  #checkWaiters(): void {
    for (const check of this.#waiters) check();
  }
}
