import type { Mirror } from '../../backends/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import type { RenderWaitResponse } from '../../proto/generated/render.ts';
import type { KeysChanged, ManagedFile, Mark, Range } from '../desired/index.ts';
import { type Assessment, type FileQuestion, PRESENT, type Reason, stateOf } from '../model/index.ts';
import { changesetOf, type Schedule } from '../reconcile/index.ts';
import { Concern, type ConcernDeps } from './concern.ts';
import { type RecentChange, RecentChanges } from './recent-changes.ts';

const MAX_WAITING = 1_024;

export interface WaitedFiles extends ConcernDeps {
  scheduleOf(file: ManagedFile): Schedule;
  assess(file: ManagedFile, question?: FileQuestion): Assessment;
}

export interface WaitedKeys {
  mirror(): Pick<Mirror, 'get' | 'withPrefix'>;
  /** The newest revision for which the controller has all files. */
  knownRevision(): number;
  /** Whether the keys of a revision have been received, from a source that is still connected. */
  hasArrived(revision: number): boolean;
}

/** Describes the caller's change further. See `RenderWaitRequest`. */
export interface WaitOptions {
  /** The keys of the change. Without any, they are those that its revisions have changed. */
  readonly keys?: readonly string[];
  /** The first revision of the change; by default, its only one. */
  readonly since?: number;
  /** Also waits for files that only earlier revisions have affected. */
  readonly includesEarlier?: boolean;
  /** Whether a drain waits. The change then goes first if old workers delay reloads. */
  readonly isForDrain?: boolean;
  /** Doesn't wait for hooks, and reports their problems as notices. */
  readonly skipsHooks?: boolean | undefined;
  /**
   * How long to wait, after the files and within the timeout, until the servers that the change has put into service are
   * up. With 0, they are observed once. By default, they aren't judged.
   */
  readonly serversTimeoutMs?: number | undefined;
  /** Likewise, until health checks have judged the backends that the change has put at risk. By default, until the timeout. */
  readonly backendsTimeoutMs?: number | undefined;
  /** See `RenderWaitRequest.lists_since`. */
  readonly listsSince?: number | undefined;
  /** A file that is behind its keys is only a notice, as long as its service runs with what is on disk. */
  readonly acceptsOldFiles?: boolean;
}

export interface WaitRequest extends WaitOptions {
  readonly revision: number;
  readonly timeoutMs: number;
  /** An earlier step of the same wait has seen its revision arrive, so a source that is lost by now doesn't delay it. */
  readonly hasArrived?: boolean;
  /** See `Question`. */
  readonly storedAt?: number | undefined;
  /** Selects the files whose problems are mentioned although the change doesn't concern them. */
  readonly mentions?: (file: ManagedFile) => boolean;
  /**
   * Looks for what no event reports about some files, such as an edit by hand, or a reload by somebody else. It must
   * end by itself, since the timeout doesn't interrupt it. If it resolves with false, it has run out of time, and so has
   * the wait. Without it, what is known already decides.
   */
  readonly examine?: (files: readonly ManagedFile[]) => Promise<boolean>;
}

/** What has become of the files that a wait concerns. */
export interface RevisionReport
  extends Pick<RenderWaitResponse, 'files' | 'latencyMs' | 'timedOut' | 'unread' | 'unreadKeys'> {
  readonly change: RecentChange;
  /** What the files were judged for. */
  readonly question: FileQuestion;
  /** The files that the change concerns, whether or not they had to be written. */
  readonly affected: ReadonlySet<ManagedFile>;
  readonly problems: readonly { readonly subject: string; readonly reason: Reason }[];
}

interface Waiter {
  readonly request: WaitRequest;
  /** Whether its revision has been seen to arrive. It then doesn't matter if the source is lost. */
  hasArrived: boolean;
  /** Undefined until the files of the revision are known. */
  concern: Concern | undefined;
  /** The files that haven't been seen to be done. */
  open: ManagedFile[];
  /** The files that have been passed to `examine`, and whether that call is still running. */
  readonly examined: Set<ManagedFile>;
  isExamining: boolean;
  isOverdue: boolean;
  answer(timedOut: boolean): void;
  fail(error: unknown): void;
}

/**
 * Answers callers that wait for a revision. `concern.ts` decides which files count. The answer is derived from their
 * state, so a late caller gets their current results.
 */
export class Waits {
  readonly #clock: Clock;
  readonly #controller: WaitedFiles;
  readonly #keys: WaitedKeys;
  readonly #changes = new RecentChanges();
  readonly #waiting = new Set<Waiter>();
  readonly #examinations = new Set<Promise<void>>();
  #isClosed = false;

