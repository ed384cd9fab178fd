import { isDeepStrictEqual } from 'node:util';
import { isRestoredSince, type Source, type SourcePosition } from '../../backends/index.ts';
import { type Backoff, backoffMs, codeOf, messageOf } from '../../lib/index.ts';
import { sleep, type Timer, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import type { Hook } from '../confdir/index.ts';
import { changesText, explain, type HookChanges, type Reason } from '../model/index.ts';
import { Attempts } from './attempts.ts';
import { Backlog } from './backlog.ts';
import { maxBatchOf } from './batch.ts';
import { type Checkpoint, type HookProgress, identityOf } from './checkpoints.ts';
import type { HookCoordinator } from './coordinator.ts';
import { Executor, type ExecutorDeps, logFieldsOf } from './executor.ts';
import { FileGate, type HookFiles } from './file-gate.ts';
import { HostGate } from './host-gate.ts';
import { type Gap, type HookBatch, type HookInput, hasWork, lacksRevision } from './input.ts';
import { Intake, type IntakeDeps } from './intake.ts';
import { precedesStart, type RevisionsOfChange } from './missed.ts';
import { Pacer } from './pacer.ts';
import { changesOf, exhaustionOf, failureOf, loopOf, situationOf } from './reasons.ts';
import type { HookActivity, HookReport, HookRun, HookState } from './report.ts';
import { SharedHook, sharedId } from './shared-hook.ts';
import { type Delivery, splitDelivery } from './split.ts';
import { HookWaits } from './waits.ts';

const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };
/** The backoff for requests to the coordinator while the store doesn't respond. */
const STORE_BACKOFF: Backoff = { initialMs: 50, maxMs: 1_000 };
/** How often a checkpoint is saved that has moved without a run, so that compaction doesn't overtake it. */
const IDLE_SAVE_MS = 30_000;
/** How long a wait gives the source of an optional hook to show whether a change concerns the hook. */
const ARRIVAL_MS = 500;
/** A batch of at most this many changes is unlikely to have timed out because of its size. */
const SMALL_BATCH = 100;
const NEVER = Number.POSITIVE_INFINITY;

/** What keeps hooks from running on this host: an operator's pause, or a store that was restored or replaced. */
export interface HookPauses {
  /** `id`: see `HookProgress`. */
  reason(id: string): Reason | undefined;
  onChange(listener: () => void): void;
}

export interface HookWorkerDeps extends ExecutorDeps, Pick<IntakeDeps, 'maxQueuedEvents'> {
  readonly pauses: HookPauses;
  readonly source: Source;
  readonly files: HookFiles;
  readonly coordinator: HookCoordinator;
  /** Saves the worker's progress on this host. Never rejects, but resolves with false. */
  readonly save: () => Promise<boolean>;
  /** Called when the state has changed; with the run, if one has ended. */
  readonly onChange: (report: HookReport, run?: HookRun) => void;
}

/** Consecutive failed runs. */
interface FailedRuns {
  /** The last one. Undefined if the hook is blocked for runs that were interrupted, or were those of another process. */
  readonly run: HookRun | undefined;
  /** Set while the limit `attempts` blocks the hook: the number of runs. */
  readonly exhausted?: number | undefined;
  readonly count: number;
  /** See `WaitedHook.failedThrough`. */
  readonly through: number;
  /** Clock.monotonicMs(). */
  readonly retryAtMs: number;
  /** How early a wait may cause the retry: not before the time that the receiver has asked for. */
  readonly earliestRetryAtMs: number;
}

