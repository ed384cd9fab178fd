import { keysMeantForUnloadable } from '../../grading/index.ts';
import { unlessAborted } from '../../lib/io/index.ts';
import type { RenderWaitResponse } from '../../proto/generated/render.ts';
import type { KeysChanged, ManagedFile, Mark, Range } from '../desired/index.ts';
import type { FilesVerdict, VerdictOptions } from '../hooks/index.ts';
import { isLeftover } from '../model/index.ts';
import type { FileReport } from '../reconcile/index.ts';
import type { StatusDeps } from './deps.ts';
import { Milestones } from './milestones.ts';
import { Statuses } from './statuses.ts';
import { sumUp } from './sum-up.ts';
import { responseOf } from './wait-response.ts';
import { problemsIn, type WaitRequest, Waits } from './waits.ts';

/** After this, a hook that waits for files asks again, with its newer changes. */
const VERDICT_TIMEOUT_MS = 5_000;

/**
 * Follows how far a daemon's files have got, and answers those who ask for the status or wait for a revision.
 * `RenderProgress` changes no file, and keeps no results: each answer is derived from the present state of the feed (which
 * keeps the *mirror*, the copy of the keys), the loader (which turns conf.d into files) and the files. The daemon calls
 * `update` whenever one of them may have advanced, and so after each reconcile.
 *
 * **States.** A revision passes three stages:
 *
 * - *Received:* the mirror has its keys. Nothing is received before the first snapshot. If conf.d asks for no files,
 *   every revision counts as received, because no keys have to arrive.
 * - *Expanded:* the loader has added and removed the files of the `for_each` items that the revision has changed. Only
 *   now is it known which files the revision concerns.
 * - *Processed:* no file has yet to be reconciled for it, or for an earlier revision. A file that has failed or is
 *   blocked is done too, so a processed revision isn't necessarily in effect.
 *
 * The daemon as a whole is either pending or not. A change of keys sets `#pendingRevision`, and emits `pending`.
 * Further changes only raise that revision. Once it is processed, `processed` is emitted. `Milestones` emits the two
 * events of the start: `ready` when every file has been tried, and `complete` when every file is usable.
 *
 * **Invariants.**
 *
 * - processed <= expanded <= received. These revisions may go back, as when the store is restored.
 * - A wait succeeds only after its revision is expanded. Before that, it would overlook a file that doesn't exist yet.
 * - A wait doesn't need its revision to be processed, only the files that it concerns (`concern.ts`) to be done, with
 *   their reloads. `Waits` decides when that is, and `wait-response.ts` what the caller is told.
 * - A wait doesn't outlast a block or a failure, even one that will be retried. The exception is a file that has failed
 *   in a batch with files that the wait doesn't concern: the wait goes on until the retries show which is at fault.
 * - What keeps the caller's own change from taking effect is a *problem*, and fails the wait. What is wrong with other
 *   files is a *notice*. With `includesEarlier`, as in a wait for all files, every file counts as the caller's.
 *
 * **Example.** A `for_each` writes one file for each directory in `/sites`, and `web.conf` reads only `/web`. Revision
 * 6 is processed.
 *
 * - At revision 7, `put --wait` writes `/sites/shop/port`. Revision 7 is received, and `pending` is emitted. No file is
 *   dirty, but the wait goes on, because only revision 6 is expanded.
 * - The loader adds `shop.conf`. Revision 7 is expanded, and the wait concerns that file.
 * - The check rejects `shop.conf`. Revision 7 is processed, `processed` is emitted, and the wait fails with that
 *   problem.
 * - At revision 8, `put --wait` writes `/web/b`. The wait succeeds once `web.conf` is written and its service reloaded,
 *   and mentions `shop.conf` in a notice. With `includesEarlier`, a wait for revision 8 would fail on `shop.conf`.
 */
export class RenderProgress {
  readonly statuses: Statuses;
  readonly #deps: StatusDeps;
  readonly #waits: Waits;
  readonly #milestones: Milestones;
  /** The newest revision that changed a key which a template may read, until it is processed. */
  #pendingRevision: number | undefined;
  /**
   * The same revision, also after it has been processed. A host reports this one to the fleet, rather than the
   * mirror's, which also moves with keys that no template reads.
   */
  #changedRevision = 0;
  /** Resolved by the next {@link update}. */
  #updated: PromiseWithResolvers<void> | undefined;

