import { maskCredentials } from '../../lib/credentials/index.js';
import { groupsOf } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  ResourceStatus,
} from '../../proto/generated/render.js';
import {
  type BriefStatus,
  type FileSelection,
  MAX_LISTED_PENDING,
  type PreviousFile,
} from '../../proto/index.js';
import { keysMeantForUnloadable } from '../../success/index.js';
import type { Mirror } from '../backends/index.js';
import {
  type ConfigError,
  isKeyWarning,
  type KeyFeed,
  type KeysChanged,
  type Loader,
  type ManagedFile,
  type Mark,
  mayContain,
  nearMisses,
  type Range,
  type Sensitivity,
  skippedItem,
  skippedOfChange,
  soughtPaths,
} from '../desired/index.js';
import type { FilesVerdict, VerdictOptions } from '../hooks/index.js';
import {
  type Assessment,
  type Question,
  REASONS,
  type RenderOptions,
  type Situation,
  stateOf,
  type Warning,
} from '../model/index.js';
import type { FileReport, ReloadGroup } from '../reconcile/index.js';
import {
  type ConfigFailure,
  configFailureOfFile,
  configFailureOfHook,
  isLoadError,
  toldBy,
} from './config-failure.js';
import { ErrorConcern } from './error-concern.js';
import { lastAppliedRevision, needsAttention, newsOf, statusOf } from './file-status.js';
import { Milestones } from './milestones.js';
import { encodeProblem, encodeProblems, type Notice } from './problems.js';
import type { Reporter } from './reporter.js';
import {
  isExempt,
  problemsIn,
  type RevisionReport,
  type WaitedFiles,
  type WaitRequest,
  Waits,
} from './waits.js';

/** Enough to tell the versions of one template apart. */
const TEMPLATE_DIGEST_LENGTH = 8;

export interface RenderProgressDeps {
  readonly clock: Clock;
  readonly mirror: Pick<Mirror, 'revision' | 'get'>;
  readonly feed: Pick<KeyFeed, 'loaded' | 'state' | 'covers'>;
  readonly loader: Pick<
    Loader,
    | 'configuration'
    | 'errors'
    | 'errorDelayingStart'
    | 'warnings'
    | 'parents'
    | 'pendingRevision'
    | 'isEmpty'
    | 'isCurrent'
  >;
  readonly controller: WaitedFiles & {
    retryAtMs(file: ManagedFile): number | undefined;
    unreadyFiles(): readonly ManagedFile[];
    readonly serviceGroups: Iterable<Pick<ReloadGroup, 'health' | 'managedFiles'>>;
  };
  readonly sensitivity: Pick<Sensitivity, 'isSensitive'>;
  readonly reporter: Pick<Reporter, 'emit' | 'meters' | 'onStartDelayed' | 'onStartDelayedByError'>;
  readonly options: Pick<RenderOptions, 'storeFlags' | 'resyncIntervalMs'>;
}

/** Bounds the skipped keys in the status, and the warnings about skipped items in the response to a wait. */
const MAX_SKIPPED = 100;
/** After this, a hook that waits for files asks again, with its newer changes. */
const VERDICT_TIMEOUT_MS = 5_000;
/** Bounds the files without `for_each` that have metrics although they need no attention. */
const MAX_QUIET_MONITORED = 2_000;

const EMPTIED = 'conf.d has no files left, so no file is written and no hook runs';

/** Whether conf.d is empty, but has had resources or hooks. That of a host which only stores keys is no news. */
function isEmptied(configuration: Loader['configuration']): boolean {
  const { isEmpty, files = [] } = configuration ?? {};
  return isEmpty === true && files.some(({ resources, hooks }) => resources.length + hooks.length > 0);
}

