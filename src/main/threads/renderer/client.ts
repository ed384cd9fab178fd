import { relative, resolve } from 'node:path';
import type { SourcePosition } from '../../../backends/index.ts';
import {
  confdirOptions,
  type DaemonFlags,
  renderOptions,
  sourceSpec,
  storeFlags,
} from '../../../config/index.ts';
import { fleetHostName, serveTurn, type TurnList } from '../../../fleet/index.ts';
import { type Backoff, backoffMs, ConfetdError, defer, messageOf, systemCode } from '../../../lib/index.ts';
import { type LogLevel, type Timer, withTimeout } from '../../../lib/io/index.ts';
import { byteText } from '../../../lib/text/index.ts';
import type {
  RenderPreviewResponse,
  RenderRefreshResponse,
  RenderStatusResponse,
  RenderTurnRequest,
  RenderTurnResponse,
} from '../../../proto/generated/render.ts';
import type { BriefStatus, FileSelection, PredictionRequest, Refusal } from '../../../proto/index.ts';
import { formatProblem } from '../../../render/confdir/index.ts';
import { listProblems } from '../../../render/index.ts';
import type { RenderControl } from '../../../server/index.ts';
import type { ExecSettings } from '../../../services/index.ts';
import { CurrentTemplate } from '../../../templates/index.ts';
import { startThread } from '../../adapters/start-thread.ts';
import { renderThreadOptions } from '../../adapters/thread-limits.ts';
import type { StateChoice } from '../../state-directory/index.ts';
import type { RendererMethods, RendererSettings } from '../renderer-protocol.ts';
import type { WorkerHandle } from '../rpc.ts';
import { RendererConnection, type RendererConnectionOptions } from './connection.ts';
import { type LongRun, LongRuns } from './long-runs.ts';

const RESTART_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };
/** A renderer that has run for this long resets the backoff. */
const STABLE_AFTER_MS = 60_000;
const SHUT_DOWN = 'it was shut down';
/** How long a client's request waits for one run of a template. Clients give up after 5 s by default. */
const TEMPLATE_WAIT_MS = 2_500;

export interface RendererClientOptions extends Omit<RendererConnectionOptions, 'onUnquarantined'> {
  readonly flags: DaemonFlags;
  /** The settings of the `supervised` command. */
  readonly exec?: ExecSettings | undefined;
  /** Undefined unless this daemon is a member or a proxy. */
  readonly dataDirectory: string | undefined;
  readonly state: StateChoice;
  /** See `installationIdOf`. */
  readonly installationId?: string | undefined;
  /** Whether this daemon is a member or a proxy, which must keep running if the renderer can't start. */
  readonly servesClients: boolean;
  /** The renderer's log level. Events that are shown on a terminal needn't be logged too. */
  readonly logLevel: LogLevel;
  /** Whether events include diffs, which are shown on a terminal. */
  readonly diffs: boolean;
  /** Returns warnings about the daemon itself, which are added to the status. */
  readonly warnings?: () => string[];
  /** The name under which this host reports to the cluster; '' if it doesn't. */
  readonly reportedAs?: () => string;
  /** The newest revision of the store, from a linearizable read; undefined if the backend is no such store. */
  readonly newestRevision?: () => Promise<number | undefined>;
  readonly host: RenderControl['host'];
  /** Where the turns of changes are kept. */
  readonly turns?: () => Promise<TurnList | undefined>;
  /** Called when the renderer's thread has exited. */
  readonly onExit?: () => void;
  /** Replaces the worker thread in tests. */
  readonly startThread?: () => WorkerHandle;
}

/**
 * The renderer as the main thread sees it. It starts the renderer's thread, and restarts it with backoff if it exits or
 * fails to start. In the meantime, calls fail with `unavailable`, keys are still served, and files stay as they are.
 */