  constructor(deps: StatusDeps) {
    this.#deps = deps;
    this.statuses = new Statuses(deps, this);
    this.#waits = new Waits(deps.clock, deps.controller, {
      mirror: () => deps.mirror,
      knownRevision: () => this.#expandedRevision(),
      hasArrived: (revision) =>
        deps.feed.state.fields.sourceState !== 'lost' && revision <= this.#receivedRevision(),
    });
    this.#milestones = new Milestones(deps.reporter);
  }

  /** Records a commit with the files that it has marked dirty. Callers may wait for its effect from now on. */
  onCommitted(keys: KeysChanged, marks: readonly Mark[]): void {
    const { range, names } = keys;
    if (names === undefined || names.size > 0) {
      if (this.#pendingRevision === undefined) this.#deps.reporter.emit({ type: 'pending' });
      this.#pendingRevision = this.#changedRevision = range.to;
    }
    this.#waits.onCommitted(keys, marks);
  }

  /** Called when files have become pending without a change of their keys. */
  onPending(): void {
    this.#deps.reporter.emit({ type: 'pending' });
  }

  onItemsChanged(range: Range, marks: readonly Mark[]): void {
    this.#waits.onItemsChanged(range, marks);
  }

  onReconciled(files: readonly FileReport[]): void {
    for (const { swappedAtMs } of files) if (swappedAtMs !== undefined) this.#milestones.onWritten();
  }

  /** Called when something may have been processed. Notifies callers that wait for a revision, or for all files. */
  update(): void {
    const { controller, feed, loader, reporter, mirror } = this.#deps;
    this.#waits.update();
    this.#updated?.resolve();
    this.#updated = undefined;
    const revision = Math.min(this.#expandedRevision(), controller.files.oldestPendingRevision - 1);
    if (this.#pendingRevision !== undefined && this.#pendingRevision <= revision) {
      this.#pendingRevision = undefined;
      reporter.emit({ type: 'processed', revision });
    }
    // A `for_each` that has just been added or corrected has no items until its keys have arrived.
    if (this.areFilesKnown && loader.parents.every(({ subtrees }) => feed.covers(subtrees)))
      this.#milestones.update(controller.files, mirror.revision, loader.errorDelayingStart);
  }

  /** Resolves with true once the keys and items of all resources are known for a revision, or with false on an abort. */
  async untilExpanded(revision: number, signal: AbortSignal): Promise<boolean> {
    const { loader, feed } = this.#deps;
    while (!signal.aborted) {
      const isLoaded = this.areFilesKnown && loader.isIdle && this.#expandedRevision() >= revision;
      if (isLoaded && loader.configuration?.resources.every(({ subtrees }) => feed.covers(subtrees)))
        return true;
      this.#updated ??= Promise.withResolvers();
      await unlessAborted(this.#updated.promise, signal);
    }
    return false;
  }

  /** See `Renderer.wait`. */
  async wait(request: WaitRequest): Promise<RenderWaitResponse> {
    return responseOf(await this.#waits.wait(request), request, this.#deps);
  }

  /** Waits for the change of a hook with `after_files`, as a caller would. See `HookFiles.verdict`. */
  async waitForHook(
    keys: readonly string[] | undefined,
    revisions: Range | undefined,
    { leavesUnread = false }: VerdictOptions = {},
    look?: (files: readonly ManagedFile[], deadlineMs: number) => Promise<boolean>,
  ): Promise<FilesVerdict> {
    if (!this.areFilesKnown) return { is: 'pending' };
    const revision = revisions?.to ?? this.#deps.mirror.revision;
    const deadlineMs = this.#deps.clock.monotonicMs() + VERDICT_TIMEOUT_MS;
    const concern = keys === undefined ? { includesEarlier: true } : { keys };
    const request = {
      ...concern,
      revision,
      since: revisions?.from ?? revision,
      skipsHooks: true,
      timeoutMs: VERDICT_TIMEOUT_MS,
      ...(look && { examine: (files: readonly ManagedFile[]) => look(files, deadlineMs) }),
    };
    const report = await this.#waits.wait(request).catch(() => undefined);
    if (report === undefined) return { is: 'pending' };
    const affected = [...report.affected];
    // A file that has been forgotten with its item can't recover, so it would hold the hook for good.
    const forgotten = new Set(
      affected.flatMap((file) => (this.#deps.controller.files.has(file) ? [] : file.dest)),
    );
    // A change without a revision, as in a local file of keys, may share the mirror's revision with changes that were
    // applied. A file that has rejected it then still counts as matching that revision, so its present state counts too.
    const present = (revisions === undefined ? affected : []).flatMap(({ dest, reason }) =>
      problemsIn({ ofFile: reason, ofService: undefined }).map((reason) => ({ subject: dest, reason })),
    );
    // Neither does one that was left behind hold it, which would make the host unready.
    const problems = [...report.problems.filter(({ subject }) => !forgotten.has(subject)), ...present].filter(
      ({ reason }) => !isLeftover(reason),
    );
    // Even if all files count, they are graded as for a change.
    const response = sumUp(responseOf({ ...report, problems }, request, this.#deps), {
      includesEarlier: false,
    });
    const { unread, unreadKeys, possibleReads } = response;
    const [first] = response.problems;
    if (first !== undefined) {
      const { subject, reason } = first;
      return { is: 'rejected', by: subject, ...(reason?.code === 'KeysSkipped' && { keys: reason.keys }) };
    }
    if (report.timedOut) return { is: 'pending' };
    if (!leavesUnread && keysMeantForUnloadable(possibleReads, response) !== undefined)
      return { is: 'rejected', by: '' };
    return {
      is: 'applied',
      ...(leavesUnread && { reads: { unread, unreadKeys, possibleReads } }),
      revision: affected.reduce((newest, file) => Math.max(newest, file.matchedRevision), 0),
    };
  }

  /** Answers all waiting callers, since there will be no more outcomes. */
  close(): Promise<void> {
    return this.#waits.close();
  }

  /** The newest revision that has changed a key which a template may read, and that the states of the files reflect. */
  get changedRevision(): number {
    return Math.max(0, Math.min(this.#changedRevision, this.#expandedRevision()));
  }

  /** False while conf.d is being loaded, and before the first keys have arrived, which may add `for_each` items. */
  get areFilesKnown(): boolean {
    const { loader, feed } = this.#deps;
    return loader.isCurrent && (feed.loaded || loader.isEmpty);
  }

  /** The newest revision that has arrived, and whose `for_each` items are known. */
  #expandedRevision(): number {
    const pending = this.#deps.loader.pendingRevision ?? Number.POSITIVE_INFINITY;
    return Math.min(this.#receivedRevision(), pending - 1);
  }

  /** Without files, no keys have to arrive. */
  #receivedRevision(): number {
    const { loader, feed, mirror } = this.#deps;
    if (loader.isEmpty) return Number.POSITIVE_INFINITY;
    return feed.loaded ? mirror.revision : -1;
  }
}