function isPastEvent({ code }: Warning): boolean {
  return REASONS[code].isPastEvent === true;
}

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
 *   their reloads. `Waits` decides when that is, and `#respond` what the caller is told.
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
  readonly #deps: RenderProgressDeps;
  readonly #waits: Waits;
  readonly #milestones: Milestones;
  /** The newest revision that changed a key which a template may read, until it is processed. */
  #pendingRevision: number | undefined;
  /**
   * The same revision, also after it has been processed. A host reports this one to the fleet, rather than the
   * mirror's, which also moves with keys that no template reads.
   */
  #changedRevision = 0;

  constructor(deps: RenderProgressDeps) {
    this.#deps = deps;
    this.#waits = new Waits(deps.clock, deps.controller, {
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

  /** See {@link Waits.onItemsChanged}. */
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
    const revision = Math.min(this.#expandedRevision(), controller.files.oldestPendingRevision - 1);
    if (this.#pendingRevision !== undefined && this.#pendingRevision <= revision) {
      this.#pendingRevision = undefined;
      reporter.emit({ type: 'processed', revision });
    }
    // A `for_each` that has just been added or corrected has no items until its keys have arrived.
    if (this.#areFilesKnown && loader.parents.every(({ subtrees }) => feed.covers(subtrees)))
      this.#milestones.update(controller.files, mirror.revision, loader.errorDelayingStart);
  }

  /** All files of a `for_each` have the same template, so one entry stands for any number of them. */
  #declared(): RenderStatusResponse['declared'] {
    const { controller, loader } = this.#deps;
    const templates = new Map<string, string>();
    for (const { definition } of controller.files)
      templates.set(definition.resource.srcPath, definition.templateDigest);
    return (loader.configuration?.resources ?? []).map(({ name, dest, srcPath, subtrees, forEach }) => ({
      name,
      dest,
      subtrees: [...subtrees],
      forEach: forEach !== undefined,
      template: templates.get(srcPath)?.slice(0, TEMPLATE_DIGEST_LENGTH) ?? '',
    }));
  }

  status(): Omit<RenderStatusResponse, 'sensitiveSubtrees'> {
    const { unlistedPending: _, ...status } = this.#statusOfFiles('all');
    return status;
  }

  briefStatus(selection: FileSelection = 'notable'): Omit<BriefStatus, 'sensitiveSubtrees'> {
    const { controller, loader } = this.#deps;
    const { files } = controller;
    const { resources, ...rest } = this.#statusOfFiles(selection);
    const brief = { ...rest, notableFiles: resources, fileCount: files.size };
    if (selection !== 'monitored') return brief;
    const plain = resources.filter(({ dest }) => files.get(dest)?.resource.item === undefined);
    return { ...brief, counters: [...plain, ...files.itemCounters(loader.configuration?.resources ?? [])] };
  }

  /**
   * `held` has the destinations of the files that an error in the configuration holds back. For `unready` and
   * `reported`, `#abridge` narrows the result.
   */
  #select(selection: FileSelection, held: ReadonlyMap<string, unknown>): readonly ManagedFile[] {
    const { controller, clock } = this.#deps;
    const { files } = controller;
    if (typeof selection === 'object') return [files.get(selection.dest) ?? []].flat();
    const heldOr = (isSelected: (file: ManagedFile) => boolean) =>
      [...files].filter((file) => (held.size > 0 && held.has(file.dest)) || isSelected(file));
    switch (selection) {
      case 'none':
        return [];
      case 'unready':
        return files.inOrder(
          new Set([
            ...[...held.keys()].flatMap((dest) => files.get(dest) ?? []),
            ...controller.unreadyFiles(),
          ]),
        );
      case 'notable':
        return heldOr((file) => newsOf(controller.assess(file)) !== 'none');
      case 'monitored': {
        const nowMs = clock.wallMs();
        let plainFiles = 0;
        return heldOr(
          (file) =>
            (file.resource.item === undefined && ++plainFiles <= MAX_QUIET_MONITORED) ||
            needsAttention(file, controller.assess(file), nowMs),
        );
      }
      case 'reported':
      case 'all':
        return [...files];
    }
  }

  /** Keeps the notable files, but of those that are merely pending, only the first ones. */
  #abridge(files: readonly ManagedFile[], held: ReadonlyMap<string, unknown>) {
    const { controller, feed, mirror } = this.#deps;
    // A file that is ahead of the keys shows the host's reporter that the store may have been restored.
    const isAhead = (file: ManagedFile): boolean =>
      feed.loaded && lastAppliedRevision(file) > mirror.revision;
    let pending = 0;
    const listed = files.filter((file) => {
      const news = held.has(file.dest) ? 'more' : newsOf(controller.assess(file));
      return news === 'pending' ? isAhead(file) || ++pending <= MAX_LISTED_PENDING : news === 'more';
    });
    return { listed, unlistedPending: Math.max(0, pending - MAX_LISTED_PENDING) };
  }

  #statusOfFiles(
    selection: FileSelection,
  ): Omit<RenderStatusResponse, 'sensitiveSubtrees'> & Pick<BriefStatus, 'unlistedPending'> {
    const { controller, feed, loader, reporter } = this.#deps;
    const { errors, warnings } = loader;
    const held = this.#heldBack(controller.files, errors);
    const told = toldBy([...held.values()]);
    const selected = this.#select(selection, held);
    const { listed, unlistedPending } =
      selection === 'unready' || selection === 'reported'
        ? this.#abridge(selected, held)
        : { listed: selected, unlistedPending: 0 };
    return {
      resources: listed.map((file) => this.#statusOf(file, held.get(file.dest))),
      ...(unlistedPending > 0 && { unlistedPending }),
      ...feed.state.fields,
      configErrors: errors
        .map(({ message }) => message)
        .filter((message) => !told.has(message))
        .map(maskCredentials),
      configErrorCount: errors.length,
      staleLists: [],
      halts: [],
      problems: [],
      declared:
        selection === 'notable' || selection === 'reported' || selection === 'all' ? this.#declared() : [],
      skippedKeys: this.#skippedKeys(),
      changedRevision: Math.max(0, Math.min(this.#changedRevision, this.#expandedRevision())),
      filesKnown: this.#areFilesKnown,
      histograms: reporter.meters.snapshot(),
      // The daemon adds what it has to say about itself.
      warnings: warnings.map(({ message }) => message),
      ...(isEmptied(loader.configuration) && { note: EMPTIED }),
      reportedAs: '',
      host: '',
      configDigest: '',
      servesKeys: false,
      hidden: 0,
      hooks: [],
      hiddenHooks: 0,
    };
  }

  statusOf(file: ManagedFile): ResourceStatus {
    return this.#statusOf(file, configFailureOfFile(file.definition, this.#deps.loader.errors));
  }

  #statusOf(file: ManagedFile, configFailure: ConfigFailure | undefined): ResourceStatus {
    const { clock, controller, mirror, sensitivity } = this.#deps;
    const input = {
      assessment: controller.assess(file),
      isReloadDue: controller.scheduleOf(file).dueReload !== undefined,
      retryAtMs: controller.retryAtMs(file),
      revision: mirror.revision,
      configFailure,
      sensitive: sensitivity.isSensitive(file.resource),
      situation: this.#situationOf(file.dest),
    };
    return statusOf(file, input, clock);
  }

  /** See `Renderer.wait`. */
  async wait(request: WaitRequest): Promise<RenderWaitResponse> {
    return this.#respond(await this.#waits.wait(request), request);
  }

  /** Tells a hook with `after_files` what has become of the files that read its changes. See `HookFiles.verdict`. */
  async verdict(
    keys: readonly string[] | undefined,
    revisions: Range | undefined,
    { leavesUnread = false }: VerdictOptions = {},
  ): Promise<FilesVerdict> {
    if (!this.#areFilesKnown) return { is: 'pending' };
    const revision = revisions?.to ?? this.#deps.mirror.revision;
    const concern = keys === undefined ? { includesEarlier: true } : { keys };
    const request = {
      ...concern,
      revision,
      since: revisions?.from ?? revision,
      skipsHooks: true,
      timeoutMs: VERDICT_TIMEOUT_MS,
    };
    const report = await this.#waits.wait(request).catch(() => undefined);
    if (report === undefined) return { is: 'pending' };
    const affected = [...report.affected];
    const isBehind = ({ reason }: ManagedFile): boolean =>
      reason !== undefined && stateOf(reason) !== 'Pending';
    // A file that has been forgotten with its item can't recover, so it would hold the hook for good.
    const forgotten = new Set(
      affected.flatMap((file) => (this.#deps.controller.files.has(file) ? [] : file.dest)),
    );
    const problems = report.problems.filter(({ dest }) => !forgotten.has(dest));
    const response = this.#respond({ ...report, problems }, request);
    const { unread, unreadKeys, possibleReads } = response;
    const [first] = response.problems;
    if (first?.reason?.code === 'KeysSkipped')
      return { is: 'rejected', by: first.dest, keys: first.reason.keys };
    // A change without a revision, as in a local file of keys, may share the mirror's revision with changes that were
    // applied. A file that has rejected it then still counts as matching that revision, so its present state has to
    // decide.
    const problem = first ?? (revisions === undefined ? affected.find(isBehind) : undefined);
    if (problem !== undefined) return { is: 'rejected', by: problem.dest };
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

  #respond(report: RevisionReport, request: WaitRequest): RenderWaitResponse {
    return request.includesEarlier
      ? this.#respondForAll(report, request)
      : this.#respondForChange(report, request);
  }

  /** Every problem fails a wait for all files, unless the request exempts its file or hook. */
  #respondForAll(report: RevisionReport, request: WaitRequest): RenderWaitResponse {
    const { controller, loader } = this.#deps;
    const { problems, affected: _affected, change: _change, question, ...progress } = report;
    const files = [...controller.files];
    const held = this.#heldBack(files, loader.errors);
    const heldHooks = (loader.configuration?.hooks ?? []).flatMap((hook) => {
      const failure = configFailureOfHook(hook, loader.errors);
      return failure === undefined ? [] : { dest: hook.name, ...failure };
    });
    const told = toldBy([...held.values(), ...heldHooks]);
    const exempt = new Set(
      request.acceptsOldFiles
        ? files.flatMap((file) => (isExempt(file, controller.assess(file), request) ? file.dest : []))
        : [],
    );
    const ofConfiguration = [...held].map(([dest, { reason }]) => ({ dest, reason }));
    const failures = [
      ...ofConfiguration.filter(({ dest }) => !exempt.has(dest)),
      ...problems.filter(({ dest, reason }) => !(held.has(dest) && isLoadError(reason))),
      ...(request.skipsHooks ? [] : heldHooks),
      ...loader.errors.filter(({ message }) => !told.has(message)).map(invalid),
    ];
    const notices = [
      ...loader.warnings.map(ignored),
      ...files.flatMap((file) => this.#noticesOf(file, question, { isRead: true, isAffected: true })),
      ...ofConfiguration,
    ].filter((notice) => 'warning' in notice || exempt.has(notice.dest));
    const failed = new Set(failures.map(({ dest }) => dest));
    return {
      ...progress,
      files: [
        ...report.files,
        ...otherFilesWritten(
          files.filter(({ dest }) => !failed.has(dest)),
          report,
          request,
        ),
      ],
      unread: report.unread && failures.length === 0,
      nearMisses: [],
      hooks: [],
      ...encodeProblems(failures, notices, (notice) => this.#encode(notice, false)),
    };
  }

  #respondForChange(report: RevisionReport, request: WaitRequest): RenderWaitResponse {
    const { loader, feed } = this.#deps;
    const { problems, affected, change, question, ...progress } = report;
    const mayRead = ({ subtrees }: Pick<ConfigError, 'subtrees'>): boolean => subtrees.some(change.hasKeyIn);
    const errorConcern = new ErrorConcern(change, request, (subtrees) => feed.covers(subtrees));
    const fails = (error: ConfigError): boolean => errorConcern.fails(error);
    const skipped = this.#skippedOf(report, request.revision);
    const skipping = new Set(skipped.map(({ dest }) => dest));
    const held = this.#heldBack(affected, loader.errors);
    const told = toldBy([...held.values()]);
    const errors = loader.errors.filter(({ message }) => !told.has(message));
    const failures = [
      ...[...held].map(([dest, { reason }]) => ({ dest, reason })),
      ...problems.filter(({ dest, reason }) => !(held.has(dest) && isLoadError(reason))),
      ...skipped,
      ...errors.filter(fails).map(invalid),
    ];
    const unloadable = errors.filter(
      (error) => (error.file ?? error.templates) !== undefined && !fails(error),
    );
    // One line is enough for all errors in a file.
    const mentioned = groupsOf(unloadable, (error) => error.file ?? error).map(([first]) => invalid(first));
    const notices = [
      ...loader.warnings.filter(mayRead).map(ignored),
      ...deletionsOf(report),
      ...eventsOf(report),
      ...this.#noteworthy(affected).flatMap((file) =>
        this.#noticesOf(file, question, { isRead: mayRead(file.resource), isAffected: affected.has(file) }),
      ),
    ].filter((notice) => !(skipping.has(notice.dest) && isAboutSkippedKeys(notice)));
    // A render that has failed may have stopped before it got to a key, so don't claim that no file reads the key.
    const unreadKeys = failures.length > 0 ? [] : report.unreadKeys;
    const fileOf = ({ dest }: Notice) => this.#deps.controller.files.get(dest);
    const isRelated = (notice: Notice): boolean => {
      const file = fileOf(notice);
      return file === undefined
        ? 'warning' in notice
        : affected.has(file) || request.mentions?.(file) === true;
    };
    const mayHideReader = (notice: Notice): boolean => {
      const file = 'reason' in notice && !isRelated(notice) ? fileOf(notice) : undefined;
      return (
        file?.reason?.code === 'TemplateFailed' && unreadKeys.some((name) => mayContain(file.resource, name))
      );
    };
    const unread = report.unread && failures.length === 0;
    const possibleReads = errorConcern.possibleReads(unloadable, { unread, unreadKeys });
    return {
      ...progress,
      unread,
      unreadKeys,
      ...(possibleReads && { possibleReads }),
      nearMisses: nearMisses(unreadKeys, this.#soughtPaths()),
      hooks: [],
      ...encodeProblems(
        failures,
        [...notices.filter((notice) => isRelated(notice) || mayHideReader(notice)), ...mentioned],
        (notice) => this.#encode(notice, mayHideReader(notice)),
      ),
    };
  }

  /** Where the files look for keys. One file stands for all items of a `for_each`. */
  *#soughtPaths(): Generator<string> {
    const { controller, loader } = this.#deps;
    for (const parent of loader.parents) yield* soughtPaths(parent);
    const seen = new Set<string>();
    for (const file of controller.files) {
      const name = file.resource.item?.of ?? file.dest;
      if (!seen.has(name)) yield* soughtPaths(file.resource, file.reads.readSets[0]);
      seen.add(name);
    }
  }

  #encode(notice: Notice, mayRead: boolean): RenderWaitResponse['problems'][number] {
    const { controller } = this.#deps;
    const file = 'reason' in notice ? controller.files.get(notice.dest) : undefined;
    const previousFile = file && previousFileOf(file, controller.assess(file));
    return {
      ...encodeProblem(notice, this.#situationOf(notice.dest)),
      ...(previousFile && { previousFile }),
      ...(mayRead && { mayRead }),
    };
  }

  #situationOf(dest: string): Situation {
    const { controller, options } = this.#deps;
    const { storeFlags, resyncIntervalMs } = options;
    const file = controller.files.get(dest);
    const undos = file?.history.undo.undos;
    return { dest, isDaemon: true, storeFlags, resyncIntervalMs, undos, isNew: file?.hasNeverExisted };
  }

  /** By destination, those of the files that one of the errors holds back. */
  #heldBack(
    files: Iterable<ManagedFile>,
    errors: readonly ConfigError[],
  ): ReadonlyMap<string, ConfigFailure> {
    const held = new Map<string, ConfigFailure>();
    if (errors.length === 0) return held;
    for (const { dest, definition } of files) {
      const failure = configFailureOfFile(definition, errors);
      if (failure !== undefined) held.set(dest, failure);
    }
    return held;
  }

  /** The files that a change concerns, and those of the others that are already known to have a problem. */
  #noteworthy(affected: ReadonlySet<ManagedFile>): readonly ManagedFile[] {
    const { files, serviceGroups } = this.#deps.controller;
    const crashed = [...serviceGroups].flatMap(({ health, managedFiles }) =>
      health?.status === 'crashed' ? [...managedFiles] : [],
    );
    const managed = [...affected].filter((file) => files.has(file));
    return files.inOrder(new Set([...managed, ...files.behind, ...files.withKeyWarnings, ...crashed]));
  }

  /** False while conf.d is being loaded, and before the first keys have arrived, which may add `for_each` items. */
  get #areFilesKnown(): boolean {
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

  /** The most recently written keys that are skipped, and the matches that a `for_each` skips. */
  #skippedKeys(): string[] {
    const { controller, loader } = this.#deps;
    const named = controller.files
      .inOrder(controller.files.withKeyWarnings)
      .flatMap(({ warnings, renderer }) =>
        warnings.flatMap((warning) =>
          warning.code === 'KeysSkipped'
            ? warning.keys.flatMap((key) => renderer.skipped.get(key) ?? [])
            : [],
        ),
      );
    const keys = [
      ...loader.warnings.flatMap(({ key }) => (key === undefined ? [] : [key, `${key}/`])),
      ...named.sort((a, b) => b.revision - a.revision).map(({ key }) => key),
    ];
    return [...new Set(keys)].slice(0, MAX_SKIPPED);
  }

  /** The values of a change that a template or a `for_each` leaves out. Deleted keys and later values don't count. */
  #skippedOf({ change, affected, problems }: RevisionReport, revision: number): readonly Notice[] {
    const { mirror, loader } = this.#deps;
    const failed = new Set(problems.map(({ dest }) => dest));
    const skipping = [...affected].filter(
      ({ dest, renderer }) => renderer.skipped.size > 0 && !failed.has(dest),
    );
    if (skipping.length + loader.warnings.length === 0) return [];
    const names = [...(change.names ?? [])].filter(
      (name) => (mirror.get(name)?.modRevision ?? Number.POSITIVE_INFINITY) <= revision,
    );
    const ofFiles = skipping.flatMap(({ dest, renderer }) => {
      const warning = skippedOfChange(renderer.skipped, names);
      return warning === undefined ? [] : { dest, warning };
    });
    const items = loader.parents.flatMap((parent) =>
      names.flatMap((name) => skippedItem(parent, name) ?? []),
    );
    const ofItems = [...new Map(items.map(({ message, key = '' }) => [message, key]))]
      .slice(0, MAX_SKIPPED)
      .map(([detail, key]): Notice => ({ dest: '', warning: { code: 'KeysSkipped', keys: [key], detail } }));
    return [...ofFiles, ...ofItems];
  }

  /** What there is to mention about a file. `isRead`: the file's `keys` include one of the change. */
  #noticesOf(
    file: ManagedFile,
    question: Question,
    { isRead, isAffected }: { readonly isRead: boolean; readonly isAffected: boolean },
  ): readonly Notice[] {
    const { controller } = this.#deps;
    const { dest } = file;
    const reasons = problemsIn(controller.assess(file)).filter((reason) => !isLoadError(reason));
    const warnings = controller
      .assess(file, question)
      .warnings.filter((warning) =>
        REASONS[warning.code].caveat === undefined
          ? isRead && isKeyWarning(warning)
          : isAffected && !isPastEvent(warning),
      );
    return [
      ...reasons.map((reason) => ({ dest, reason })),
      ...warnings.map((warning) => ({ dest, warning })),
    ];
  }
}

