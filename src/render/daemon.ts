import { ConfetdError, coalesced, mapConcurrently, messageOf } from '../lib/index.js';
import { unlessAborted, withDeadline, withTimeout } from '../lib/io/index.js';
import type { RenderStatusResponse, RenderWaitResponse } from '../proto/generated/render.js';
import type { BriefStatus } from '../proto/index.js';
import { cleanKey, Mirror, type Source } from './backends/index.js';
import {
  type Configuration,
  NO_DEFINITIONS,
  QUIET_PERIOD_MS,
  type ReservedDirectory,
  type TemplateSpec,
  templateId,
} from './confdir/index.js';
import {
  type ConfigurationCopy,
  isMissingOrReverted,
  type KeyEvent,
  KeyFeed,
  KeyRetention,
  type KeySnapshot,
  Loader,
  LookupPoller,
  type ManagedFile,
  originsOf,
  type Provenance,
  provenanceOf,
  type Range,
  Redactions,
  refusedContent,
  SavedConfiguration,
  type Sensitivity,
  scan,
  Templates,
  type Trigger,
  usesDns,
} from './desired/index.js';
import type { HookFiles, HookPauses } from './hooks/index.js';
import { type Policy, type RenderEvent, type RenderOptions, stateOf } from './model/index.js';
import {
  type Controller,
  type FileReport,
  factsOf,
  groupKeyOf,
  problemOfFilesInPlace,
  type ReloadGroup,
  TimerQueue,
} from './reconcile/index.js';
import {
  awaitServers,
  awaitsReloads,
  type DrainQuery,
  type HostDrainState,
  observeDrain,
  Progress,
  type RenderSummary,
  readFileTexts,
  summaryText,
  type WaitOptions,
  type WaitRequest,
  why,
} from './status/index.js';
import { type Assembly, assemble, type RenderDeps } from './wiring.js';

export interface RendererSettings {
  /** CONFDIR/templates. */
  readonly templates: string;
  /** Undefined if nothing outlives the process. */
  readonly stateDirectory: string | undefined;
  /** Directories where no file may be whose name comes from a key. */
  readonly reserved?: readonly ReservedDirectory[];
  /** Milliseconds between two resyncs; 0 disables them, and the scans between them. */
  readonly intervalMs: number;
  /** If false, a changed template is loaded only with the next configuration, not before it is rendered. */
  readonly watchFiles?: boolean;
  readonly options?: Partial<RenderOptions>;
  /** How long a supervised command waits for the keys, before it may start with the files in place. Undefined without one. */
  readonly keysTimeoutMs?: number | undefined;
  /** Whether a hook has this name. Hooks are paused like files. */
  readonly isHook?: (name: string) => boolean;
  /** Called for each event. Must not throw. */
  readonly onEvent?: (event: RenderEvent) => void;
}

/**
 * How often services are asked whether they run or were reloaded, and files with `on_drift = "report"` whether they were edited. There is
 * no timer without either. The exit of another parent's process causes no event, and neither does an edit on a network mount.
 */
const POLL_INTERVAL_MS = 5_000;
/** How often all files are scanned for edits. Unlike a resync, a scan renders nothing: it costs one `stat` for each file. */
const SCAN_INTERVAL_MS = 60_000;
/** Number of scanned files that are judged in one iteration of the event loop. */
const SCAN_SLICE = 256;
/** How often the names that templates look up are resolved again. There is no timer without such a template. */
const DNS_INTERVAL_MS = 30_000;
/** A service that doesn't answer must not delay the status. Its answer counts once it arrives. */
const HEALTH_TIMEOUT_MS = 1_000;
/** How long a wait looks whether the causes of its failures have ended. A group can be busy with later changes for longer. */
const RECHECK_TIMEOUT_MS = 10_000;
/** Maximum random deviation from the interval of resyncs, so that hosts that started together don't resync together. */
const JITTER = 0.1;
/** Number of templates compiled in one iteration of the event loop, and of records written at the same time. */
const CONCURRENCY = 16;
/** The keys of the renderer's own timers. */
const TIMERS = { resync: {}, scan: {}, poll: {}, dns: {}, templates: {}, pauses: {}, keys: {} };

/**
 * The renderer of a daemon. It connects the sources of change to the controller: the keys, conf.d, timers and the
 * operator. Each source only marks files dirty, and the controller does the rest.
 */
