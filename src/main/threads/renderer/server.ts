import { once, setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { type Backoff, backoffMs, ConfetdError, Mutex, messageOf } from '../../../lib/index.js';
import {
  logTo,
  type SendHttp,
  sleep,
  type Timer,
  unlessAborted,
  withDeadline,
} from '../../../lib/io/index.js';
import { RenderWhyResponse } from '../../../proto/generated/render.js';
import {
  EmbeddedSource,
  openSource,
  RelayedClient,
  type Source,
  type SourcePosition,
} from '../../../render/backends/index.js';
import {
  type Configuration,
  configDigest,
  NO_DEFINITIONS,
  type PathWatcher,
  parseSavedCopies,
  QUIET_PERIOD_MS,
  readFiles,
  reservedDirectories,
  resolveConfiguration,
  watchConfdir,
  watchPaths,
  withSupervisedCommand,
} from '../../../render/confdir/index.js';
import { HookSet } from '../../../render/hooks/index.js';
import {
  hookEvent,
  type RenderDeps,
  Renderer,
  type RolloutSlots,
  StateDirectory,
  withHookOutcomes,
  withHooks,
} from '../../../render/index.js';
import type { SupervisedProgram } from '../../../render/service/index.js';
import { CurrentTemplate, Quarantine } from '../../../render/template/index.js';
import { hostServices } from '../../adapters/render-deps.js';
import { Rpc, type RpcPort } from '../rpc.js';
import type { MainThreadMethods, RendererMethods, RendererSettings } from './protocol.js';

/** How long a wait that skips hooks gives them after its files, so that it doesn't warn of each hook that has just begun. */
const HOOK_GRACE_MS = 200;
/** Delays before a configuration that couldn't be read is loaded again. */
const RELOAD_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/** How long a retry waits for polled inputs. It has to answer within a client's timeout for requests. */
const REREAD_WAIT_MS = 2_000;

/** The renderer's dependencies without the log, because the thread sends its log entries to the main thread. */
export type RendererThreadDeps = Omit<SessionDeps, 'log'>;

interface SessionDeps extends RenderDeps {
  /** Sends the requests of hooks. */
  readonly send: SendHttp;
}

/** Serves the {@link RendererMethods} on a message port. */
export function serveRenderer(port: RpcPort, deps: RendererThreadDeps): void {
  const embedded = new EmbeddedSource({ post: (request) => rpc.notify('feed', request) });
  const cluster = new RelayedClient({
    range: (...args) => rpc.call('range', ...args),
    encodedRange: (...args) => rpc.call('encodedRange', ...args),
    watch: (...args) => rpc.notify('watch', ...args),
    cancel: (...args) => rpc.notify('cancel', ...args),
  });
  let started: Promise<RendererSession> | undefined;
  let quarantine: Quarantine | undefined;
  let onSlotAvailable: (rollout: string) => void = () => {};

  const methods: RendererMethods = {
    feed: (message) => embedded.receive(message),
    watchNotices: (id, notices) => cluster.receive(id, notices).catch(crashThread),
    slotAvailable: (rollout) => onSlotAvailable(rollout),
    start: async (settings, quarantined = { current: new CurrentTemplate().shared, templates: [] }) => {
      quarantine = new Quarantine(quarantined, (template) => rpc.notify('unquarantined', template));
      started = start(settings, quarantine);
      return (await started).problems;
    },
    status: async () => {
      const { renderer, hooks, digest } = await refreshedSession();
      return {
        ...withHooks(renderer.status(), hooks.reports(), renderer.configErrors),
        configDigest: digest,
      };
    },
    summary: async () => {
      const { renderer, hooks } = await session();
      return renderer.summary(withHooks(renderer.status(), hooks.reports(), renderer.configErrors));
    },
    wait: async (revision, timeoutMs, options, reveal) => {
      const { clock } = deps;
      const deadlineMs = clock.monotonicMs() + timeoutMs;
      const current = await session();
      // A wait for all files includes a deployment that has just ended, which the watcher may not have reported yet.
      const loadedAt = options.includesEarlier
        ? await withDeadline(clock, timeoutMs, undefined, (signal) => current.catchUpWithDisk(signal))
        : await withDeadline(clock, timeoutMs, undefined, (signal) => current.loadNoticedChange(signal));
      // The renderer examines the files that the wait concerns, and no others.
      const { renderer, hooks } = current;
      const remainingMs = Math.max(1, deadlineMs - clock.monotonicMs());
      const rendered = renderer.wait(
        Math.max(revision, loadedAt ?? 0),
        remainingMs,
        { since: revision, ...options },
        reveal,
      );
      const awaitHooks = (limitMs: number) =>
        withDeadline(clock, limitMs, undefined, (signal) => hooks.wait(revision, options, signal));
      const [files, outcomes] = await Promise.all([
        rendered,
        options.skipsHooks ? rendered.then(() => awaitHooks(HOOK_GRACE_MS)) : awaitHooks(remainingMs),
      ]);
      const timedOut = files.timedOut || loadedAt === undefined;
      return withHookOutcomes({ ...files, timedOut }, outcomes, options.skipsHooks);
    },
    refresh: (timeoutMs) =>
      withDeadline(deps.clock, timeoutMs, undefined, async (signal) => (await session()).refresh(signal)),
    why: async (dest, resource, limit, reveal, texts) => {
      const { renderer, hooks } = await refreshedSession();
      return reveal === true && dest === '' && hooks.has(resource)
        ? RenderWhyResponse.fromPartial({ hookOutput: hooks.revealedOutput(resource) })
        : await renderer.why(dest, resource, limit, reveal, texts);
    },
    drainState: async (query) => (await session()).renderer.drainState(query),
    verdict: async (...args) => (await session()).renderer.forHooks.verdict(...args),
    origins: async () => (await session()).renderer.origins(),
    accept: async (dest) => {
      const { renderer, hooks } = await session();
      if (!hooks.has(dest))
        return { dests: [...(await renderer.accept(dest)), ...hooks.accept(dest)], effect: '' };
      const dests = [dest];
      if (await hooks.skip(dest)) return { dests, effect: 'skips the changes that it was stuck on' };
      if (hooks.accept(dest).length > 0) return { dests, effect: 'resumes with a gap' };
      if (await hooks.release(dest)) return { dests, effect: 'no longer waits for the files of any host' };
      throw new ConfetdError(
        'not_found',
        `the hook ${dest} hasn't failed and isn't blocked, so there is nothing to skip`,
      );
    },
    retry: async (dest) => {
      await (await session()).requestReread();
      const { renderer, hooks } = await refreshedSession();
      if (hooks.has(dest)) return hooks.retry(dest);
      const retried = renderer.retry(dest);
      // The files are rendered only after this call has returned.
      quarantine?.release(retried);
      return [...retried, ...hooks.retry(dest)];
    },
    pause: async (...args) => (await session()).renderer.pause(...args),
    resume: async (dest) => (await session()).renderer.resume(dest),
    endOfReloads: async () => (await session()).renderer.endOfReloads(),
    reload: async () => {
      const current = await session();
      await current.reload();
      void current.requestReread();
    },
    shutdown: async (reloadTimeoutMs) => (await session()).shutdown(reloadTimeoutMs),
  };
  const rpc: Rpc<MainThreadMethods> = new Rpc(port, methods);

  function session(): Promise<RendererSession> {
    return started ?? Promise.reject(new ConfetdError('failed_precondition', 'the renderer was not started'));
  }

  /** Returns the session after looking for edits by hand and crashed services, so that the response reflects them. */
  async function refreshedSession(): Promise<RendererSession> {
    const current = await session();
    await Promise.all([current.renderer.checkDrift(), current.renderer.checkHealth()]);
    return current;
  }

  async function start(settings: RendererSettings, quarantine: Quarantine): Promise<RendererSession> {
    const { clock, random, env } = deps;
    const log = logTo((...entry) => rpc.notify('log', ...entry), settings.logLevel);
    const source = await openSource(settings.source, {
      clock,
      random,
      log,
      env,
      watch: (paths, listeners) => watchPaths(paths, { clock, ...listeners }),
      embedded: () => embedded,
      clusterClient: () => rpc.call('openCluster').then(() => cluster),
    });
    const slots: RolloutSlots = {
      acquire: (request) => rpc.call('acquire', request),
      report: (report) => rpc.call('reportToRollout', report),
      onAvailable: (listener) => {
        onSlotAvailable = listener;
      },
    };
    const engine: RendererThreadDeps['engine'] = async (...args) => {
      const unguarded = await deps.engine(...args);
      return unguarded && quarantine.guard(unguarded);
    };
    const supervised: SupervisedProgram = {
      state: () => rpc.call('commandState'),
      restart: () => rpc.call('restartCommand'),
      signal: (signal) => rpc.call('signalCommand', signal),
    };
    const services = settings.exec ? hostServices(clock, { startsCommand: true, supervised }) : deps.services;
    const created = new RendererSession(settings, source, { ...deps, log, slots, engine, services }, rpc);
    await created.start();
    return created;
  }
}

/** Ends the thread after a change of keys was lost, since its keys would stay wrong. The replacement thread loads them again. */
function crashThread(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

/** A change of the configuration that has yet to be loaded. */
interface NoticedChange {
  /** Where the store was at the first sign of the change. The hooks that it declares start there. */
  readonly position: Promise<SourcePosition | undefined>;
  /** Aborted when an attempt to load it has ended. */
  readonly attempt: AbortController;
}

/** A running renderer with its source, its configuration directory and its hooks. */
class RendererSession {
  readonly #settings: RendererSettings;
  readonly #source: Source;
  readonly #deps: RenderDeps;
  readonly renderer: Renderer;
  readonly hooks: HookSet;
  readonly #main: Rpc<MainThreadMethods>;
  /** The configuration as it was last loaded from conf.d. */
  #configuration: Configuration = { ...NO_DEFINITIONS, problems: [] };
  /** The digest of the files before they were read, and the revision of the keys after they were applied. */
  #loaded = { digest: '', revision: 0 };
  #confdirWatcher: PathWatcher | undefined;
  /** The change that the next load includes. */
  #noticed: NoticedChange | undefined;
  #isClosing = false;
  #hasLoaded = false;
  /** Consecutive failures to load the configuration. */
  #failures = 0;
  #retryTimer: Timer | undefined;
  readonly #loadMutex = new Mutex();

  constructor(settings: RendererSettings, source: Source, deps: SessionDeps, main: Rpc<MainThreadMethods>) {
    this.#settings = settings;
    this.#source = source;
    this.#deps = deps;
    this.renderer = new Renderer(source, deps, {
      templates: join(settings.confdir, 'templates'),
      reserved: reservedDirectories(settings.confdir, { dataDirectory: settings.dataDirectory }),
      stateDirectory: settings.stateDirectory,
      intervalMs: settings.intervalMs,
      watchFiles: settings.watchFiles,
      options: settings.options,
      keysTimeoutMs: settings.keysTimeoutMs,
      isHook: (name) => this.hooks.has(name),
      onEvent: (event) => main.notify('event', event),
    });
    this.hooks = new HookSet({
      ...deps,
      source,
      acceptsSource: settings.options.acceptSource,
      files: this.renderer.forHooks,
      pauses: this.renderer.pauses,
      hasSensitiveKey: (keys) =>
        this.renderer.sensitivity.hasSensitiveKey(this.#configuration.resources, keys),
      readFile: async (path) => (await deps.files.read(path))?.content,
      stateFiles: new StateDirectory(deps.files, settings.stateDirectory, deps.log),
      coordinator: {
        position: (id) => main.call('hookPosition', id),
        advance: (id, position) => main.call('advanceHook', id, position),
        advanced: (id, after) => main.call('hookAdvanced', id, after),
        lock: (id, request) => main.call('lockHook', id, request),
        lockEnded: (id) => main.call('hookLockEnded', id),
        pollHosts: (id, question) => main.call('pollHookHosts', id, question),
        unlock: (id) => main.call('unlockHook', id),
      },
      onChange: (report, run) => main.notify('event', hookEvent(report, run)),
    });
    this.#main = main;
    this.#noticed = { position: Promise.resolve(settings.startPosition), attempt: new AbortController() };
  }

  get problems(): Configuration['problems'] {
    return this.#configuration.problems;
  }

  get digest(): string {
    return this.#loaded.digest;
  }

  /**
   * Resolves once the configuration on disk is loaded, unless only a SIGHUP may load it. The result is the revision for
   * which the files that it has changed are pending, or undefined if the signal has aborted first.
   */
  async catchUpWithDisk(signal: AbortSignal): Promise<number | undefined> {
    const { confdir, watchFiles } = this.#settings;
    const { clock } = this.#deps;
    for (let previous = ''; !signal.aborted && !this.#isClosing; ) {
      const onDisk = watchFiles ? await configDigest(confdir, clock) : undefined;
      await unlessAborted(this.#loadMutex.idle(), signal);
      if (signal.aborted) break;
      // After a restore, the keys may be at a lower revision than they were.
      if (onDisk === undefined || onDisk === this.digest)
        return Math.min(this.#loaded.revision, this.renderer.revision);
      // As with the watcher, a deployment has ended when its files have stopped changing.
      if (onDisk === previous) void this.reload();
      previous = onDisk;
      await sleep(clock, QUIET_PERIOD_MS, signal);
    }
    return undefined;
  }

  /**
   * Resolves with 0 once the changes of the configuration that were noticed so far are loaded, since they may declare a hook
   * for the caller's keys. Resolves with undefined if the signal aborts first. Unlike `catchUpWithDisk`, it reads nothing.
   */
  async loadNoticedChange(signal: AbortSignal): Promise<0 | undefined> {
    const attempt = this.#noticed?.attempt.signal;
    if (attempt?.aborted === false) await unlessAborted(once(attempt, 'abort'), signal);
    else await unlessAborted(this.#loadMutex.idle(), signal);
    return signal.aborted ? undefined : 0;
  }

  async refresh(signal: AbortSignal): ReturnType<RendererMethods['refresh']> {
    // The configuration comes first: a subscription to other keys may count its revisions from 1 again.
    await this.catchUpWithDisk(signal);
    const isCurrent = await this.#reread(signal);
    return { revision: this.renderer.revision, isCurrent };
  }

  /** Reads the polled inputs, but waits only briefly. A slow read continues, and the status and the log report a failed one. */
  async requestReread(): Promise<void> {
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

  #notice(): NoticedChange {
    if (this.#noticed !== undefined) return this.#noticed;
    const attempt = new AbortController();
    // Each caller that waits for a change listens to the signal.
    setMaxListeners(0, attempt.signal);
    this.#noticed = { position: this.#main.call('storePosition').catch(() => undefined), attempt };
    return this.#noticed;
  }

  /** Takes the noticed change for a load that is beginning. A later change needs its own load, since this one may miss it. */
  #takeNoticed(): NoticedChange {
    const noticed = this.#notice();
    this.#noticed = undefined;
    return noticed;
  }

  async start(): Promise<void> {
    const { confdir, watchFiles } = this.#settings;
    const copies = await this.renderer.start();
    const files = parseSavedCopies(copies, confdir, { ...this.#settings, env: this.#deps.env });
    this.#configuration = { ...NO_DEFINITIONS, problems: [], files };
    // Start watching before reading, so that no change in between is missed.
    if (watchFiles) {
      this.#confdirWatcher = await watchConfdir(confdir, {
        clock: this.#deps.clock,
        onNotice: () => void this.#notice(),
        onChange: () => void this.reload(),
        onError: (message) => this.#deps.log.warn({}, message),
      });
    }
    await this.reload();
  }

  /** Loads conf.d and the templates. Never rejects: a failure is logged and retried. */
  reload(): Promise<void> {
    this.#notice();
    return this.#loadMutex.run(async () => {
      const before = this.#loaded;
      const noticed = this.#takeNoticed();
      try {
        // The status must have the new digest by the time of the event that announces the configuration.
        const digest = await configDigest(this.#settings.confdir, this.#deps.clock);
        this.#loaded = { ...before, digest };
        await this.#load(noticed.position);
        this.#loaded = { digest, revision: this.renderer.revision };
        this.#failures = 0;
      } catch (error) {
        this.#loaded = before;
        this.#noticed?.attempt.abort();
        this.#noticed = noticed;
        this.#scheduleRetry(messageOf(error));
      }
      noticed.attempt.abort();
    });
  }

  /** Retries a failed load. The error may be temporary, because invalid content in conf.d is reported as a problem, never thrown. */
  #scheduleRetry(reason: string): void {
    if (this.#isClosing) return;
    const delayMs = backoffMs(this.#failures++, RELOAD_BACKOFF);
    const message = `the configuration can't be loaded: ${reason}; retrying in ${delayMs / 1000} s`;
    this.#deps.log.error({ delayMs }, message);
    this.#retryTimer?.cancel();
    this.#retryTimer = this.#deps.clock.schedule(delayMs, () => void this.reload());
  }

  async #load(declaredAt: NoticedChange['position']): Promise<void> {
    const { confdir } = this.#settings;
    const options = { ...this.#settings, env: this.#deps.env };
    const found = await readFiles(confdir, options, this.#configuration.files);
    const declared = found.files.flatMap(({ resources }) => resources);
    this.#configuration = await resolveConfiguration(found, {
      reserved: reservedDirectories(confdir, options),
      previous: this.#configuration.files ?? [],
      templateErrors: await this.renderer.templateErrors(declared),
    });
    const isFirstLoad = !this.#hasLoaded;
    this.#hasLoaded = true;
    // With --strict, the daemon is about to exit because of these problems, so nothing may be rendered or run.
    if (isFirstLoad && this.#settings.options.strict === true && this.#configuration.problems.length > 0)
      return;
    this.hooks
      .setHooks(this.#configuration.hooks, declaredAt)
      .catch((error) => this.#deps.log.error({}, `hooks: ${messageOf(error)}`));
    await this.renderer.setConfiguration(withSupervisedCommand(this.#configuration, this.#settings.exec));
  }

  async shutdown(reloadTimeoutMs: number): Promise<void> {
    this.#isClosing = true;
    this.#retryTimer?.cancel();
    await this.#confdirWatcher?.close();
    this.#noticed?.attempt.abort();
    await Promise.all([this.renderer.shutdown(reloadTimeoutMs), this.hooks.close(reloadTimeoutMs)]);
    await this.#source.close();
  }
}