export class RendererClient implements RenderControl {
  readonly #options: RendererClientOptions;
  #connection: RendererConnection | undefined;
  #worker: WorkerHandle | undefined;
  #longRuns: LongRuns | undefined;
  #isClosed = false;
  #failures = 0;
  #startedAtMs = 0;
  /** Why no renderer is running; undefined while one runs, and during the first start. */
  #downReason: string | undefined;
  #restartsOnExit: boolean;
  #restartTimer: Timer | undefined;
  /** Where the next thread starts the hooks that have no checkpoint. */
  #startPosition: SourcePosition | undefined;
  /** Paths of the templates that have made a thread run out of memory. The next thread doesn't render them. */
  readonly #quarantined = new Set<string>();
  readonly host: RenderControl['host'] = (readStatus) => this.#options.host(readStatus);
  readonly wait: RendererMethods['wait'] = async (...args) => {
    const response = await this.#requireConnection().call('wait', ...args);
    // A shutdown ends all waits as if their time were up.
    if (response.timedOut && this.#isClosed) throw new ConfetdError('unavailable', 'confetd has stopped');
    return response;
  };
  readonly why = this.#forward('why');
  readonly origins = this.#forward('origins');
  readonly pause = this.#forward('pause');
  readonly resume = this.#forward('resume');
  readonly accept = this.#forward('accept');
  readonly retry = this.#forward('retry');
  readonly drainState = this.#forward('drainState');
  readonly verdict = this.#forward('verdict');
  readonly summary = this.#forward('summary');
  readonly endOfReloads = this.#forward('endOfReloads');
  /** Reads conf.d, the templates and the polled inputs again. */
  readonly reload = this.#forward('reload');

  constructor(options: RendererClientOptions) {
    this.#options = options;
    // A daemon that only renders exits if the first start fails.
    this.#restartsOnExit = options.servesClients;
  }

  /** Must precede the first request of a client, so that a new hook gets every change that is made through this daemon. */
  async markStart(): Promise<void> {
    this.#startPosition = await this.#options.storePosition?.();
  }

  /**
   * Resolves with undefined once the initial configuration is loaded. If the renderer can't start and `servesClients` is
   * set, it resolves with the reason instead of rejecting, and the start is retried in the background.
   * @throws `config` under --strict if the configuration has problems.
   */
  async start(): Promise<string | undefined> {
    let problems: readonly string[];
    try {
      problems = await this.#launch();
    } catch (error) {
      if (!this.#restartsOnExit) throw error;
      return messageOf(error);
    }
    this.#restartsOnExit = true;
    if (this.#options.flags.strict && problems.length > 0) {
      await this.close();
      throw new ConfetdError('config', `--strict: ${problems.join('\n')}`);
    }
    return undefined;
  }

  /** Resolves once the renderer has answered, or is seen to run a template whose timeout hasn't passed. */
  async ping(): Promise<void> {
    const call = this.summary();
    const isInTime = ({ elapsedMs, timeoutMs }: LongRun): boolean => elapsedMs <= timeoutMs;
    if ((await this.#longRuns?.blocking(call, isInTime)) === undefined) await call;
  }

  async unlessBlocked<T>(call: Promise<T>): Promise<T> {
    const run = await this.#longRuns?.blocking(call, ({ elapsedMs }) => elapsedMs >= TEMPLATE_WAIT_MS);
    if (run === undefined) return await call;
    const template = relative(resolve(this.#options.flags.confdir, 'templates'), run.path);
    throw new ConfetdError(
      'failed_precondition',
      `confetd: the slow template ${template} is running, for up to ${Math.ceil(run.timeoutMs / 1000)} s (render_timeout), and the state of the files is unknown until then: try again`,
    );
  }

  async status(isPoll?: boolean): Promise<RenderStatusResponse> {
    const status = await this.#requireConnection().call('status', isPoll);
    return this.#withDaemon(status, await this.#options.halts?.confirmed());
  }

  async briefStatus(files?: FileSelection): Promise<BriefStatus> {
    return this.#withDaemon(
      await this.#requireConnection().call('briefStatus', files),
      this.#options.halts?.list(),
    );
  }

  /** Adds what the daemon has to say about itself. */
  #withDaemon<Status extends RenderStatusResponse | BriefStatus>(
    status: Status,
    halts: Status['halts'] = [],
  ): Status {
    const { warnings, staleLists, reportedAs } = this.#options;
    const joined: RenderStatusResponse | BriefStatus = {
      ...status,
      warnings: [...status.warnings, ...(warnings?.() ?? [])],
      staleLists: staleLists?.() ?? [],
      halts,
      reportedAs: reportedAs?.() ?? '',
      servesKeys: this.#options.servesClients,
      host: this.#hostName(),
    };
    return { ...status, ...joined, problems: listProblems(joined) };
  }

  async refresh(timeoutMs: number): Promise<RenderRefreshResponse> {
    const { clock, log, newestRevision } = this.#options;
    const read = this.#requireConnection()
      .call('refresh', timeoutMs)
      .then(async ({ revision, beganAt, isCurrent }) => ({
        revision: isCurrent ? revision : ((await newestRevision?.()) ?? revision),
        beganAt,
      }));
    // The error may quote the source. The status shows that only to those who may see it.
    const response = await withTimeout(clock, timeoutMs, read).catch((err: unknown) =>
      log.debug({ err }, "can't read the present keys"),
    );
    if (response !== undefined) return response;
    throw new ConfetdError(
      'failed_precondition',
      "confetd: the daemon couldn't read its present keys or configuration, so its files may be outdated: see confetctl status",
    );
  }

  async turn(request: RenderTurnRequest, signal: AbortSignal): Promise<RenderTurnResponse> {
    const list = await this.#options.turns?.();
    if (list === undefined) return { isHeld: false, isWaiting: false };
    const names = request.keys.map((key) => byteText(key));
    const findServices = () => this.#connectionToPredict().call('servicesSeeing', names);
    return await serveTurn(request, findServices, { list, clock: this.#options.clock }, signal);
  }

  async validate(request: PredictionRequest, signal: AbortSignal): Promise<readonly Refusal[]> {
    return await this.#connectionToPredict().predict('validate', request, signal);
  }

  async describeChange(request: PredictionRequest, signal: AbortSignal): Promise<RenderPreviewResponse> {
    const response = await this.#connectionToPredict().predict('describeChange', request, signal);
    return request.purpose === 'check' ? { ...response, host: this.#hostName() } : response;
  }

  #hostName(): string {
    return this.#options.reportedAs?.() || fleetHostName(this.#options.flags.name);
  }

  /** Keys must remain writable while the renderer is down, since they may be the reason. So it says that it can't tell. */
  #connectionToPredict(): RendererConnection {
    if (this.#downReason === undefined || this.#isClosed) return this.#requireConnection();
    throw new ConfetdError(
      'failed_precondition',
      `confetd: the renderer is not running: ${this.#downReason}`,
    );
  }

  /** Stops rendering, after the running reloads and hooks. The thread stays for {@link whyServicesMayRun}, until `close`. */
  async shutdown(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#restartTimer?.cancel();
    if (this.#downReason !== undefined) return;
    using _ = defer(() => (this.#downReason ??= SHUT_DOWN));
    await this.#connection?.call('shutdown', this.#options.flags['shutdown-timeout']);
  }

  /** Looks once whether this host's services have stopped. Resolves with undefined if so. Never rejects. */
  async whyServicesMayRun(): Promise<string | undefined> {
    if (this.#connection === undefined) return 'the renderer has never started';
    return await this.#connection.call('whyServicesMayRun').catch(messageOf);
  }

  /** The keys that the files of this host's running services read. Also works after `shutdown`. */
  async servedSubtrees(): Promise<readonly string[]> {
    return (await this.#connection?.call('servedSubtrees')) ?? [];
  }

  async close(): Promise<void> {
    try {
      await this.shutdown();
    } finally {
      this.#connection?.close(SHUT_DOWN);
      await this.#worker?.terminate();
    }
  }

  #forward<Method extends keyof RendererMethods>(method: Method) {
    return async (
      ...args: Parameters<RendererMethods[Method]>
    ): Promise<Awaited<ReturnType<RendererMethods[Method]>>> =>
      await this.#requireConnection().call(method, ...args);
  }

  #requireConnection(): RendererConnection {
    if (this.#connection === undefined || this.#downReason !== undefined) {
      const reason = this.#downReason === undefined ? '' : `: ${this.#downReason}`;
      throw new ConfetdError('unavailable', `confetd: the renderer is not running${reason}`);
    }
    return this.#connection;
  }

  /** Starts a thread and the renderer in it. Resolves with the problems of the configuration. */
  async #launch(): Promise<readonly string[]> {
    const { clock, onEvent } = this.#options;
    this.#startedAtMs = clock.monotonicMs();
    const worker = (this.#options.startThread ?? startWorker)();
    const templateProblems: string[] = [];
    const connection = new RendererConnection(worker, {
      ...this.#options,
      onEvent: (event) => {
        if (event.type === 'configuration') templateProblems.splice(0, Infinity, ...event.problems);
        onEvent(event);
      },
      onUnquarantined: (template) => this.#quarantined.delete(template),
    });
    this.#worker = worker;
    this.#connection = connection;
    const current = new CurrentTemplate();
    this.#longRuns = new LongRuns(current, clock);
    let reason = '';
    worker.on('error', (error) => {
      reason = lateHelperError(error, resolve(this.#options.flags.confdir, 'helpers')) ?? messageOf(error);
      if (systemCode(error) !== 'ERR_WORKER_OUT_OF_MEMORY' || current.path === '') return;
      reason = `${current.path} exceeded its memory limit`;
      this.#quarantined.add(current.path);
    });
    worker.on('exit', () => this.#onExit(connection, reason || 'its thread exited'));
    try {
      const quarantine = { current: current.shared, templates: [...this.#quarantined] };
      const settings = { ...this.#settings(), startPosition: this.#startPosition };
      const problems = await connection.call('start', settings, quarantine);
      this.#startPosition = undefined;
      this.#downReason = undefined;
      return [...new Set([...problems.map(formatProblem), ...templateProblems])];
    } catch (error) {
      reason ||= messageOf(error);
      // The thread outlives a renderer that failed to start; terminating it triggers the restart.
      await worker.terminate();
      throw error;
    }
  }

  #settings(): RendererSettings {
    const { flags, exec, dataDirectory, state, diffs, logLevel } = this.#options;
    return {
      confdir: resolve(flags.confdir),
      ...confdirOptions(flags),
      dataDirectory,
      cwd: process.cwd(),
      stateDirectory: state.path,
      intervalMs: flags.interval,
      watchFiles: flags['watch-files'],
      options: {
        ...renderOptions(flags),
        storeFlags: storeFlags(flags),
        stateKind: state.kind,
        release: state.release,
        diffs,
        startsCommand: exec !== undefined,
        installationId: this.#options.installationId,
      },
      ...(exec && { exec, keysTimeoutMs: flags.timeout }),
      logLevel,
      source: sourceSpec(flags),
    };
  }

  #onExit(connection: RendererConnection, reason: string): void {
    connection.close(reason);
    const { clock, log } = this.#options;
    const wasStable =
      this.#downReason === undefined && clock.monotonicMs() - this.#startedAtMs > STABLE_AFTER_MS;
    this.#downReason = reason;
    this.#options.onExit?.();
    if (this.#isClosed || !this.#restartsOnExit) return;
    // A hook may be declared while no thread watches conf.d. After a failed start, the earlier position still applies.
    if (this.#startPosition === undefined) void this.markStart();
    if (wasStable) this.#failures = 0;
    const delayMs = backoffMs(this.#failures++, RESTART_BACKOFF);
    log.error(
      { delayMs },
      `the renderer is not running: ${reason}; restarting in ${delayMs / 1000} s; files stay unchanged until then`,
    );
    this.#restartTimer = clock.schedule(delayMs, () => {
      // The exit handler has already logged the failure and scheduled the next attempt.
      this.#launch().catch(() => undefined);
    });
  }
}

/** Describes an uncaught exception that comes from a file of helpers. Its message may quote a sensitive value. */
function lateHelperError(error: unknown, directory: string): string | undefined {
  const [, after = ''] = String(Reflect.get(Object(error), 'stack')).split(`${directory}/`, 2);
  const [place] = /^[^:\n]+:\d+/.exec(after) ?? [];
  return (
    place &&
    `${directory}/${place}: a helper has thrown an exception in a callback or a promise, but must be synchronous`
  );
}

function startWorker(): WorkerHandle {
  return startThread('renderer-thread', renderThreadOptions());
}
