import { cleanKey, type Source, type SourcePosition } from '../backends/index.ts';
import { ConfetdError, messageOf } from '../lib/index.ts';
import { unlessAborted, withDeadline } from '../lib/io/index.ts';
import {
  type RenderAcceptResponse,
  type RenderPreviewResponse,
  type RenderRefreshResponse,
  type RenderStatusResponse,
  RenderWaitResponse,
  RenderWhyResponse,
} from '../proto/generated/render.ts';
import type { BriefStatus, FileSelection, PredictionRequest, Refusal } from '../proto/index.ts';
import type { Quarantine } from '../templates/index.ts';
import {
  type ConfigDirectory,
  type ConfigProblem,
  type Configuration,
  NO_DEFINITIONS,
  unloadedHookPrefixes,
} from './confdir/index.ts';
import { ConfigReloader, type ConfigReloaderDeps } from './config-reloader.ts';
import { Renderer, type RendererSettings } from './daemon.ts';
import { nearMisses } from './desired/index.ts';
import { StateDirectory } from './disk/index.ts';
import {
  type HookOutcome,
  type HookReport,
  HookSet,
  type HookSetDeps,
  isHookKey,
  situationOf,
} from './hooks/index.ts';
import { changesText, explain } from './model/index.ts';
import {
  hookEvent,
  type RenderSummary,
  sumUp,
  type WaitOptions,
  withHookOutcomes,
  withHooks,
} from './status/index.ts';
import type { RenderDeps } from './wiring.ts';

/** How long a wait that skips hooks gives them after its files, so that it doesn't warn of each hook that has just begun. */
export const HOOK_GRACE_MS = 200;
/** How long a retry waits for polled inputs. It has to answer within a client's timeout for requests. */
const REREAD_WAIT_MS = 2_000;
/** How long a prediction waits for an edited configuration. */
const LOAD_WAIT_MS = 5_000;
/** How many keys a prediction looks up for the hooks. The others count as changed, as all keys of `apply` are. */
const MAX_COMPARED_KEYS = 16;

export interface SessionDeps
  extends RenderDeps,
    Pick<HookSetDeps, 'send' | 'coordinator' | 'maxQueuedEvents'>,
    Pick<ConfigReloaderDeps, 'storePosition'> {
  readonly confdir: ConfigDirectory;
  /** Has the templates that crashed an earlier thread. A retry of their files releases them. */
  readonly quarantine?: Pick<Quarantine, 'release'>;
  /** The lists that nothing keeps current. They count in a wait for all files. */
  readonly staleLists?: () => Promise<RenderStatusResponse['staleLists']>;
  /** The halted rollouts that count in a wait for all files. Resolves after this host has ended the halts that it can end. */
  readonly halts?: () => Promise<RenderStatusResponse['halts']>;
}

export interface SessionWaitOptions extends WaitOptions {
  /** See `RenderWaitRequest`. */
  readonly digest?: string | undefined;
  /**
   * Begins a wait for all files with a `refresh`, which has a timeout of its own. The wait times out at once if that fails,
   * or if the configuration isn't that of `digest`.
   */
  readonly refreshes?: boolean;
}

export type SessionSettings = Omit<RendererSettings, 'hookId'>;

/**
 * The top of a daemon's renderer. The session gives the configuration to the files (`renderer`) and to the hooks, and joins
 * their answers. Requests that need nothing from the hooks go to `renderer` directly.
 */
export class RendererSession {
  readonly renderer: Renderer;
  readonly hooks: HookSet;
  readonly #source: Source;
  readonly #deps: SessionDeps;
  readonly #settings: SessionSettings;
  readonly #reloader: ConfigReloader;
  readonly #closing = new AbortController();
  /** The configuration as it was last loaded from conf.d. */
  #configuration: Configuration = { ...NO_DEFINITIONS, problems: [] };
  #hasLoaded = false;