export class Renderer {
  readonly #deps: RenderDeps;
  readonly #settings: RendererSettings;
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  readonly #mirror = new Mirror();
  readonly #redactions: Redactions;
  readonly #templates: Templates;
  readonly #policy: Policy;
  readonly #parts: Assembly;
  readonly #retention: KeyRetention;
  readonly #feed: KeyFeed;
  readonly #saved: SavedConfiguration;
  readonly #loader: Loader;
  readonly #controller: Controller;
  readonly #progress: Progress;
  readonly #timers: TimerQueue<() => void>;
  readonly #lookups: LookupPoller;
  /** The revision of the keys when the result of a lookup last changed. */
  #lookupsChangedAt = 0;
  #snapshot: KeySnapshot | undefined;
  /** The configuration whose keys the feed follows. */
  #followed: Configuration | undefined;
  /** By blocked file, the subtrees that an edit has hidden from it. The feed follows them, since a deletion ends the block. */
  readonly #hidden = new Map<ManagedFile, readonly string[]>();
  readonly #checkService = coalesced(async (group: ReloadGroup) => {
    if (this.#stopping.signal.aborted) return;
    if (await group.checkHealth()) this.#parts.reporter.onHealthChanged(group);
  });
  /** The rechecks read files. They are separate from {@link #checkService}, so that a hung mount can't delay a health check. */
  readonly #recheckInclusion = coalesced(async (group: ReloadGroup) => {
    if (!this.#stopping.signal.aborted) await group.recheckInclusion();
  });
  readonly #recheckWarnings = coalesced((group: ReloadGroup) => group.recheckWarnings());
  readonly #recheckNotInEffect = coalesced(async (group: ReloadGroup) => {
    if (this.#stopping.signal.aborted) return;
    for (const file of await group.recheckNotInEffect()) {
      this.#parts.reporter.onInEffect(file);
      this.#forgetIfPruned(file);
    }
  });
  #poll: Promise<unknown> | undefined;
  #scan: Promise<void> | undefined;
  #dnsPoll: Promise<void> | undefined;

  constructor(source: Source, deps: RenderDeps, settings: RendererSettings) {
    const { clock, random, log } = deps;
    const { stateDirectory, options, reserved = [], onEvent } = settings;
    const mirror = this.#mirror;
    const stopping = this.#stopping.signal;
    const covers = (subtrees: readonly string[]): boolean => this.#feed.covers(subtrees);
    this.#deps = deps;
    this.#settings = settings;
    this.#policy = daemonPolicy(options?.syncOnly === true);
    this.#timers = new TimerQueue(clock, (tasks) => {
      for (const task of tasks) task();
    });
    this.#redactions = new Redactions(random);
    this.#templates = new Templates(settings.templates, deps);
    this.#parts = assemble(deps, {
      policy: this.#policy,
      options,
      stateDirectory,
      reserved,
      mirror,
      onEvent,
      stopping,
      templates: this.#templates,
      source,
      includes: ({ epoch }, subtrees) => epoch === mirror.epoch && covers(subtrees),
      history: source.history,
      redactions: this.#redactions,
      stopped: this.#stopped.signal,
    });
    const { directory, definitions, expansion, journals, sensitivity, reporter } = this.#parts;
    source.detectRestores?.({ stateFiles: directory, log });
    this.#retention = new KeyRetention({
      clock,
      log,
      readers: (dests) =>
        (dests === undefined ? [...this.#controller.files] : this.#filesAt(dests)).flatMap(
          ({ resource: { dest, prefix }, renderer: { dependencies } }) => {
            // An edit applies at once, whereas the file gets it only when its group is idle.
            const keepExpired = definitions.get(dest)?.resource.keepExpired ?? [];
            return dependencies === undefined ? [] : { dest, prefix, keepExpired, dependencies };
          },
        ),
      onChange: (dests) => this.#controller.markDirty(this.#filesAt(dests), { trigger: 'keys' }),
    });
    this.#feed = new KeyFeed(source, mirror, this.#retention, clock, (event) => this.#onKeyEvent(event));
    this.#controller = this.#parts.createController({
      covers,
      snapshot: () => this.#currentKeys(),
      beforeReconcile: (group) => this.#refreshTemplates(group),
      pendingItems: (group) => this.#pendingItems(group),
      onReconciled: (outcomes, reloaded) => this.#onReconciled(outcomes, reloaded),
    });
    this.#lookups = new LookupPoller({
      clock,
      stopping,
      resolver: deps.resolver,
      lastAnswers: this.#parts.lastAnswers,
      files: this.#controller.files,
      onOutdated: (files) => this.#onLookupsChanged(files),
    });
    this.#saved = new SavedConfiguration(directory, settings.templates, log);
    this.#loader = new Loader({
      definitions,
      expansion,
      journals,
      mirror,
      covers,
      clock,
      log,
      stopping,
      templates: this.#templates,
      saved: stateDirectory === undefined ? undefined : this.#saved,
      emit: (event) => reporter.emit(event),
      onUpdate: (update, range, changes) => {
        const marks = this.#controller.update(update, range, changes);
        this.#retention.restrictTo(update.changed.map(({ resource }) => resource));
        if (range !== undefined) this.#progress.onItemsChanged(range, marks);
      },
      onLoaded: () => this.#onLoaded(),
    });
    this.#progress = new Progress({
      clock,
      mirror,
      sensitivity,
      reporter,
      options: this.#parts.options,
      feed: this.#feed,
      loader: this.#loader,
      controller: this.#controller,
    });
    deps.slots?.onAvailable((rollout) => this.#onSlotAvailable(rollout));
  }

  /**
   * Locks and loads the state directory, and schedules resyncs. Rendering begins once there is a configuration and a snapshot.
   * Resolves with the configuration from before the restart.
   */
  async start(): Promise<ConfigurationCopy> {
    const { locks, directory, journals, pauses } = this.#parts;
    await directory.open(locks);
    await journals.load();
    await pauses.load();
    await this.#retention.open(directory);
    this.#scheduleEndOfPause();
    const saved = await this.#saved.load();
    this.#templates.restore(saved.templates);
    this.#scheduleResync();
    this.#scheduleScan();
    const { keysTimeoutMs } = this.#settings;
    if (keysTimeoutMs !== undefined)
      this.#after('keys', keysTimeoutMs, () => void this.#completeWithoutKeys());
    return saved;
  }

  /** The revision of the newest keys that have arrived. */
  get revision(): number {
    return this.#mirror.revision;
  }

  get pauses(): HookPauses {
    return this.#parts.pauses;
  }

  /** The files, for hooks that run after them. */
  get forHooks(): HookFiles {
    return {
      verdict: async (keys, revisions) => {
        const done = new AbortController();
        if (revisions !== undefined) void this.#feed.catchUp(revisions.to, done.signal);
        return await this.#progress.verdict(keys, revisions).finally(() => done.abort());
      },
      hasReceived: ({ type, key, value }) => {
        const name = cleanKey(key);
        return (
          !this.#feed.covers([name]) || this.#mirror.get(name)?.value === (type === 'put' ? value : undefined)
        );
      },
    };
  }

  get sensitivity(): Pick<Sensitivity, 'hasSensitiveKey'> {
    return this.#parts.sensitivity;
  }

  /** Returns the IDs of the templates that can't be rendered in any version, with the reason. */
  async templateErrors(specs: readonly TemplateSpec[]): Promise<ReadonlyMap<string, string>> {
    const errors = new Map<string, string>();
    const byId = new Map(specs.map((spec) => [templateId(spec), spec]));
    for (const [index, [id, spec]] of [...byId].entries()) {
      // Templates are read synchronously, so renders must be able to run in between.
      if (index % CONCURRENCY === CONCURRENCY - 1) await this.#deps.clock.yield();
      const { template, error } = await this.#templates.usable(spec);
      if (template === undefined && error !== undefined) errors.set(id, error);
    }
    return errors;
  }

  /**
   * Applies a configuration, and reports its errors. If a template has an error, its last valid version stays in use (for
   * files of conf.d, see `resolveConfiguration` in confdir/). The file of a removed resource stays; a renamed resource
   * keeps its record. A group that is busy gets its new definitions afterwards, which this doesn't wait for.
   */
  setConfiguration(configuration: Configuration): Promise<void> {
    return this.#loader.load(configuration);
  }

  /** Compares every destination now. Resolves once the resulting reconciles have ended. */
  async resync(): Promise<void> {
    const files = [...this.#controller.files];
    this.#controller.markDirty(files, { trigger: 'resync' }, files);
    await this.idle();
  }

  /** Repeats the lookups of all templates. A later wait for all files includes the files whose results have changed. */
  repeatLookups(): Promise<void> {
    return this.#lookups.pollAll();
  }

  /** Resolves once nothing is being loaded or reconciled. */
  async idle(): Promise<void> {
    while (
      !this.#loader.isIdle ||
      !this.#controller.isIdle ||
      (this.#poll ?? this.#scan ?? this.#dnsPoll) !== undefined
    )
      await Promise.all([
        this.#loader.idle(),
        this.#controller.idle(),
        this.#poll,
        this.#scan,
        this.#dnsPoll,
      ]);
  }

  /** Resolves once the running reconciles of all services have ended. Later ones aren't waited for. */
  async endOfReloads(): Promise<void> {
    await Promise.all([...this.#controller.serviceGroups].map((group) => group.exclusively(async () => {})));
  }

  /** Looks at all destinations, so that later responses take edits into account. Repairs no file: see {@link resync}. */
  checkDrift(): Promise<void> {
    return scan([...this.#controller.files], this.#deps);
  }

  /** Looks at some destinations for a preview. Those that aren't managed are left out. */
  async provenance(dests: readonly string[]): Promise<ReadonlyMap<string, Provenance>> {
    const files = this.#filesAt(dests);
    await scan(files, this.#deps);
    return new Map(files.map((file) => [file.dest, provenanceOf(file)]));
  }

  /** Asks all services whether they run, so that later responses report their current health. */
  async checkHealth(): Promise<void> {
    await this.#checkServices(this.#controller.serviceGroups, (group) => this.#recheckInclusion(group));
  }

  /** Like {@link checkHealth}, but leaves it to the next poll to find out which files the services include. */
  async checkProcesses(): Promise<void> {
    await this.#checkServices(this.#controller.serviceGroups, async () => {});
  }

  status(): RenderStatusResponse {
    return { ...this.#progress.status(), sensitiveSubtrees: this.#sensitiveSubtrees() };
  }

  briefStatus(): BriefStatus {
    return { ...this.#progress.briefStatus(), sensitiveSubtrees: this.#sensitiveSubtrees() };
  }

  #sensitiveSubtrees(): string[] {
    return this.#parts.sensitivity.subtrees(this.#loader.configuration ?? NO_DEFINITIONS);
  }

  get configErrors(): Loader['errors'] {
    return this.#loader.errors;
  }

  origins(): ReturnType<typeof originsOf> {
    return originsOf(
      [...this.#controller.files],
      this.#loader.configuration?.resources ?? [],
      this.#parts.sensitivity,
    );
  }

  /** Summarizes `status`, which is the result of {@link briefStatus} with the hooks added. */
  summary(status: BriefStatus): RenderSummary {
    const controller = this.#controller;
    const nowMs = this.#deps.clock.monotonicMs();
    return {
      text: summaryText(status),
      awaitsKeys: !status.filesKnown,
      awaitsReloads: awaitsReloads([...controller.files], (file) => controller.groupOf(file), nowMs),
    };
  }

  /**
   * Explains what a destination, or the only file of a resource, is rendered from; with `reveal`, including all that is
   * sensitive, except for the `texts` of the file and its templates. Fails like `FileSet.find`.
   */
  async why(
    dest: string,
    resource: string,
    limit: number,
    reveal = false,
    texts = false,
  ): ReturnType<typeof why> {
    const file = this.#controller.files.find(dest, resource);
    const explained = await why(
      file,
      this.#progress.statusOf(file),
      { limit, reveal },
      this.#currentKeys().keys,
      this.#deps,
    );
    return {
      ...(reveal ? this.#redactions.reveal(explained) : explained),
      ...(texts && (await readFileTexts(file, explained, this.#deps.files))),
    };
  }

  /**
   * Resolves when the files that a change affects, or with `includesEarlier` all files up to `revision`, have been applied
   * or have failed, or after `timeoutMs`. Configuration errors count as failures if their files may read one of its keys.
   * Only these files and their services are examined for edits, crashes and other people's reloads.
   * With `reveal`, the problems aren't redacted. The notices may concern other changes, and always are.
   */
  async wait(
    revision: number,
    timeoutMs: number,
    options: WaitOptions = {},
    reveal = false,
  ): Promise<RenderWaitResponse> {
    const done = new AbortController();
    void this.#feed.catchUp(revision, done.signal);
    const deadlineMs = this.#deps.clock.monotonicMs() + timeoutMs;
    // Polled inputs have no revisions, so their changes are pending for whichever revision the keys had at that time.
    const polledAt = Math.min(Math.max(this.#lookupsChangedAt, this.#feed.layersChangedAt), this.revision);
    const last = options.includesEarlier ? Math.max(revision, polledAt) : revision;
    const examine = (files: readonly ManagedFile[]): Promise<boolean> => {
      if (options.isForDrain) this.#controller.expedite(files, last, done.signal);
      return this.#examine(files, deadlineMs);
    };
    const request = { since: revision, ...options, revision: last, timeoutMs, examine };
    const applied = await this.#awaitFiles(request, deadlineMs).finally(() => done.abort());
    const notUp = await this.#awaitServers(revision, options, applied, deadlineMs);
    const waited = { ...applied, notices: [...notUp, ...applied.notices] };
    return reveal ? { ...waited, problems: this.#redactions.reveal(waited.problems) } : waited;
  }

  /** Observes once whether this host's load balancers are done with some servers. Call it after a `wait` for their removal. */
  drainState(query: DrainQuery): Promise<HostDrainState> {
    const { files, serviceGroups } = this.#controller;
    const { syncOnly } = this.#parts.options;
    return observeDrain(query, { files, serviceGroups, services: this.#deps.services, syncOnly });
  }

  /**
   * Pauses a destination or a hook, or all if `dest` is '', for `forMs` milliseconds; 0 means until it is resumed. Survives
   * restarts. Fails with `not_found` or `data_dir`, and nothing is paused then.
   */
  async pause(dest: string, forMs: number, by = ''): Promise<void> {
    const files = this.#settings.isHook?.(dest) ? [] : this.#named(dest);
    await this.#parts.pauses.pause(dest, forMs, by);
    this.#scheduleEndOfPause();
    this.#controller.markDirty(files, { trigger: 'pause' });
  }

  /**
   * Resumes a destination or a hook, or all if `dest` is '', and catches up. Fails with `not_found` if it isn't paused,
   * with `failed_precondition` if the pause of everything still covers it, or with `data_dir`.
   */
  async resume(dest: string): Promise<void> {
    if (!this.#settings.isHook?.(dest)) this.#named(dest);
    const { pauses } = this.#parts;
    if (dest !== '' && pauses.reason('') !== undefined)
      throw new ConfetdError(
        'failed_precondition',
        `${dest} stays paused, because the whole host is: repeat the command without the file or hook`,
      );
    if (!pauses.has(dest))
      throw new ConfetdError('not_found', `${dest === '' ? 'nothing is' : `${dest} is not`} paused`);
    await pauses.resume(dest);
    this.#onResumed();
  }

  /**
   * Accepts the source for a destination, or for all if `dest` is '', even if it is behind the revision that the file
   * was made from, has none of its keys, or has lost all of its leased ones. For one destination, it also accepts a
   * certificate that was refused, replaces an edit by hand, and tries the new files again if their rollback can't be
   * written. Returns those destinations, and leaves all others alone. Fails with `not_found`.
   */
  async accept(dest: string): Promise<readonly string[]> {
    const controller = this.#controller;
    const retaining = this.#retention.dests;
    const isGuarded = (file: ManagedFile): boolean =>
      file.awaitsRevision || file.reason?.code === 'KeysMissing' || retaining.has(file.dest);
    const isAcceptable = (file: ManagedFile): boolean => {
      if (refusedContent(file.reason) !== undefined) return dest !== '';
      if (isGuarded(file) || dest === '') return isGuarded(file);
      const { result, edit } = factsOf(file, controller.scheduleOf(file));
      const isEdited = [result, edit].some((reason) => reason?.code === 'Modified');
      return isEdited || controller.groupOf(file)?.isStalledOn(file) === true;
    };
    const files = this.#named(dest).filter(isAcceptable);
    const guarded = files.filter(isGuarded).map((file) => file.dest);
    await mapConcurrently(files, CONCURRENCY, async (file) =>
      controller.groupOf(file)?.accept(file, dest !== ''),
    );
    this.#retention.accept(dest === '' ? retaining : new Set(guarded));
    this.#tryAgain(files, 'accept');
    await Promise.all([
      this.#retention.idle(),
      mapConcurrently(files, CONCURRENCY, ({ record }) => record.save()),
    ]).catch((cause: unknown) => {
      const message = `the keys are accepted, but only until confetd restarts: ${messageOf(cause)}`;
      throw new ConfetdError('data_dir', message, { cause });
    });
    return files.map((file) => file.dest);
  }

  /**
   * Tries a destination again now, or all that have failed if `dest` is '', even if the service has rejected the same
   * contents, or is stopped. A destination that is named is reloaded in any case. A service that has crashed is started. Returns the destinations that are tried. Fails with `not_found`.
   */
  retry(dest: string): readonly string[] {
    const controller = this.#controller;
    const needsReload = (file: ManagedFile): boolean => {
      const { crash, dueReload } = factsOf(file, controller.scheduleOf(file));
      return dest !== '' || (crash ?? dueReload ?? file.notInEffect) !== undefined;
    };
    const files = this.#named(dest).filter((file) => needsReload(file) || stateOf(file.reason) === 'Failed');
    for (const file of files.filter(needsReload)) controller.groupOf(file)?.requestReload(file);
    this.#tryAgain(files, 'retry');
    return files.map((file) => file.dest);
  }

  /**
   * Starts no more reconciles, drops changes that haven't been swapped, and ends checks. Reloads that are running or
   * due after a swap get `reloadTimeoutMs` to end. Those that are interrupted stay due for the next start.
   */
  async shutdown(reloadTimeoutMs = 10_000): Promise<void> {
    this.#stopping.abort();
    this.#controller.close();
    this.#timers.close();
    const timer = this.#deps.clock.schedule(reloadTimeoutMs, () => this.#stopped.abort());
    await this.#feed.close();
    await this.idle();
    await Promise.all([this.#retention.idle(), this.#parts.pauses.idle()]);
    timer.cancel();
    await this.#progress.close();
  }

  /** A wait for all files reports no failure whose cause may have ended: such files get one more attempt first. */
  async #awaitFiles(request: WaitRequest, deadlineMs: number): Promise<RenderWaitResponse> {
    const { clock } = this.#deps;
    const first = await this.#progress.wait(request);
    const files = request.includesEarlier && !first.timedOut ? [...this.#controller.files] : [];
    const failed = files.filter(({ finished }) => finished?.result.type === 'failedInBatch');
    if (failed.length === 0) return first;
    const remainingMs = (): number => Math.max(1, deadlineMs - clock.monotonicMs());
    const rechecked = this.#controller.recheckFailures(failed, { from: request.revision, to: this.revision });
    await withTimeout(clock, Math.min(remainingMs(), RECHECK_TIMEOUT_MS), rechecked);
    return await this.#progress.wait({ ...request, timeoutMs: remainingMs() });
  }

  async #awaitServers(
    revision: number,
    { since = revision, keys = [], serversTimeoutMs }: WaitOptions,
    applied: RenderWaitResponse,
    deadlineMs: number,
  ): ReturnType<typeof awaitServers> {
    if (serversTimeoutMs === undefined || !this.#policy.runsCommands) return [];
    const { clock, services } = this.#deps;
    const endMs = Math.min(deadlineMs, clock.monotonicMs() + serversTimeoutMs);
    const deps = {
      clock,
      services,
      files: this.#controller.files,
      mirror: this.#mirror,
      stopping: this.#stopping.signal,
    };
    return await awaitServers({ since, revision, keys }, applied, endMs, deps);
  }

  /** Like {@link checkDrift} and {@link checkHealth}, but only for some files and their services. Returns whether all services have answered. */
  async #examine(files: readonly ManagedFile[], deadlineMs: number): Promise<boolean> {
    const byGroup = new Map<ReloadGroup, ManagedFile[]>();
    for (const file of files) {
      const group = file.resource.service && this.#controller.groupOf(file);
      if (group === undefined) continue;
      const members = byGroup.get(group) ?? [];
      byGroup.set(group, members);
      members.push(file);
    }
    const [, haveAnswered] = await Promise.all([
      scan(files, this.#deps),
      this.#checkServices(
        byGroup.keys(),
        (group) => group.recheckInclusion(byGroup.get(group) ?? []),
        deadlineMs,
      ),
    ]);
    return haveAnswered;
  }

  /** Waits briefly for all checks, and until `deadlineMs` for the services' health. Returns whether that is known. */
  async #checkServices(
    groups: Iterable<ReloadGroup>,
    recheckInclusion: (group: ReloadGroup) => Promise<void>,
    deadlineMs = 0,
  ): Promise<boolean> {
    if (!this.#policy.runsCommands) return true;
    const { clock } = this.#deps;
    const unanswered = new Map([...groups].map((group) => [group, this.#checkService(group)]));
    const checks = [...unanswered].map(async ([group, answer]) => {
      await answer;
      unanswered.delete(group);
      await recheckInclusion(group);
      await this.#recheckNotInEffect(group);
      await this.#recheckWarnings(group);
    });
    await withTimeout(clock, HEALTH_TIMEOUT_MS, Promise.all(checks));
    const remainingMs = deadlineMs - clock.monotonicMs();
    if (unanswered.size > 0 && remainingMs > 0)
      await withDeadline(clock, remainingMs, this.#stopping.signal, (signal) =>
        unlessAborted(Promise.all(unanswered.values()), signal),
      );
    return unanswered.size === 0;
  }

  #onKeyEvent(event: KeyEvent): void {
    const { reporter } = this.#parts;
    const { log } = this.#deps;
    const { source } = this.#feed.state.fields;
    if (event.type === 'lost') {
      const { reason } = event;
      // confd's log format omits the fields, so the message includes the reason.
      log.warn({ source, reason }, `the source is lost, files stay as they are: ${reason}`);
      reporter.emit({ type: 'source lost', source, reason });
    } else if (event.type === 'back') {
      const { revision } = this.#mirror;
      log.info({ source, where: event.where, revision }, 'the source is back');
      reporter.emit({ type: 'source back', source, revision });
      this.#progress.update();
    } else if (event.type === 'corruption') {
      this.#snapshot = undefined;
      this.#controller.markDirty([...this.#controller.files], { trigger: 'resume', request: 'resume' });
    } else if (event.type === 'newest') {
      this.#snapshot = undefined;
      this.#controller.markDirty(
        [...this.#controller.files].filter(({ awaitsRevision }) => awaitsRevision),
        { trigger: 'keys' },
      );
    } else {
      this.#snapshot = undefined;
      this.#loader.onKeysChanged(event);
      this.#progress.onCommitted(event, this.#controller.onKeysChanged(event));
      this.#progress.update();
    }
  }

  /** Lets a supervised command start with the last good files if no keys have arrived. Repeats until it may start, or the keys arrive. */
  async #completeWithoutKeys(reported?: string): Promise<void> {
    const { reporter, expansion, locks, writer, records, pauses, checker } = this.#parts;
    const { log, files } = this.#deps;
    const deps = { locks, writer, records, pauses, checker, files, policy: this.#policy };
    const isNeeded = (): boolean =>
      !this.#feed.loaded && !this.#loader.isEmpty && !this.#stopping.signal.aborted;
    if (!isNeeded()) return;
    await this.idle();
    const problem =
      this.#loader.configuration === undefined
        ? "conf.d hasn't been loaded"
        : await problemOfFilesInPlace(this.#controller, expansion.parents, deps);
    if (!isNeeded()) return;
    const { source } = this.#feed.state.fields;
    const cause = `no keys have arrived from the source (${source}) within --timeout`;
    if (problem === undefined) {
      log.warn({ source }, `${cause}: the supervised command starts with the last good files`);
      reporter.emit({ type: 'complete', revision: 0 });
      return;
    }
    if (problem !== reported)
      log.warn({ source }, `${cause}, and the supervised command waits for them: ${problem}`);
    this.#after('keys', POLL_INTERVAL_MS, () => void this.#completeWithoutKeys(problem));
  }

  #currentKeys(): KeySnapshot {
    const { outages } = this.#retention;
    if (this.#snapshot?.outages !== outages) this.#snapshot = { keys: this.#mirror.clone(), outages };
    return this.#snapshot;
  }

  #onLoaded(): void {
    const { configuration } = this.#loader;
    if (configuration !== this.#followed && configuration !== undefined) {
      this.#followed = configuration;
      this.#follow();
    }
    this.#retention.accept(this.#loader.undeclared(this.#retention.dests));
    this.#schedulePoll();
    this.#progress.update();
  }

  #follow(): void {
    for (const file of this.#hidden.keys()) if (!this.#controller.files.has(file)) this.#hidden.delete(file);
    const declared = (this.#followed?.resources ?? []).flatMap(({ subtrees }) => subtrees);
    this.#feed.follow([...declared, ...[...this.#hidden.values()].flat()]);
  }

  #followHidden(files: readonly ManagedFile[]): void {
    let isChanged = false;
    for (const file of files) {
      const hidden = file.reason?.code === 'KeysMissing' ? file.reason.hidden : undefined;
      isChanged ||= this.#hidden.has(file) !== (hidden !== undefined);
      if (hidden === undefined) this.#hidden.delete(file);
      else this.#hidden.set(file, hidden);
    }
    if (isChanged) this.#follow();
  }

  /** Reloads changed templates before a group is reconciled, so that no file is rendered from an old one. */
  async #refreshTemplates(group: ReloadGroup): Promise<void> {
    // File system events miss some changes, such as a link on the way to a template that is switched.
    const ids = new Set(group.candidates.map(({ resource }) => templateId(resource)));
    const changed =
      this.#settings.watchFiles === false
        ? undefined
        : await this.#templates.changedFiles(ids).catch(() => undefined);
    if (changed !== undefined && changed.size > 0) await this.#loadChangedTemplates();
  }

  /**
   * Returns what a group must wait for while its `for_each` items are being updated. Without the wait, a file could be
   * rendered for an item that is gone or without the group's new items, or be removed for an item that is back.
   */
  #pendingItems(group: ReloadGroup): Promise<void> | undefined {
    if (this.#loader.pendingRevision === undefined) return undefined;
    const hasItemChanged = ({ resource: { absent, prefix, item } }: ManagedFile): boolean =>
      item !== undefined && absent === this.#mirror.hasSubtree(prefix + item.key);
    const dependsOnItems =
      group.candidates.some(hasItemChanged) ||
      this.#parts.expansion.parents.some((resource) => groupKeyOf(resource) === group.key);
    return dependsOnItems ? this.#loader.idle() : undefined;
  }

  async #loadChangedTemplates(): Promise<void> {
    if (!(await this.#loader.loadChangedTemplates()))
      this.#after('templates', QUIET_PERIOD_MS, () => void this.#loadChangedTemplates());
  }

  #onReconciled(files: readonly FileReport[], reloaded: readonly string[]): void {
    this.#progress.onReconciled(files);
    const finished = files.filter(({ result }) => result.type !== 'deferred').map(({ file }) => file);
    // Files that lose their expired keys after a render need another one, which callers wait for as well.
    const changed = this.#retention.recheck(finished.map(({ dest }) => dest));
    this.#controller.markDirty(this.#filesAt(changed), { range: this.#now() });
    this.#followHidden(finished);
    for (const file of new Set([...finished, ...this.#filesAt(reloaded)])) this.#forgetIfPruned(file);
    this.#scheduleDns(files.map(({ file }) => file));
    this.#schedulePoll();
    this.#progress.update();
  }

  #forgetIfPruned(file: ManagedFile): void {
    const isPruned = (): boolean => this.#controller.isPruned(file);
    if (isPruned()) this.#loader.prune(file.dest, isPruned);
  }

  #onSlotAvailable(rollout: string): void {
    const waiting = [...this.#controller.serviceGroups].flatMap(({ rollout: { settings, waitingFiles } }) =>
      settings?.name === rollout ? waitingFiles : [],
    );
    this.#controller.markDirty(waiting, { trigger: 'retry' });
  }

  #onResumed(): void {
    this.#scheduleEndOfPause();
    // A service may have rejected files because of a paused one.
    const files = [...this.#controller.files];
    this.#controller.markDirty(files, { trigger: 'resume', request: 'resume', range: this.#now() });
    this.#progress.onPending();
  }

  /** Marks files dirty for another attempt. They count as pending, also for waiting callers, until that reconcile has ended. */
  #tryAgain(files: readonly ManagedFile[], trigger: Trigger): void {
    this.#controller.markDirty(files, {
      trigger,
      request: 'retry',
      isForced: trigger === 'retry',
      range: this.#now(),
    });
    this.#progress.onPending();
  }

  #scheduleResync(): void {
    const { intervalMs } = this.#settings;
    if (intervalMs === 0) return;
    this.#after('resync', intervalMs * (1 + (this.#deps.random.float() * 2 - 1) * JITTER), () => {
      this.#scheduleResync();
      void this.resync();
    });
  }

  /** Starts the timer, unless resyncs are disabled or compare the files often enough. */
  #scheduleScan(): void {
    if (this.#settings.intervalMs <= SCAN_INTERVAL_MS) return;
    this.#after('scan', SCAN_INTERVAL_MS, () => {
      this.#scheduleScan();
      this.#scan ??= this.#pollEdits([...this.#controller.files].filter(({ isDirty }) => !isDirty)).finally(
        () => {
          this.#scan = undefined;
        },
      );
    });
  }

  /** Starts the timer if one of these files looks up a name, unless resyncs repeat the lookups often enough. */
  #scheduleDns(files: readonly ManagedFile[]): void {
    const { intervalMs } = this.#settings;
    if (intervalMs > 0 && intervalMs <= DNS_INTERVAL_MS) return;
    if (this.#timers.dueAtMs(TIMERS.dns) !== undefined || !files.some(usesDns)) return;
    this.#after('dns', DNS_INTERVAL_MS, () => {
      this.#scheduleDns([...this.#controller.files]);
      this.#dnsPoll ??= this.#lookups.pollDns().finally(() => {
        this.#dnsPoll = undefined;
      });
    });
  }

  #onLookupsChanged(files: readonly ManagedFile[]): void {
    this.#lookupsChangedAt = this.revision;
    for (const file of files) file.onLookupChanged(this.revision);
    this.#controller.markDirty(files, { trigger: 'lookup', range: this.#now() });
    this.#progress.onPending();
  }

  #schedulePoll(): void {
    const { files, polledGroups } = this.#controller;
    const isNeeded = files.reportingDrift.size + polledGroups.size > 0;
    if (!isNeeded || this.#timers.dueAtMs(TIMERS.poll) !== undefined) return;
    this.#after('poll', POLL_INTERVAL_MS, () => {
      this.#schedulePoll();
      this.#poll ??= Promise.all([
        this.#pollEdits([...files.reportingDrift]),
        this.checkHealth().then(() => this.#controller.poll()),
      ]).finally(() => {
        this.#poll = undefined;
      });
    });
  }

  /** Scans files for edits, and reconciles those that call for it. */
  async #pollEdits(files: readonly ManagedFile[]): Promise<void> {
    await scan(files, this.#deps);
    const due: ManagedFile[] = [];
    for (const [index, file] of files.entries()) {
      if (index % SCAN_SLICE === SCAN_SLICE - 1) await this.#deps.clock.yield();
      if (!file.isDirty && this.#onScanned(file)) due.push(file);
    }
    this.#controller.markDirty(due, { trigger: 'resync', range: this.#now() });
  }

  /** Logs a new edit, and returns whether the file has to be reconciled now. */
  #onScanned(file: ManagedFile): boolean {
    const { result, edit } = factsOf(file, this.#controller.scheduleOf(file));
    // Such a reconcile writes nothing. It logs the edit, and makes the file's result say what is on disk.
    if (file.resource.onDrift === 'report')
      return result === undefined ? edit !== undefined : result.code === 'Modified' && edit === undefined;
    if (file.destination.isOverdue) return false;
    // A file that is paused, blocked or failed has no content that may be written.
    const isRepaired = result === undefined && edit !== undefined && isMissingOrReverted(file);
    this.#parts.reporter.onScanned(file, edit, isRepaired);
    return isRepaired;
  }

  #scheduleEndOfPause(): void {
    const { pauses } = this.#parts;
    const delayMs = pauses.nextExpiryMs;
    if (delayMs === undefined) this.#timers.cancel(TIMERS.pauses);
    else
      this.#after('pauses', delayMs, () =>
        pauses.expire() ? this.#onResumed() : this.#scheduleEndOfPause(),
      );
  }

  #after(timer: keyof typeof TIMERS, delayMs: number, task: () => void): void {
    this.#timers.set(TIMERS[timer], this.#deps.clock.monotonicMs() + delayMs, task);
  }

  /** The newest revision, as a range. */
  #now(): Range {
    return { from: this.#mirror.revision, to: this.#mirror.revision };
  }

  #filesAt(dests: Iterable<string>): readonly ManagedFile[] {
    return [...dests].flatMap((dest) => this.#controller.files.get(dest) ?? []);
  }

  /** Returns the file at `dest`, or all files if `dest` is ''. Fails with `not_found`. */
  #named(dest: string): readonly ManagedFile[] {
    return dest === '' ? [...this.#controller.files] : [this.#controller.files.find(dest)];
  }
}

function daemonPolicy(syncOnly: boolean): Policy {
  return {
    runsCommands: !syncOnly,
    retries: true,
    limitsReloadRate: true,
    scansInSlices: true,
    joinsRollouts: !syncOnly,
    distrustsEmptyStore: true,
    rejectsUnknownLists: false,
    isDryRun: false,
    logsLikeConfd: false,
  };
}
