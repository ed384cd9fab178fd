import { isDeepStrictEqual } from 'node:util';
import { type Backoff, backoffMs } from '../../lib/index.ts';
import { type Clock, type Log, sleep, unlessAborted } from '../../lib/io/index.ts';
import type { Hook } from '../confdir/index.ts';
import { explain, type Reason } from '../model/index.ts';
import type { Checkpoint } from './checkpoints.ts';
import { coalesceEvents, type HookEvent } from './event.ts';
import { DEFAULT_LIMITS, EventQueue } from './event-queue.ts';
import type { HostGate } from './host-gate.ts';
import { type HookBatch, type HookInput, hasWork, lacksRevision } from './input.ts';
import type { Intake } from './intake.ts';
import { situationOf } from './reasons.ts';

/** How soon the files are asked again if nothing else happens. */
const POLL_BACKOFF: Backoff = { initialMs: 10, maxMs: 1_000 };
const HOSTS_POLL_BACKOFF: Backoff = { initialMs: 5, maxMs: 200 };

export interface VerdictOptions {
  /** The caller judges the keys that no file reads, together with other hosts' answers, and gets `reads` for that. */
  readonly leavesUnread?: boolean;
}

/** Which keys of a change no file reads. The fields are those of `RenderWaitResponse`. */
export interface KeyReads {
  readonly unread: boolean;
  readonly unreadKeys: readonly string[];
  readonly possibleReads?: { readonly keys: readonly string[] } | undefined;
}

/** What has become of the files that read a change. */
export type FilesVerdict =
  /** `revision` is the newest one that any of them has been applied with, which may be later than the change. */
  | { readonly is: 'applied'; readonly revision: number; readonly reads?: KeyReads }
  /** The file `by` has failed, or is blocked or paused, or skips `keys` as invalid. '' stands for conf.d or a template. */
  | { readonly is: 'rejected'; readonly by: string; readonly keys?: readonly string[] }
  | { readonly is: 'pending' };

/** The files of this host, as a hook with `after_files` sees them. */
export interface HookFiles {
  /**
   * Waits as `put --wait` does, but only for files, and for a few seconds. `revisions` are those in which the keys have
   * changed. Without any, it waits for the newest keys that the files have. Without `keys`, all files count.
   */
  verdict(
    keys: readonly string[] | undefined,
    revisions: { readonly from: number; readonly to: number } | undefined,
    options?: VerdictOptions,
  ): Promise<FilesVerdict>;
  /** Whether the keys of the files are as this event has left them, or no file can read its key. */
  hasReceived(event: Pick<HookEvent, 'type' | 'key' | 'value'>): boolean;
}

export type GateState =
  | { readonly is: 'Open' | 'AwaitingFiles' }
  | {
      readonly is: 'Held';
      readonly by: string;
      readonly keys: readonly string[];
      /**
       * The revision that the verdict is about. A wait for a change up to it fails at once. -1 if the verdict may be
       * out of date, as after a file was resumed, so that waits need a new one.
       */
      readonly through: number;
    };

export interface FileGateDeps {
  readonly files: HookFiles;
  /** Undefined unless the hook runs once in the cluster. */
  readonly hosts: HostGate | undefined;
  readonly intake: Pick<Intake, 'checkpoint' | 'hasHistory' | 'canResume' | 'catchUp'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly hook: () => Hook;
  /** Called whenever the checkpoint has moved, possibly without events. */
  readonly onRelease: (batch: HookBatch) => void;
  readonly onChange: () => void;
}

/**
 * Holds the changes of a hook with `after_files` until the files that read them have been applied; those of other hooks
 * pass at once. A value that has been replaced meanwhile may have been rejected, or never have been in a file. So the
 * held changes of a key are merged, and only the value that the files have is released.
 */
export class FileGate {
  readonly #deps: FileGateDeps;
  readonly #closing = new AbortController();
  /** The changes that the files are asked about, one for each key. */
  #examined: HookInput | undefined;
  /** The changes that have arrived after the question, kept apart so that a verdict releases only what it is about. */
  readonly #later: EventQueue;
  #state: GateState = { is: 'Open' };
  #checkpoint: Checkpoint | undefined;
  #wakeUp = new AbortController();

  constructor(deps: FileGateDeps) {
    this.#deps = deps;
    this.#later = new EventQueue(DEFAULT_LIMITS, deps.intake.canResume ? 'merge' : 'drop');
  }

  get state(): GateState {
    return this.#state;
  }

  /** Covers all events that the gate has released; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint;
  }

  /** Set while changes are held until the files of all hosts have them. */
  get hosts(): HostGate | undefined {
    const { hosts, hook, intake } = this.#deps;
    return this.#state.is !== 'Open' && hook().afterFiles && intake.hasHistory ? hosts : undefined;
  }