function invalid({ message }: ConfigError): Notice {
  return { dest: '', reason: { code: 'ConfigInvalid', detail: message } };
}

function ignored({ message }: ConfigError): Notice {
  return { dest: '', warning: { code: 'ConfigIgnored', detail: message } };
}

/** Undefined if nothing holds the file back, so that the version on disk is no previous one. */
function previousFileOf(
  { reason }: ManagedFile,
  { onDisk, mayRunOtherVersion }: Assessment,
): PreviousFile | undefined {
  return reason !== undefined || mayRunOtherVersion ? onDisk : undefined;
}

/** The files that something other than the revision has changed, such as an edit of a template. */
function otherFilesWritten(
  files: readonly ManagedFile[],
  report: RevisionReport,
  { listsSince }: WaitRequest,
) {
  const listed = new Set(report.files.map(({ dest }) => dest));
  return (listsSince ? files : [])
    .filter(
      ({ dest, history, reason }) =>
        !listed.has(dest) && history.totals.swappedAt >= (listsSince ?? 0) && stateOf(reason) !== 'Failed',
    )
    .map((file) => ({ dest: file.dest, revision: lastAppliedRevision(file) }));
}

/** The warnings about lists that a change has emptied. Deleting a single setting only restores its default. */
function deletionsOf({ affected, change }: RevisionReport): readonly Notice[] {
  const isOfChange = (warning: Warning): boolean =>
    warning.code === 'KeysDeleted' && warning.isList === true && warning.keys.every(change.hasKeyIn);
  return [...affected]
    .filter(({ reason }) => reason === undefined)
    .flatMap(({ dest, warnings }) => warnings.filter(isOfChange).map((warning) => ({ dest, warning })));
}

/** The past events of the files that a change has written. No other wait reports them, so a correct state passes `--strict`. */
function eventsOf({ affected, files }: RevisionReport): readonly Notice[] {
  const written = new Set(files.map(({ dest }) => dest));
  return [...affected]
    .filter(({ dest }) => written.has(dest))
    .flatMap(({ dest, warnings }) => warnings.filter(isPastEvent).map((warning) => ({ dest, warning })));
}

/** `ConfigIgnored` without a file is the warning of a `for_each`. */
function isAboutSkippedKeys(notice: Notice): boolean {
  return (
    'warning' in notice && notice.warning.code === (notice.dest === '' ? 'ConfigIgnored' : 'KeysSkipped')
  );
}