  constructor(source: Source, deps: SessionDeps, settings: SessionSettings) {
    this.#source = source;
    this.#deps = deps;
    this.#settings = settings;
    this.renderer = new Renderer(source, deps, { ...settings, hookId: (name) => this.hooks.idOf(name) });
    this.hooks = new HookSet({
      ...deps,
      source: this.renderer.source,
      acceptsSource: settings.options?.acceptSource,
      mayLoseState: (settings.options?.stateKind ?? 'named') !== 'named',
      installationId: settings.options?.installationId,
      files: this.renderer.forHooks,
      pauses: this.renderer.pauses,
      sensitiveSubtrees: () => this.renderer.subtreesOfSensitiveFiles(this.#configuration),
      readFile: async (path) => (await deps.files.read(path))?.content,
      stateFiles: new StateDirectory(deps.files, settings.stateDirectory, deps.log),
      onChange: (report, run) => settings.onEvent?.(hookEvent(report, run)),
    });
    this.#reloader = new ConfigReloader({
      ...deps,
      closing: this.#closing.signal,
      watchFiles: settings.watchFiles ?? true,
      revision: () => this.renderer.revision,
      load: (declaredAt) => this.#load(declaredAt),
    });
  }

  /** The problems of the configuration that was last loaded. */
  get problems(): readonly ConfigProblem[] {
    return this.#configuration.problems;
  }

  /**
   * Loads the state directory and the configuration. Requests must wait for that. Hooks without a checkpoint start at
   * `position`, or else at the present.
   */
  async start(position?: SourcePosition): Promise<void> {
    const { files, isEmpty } = await this.renderer.start();
    this.#configuration = { ...this.#configuration, files: this.#deps.confdir.parseCopies(files), isEmpty };
    await this.#reloader.start(position);
  }

  /** Waits for the files and hooks of a change, or with `includesEarlier` for all of them, and sums up the result. */
  async wait(
    revision: number,
    timeoutMs: number,
    { digest, refreshes, ...options }: SessionWaitOptions = {},
    reveal = false,
  ): Promise<RenderWaitResponse> {
    if (!options.includesEarlier) {
      const waited = await this.#waitForFilesAndHooks(revision, timeoutMs, options, reveal);
      // The change may have ended a halt, which the next `status` must not show.
      await this.#halts();
      return sumUp(waited, options);
    }
    if (refreshes && !(await this.#refreshIfLoaded(digest, timeoutMs)))
      return sumUp(RenderWaitResponse.fromPartial({ timedOut: true }), options);
    // The wait covers only a configuration that was loaded before it.
    const digestBefore = this.#reloader.digest;
    const waited = await this.#waitForFilesAndHooks(revision, timeoutMs, options, reveal);
    const [staleLists = [], halts] = await Promise.all([this.#deps.staleLists?.(), this.#halts()]);
    const otherDigest = [this.#reloader.digest, digestBefore].find((loaded) => loaded !== (digest ?? loaded));
    const timedOut = waited.timedOut || otherDigest !== undefined;
    return sumUp({ ...waited, timedOut, otherDigest }, options, { staleLists, halts });
  }

  /** Asking takes a call to another thread, which a daemon without rollouts saves. */
  async #halts(): Promise<RenderStatusResponse['halts']> {
    const hasRollout = this.#configuration.resources.some(({ rollout }) => rollout !== undefined);
    return (hasRollout && (await this.#deps.halts?.())) || [];
  }

  /** Like {@link Renderer.wait}, but also waits for a changed configuration before the files, and for the hooks beside them. */
  async #waitForFilesAndHooks(
    revision: number,
    timeoutMs: number,
    options: WaitOptions,
    reveal: boolean,
  ): Promise<RenderWaitResponse> {
    const { clock } = this.#deps;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    // A wait for all files includes a deployment that has just ended, which the watcher may not have reported yet.
    const loadedAt = await withDeadline(clock, timeoutMs, this.#closing.signal, (signal) =>
      options.includesEarlier
        ? this.#reloader.catchUpWithDisk(signal)
        : this.#reloader.loadNoticedChange(signal),
    );
    const remainingMs = Math.max(1, deadlineMs - clock.monotonicMs());
    const awaitHooks = (limitMs: number) => this.#waitForHooks(revision, options, limitMs);
    const delivered = options.skipsHooks ? undefined : awaitHooks(remainingMs);
    const files = await this.renderer.wait(
      Math.max(revision, loadedAt ?? 0),
      remainingMs,
      { since: revision, ...options },
      reveal,
      options.includesEarlier ? delivered : undefined,
    );
    const outcomes = await (delivered ?? awaitHooks(HOOK_GRACE_MS));
    const timedOut = files.timedOut || loadedAt === undefined;
    if (outcomes !== undefined) {
      const waited = withHookOutcomes({ ...files, timedOut }, outcomes, options, this.renderer.configErrors);
      if (waited.unreadKeys.length === 0) return waited;
      const paths = this.hooks.reports().flatMap(({ hook }) => hook.subtrees);
      return {
        ...waited,
        nearMisses: [...new Set([...waited.nearMisses, ...nearMisses(waited.unreadKeys, paths)])],
      };
    }
    // No hook is known to be done, and one that has yet to start may read any key.
    return withHookOutcomes(
      { ...files, timedOut: timedOut || !options.skipsHooks, unread: false, unreadKeys: [] },
      this.hooks
        .reports()
        .map((report) => ({ outcome: report.hook.optional ? 'optional' : 'aborted', report })),
      options,
    );
  }

  /** Why a change that waits must not be stored. The keys of a backend without a history aren't those of the store. */
  async validate(request: PredictionRequest, signal: AbortSignal): Promise<readonly Refusal[]> {
    if (this.#source.history === undefined) return [];
    return await this.renderer.refusals(request, await this.#catchUp(signal), signal);
  }

  /** What a change would do to the files and hooks or, with a `pastRevision`, what that has done to the files. */
  async describeChange(request: PredictionRequest, signal: AbortSignal): Promise<RenderPreviewResponse> {
    if (request.pastRevision) return await this.renderer.describeChange(request, 0, signal);
    const response = await this.renderer.describeChange(request, await this.#catchUp(signal), signal);
    const all = this.#configuration.hooks;
    const hasHook = (key: string): boolean => all.some((hook) => isHookKey(hook, key));
    const keys = request.keys.filter(({ key }) => hasHook(key));
    // The renderer's copy lacks the keys that only hooks read.
    const compared = keys.slice(0, MAX_COMPARED_KEYS).map(({ key }) => cleanKey(key));
    const history = compared.length > 0 ? this.#source.history : undefined;
    const stored = await history?.loadAt(compared, response.revision, signal).catch(() => undefined);
    const values = new Map(stored?.pairs.map(({ key, value }) => [cleanKey(key), value]));
    const hooks = all.filter((hook) =>
      keys.some(({ key, value }, index) => {
        const isEqual = stored && index < compared.length && values.get(cleanKey(key)) === value;
        return isHookKey(hook, key) && (!isEqual || (value !== undefined && hook.onUnchanged === 'run'));
      }),
    );
    const isShown = await request.mayRead?.(hooks.map(({ subtrees }) => subtrees));
    return {
      ...response,
      hooks: hooks.filter((_hook, index) => isShown?.[index] ?? true).map(({ name }) => name),
      unreadKeys: response.unreadKeys.filter((name) => !hasHook(name)),
    };
  }

  /** Loads a configuration that has just been deployed, and returns the store's present revision; 0 if that isn't known. */
  async #catchUp(signal: AbortSignal): Promise<number> {
    const [position] = await Promise.all([
      this.#deps.storePosition(),
      withDeadline(this.#deps.clock, LOAD_WAIT_MS, signal, (deadline) =>
        this.#reloader.catchUpWithDisk(deadline).catch(() => undefined),
      ),
    ]);
    return position?.revision ?? 0;
  }

  /** A poll leaves failed checks and probes to their backoff. */
  async status(isPoll = false): Promise<RenderStatusResponse> {
    await this.renderer.look(isPoll ? 'cheap' : 'all');
    return this.#completed(this.renderer.status());
  }

  /** Unlike `status`, doesn't scan the disk. */
  async briefStatus(files?: FileSelection): Promise<BriefStatus> {
    await this.renderer.look('cached');
    return this.#completed(this.renderer.briefStatus(files));
  }

  /** Unlike `status`, examines no file and no service. */
  summary(): RenderSummary {
    return this.renderer.summary(this.#completed(this.renderer.briefStatus('reported')));
  }

  /** Like {@link Renderer.why}. With `reveal`, `resource` may name a hook, whose last output is then returned. */
  async why(...args: Parameters<Renderer['why']>): ReturnType<Renderer['why']> {
    const [dest, resource, , reveal] = args;
    await this.renderer.look('all');
    return reveal && dest === '' && this.hooks.has(resource)
      ? {
          ...RenderWhyResponse.fromPartial({ hookOutput: this.hooks.revealedOutput(resource) }),
          diffIsForeign: false,
        }
      : await this.renderer.why(...args);
  }

  /** Like `FileControls.accept`, but all files include the hooks with lost keys or a gap, and `dest` may name a hook that is stuck. */
  async accept(dest: string | undefined): Promise<RenderAcceptResponse> {
    const { renderer, hooks } = this;
    if (dest === undefined && renderer.block !== undefined && !this.#closing.signal.aborted) {
      const files = await hooks.restartAfter(() => renderer.controls.accept(dest));
      return { dests: [...files, ...hooks.reports().map(({ hook }) => hook.name)], effect: '' };
    }
    if (dest === undefined || !hooks.has(dest) || renderer.block !== undefined) {
      const files = await renderer.controls.accept(dest);
      // The warnings end first, because a hook that resumes has a new gap, which the operator has yet to see.
      const names = new Set([...(await hooks.acceptGap(dest)), ...hooks.accept(dest)]);
      return { dests: [...files, ...names], effect: '' };
    }
    const dests = [dest];
    const skipped = await hooks.skip(dest);
    if (skipped !== undefined) return { dests, effect: `skipped ${changesText(skipped)}` };
    if (hooks.accept(dest).length > 0) return { dests, effect: 'resumes with a gap' };
    if (await hooks.release(dest)) return { dests, effect: 'no longer waits for the files of any host' };
    if ((await hooks.acceptGap(dest)).length > 0) return { dests, effect: 'no longer warns of its gap' };
    const state = hooks.reports().find(({ hook }) => hook.name === dest)?.state;
    if (state?.is === 'Held')
      return { dests: [], effect: explain({ code: 'HookHeld', ...state }, situationOf(dest)) };
    throw new ConfetdError(
      'not_found',
      `nothing to accept: the hook ${dest} hasn't failed and isn't blocked`,
    );
  }

  /** Retries a file or a hook with fresh inputs, or all failed ones if `dest` is undefined. Returns their paths and names. */
  async retry(dest: string | undefined): Promise<readonly string[]> {
    const { renderer, hooks } = this;
    await this.#requestReread();
    await this.renderer.look('all');
    if (dest !== undefined && hooks.has(dest)) return hooks.retry(dest);
    const retried = renderer.controls.retry(dest);
    // The files are rendered only after this call has returned.
    this.#deps.quarantine?.release(retried);
    return [...retried, ...hooks.retry(dest)];
  }

  /**
   * Loads a changed configuration, and reads the polled inputs again. `isCurrent` is the result of `Source.refresh`, and
   * `revision` is that of the renderer's keys afterwards. Rejects after the timeout.
   */
  refresh(timeoutMs: number): Promise<RenderRefreshResponse & { readonly isCurrent: boolean }> {
    const beganAt = this.#deps.clock.wallMs();
    return withDeadline(this.#deps.clock, timeoutMs, undefined, async (signal) => {
      // The configuration comes first: a subscription to other keys may count its revisions from 1 again.
      await this.#reloader.catchUpWithDisk(signal);
      const isCurrent = await this.#reread(signal);
      return { revision: this.renderer.revision, beganAt, isCurrent };
    });
  }

  /** Reads conf.d, the templates and the polled inputs again, and reloads the supervised program, as on SIGHUP. */
  async reload(): Promise<void> {
    const signalled = this.renderer.controls.signalSupervised();
    await this.#reloader.reload(signalled);
    (await signalled)();
    void this.#requestReread();
  }

  /** Resolves when everything has stopped; a running reload or hook may take `reloadTimeoutMs`. */
  async shutdown(reloadTimeoutMs: number): Promise<void> {
    this.#closing.abort();
    await this.#reloader.close();
    await Promise.all([this.renderer.shutdown(reloadTimeoutMs), this.hooks.close(reloadTimeoutMs)]);
    await this.#source.close();
  }

  /** Resolves with undefined if the hooks don't answer by the limit, as while they are being replaced or closed. */
  #waitForHooks(
    revision: number,
    options: WaitOptions,
    limitMs: number,
  ): Promise<readonly HookOutcome[] | undefined> {
    const { clock } = this.#deps;
    return withDeadline(clock, limitMs, undefined, async (signal) => {
      const outcomes = this.hooks.wait(revision, options, signal);
      const until = (end: AbortSignal) => unlessAborted(outcomes, end);
      // Hooks answer the abort with how far they have got, so give them one more turn of the event loop.
      return (await until(signal)) ?? (await withDeadline(clock, 0, undefined, until));
    });
  }

  async #load(declaredAt: Promise<SourcePosition | undefined>): Promise<void> {
    this.#configuration = await this.#deps.confdir.read(this.#configuration, (specs) =>
      this.renderer.templateErrors(specs),
    );
    // Nothing would stop a hook that starts now.
    this.#closing.signal.throwIfAborted();
    const isFirstLoad = !this.#hasLoaded;
    this.#hasLoaded = true;
    // With --strict, the daemon is about to exit because of these problems, so nothing may be rendered or run.
    if (isFirstLoad && this.#settings.options?.strict === true && this.#configuration.problems.length > 0)
      return;
    const { hooks, isEmpty } = this.#configuration;
    const directory = this.#deps.confdir.resourceDirectory;
    const unloaded = directory === undefined ? [] : unloadedHookPrefixes(this.#configuration, directory);
    const updated = isEmpty ? this.hooks.suspend() : this.hooks.setHooks(hooks, declaredAt, unloaded);
    updated.catch((error) => this.#deps.log.error({}, `hooks: ${messageOf(error)}`));
    await this.renderer.setConfiguration(this.#configuration);
  }

  /** Adds the hooks and the configuration's digest to a status of the files. */
  #completed<Files extends RenderStatusResponse | BriefStatus>(files: Files): Files {
    const { renderer, hooks } = this;
    // A held hook learns of a repair only from its next verdict.
    const reports = hooks.reports().map((report): HookReport => {
      const { state } = report;
      const isOutdated = state.is === 'Held' && state.keys.length === 0 && !renderer.mayReject(state.by);
      return isOutdated ? { ...report, state: { is: 'AwaitingFiles' } } : report;
    });
    const status = withHooks(files, reports, renderer.configErrors);
    const { resourceDirectory } = this.#deps.confdir;
    return {
      ...status,
      configDigest: this.#reloader.digest,
      configFiles: this.#reloader.files,
      ...('resources' in status &&
        status.resources.length === 0 &&
        resourceDirectory !== undefined && { resourceDirectory }),
    };
  }

  /** Like `refresh`, but resolves with false if that fails. Reads no inputs unless the configuration is that of `digest`. */
  #refreshIfLoaded(digest: string | undefined, timeoutMs: number): Promise<boolean> {
    return withDeadline(this.#deps.clock, timeoutMs, undefined, async (signal) => {
      await this.#reloader.catchUpWithDisk(signal);
      if (digest !== undefined && digest !== this.#reloader.digest) return false;
      await this.#reread(signal);
      return true;
    }).catch(() => false);
  }

  /** Reads the polled inputs, but waits only briefly. A slow read continues, and the status and the log report a failed one. */
  async #requestReread(): Promise<void> {
    await withDeadline(this.#deps.clock, REREAD_WAIT_MS, undefined, (signal) => this.#reread(signal)).catch(
      () => undefined,
    );
  }

  /** Reads all inputs whose changes nothing reports: polled backends, and lookups. The result is that of `Source.refresh`. */
  async #reread(signal: AbortSignal): Promise<boolean> {
    const [isCurrent = false] = await Promise.all([
      this.#source.refresh?.(signal),
      unlessAborted(this.renderer.repeatLookups(), signal),
    ]);
    signal.throwIfAborted();
    return isCurrent;
  }
}