  /** The number of changes that are held. */
  get count(): number {
    return (this.#examined?.count ?? 0) + this.#later.count;
  }

  get hasWorkWithoutRevision(): boolean {
    return lacksRevision(this.#examined) || lacksRevision(this.#later);
  }

  add(batch: HookBatch): void {
    const { hook, intake, onRelease } = this.#deps;
    const isOpen = this.#state.is === 'Open';
    if (isOpen && !(hook().afterFiles && hasWork(batch))) {
      this.#checkpoint = intake.checkpoint;
      onRelease(batch);
    } else if (hasWork(batch)) {
      this.#later.add(batch);
      if (isOpen) void this.#hold();
      else this.recheck();
    }
  }

  /** Asks the files for a new verdict now, instead of after the backoff. */
  recheck(): void {
    if (this.#state.is === 'Held') this.#state = { ...this.#state, through: -1 };
    this.#deps.hosts?.recheck();
    this.#wakeUp.abort();
  }

  close(): void {
    this.#closing.abort();
    this.#wakeUp.abort();
  }

  async #hold(): Promise<void> {
    this.#state = { is: 'AwaitingFiles' };
    this.#deps.onChange();
    for (let polls = 0; !this.#closing.signal.aborted;) {
      this.#wakeUp = new AbortController();
      const applied = await (this.hosts === undefined ? this.#examine() : this.#examineAllHosts(this.hosts));
      if (this.#closing.signal.aborted) return;
      if (applied === undefined) {
        await sleep(this.#deps.clock, backoffMs(polls++, POLL_BACKOFF), this.#wakeUp.signal);
        continue;
      }
      polls = 0;
      const isLast = this.#later.isEmpty;
      this.#state = { is: isLast ? 'Open' : 'AwaitingFiles' };
      // With nothing else held, the checkpoint also covers the revisions without events that have arrived meanwhile.
      this.#release(isLast ? this.#deps.intake.checkpoint : applied);
      if (isLast) return;
    }
  }

  /** Like {@link #examine}, but the verdict on all hosts decides, which an operator's release overrides. */
  async #examineAllHosts(hosts: HostGate): Promise<Checkpoint | undefined> {
    const { intake, clock } = this.#deps;
    const { signal } = this.#closing;
    const received = intake.checkpoint;
    const own = await this.#examine();
    // Poll even if this host's own files lack the changes: an operator may have released them from any host.
    const [checkpoint, examined] = [own ?? received, this.#examined];
    if (checkpoint === undefined || examined === undefined || signal.aborted) return undefined;
    if (own !== undefined) this.#setWaiting();
    let revision: number | undefined;
    for (let polls = 0; ; polls++) {
      revision = await hosts.poll(checkpoint.origin, examined, own !== undefined);
      if (revision !== undefined) break;
      // Start over with the later changes if a host is stuck, since one of them may correct what it has rejected.
      // Otherwise they wait for the next round: if each new change restarted the question, steady changes would starve
      // the hook.
      const isOutdated = this.#isLaterIncomplete || (hosts.awaited.isStuck && !this.#later.isEmpty);
      if (own === undefined || isOutdated || signal.aborted || this.hosts === undefined) return undefined;
      this.#wakeUp = new AbortController();
      await sleep(clock, backoffMs(polls, HOSTS_POLL_BACKOFF), this.#wakeUp.signal);
      if (signal.aborted) return undefined;
    }
    if (revision <= checkpoint.revision) return checkpoint;
    // The shared position is past the examined changes, whose values may have been replaced since. Release all up to
    // it.
    if (!(await this.#catchUp(checkpoint.origin, revision))) return undefined;
    this.#include(revision);
    return { ...checkpoint, revision };
  }

  /** Waits for the changes up to a revision. Returns false unless they have all arrived. */
  async #catchUp(origin: string, revision: number): Promise<boolean> {
    const { intake } = this.#deps;
    await intake.catchUp(revision, this.#closing.signal);
    const seen = intake.checkpoint;
    return seen?.origin === origin && seen.revision >= revision && !this.#isLaterIncomplete;
  }

  /** A gap or a merged event may stand for changes of any revision, so it has to be examined with the earlier ones. */
  get #isLaterIncomplete(): boolean {
    return this.#later.gap !== undefined || this.#later.isCoalesced;
  }

  /** Asks the files about all that is held. Returns a checkpoint for the examined changes if they may be released. */
  async #examine(): Promise<Checkpoint | undefined> {
    const { files, intake, hook } = this.#deps;
    const { signal } = this.#closing;
    let { checkpoint } = intake;
    this.#include(Number.POSITIVE_INFINITY);
    while (checkpoint !== undefined && hook().afterFiles) {
      const { events = [], gap } = this.#examined ?? {};
      if (events.length === 0 && gap === undefined) break;
      // Without revisions, only the values show whether the files have got as far as the hook, and no further.
      const hasRevisions = intake.canResume && events.every(({ modRevision }) => modRevision > 0);
      const isInStep = (): boolean => hasRevisions || events.every((event) => files.hasReceived(event));
      if (!isInStep()) return this.#setWaiting();
      const keys = events.map(({ key }) => key);
      const from = events.reduce(
        (first, { modRevision }) => Math.min(first, modRevision),
        checkpoint.revision,
      );
      const asked = files.verdict(keys, hasRevisions ? { from, to: checkpoint.revision } : undefined);
      const verdict = await unlessAborted(asked, signal);
      // A file can reject only changes, so a gap without events is released anyway.
      if (verdict?.is === 'rejected')
        return keys.length === 0
          ? checkpoint
          : this.#setHeld(verdict.by, verdict.keys ?? [], checkpoint.revision);
      if (verdict?.is !== 'applied' || !isInStep()) return this.#setWaiting();
      // A `for_each` item that was created and deleted again leaves no file that could reject it, so the verdict is
      // `applied` although no file ever had the key. Wait for the deletion, which replaces the event.
      const isDeletedSince = (event: HookEvent): boolean =>
        !files.hasReceived(event) && files.hasReceived({ ...event, type: 'delete' });
      if (events.some(isDeletedSince)) return this.#setWaiting();
      if (!hasRevisions || verdict.revision <= checkpoint.revision) break;
      // The files are at a later revision, and may have passed over a value: if a key is put at 7 and at 8, they may
      // have been rendered only at 8. Include the changes up to their revision, so that the hook gets the value that
      // they have.
      if (!(await this.#catchUp(checkpoint.origin, verdict.revision))) return this.#setWaiting();
      checkpoint = { ...checkpoint, revision: verdict.revision };
      if (!this.#include(verdict.revision)) break;
    }
    return checkpoint;
  }

  /** Adds the later changes up to a revision to the examined ones. Returns false if there are none. */
  #include(revision: number): boolean {
    const queued = this.#later.drain();
    if (queued === undefined) return false;
    const events = queued.events.filter(({ modRevision }) => modRevision <= revision);
    const later = queued.events.filter(({ modRevision }) => modRevision > revision);
    // Deliver the gap notice with the last of the queued events.
    const rest =
      later.length === 0 ? undefined : { ...queued, events: later, count: queued.count - events.length };
    if (rest !== undefined) this.#later.requeue(rest);
    const before = this.#examined;
    const byKey = new Map(before?.events.map((event) => [event.key, event]));
    for (const event of events) {
      const older = byKey.get(event.key);
      byKey.delete(event.key);
      byKey.set(event.key, older === undefined ? event : coalesceEvents(older, event));
    }
    this.#examined = {
      revision: Math.min(revision, queued.revision),
      events: [...byKey.values()],
      gap: (rest?.gap === undefined ? queued.gap : undefined) ?? before?.gap,
      count: (before?.count ?? 0) + queued.count - (rest?.count ?? 0),
    };
    return events.length > 0;
  }

  #release(checkpoint: Checkpoint | undefined): void {
    const { log, hook, onRelease, onChange } = this.#deps;
    const examined = this.#examined;
    if (examined === undefined) return;
    const { revision, events, count } = examined;
    if (count > events.length)
      log.info(
        { hook: hook().name, revision, count: count - events.length },
        "a hook doesn't get values that were replaced before their files were applied",
      );
    this.#examined = undefined;
    this.#checkpoint = checkpoint;
    const released: HookInput = { ...examined, count: events.length };
    onRelease(released);
    onChange();
  }

  #setWaiting(): undefined {
    if (this.#state.is !== 'Held') return;
    this.#state = { is: 'AwaitingFiles' };
    this.#deps.onChange();
  }

  #setHeld(by: string, keys: readonly string[], revision: number): undefined {
    const { log, hook, onChange } = this.#deps;
    const before = this.#state.is === 'Held' ? this.#state : undefined;
    // If `recheck` was called while the files were being asked, this verdict may be out of date already.
    const through = this.#wakeUp.signal.aborted ? -1 : revision;
    this.#state = { is: 'Held', by, keys, through };
    const reason: Reason =
      this.hosts === undefined
        ? { code: 'HookHeld', by, keys }
        : { code: 'HookAwaitsHosts', hosts: [], count: 0 };
    const isNew = !isDeepStrictEqual([by, keys], [before?.by, before?.keys]);
    if (isNew) log.warn({ hook: hook().name, dest: by }, explain(reason, situationOf(hook().name)));
    if (isNew || through !== before?.through) onChange();
  }
}