/**
 * Delivers the events of one hook: one run at a time, in order, and at least once. An event passes four stages:
 *
 *     source --> Intake --> FileGate --> Backlog --> Executor
 *
 * The intake reads the source, and passes nothing on while the hook's keys seem lost. The gate holds the changes of a
 * hook with `after_files` until the files have them. The backlog keeps events until a run with them has succeeded. The
 * intake and the gate each have a checkpoint for what they have passed on. The worker's own checkpoint covers what has
 * been delivered, and is the only one that is saved: a restart continues from there.
 *
 * A checkpoint is a position in the store's history, and holds no events. If that history has been compacted by the
 * time of a restart, the hook gets a *gap*: a put with the present value of each key that has changed since, and a
 * notice that changes may be missing (without `batch`, in a last run of its own). Deletions and the values in between
 * are lost. A compaction doesn't affect the events that a running worker has already read. A command that hasn't asked
 * for such a last run doesn't get it: the worker passes the gap in its turn, and reports it until an operator accepts it.
 *
 * **States.** One loop, `#main`, starts all runs. `#activity` says what the loop is doing:
 *
 * - `Starting` lasts until the source's first snapshot has arrived, and the checkpoint has been saved.
 * - `Idle` becomes `Running` when the backlog has events, the hook isn't paused, and the delay is over: the backoff
 *   after a failure, or else that of the `Pacer`. A batch is first filled from the store's history. Each run ends in
 *   `Idle`, whatever its result.
 * - `RunningElsewhere`, only with `once = "cluster"`: a run is due, but another host has the lock. This host then
 *   either gets the lock, or sees the shared position move and discards the events that the other has delivered.
 * - `Uncoordinated`, only with `once = "cluster"`: a request for the lock or the shared position has failed. The loop
 *   tries again with a backoff, and runs nothing until it gets through.
 *
 * Two conditions are independent of the activity. `#failure` lasts from a failed run until a run succeeds, an operator
 * skips its events, or another host delivers them. `#pause` keeps new runs from starting. The state that users see
 * isn't stored: `#state()` derives it from the activity, these two conditions and the stages.
 *
 * **Invariants.**
 *
 * - The checkpoint passes an event only when a run with it has succeeded, here or on another host, or when an operator
 *   has skipped it. So a crash may repeat a run. Where the source can't repeat the events, the hook gets a gap.
 * - No event overtakes one that has failed. A later change of the same key doesn't replace it either.
 * - A run that is terminated, by a shutdown or the loss of the lock, is no failure. Its events stay in the backlog.
 * - With `attempts`, a run starts only when it has been counted durably, and a terminated one counts too.
 * - A pause or a failure stops only the runs. The intake keeps reading, so that waits and the status stay exact.
 *
 * **Waits.** A wait for a change with events for the hook succeeds when the checkpoint has passed it. It fails when a
 * run fails that began after the change had arrived. If the last failure is older, the wait ends the backoff. While
 * the hook is paused, the wait fails at once, except that a run in progress may still deliver the change if the hook
 * runs on each host. A wait for a change of other keys causes no retry, and gets the hook's failure only as a notice.
 *
 * **Example.** A hook has `keys = ["/web"]`, runs once for each change, and is at checkpoint 6.
 *
 * - At revision 7, `/web/a` is put. The command fails, so the state is `Failed`, and the checkpoint stays at 6.
 * - At revision 8, `put --wait` writes `/web/b`, which joins the backlog. No run has failed since that change, so the
 *   wait ends the backoff. The retry gets `/web/a` alone (with `batch`, both changes), and fails. So does the wait.
 * - A restart at this point would read both changes from the store's history again, and begin with `/web/a`.
 * - `confetctl accept` skips `/web/a`, and the checkpoint moves to 7. The run for `/web/b` succeeds, and moves it to 8.
 * - Revision 9 changes `/db/host`. Once the source reports that revision, the checkpoint moves to 9 without a run.
 */
export class HookWorker {
  readonly waits: HookWaits;
  readonly #deps: HookWorkerDeps;
  readonly #intake: Intake;
  readonly #gate: FileGate;
  readonly #backlog: Backlog;
  readonly #pacer: Pacer;
  readonly #executor: Executor;
  readonly #id: string;
  readonly #attempts: Attempts;
  /** Undefined unless the hook runs once in the cluster. */
  readonly #shared: SharedHook | undefined;
  /**
   * Divides a delivery for a hook without `batch`, and leaves out what the previous worker has delivered of a revision.
   */
  readonly #split: (delivery: Delivery) => readonly Delivery[];
  readonly #closing = new AbortController();
  readonly #totals = { gaps: 0, skipped: 0 };
  readonly #done: Promise<void>;
  readonly #declaredAt: SourcePosition | undefined;
  /**
   * The subtrees that the hook had before this worker; none if it is new. Their changes were followed without a break,
   * so only a change of other keys can have come too early for the hook: see {@link hasMissed}.
   */
  readonly #earlierSubtrees: readonly string[];
  /**
   * `SharedPosition.startedAt`, as of the first time that this host has read it. A hook with `once = "cluster"` gets
   * the changes after its start on the first host, so this host's own start doesn't say which ones it has missed.
   */
  #sharedStart: number | undefined;
  #hook: Hook;
  #checkpoint: Checkpoint | undefined;
  #skippedGap: Gap | undefined;
  /** Whether an operator's `accept` of a block has caused the newest gap. */
  #isBlockAccepted = false;
  #activity: HookActivity = { is: 'Starting' };
  #failure: FailedRuns | undefined;
  #pause: Reason | undefined;
  /** Set while a batch is due, and the main loop sleeps until more of it has been read from the history. */
  #isFilling = false;
  /**
   * Set while a checkpoint that has moved without a run waits to be saved. Saving each would cost a write per revision.
   */
  #idleSave: Timer | undefined;
  /** Aborting this controller ends the current sleep of the main loop. */
  #wakeUp = new AbortController();
  /** Aborting this controller terminates the current run. */
  #cancelRun: AbortController | undefined;