  constructor(clock: Clock, controller: WaitedFiles, keys: WaitedKeys) {
    this.#clock = clock;
    this.#controller = controller;
    this.#keys = keys;
  }

  onCommitted(keys: KeysChanged, marks: readonly Mark[]): void {
    this.#changes.addCommit(keys, marks);
    for (const waiter of this.#waiting)
      waiter.hasArrived =
        (waiter.hasArrived && !keys.isOtherHistory) || this.#keys.hasArrived(waiter.request.revision);
  }

  /** Records the files whose `for_each` items have come or gone in these revisions. */
  onItemsChanged(range: Range, marks: readonly Mark[]): void {
    this.#changes.addItems(range, marks);
  }

  /** Must be called when a file may have become done. */
  update(): void {
    for (const waiter of this.#waiting) this.#advance(waiter);
  }

  /** Resolves once the files are done, or after the timeout with what is known by then. Fails with `resource_exhausted`. */
  wait(request: WaitRequest): Promise<RevisionReport> {
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const end = (): void => {
        this.#waiting.delete(waiter);
        timer?.cancel();
      };
      const waiter: Waiter = {
        request,
        hasArrived: request.hasArrived === true,
        concern: undefined,
        open: [],
        examined: new Set(),
        isExamining: false,
        isOverdue: this.#isClosed,
        answer: (timedOut) => {
          end();
          resolve(this.#report(waiter, timedOut));
        },
        fail: (error) => {
          end();
          reject(error);
        },
      };
      this.#waiting.add(waiter);
      this.#advance(waiter);
      if (this.#waiting.size > MAX_WAITING)
        waiter.fail(
          new ConfetdError(
            'resource_exhausted',
            `confetd: more than ${MAX_WAITING} callers wait for renders`,
          ),
        );
      if (!this.#waiting.has(waiter) || this.#isClosed) return;
      timer = this.#clock.schedule(request.timeoutMs, () => {
        waiter.isOverdue = true;
        this.#advance(waiter);
      });
    });
  }

  /** Answers all callers, also later ones, since nothing more will be done. Resolves once no examination runs. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const waiter of this.#waiting) waiter.answer(true);
    await Promise.all(this.#examinations);
  }

  /** Answers a caller if its files are done, or its time is up. */
  #advance(waiter: Waiter): void {
    if (waiter.isExamining || !this.#waiting.has(waiter)) return;
    if (this.#isDone(waiter)) waiter.answer(false);
    else if (waiter.isOverdue && !waiter.isExamining) waiter.answer(true);
  }

  #isDone(waiter: Waiter): boolean {
    const { revision, includesEarlier } = waiter.request;
    // While the source is lost, the store may have been restored, so that the caller's revision is another one of the
    // same number.
    waiter.hasArrived ||= this.#keys.hasArrived(revision);
    if (!waiter.hasArrived || this.#keys.knownRevision() < revision) return false;
    if (waiter.concern === undefined) {
      waiter.concern = new Concern(this.#changeOf(waiter.request), revision, this.#controller);
      if (includesEarlier) waiter.open = [...this.#controller.files];
      if (this.#beginExamination(waiter, waiter.open)) return false;
    }
    const { concern, open } = waiter;
    const isOpen = (file: ManagedFile): boolean =>
      this.#isPending(file, revision) && (includesEarlier || concern.includes(file));
    for (let file = open.at(-1); file !== undefined && !isOpen(file); file = open.at(-1)) open.pop();
    if (open.length > 0) return false;
    // Renders may have changed which files are concerned, and a reload may have become due for a file that was done.
    const files = concern.find();
    if (this.#beginExamination(waiter, files)) return false;
    waiter.open = files.filter(isOpen);
    return waiter.open.length === 0 && (includesEarlier || !this.#awaitsBisection(files, revision));
  }

  /** Has those of the files examined that haven't been for this caller. Returns whether there are any. */
  #beginExamination(waiter: Waiter, files: readonly ManagedFile[]): boolean {
    const { request, examined } = waiter;
    if (request.examine === undefined) return false;
    const unseen = files.filter((file) => !examined.has(file) && this.#controller.files.has(file));
    if (unseen.length === 0) return false;
    for (const file of unseen) examined.add(file);
    waiter.isExamining = true;
    const examination = request
      .examine(unseen)
      .then((isComplete) => {
        waiter.isExamining = false;
        if (isComplete) this.#advance(waiter);
        else waiter.answer(true);
      })
      .catch((error: unknown) => waiter.fail(error))
      .finally(() => this.#examinations.delete(examination));
    this.#examinations.add(examination);
    return true;
  }

  /** Whether one of the files has only failed in a batch with unrelated changesets, one of which may be at fault. */
  #awaitsBisection(files: readonly ManagedFile[], revision: number): boolean {
    const changesets = new Set<string>();
    let largest = 0;
    for (const file of files) {
      const result = file.finished?.result;
      if (result?.type !== 'failedInBatch' || file.matchedRevision >= revision) continue;
      if (result.reason.code === 'GroupBlocked') return true;
      changesets.add(file.sharedChangeset ?? changesetOf(file.resource));
      largest = Math.max(largest, result.batchSize);
    }
    return largest > changesets.size;
  }

  /** Whether a file has yet to be reconciled for a revision, or its service has yet to be reloaded, or to come back from that. */
  #isPending(file: ManagedFile, revision: number): boolean {
    if (!this.#controller.files.has(file)) return false;
    if (file.finished === undefined || (file.pendingRevision ?? Number.POSITIVE_INFINITY) <= revision)
      return true;
    // Just after a start, the member has yet to learn whether it has the newest keys.
    if (file.reason?.code === 'SourceBehind' && file.reason.kind === 'changedWhileStopped') return true;
    const { dueReload, condition } = this.#controller.scheduleOf(file);
    // confetd may be restarting the service for another file. The look at the end of that reload tells whether it runs.
    if (condition?.isReloading && (condition.health?.status ?? 'running') !== 'running') return true;
    // What has happened after it has matched the revision, such as a pause, doesn't stand in for the reload.
    const result = file.matchedRevision >= revision ? undefined : file.reason;
    const hasFailed = (result ?? file.reloadFailure) !== undefined;
    // The service may have loaded an edit instead, which the next reconcile either replaces or reports.
    const isInDoubt =
      file.isDirty && file.resource.service !== undefined && file.record.value.loaded?.is === 'Unknown';
    return !hasFailed && (isInDoubt || dueReload !== undefined);
  }

  #changeOf({ revision, since = revision, keys = [] }: WaitRequest): RecentChange {
    return this.#changes.changeOf({ from: since, to: revision }, keys);
  }

  #report({ request, concern }: Waiter, timedOut: boolean): RevisionReport {
    const { revision, since: first = revision, keys = [] } = request;
    const change = concern?.change ?? this.#changeOf(request);
    const affected = concern?.find() ?? [];
    const done = affected.filter((file) => !this.#isPending(file, revision));
    const judged = request.includesEarlier ? [...this.#controller.files] : done;
    const question = questionOf(request, change.names);
    const committedAtMs = this.#changes.committedAtMs(revision);
    const since = (atMs = 0): number => (committedAtMs === undefined ? 0 : Math.max(0, atMs - committedAtMs));
    return {
      files: done.flatMap(({ dest, written }) =>
        written === undefined || written.revision < first
          ? []
          : {
              dest,
              revision: written.revision,
              latencyMs: since(written.endedAtMs),
              activation: written.activation,
              ...(written.isRemoved && { removed: true }),
            },
      ),
      latencyMs: done.reduce((longest, { finished }) => Math.max(longest, since(finished?.endedAtMs)), 0),
      timedOut,
      change,
      question,
      unread: !timedOut && affected.length === 0,
      unreadKeys:
        timedOut || keys.length === 0 ? [] : (concern?.unreadKeys(affected, this.#keys.mirror()) ?? []),
      affected: new Set(affected),
      problems: judged.flatMap((file) => {
        // A file that is still pending at the timeout has no result for the revision, but may have an older problem.
        const isPending = timedOut && this.#isPending(file, revision);
        const assessment = this.#controller.assess(file, isPending ? PRESENT : question);
        if (isExempt(file, assessment, request)) return [];
        return problemsIn(assessment).map((reason) => ({ subject: file.dest, reason }));
      }),
    };
  }
}

/** What a wait asks about each file. `keys` are those of its change, if they are known. */
export function questionOf(
  { includesEarlier, revision, since = revision, storedAt }: WaitRequest,
  keys?: ReadonlySet<string>,
): FileQuestion {
  return includesEarlier
    ? { about: 'revision', revision }
    : { about: 'change', revision, since, keys, storedAt };
}

/** The reasons of a file and of its service, unless they end without help. */
export function problemsIn({
  ofFile,
  ofService,
}: Pick<Assessment, 'ofFile' | 'ofService'>): readonly Reason[] {
  return [ofFile, ofService].flatMap((reason) => (reason && stateOf(reason) !== 'Pending' ? reason : []));
}

/** See `WaitOptions.acceptsOldFiles`. */
export function isExempt(
  { resource }: ManagedFile,
  { mayRunOtherVersion }: Assessment,
  { acceptsOldFiles }: WaitOptions,
): boolean {
  return acceptsOldFiles === true && (resource.service === undefined || !mayRunOtherVersion);
}