  /** `declaredAt`: see `HookFeedOptions`. */
  constructor(
    hook: Hook,
    { id: ownId, checkpoint, skippedGap, attempts }: HookProgress,
    declaredAt: SourcePosition | undefined,
    deps: HookWorkerDeps,
  ) {
    this.#declaredAt = declaredAt;
    this.#earlierSubtrees = checkpoint?.subtrees ?? [];
    this.#hook = hook;
    this.#id = ownId;
    this.#checkpoint = checkpoint;
    this.#skippedGap = hook.onGap === 'skip' ? undefined : skippedGap;
    this.#deps = deps;
    const common = { ...deps, hook: () => this.#hook, onChange: () => this.#notify() };
    const intake = new Intake({
      ...common,
      queued: () => this.#backlog.queued,
      onBatch: (batch) => this.#onReceived(batch),
      onLookahead: () => this.waits.update(),
      onChange: () => {
        if (this.#isFilling) this.#wakeUp.abort();
        this.#notify();
      },
    });
    this.#backlog = new Backlog(intake.canResume);
    this.#intake = intake;
    const id = sharedId(hook);
    const hosts = id === undefined ? undefined : new HostGate(id, common);
    this.#gate = new FileGate({ ...common, intake, hosts, onRelease: (batch) => this.#onReleased(batch) });
    this.#pacer = new Pacer(deps.clock);
    this.#executor = new Executor(deps, () => this.#intake.guard?.hasSecrets === true);
    this.#split = (delivery) =>
      splitDelivery(delivery, intake.canResume, this.#attempts.partial ?? checkpoint?.partial);
    this.waits = new HookWaits({
      intake,
      gate: this.#gate,
      retry: () => this.#retryForWait(),
      hook: () => ({
        checkpoint: this.#checkpoint,
        activity: this.#activity,
        hasWorkWithoutRevision: () =>
          [this.#backlog, this.#gate, intake].some((stage) => stage.hasWorkWithoutRevision),
        failedThrough: this.#failure?.through,
        isFinishing: this.#backlog.isEmpty && ['Running', 'RunningElsewhere'].includes(this.#activity.is),
        isPaused: this.#pause !== undefined,
        isHostBlocked: this.#pause?.code === 'SourceChanged',
        isShared: id !== undefined,
        isClosed: this.#closing.signal.aborted && this.#cancelRun === undefined,
      }),
    });
    this.#shared = id === undefined ? undefined : new SharedHook(id, deps.coordinator, deps.clock);
    this.#attempts = new Attempts(attempts, this.#shared);
    this.refreshPause();
    this.#done = this.#main();
  }

  get hook(): Hook {
    return this.#hook;
  }

  get progress(): HookProgress {
    const skippedGap = this.#skippedGap?.isAccepted ? undefined : this.#skippedGap;
    return { id: this.#id, checkpoint: this.#checkpoint, skippedGap, attempts: this.#attempts.saved };
  }

  get guard(): Intake['guard'] {
    return this.#intake.guard;
  }

  /** The output of the last run, even if the hook is sensitive. */
  get revealedOutput(): string {
    return this.#executor.revealedOutput;
  }

  report(): HookReport {
    return {
      hook: this.#hook,
      state: this.#state(),
      block: this.guard?.block,
      deliveredRevision: this.#checkpoint?.revision ?? 0,
      wantedRevision: this.#intake.newestEventRevision,
      backlog: this.#undelivered,
      lastRun: this.#executor.lastRun,
      skippedGap: this.#skippedGap,
      loopKey: this.#pacer.loopKey,
      totals: { ...this.#executor.totals, ...this.#totals },
    };
  }

  /**
   * Applies settings with the same keys and {@link sharedId} to later runs. A new command or URL is tried at once, if
   * `attempts` allows another run.
   */
  update(hook: Hook): void {
    const before = this.#hook;
    const isNewTarget = identityOf(hook).command !== identityOf(before).command;
    const isRenamed = hook.name !== before.name && hook.defaultName !== before.defaultName;
    // A hook with another name and another command is a different hook, which was matched with this worker only by its
    // keys. With `on_start`, its command has yet to get the keys that exist.
    const isNew = hook.onStart !== before.onStart || (isNewTarget && isRenamed);
    this.#hook = hook;
    this.guard?.refresh(isNew);
    this.refreshPause();
    if (hook.onGap === 'skip') this.acceptGap();
    if (isNewTarget || hook.attempts !== before.attempts) this.#endDelay();
    this.#gate.recheck();
    this.#wakeUp.abort();
  }

  /** Must be called when a pause may have begun or ended. A run that has begun goes on to its end. */
  refreshPause(): void {
    const { pauses, log } = this.#deps;
    const { name } = this.#hook;
    const pause = pauses.reason(this.#id);
    if (isDeepStrictEqual(pause, this.#pause)) return;
    this.#pause = pause;
    if (pause !== undefined) log.warn({ hook: name }, explain(pause, situationOf(name)));
    this.#wakeUp.abort();
    this.#notify();
  }

  /** Ends the backoff or the block after a failure, or the delay of a loop. Returns false if there is none. */
  retry(): boolean {
    if (this.#failure?.exhausted !== undefined) this.#attempts.forgive();
    return this.#endDelay();
  }

  #endDelay(): boolean {
    // Resetting `through` makes callers wait for the result of the retry, instead of getting the previous failure.
    if (this.#failure !== undefined)
      this.#failure = { ...this.#failure, exhausted: undefined, retryAtMs: 0, through: -1 };
    else if (this.#pacer.loopKey !== undefined) this.#pacer.reset();
    else return false;
    this.#wakeUp.abort();
    return true;
  }

  /** Resumes the hook although keys are missing, and gives it their deletions. Returns false if it isn't blocked. */
  acceptBlock(): boolean {
    if (this.guard?.accept() !== true) return false;
    this.#isBlockAccepted = true;
    return true;
  }

  /** Ends the warning about a gap. Returns false if there is none. The caller saves the progress. */
  acceptGap(): boolean {
    if (this.progress.skippedGap === undefined) return false;
    this.#skippedGap = undefined;
    this.#notify();
    return true;
  }

  /** Like {@link retry}, but ends no block, and respects the receiver's `Retry-After`. Each wait calls this repeatedly. */
  #retryForWait(): void {
    const failure = this.#failure;
    if (failure === undefined) return;
    const retryAtMs = Math.min(failure.retryAtMs, failure.earliestRetryAtMs);
    this.#failure = { ...failure, retryAtMs, through: -1 };
    if (retryAtMs < failure.retryAtMs) this.#wakeUp.abort();
  }

  /**
   * Gives up the events of the first run that failed, and returns them; later ones are tried at once. Returns undefined
   * if no run has failed. Rejects if the other hosts can't be informed.
   */
  async skip(): Promise<HookChanges | undefined> {
    const failed = this.#failure && this.#backlog.skip();
    if (failed === undefined) return undefined;
    const { revision, count } = failed.input;
    const skipped = changesOf(this.#hook, failed.input, count);
    this.#deps.log.warn(
      { hook: this.#hook.name, revision, count },
      `an operator has skipped ${changesText(skipped)} for a hook`,
    );
    this.#totals.skipped += count;
    this.#failure = undefined;
    // A retry may be running with the skipped events. Its later ones, if it is a batch, return to the backlog.
    this.#cancelRun?.abort();
    this.#wakeUp.abort();
    await this.#advance(failed.checkpoint).finally(() => this.#notify());
    return skipped;
  }

  /**
   * Stops waiting for the files of all hosts, for the changes so far. Returns false if the hook doesn't wait for them.
   * Rejects if the other hosts can't be informed.
   */
  async release(): Promise<boolean> {
    const [{ hosts }, { checkpoint }] = [this.#gate, this.#intake];
    if (hosts === undefined || checkpoint === undefined) return false;
    const fields = { hook: this.#hook.name, revision: checkpoint.revision, hosts: hosts.awaited.names };
    await hosts.release(checkpoint);
    this.#deps.log.warn(fields, 'an operator has released a hook that was waiting for hosts');
    this.#gate.recheck();
    return true;
  }

  /** Whether the hook may have received an event of one of these revisions. */
  hasEventsIn(from: number, to: number): boolean {
    return this.#intake.hasEventsIn(from, to);
  }

  /** Like `hasEventsIn`, once the revisions have arrived. True if they don't arrive soon. Waits for no run. */
  async mayHaveEventsIn(from: number, to: number, signal: AbortSignal): Promise<boolean> {
    const hasArrived = await withDeadline(this.#deps.clock, ARRIVAL_MS, signal, (end) =>
      this.waits.arrival(to, end),
    );
    return !hasArrived || this.hasEventsIn(from, to);
  }

  /** Whether the hook has started too late for a change. A gap, or the keys of `on_start`, stand for all earlier ones. */
  async hasMissed(change: RevisionsOfChange, signal: AbortSignal): Promise<boolean> {
    const { history } = this.#deps.source;
    const { startedAt } = this.#intake;
    const isCovered = this.#totals.gaps > 0 || this.#hook.onStart === 'run';
    if (startedAt === undefined || history === undefined || isCovered) return false;
    const own = { revision: startedAt, subtrees: this.#earlierSubtrees };
    const start = this.#sharedStart === undefined ? own : { revision: this.#sharedStart, subtrees: [] };
    return await precedesStart(change, this.#hook, start, history, signal);
  }

  /** Starts no new run, and terminates the current one after `graceMs`. */
  async close(graceMs = 0): Promise<void> {
    this.#closing.abort();
    this.#wakeUp.abort();
    this.#gate.close();
    const terminate = (): void => {
      const changes = this.#attempted;
      const isRepeated =
        this.#intake.canResume && this.#attempts.exhausted(this.#hook.attempts) === undefined;
      const sequel = isRepeated ? ': the run is repeated when the hook starts again' : '';
      if (this.#cancelRun !== undefined && changes !== undefined)
        this.#deps.log.warn(
          { hook: this.#hook.name },
          `hook interrupted on ${changesText(changes)}${sequel}`,
        );
      this.#cancelRun?.abort();
    };
    const timer = graceMs > 0 ? this.#deps.clock.schedule(graceMs, terminate) : undefined;
    if (timer === undefined) terminate();
    await this.#shared?.close();
    await this.#done;
    timer?.cancel();
    await this.#intake.close();
    this.#idleSave?.cancel();
    this.waits.update();
  }

  get #undelivered(): number {
    return this.#backlog.count + this.#gate.count + this.#intake.count;
  }

  /** The changes that the hook is running or has failed on. The retry of a batch also includes later ones. */
  get #attempted(): HookChanges | undefined {
    const { attempted } = this.#backlog;
    return attempted && changesOf(this.#hook, attempted, this.#undelivered);
  }

  /** Several conditions may hold at once, such as a pause and a failure. The first one below is reported. */
  #state(): HookState {
    const state = this.#stateWithoutPause();
    return this.#pause ? { is: 'Paused', reason: this.#pause, isIdle: state.is === 'Idle' } : state;
  }

  #stateWithoutPause(): HookState {
    const { clock } = this.#deps;
    const [activity, failure, gate] = [this.#activity, this.#failure, this.#gate.state];
    const dueInMs = this.#dueAtMs() - clock.monotonicMs();
    const { run, exhausted: runs } = failure ?? {};
    const stuck = failure && (this.#attempted ?? run?.changes);
    if (stuck !== undefined && runs !== undefined) return { is: 'Exhausted', run, stuck, runs };
    if (stuck !== undefined && run !== undefined) {
      if (run.result.is === 'refused') return { is: 'Refused', run, stuck };
      const retryAt =
        activity.is === 'Running' ? undefined : Math.round(clock.wallMs() + Math.max(0, dueInMs));
      return { is: 'Failed', run, stuck, retryAt };
    }
    if (this.#intake.outage !== undefined) return { is: 'Disconnected', ...this.#intake.outage };
    const awaited = this.#gate.hosts?.awaited;
    if (awaited !== undefined)
      return activity.is === 'Uncoordinated' ? activity : { is: 'AwaitingHosts', awaited };
    if (gate.is === 'Held') return { is: 'Held', by: gate.by, keys: gate.keys };
    if (activity.is !== 'Idle') return activity;
    if (this.#backlog.isEmpty && gate.is !== 'Open') return { is: 'AwaitingFiles' };
    // Changes that are still in the history, or the keys of `on_start`, are about to fill the empty backlog. `Idle`
    // would show the hook as up to date meanwhile.
    if (this.#backlog.isEmpty)
      return this.#intake.isBehind || this.#intake.owesKeys ? { is: 'Running' } : activity;
    if (dueInMs <= 0) return { is: 'Running' };
    if (this.#pacer.loopKey !== undefined) return { is: 'Looping' };
    return { is: this.#hook.wait === undefined ? 'Running' : 'Debouncing' };
  }

  /** When the next run may begin, in terms of Clock.monotonicMs(). */
  #dueAtMs(): number {
    if (this.#backlog.isEmpty || this.#pause !== undefined) return NEVER;
    // The rest of a split delivery, or a run that was terminated, has had its delay already.
    return this.#failure?.retryAtMs ?? (this.#backlog.hasBegun ? 0 : this.#pacer.dueAtMs(this.#hook.wait));
  }

  async #main(): Promise<void> {
    const { clock, log } = this.#deps;
    for (let errors = 0; !this.#closing.signal.aborted;) {
      this.#wakeUp = new AbortController();
      try {
        await this.#step();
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

  /** Does the next thing that is due, or waits until it is woken up. Rejects if the coordinator does. */
  async #step(): Promise<void> {
    const shared = this.#shared;
    if (!this.#intake.isOpen) {
      if (shared !== undefined) this.#checkpoint = await shared.start(this.#checkpoint, this.#hook.subtrees);
      this.#activity = { is: 'Starting' };
      this.#intake.open(this.#checkpoint, this.#declaredAt);
    }
    const origin = this.#intake.checkpoint?.origin;
    if (origin === undefined) return await this.#sleep();
    const { is } = this.#activity;
    // Without a saved checkpoint, a new hook would lose the changes that a crash interrupts.
    if (is === 'Starting') await this.#deps.save();
    // An idle hook in a cluster needn't read the shared position, with two exceptions. At the start, there may be none
    // yet, and this host has to create it. After an error, the checkpoint of the last run may not have been published.
    const needsPosition = is === 'Starting' || is === 'Uncoordinated' || !this.#backlog.isEmpty;
    const delivered = { origin, revision: shared && needsPosition ? await this.#synchronize(shared) : 0 };
    const isDue = this.#dueAtMs() <= this.#deps.clock.monotonicMs();
    this.#isFilling = isDue && this.#canFillBatch();
    if (isDue && !this.#isFilling)
      return await (shared === undefined ? this.#run() : this.#runExclusively(shared, delivered));
    if (this.#backlog.isEmpty || this.#isFilling) this.#intake.replay();
    this.#advanceIfIdle();
    this.#setActivity({ is: 'Idle' });
    if (shared === undefined || this.#backlog.isEmpty) return await this.#sleep();
    // While this host is paused or waits for its delay, another may deliver the events. Wake up then, or this host
    // would keep reporting them as pending or failed.
    await shared.awaitOthers(delivered, this.#sleep()).finally(() => this.#wakeUp.abort());
  }

  /** Whether the next batch has space for changes that are waiting in the store's history. */
  #canFillBatch(): boolean {
    const [size, { queued, hasBegun }] = [maxBatchOf(this.#hook), this.#backlog];
    if (size === undefined || hasBegun) return false;
    return queued.count < size.count && queued.bytes < size.bytes && this.#intake.canReadMore;
  }

  /** Resolves when the next run is due, or may have become so. */
  #sleep(): Promise<void> {
    const { clock } = this.#deps;
    const { signal } = this.#wakeUp;
    const delayMs = this.#isFilling ? NEVER : this.#dueAtMs() - clock.monotonicMs();
    return delayMs === NEVER
      ? unlessAborted(new Promise<void>(() => {}), signal)
      : sleep(clock, delayMs, signal);
  }

  #onReceived(batch: HookBatch): void {
    if (batch.gap !== undefined) this.#reportGap(batch.gap);
    if (hasWork(batch)) this.#pacer.onChanges(batch);
    // A change in a layer beside the store, such as a local file, arrives with the store's unchanged revision. The
    // failed run hasn't seen it, so a wait must cause a retry instead of getting that run's failure.
    if (this.#failure?.through === batch.revision && lacksRevision(batch))
      this.#failure = { ...this.#failure, through: -1 };
    this.#gate.add(batch);
    if (this.#activity.is === 'Starting' || this.#isFilling) this.#wakeUp.abort();
    // The reason of a failure says how many changes wait.
    if (this.#failure !== undefined && hasWork(batch)) this.#notify();
    else this.waits.update();
  }

  #reportGap(gap: Gap): void {
    this.#totals.gaps++;
    this.#isBlockAccepted = false;
    if (this.#hook.onGap === 'run') this.#logGap(gap);
  }

  #logGap({ cause, revision }: Gap): void {
    const { name: hook, onGap } = this.#hook;
    this.#deps.log.warn(
      { hook, revision, cause },
      explain({ code: 'HookGap', gap: cause, isDelivered: onGap === 'run' }, situationOf(hook)),
    );
  }

  #onReleased(batch: HookBatch): void {
    const { queuedGap: earlierGap, isEmpty } = this.#backlog;
    this.#backlog.add(batch);
    const gap = this.#backlog.queuedGap;
    // This kind of gap arises when a queue overflows, after the intake, so `#onReceived` hasn't reported it.
    if (earlierGap === undefined && gap?.cause === 'dropped') this.#reportGap(gap);
    if (hasWork(batch)) this.#wakeUp.abort();
    else this.#advanceIfIdle();
    // Report that the state has become `Debouncing`.
    if (isEmpty && hasWork(batch) && this.#hook.wait !== undefined) this.#notify();
  }

  /** Without a backlog, everything that the gate has released counts as delivered. */
  #advanceIfIdle(): void {
    const { checkpoint, state } = this.#gate;
    if (!this.#backlog.isEmpty) return;
    // No change is waiting after the last run, so the hook doesn't trigger itself, or has stopped doing so.
    if (state.is === 'Open' && this.#activity.is !== 'Running') this.#pacer.reset();
    if (checkpoint === undefined || checkpoint === this.#checkpoint) return;
    this.#checkpoint = checkpoint;
    if (!this.#intake.owesKeys) this.#attempts.discardThrough(checkpoint.revision);
    this.#idleSave ??= this.#deps.clock.schedule(IDLE_SAVE_MS, () => {
      this.#idleSave = undefined;
      void this.#deps.save();
    });
    this.#shared?.publishLater(() => this.#publishable);
  }

  /** The checkpoint, unless the hook is blocked: its position may then be in a store that has been replaced. */
  get #publishable(): Checkpoint | undefined {
    return this.#checkpoint?.guard?.blockage === undefined ? this.#checkpoint : undefined;
  }

  /** Saves that a delivery is done with, here and in the cluster. `checkpoint` is that of the delivery. */
  async #advance(checkpoint: Checkpoint | undefined): Promise<void> {
    this.#checkpoint = checkpoint ?? this.#checkpoint;
    await Promise.all([
      this.#attempts.end(checkpoint),
      this.#deps.save(),
      checkpoint && this.#shared?.publish(checkpoint),
    ]);
  }

  /**
   * Discards what other hosts have delivered, and publishes the checkpoint if they would repeat or miss events. Returns
   * the revision up to which this host or another has delivered all events.
   */
  async #synchronize(shared: SharedHook): Promise<number> {
    const position = await shared.position();
    const [seen, own] = [this.#intake.checkpoint, this.#checkpoint];
    if (seen === undefined || own === undefined) return 0;
    if (position?.origin === seen.origin) {
      this.#sharedStart ??= position.startedAt;
      const { count } = this.#backlog;
      this.#backlog.discardThrough(position.revision);
      if (this.#failure !== undefined && (this.#backlog.count < count || !this.#backlog.wasAttempted))
        this.#deps.log.warn(
          { hook: this.#hook.name, revision: position.revision, count: count - this.#backlog.count },
          "changes that a hook has failed on aren't retried: its position in the store says that another host has delivered or skipped them",
        );
      // Another host has delivered or skipped the events that failed here, so there is nothing left to retry.
      if (!this.#backlog.wasAttempted) this.#failure = undefined;
      // Another host may be ahead of this host's source. The checkpoint mustn't pass what this host has read.
      const revision = Math.min(position.revision, seen.revision);
      if (revision > own.revision) this.#checkpoint = { ...own, origin: seen.origin, revision };
      if (this.#backlog.count < count) this.#notify();
    }
    // The store was restored, and the hook has yet to run for that gap. Its checkpoint is a revision of the old
    // history, which may be higher than the present ones, and would make the hosts discard new events if it were
    // published.
    if (isRestoredSince(own, seen)) return position?.origin === seen.origin ? position.revision : 0;
    const isUnpublished = this.#activity.is === 'Uncoordinated' || position === undefined;
    if (isUnpublished && this.#publishable?.origin === seen.origin) await shared.publish(own);
    return Math.max(...[own, position].map((known) => (known?.origin === seen.origin ? known.revision : 0)));
  }

  #runExclusively(shared: SharedHook, after: SourcePosition): Promise<void> {
    const onHeld = (host: string): void => this.#setActivity({ is: 'RunningElsewhere', host });
    const request = { after, onHeld, timeoutMs: this.#hook.timeoutMs, failures: this.#failure?.count ?? 0 };
    return shared.takeTurn(request, async ({ lost, hasTime }) => {
      // The previous holder may have finished since the position was read.
      const delivered = await this.#synchronize(shared);
      if (this.#hook.attempts !== undefined) await this.#attempts.load(after.origin, delivered);
      // Finish a split delivery in this turn: the position has only whole revisions, so another host would repeat part of it.
      do await this.#run(lost);
      while (this.#backlog.hasBegun && this.#failure === undefined && hasTime() && this.#mayRun(lost));
    });
  }

  #mayRun(lockLost: AbortSignal | undefined): boolean {
    return !this.#closing.signal.aborted && this.#pause === undefined && lockLost?.aborted !== true;
  }

  /** Runs the hook once: with a batch, or with the first change of the backlog. */
  async #run(lockLost?: AbortSignal): Promise<void> {
    const { checkpoint } = this.#gate;
    if (checkpoint === undefined || this.#backlog.isEmpty || !this.#mayRun(lockLost)) return;
    if (!this.#backlog.hasBegun) this.#beginRound();
    const size = maxBatchOf(this.#hook);
    const delivery =
      size === undefined
        ? this.#backlog.beginSingle(checkpoint, this.#split)
        : this.#backlog.beginBatch(checkpoint, size);
    if (delivery === undefined) return;
    if (this.#blockIfExhausted()) {
      this.#backlog.rollBack();
      this.#activity = { is: 'Idle' };
      this.#notify();
      // Another host's count becomes this host's too: see `Attempts.load`.
      await this.#deps.save();
      return;
    }
    if (delivery.input.events.length === 0 && this.#hook.onGap !== 'run')
      return await this.#skipGap(delivery);
    this.#cancelRun = new AbortController();
    const { signal } = this.#cancelRun;
    const cancelled = lockLost === undefined ? signal : AbortSignal.any([signal, lockLost]);
    // While the hook is behind, a retry can't include the changes that are still in the history, so a failure counts
    // for them too. Otherwise, a wait for one of them would start one retry after another, without a backoff.
    const through = (this.#intake.isBehind ? this.#intake.received : undefined) ?? checkpoint;
    this.#setActivity({ is: 'Running' });
    let run: HookRun | undefined;
    try {
      run = await this.#execute(delivery.input, checkpoint.origin, cancelled).finally(() => {
        this.#pacer.endRun();
        this.#cancelRun = undefined;
      });
      if (run?.result.is === 'succeeded') {
        this.#backlog.commit();
        this.#failure = undefined;
        await this.#advance(delivery.checkpoint);
      } else if (run?.result.is === 'tooLarge') {
        this.#backlog.shrink(delivery);
        await this.#uncount();
      } else {
        const mayBeTooLarge = run?.result.isUnfinished === true && delivery.input.events.length > SMALL_BATCH;
        if (mayBeTooLarge) this.#backlog.shrink(delivery);
        else this.#backlog.rollBack();
        if (run !== undefined) this.#fail(run, through.revision);
      }
    } finally {
      this.#activity = { is: 'Idle' };
      this.#notify(run?.result.is === 'tooLarge' ? undefined : run);
    }
  }

  /**
   * Like `Executor.execute`, but with `attempts`, counts the run first. A run that a restart wouldn't know of must not
   * start. Rejects if the coordinator does, and leaves the backlog as it was before the run.
   */
  async #execute(input: HookInput, origin: string, signal: AbortSignal): Promise<HookRun | undefined> {
    const execute = (obstacle?: string) =>
      this.#executor.execute(
        this.#hook,
        input,
        this.#intake.canResume ? origin : undefined,
        signal,
        obstacle,
      );
    if (this.#hook.attempts === undefined) return await execute();
    try {
      await this.#attempts.begin(origin, input);
      const isSaved = await this.#deps.save();
      if (isSaved && this.#mayRun(signal)) return await execute();
      await this.#uncount();
      return isSaved
        ? undefined
        : await execute("its attempts can't be counted: make the state directory writable");
    } catch (error) {
      this.#backlog.rollBack();
      throw error;
    }
  }

  async #uncount(): Promise<void> {
    await Promise.all([this.#attempts.undo(), this.#deps.save()]);
  }

  /** Passes a gap that the command hasn't asked for, and that would be a run without a key. */
  async #skipGap({ input, checkpoint }: Delivery): Promise<void> {
    this.#backlog.commit();
    this.#failure = undefined;
    if (this.#hook.onGap === 'warn' && input.gap !== undefined) {
      // After an accepted block, the hook has got every key that differs. With any other cause, it may not have.
      const isAccepted = this.#isBlockAccepted && input.gap.cause === 'blocked';
      this.#skippedGap = { ...input.gap, isAccepted };
      if (!isAccepted) this.#logGap(input.gap);
    }
    const saved = this.#advance(checkpoint);
    this.#notify();
    await saved;
  }

  /** Returns whether `attempts` allows no further run for the events that the backlog has begun with. */
  #blockIfExhausted(): boolean {
    const [runs, stuck] = [this.#attempts.exhausted(this.#hook.attempts), this.#attempted];
    if (runs === undefined || stuck === undefined) return false;
    const { run, count = 0 } = this.#failure ?? {};
    this.#failure = { run, count, exhausted: runs, through: NEVER, retryAtMs: NEVER, earliestRetryAtMs: 0 };
    const { name } = this.#hook;
    const reason = exhaustionOf({ is: 'Exhausted', run, stuck, runs });
    this.#deps.log.error(run ? logFieldsOf(name, run) : { hook: name }, explain(reason, situationOf(name)));
    return true;
  }

  #beginRound(): void {
    const wasLooping = this.#pacer.loopKey !== undefined;
    this.#pacer.beginRound();
    const key = this.#pacer.loopKey;
    if (key !== undefined && !wasLooping)
      this.#deps.log.warn({ hook: this.#hook.name, key }, explain(loopOf(key), situationOf(this.#hook.name)));
  }

  #fail(run: HookRun, through: number): void {
    const count = this.#failure?.count ?? 0;
    const nowMs = this.#deps.clock.monotonicMs();
    const earliestRetryAtMs = nowMs + (run.result.retryAfterMs ?? 0);
    const retryAtMs = Math.max(earliestRetryAtMs, nowMs + backoffMs(count, RETRY_BACKOFF));
    // A receiver that has refused a request would refuse it again, so neither a timer nor a wait repeats it.
    const next = run.result.is === 'refused' ? { through: NEVER, retryAtMs: NEVER } : { through, retryAtMs };
    this.#failure = { run, count: count + 1, earliestRetryAtMs, ...next };
    if (this.#blockIfExhausted()) return;
    const [{ name }, stuck] = [this.#hook, this.#attempted ?? run.changes];
    this.#deps.log.error(logFieldsOf(name, run), explain(failureOf(run, stuck), situationOf(name)));
  }

  #setActivity(activity: HookActivity): void {
    const hasChanged = activity.is !== this.#activity.is;
    this.#activity = activity;
    if (hasChanged) this.#notify();
    else this.waits.update();
  }

  #notify(run?: HookRun): void {
    this.#deps.onChange(this.report(), run);
    this.waits.update();
  }
}
