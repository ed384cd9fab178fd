import { join, resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Registrations } from '../../fleet/index.js';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.js';
import type { LogLevel, Timer } from '../../lib/io/index.js';
import { byteText } from '../../lib/text/index.js';
import type {
  RenderPreviewRequest,
  RenderPreviewResponse,
  RenderStatusResponse,
} from '../../proto/generated/render.js';
import { formatProblem } from '../../render/confdir/index.js';
import { CurrentTemplate } from '../../render/template/index.js';
import type { RenderControl } from '../../server/index.js';
import { confdirOptions, passOptions } from '../flags/config.js';
import type { DaemonFlags } from '../flags/flags.js';
import { Previews } from '../preview/previews.js';
import { sourceSpec } from '../wiring/source-spec.js';
import type { Thread } from './calls.js';
import { heapLimit } from './heap-limit.js';
import { RenderHost, type RenderHostOptions } from './host.js';
import type { WorkerSettings } from './messages.js';

/** Delay before a renderer that exited is restarted; it doubles with each consecutive failure, up to the limit. */
const FIRST_RESTART_MS = 1_000;
const MAX_RESTART_MS = 60_000;
/** The exit of a renderer that ran for this long doesn't count as another consecutive failure. */
const STABLE_MS = 60_000;

export interface RenderingOptions extends Omit<RenderHostOptions, 'onRegisters' | 'onReleased'> {
  readonly flags: DaemonFlags;
  /** Undefined if there is no member. */
  readonly dataDirectory: string | undefined;
  /** Whether this daemon serves clients too, so that it must go on if the renderer can't start. */
  readonly servesClients?: boolean;
  /** The renderer's log level. Events that are shown on a terminal needn't be logged too. */
  readonly logLevel: LogLevel;
  /** Whether events include diffs, which are shown on a terminal. */
  readonly diffs: boolean;
  /** What the status says about the daemon itself. */
  readonly warnings?: () => string[];
  /** Keeps the keys that conf.d registers. */
  readonly registrations?: Pick<Registrations, 'set' | 'status'>;
  /** The name under which this host reports to the cluster; '' if it doesn't. */
  readonly reportedAs?: () => string;
  readonly thread?: () => Thread;
}

/**
 * Supervises the renderer's thread. If it exits or fails to start, it is restarted until it runs; keys are still served
 * in the meantime, and files stay as they are.
 */
export class Rendering implements RenderControl {
  readonly #options: RenderingOptions;
  #host: RenderHost | undefined;
  #thread: Thread | undefined;
  #ending = false;
  #failures = 0;
  #startedAtMs = 0;
  /** Why no renderer is running; undefined while one runs or the first one starts. */
  #trouble: string | undefined;
  /** Whether a renderer that exited is restarted. */
  #restarts: boolean;
  #restart: Timer | undefined;
  readonly #previews: Previews;
  /** Paths of the templates that have made a thread run out of memory. */
  readonly #quarantined = new Set<string>();
  readonly wait: RenderControl['wait'] = async (...of) => await this.#current().call('wait', ...of);
  readonly why: RenderControl['why'] = async (...of) => await this.#current().call('why', ...of);
  readonly pause: RenderControl['pause'] = async (...of) => await this.#current().call('pause', ...of);
  readonly resume: RenderControl['resume'] = async (dest) => await this.#current().call('resume', dest);
  readonly accept: RenderControl['accept'] = async (dest) => await this.#current().call('accept', dest);
  readonly retry: RenderControl['retry'] = async (dest) => await this.#current().call('retry', dest);
  /** Reads conf.d and the templates again. */
  readonly reload = async (): Promise<void> => await this.#current().call('reload');

  constructor(options: RenderingOptions) {
    this.#options = options;
    const { clock, feed } = options;
    this.#previews = new Previews({ clock, feed, settings: () => this.#settings() });
    // If there is nothing else to keep running, a failed first start ends the daemon.
    this.#restarts = options.feed !== undefined || options.servesClients === true;
  }

  /**
   * Resolves once the first configuration is in effect. Under --strict it fails with `config` if the configuration has
   * problems. With a member, a renderer that can't start doesn't end the daemon: this resolves with the reason, and the
   * start is retried.
   */
  async start(): Promise<string | undefined> {
    let problems: readonly string[];
    try {
      problems = await this.#launch();
    } catch (error) {
      if (!this.#restarts) throw error;
      return messageOf(error);
    }
    this.#restarts = true;
    if (this.#options.flags.strict && problems.length > 0) {
      await this.close();
      throw new ConfetdError('config', `--strict: ${problems.join('\n')}`);
    }
    return undefined;
  }

  async status(): Promise<RenderStatusResponse> {
    const status = await this.#current().call('status');
    const { warnings, registrations, reportedAs } = this.#options;
    return {
      ...status,
      warnings: [...status.warnings, ...(warnings?.() ?? [])],
      registrations: registrations?.status() ?? [],
      reportedAs: reportedAs?.() ?? '',
    };
  }

  async preview({ keys, revision }: RenderPreviewRequest): Promise<RenderPreviewResponse> {
    return await this.#previews.propose(
      keys.map(({ key, value }) => ({ key: byteText(key), value: value && byteText(value) })),
      revision,
    );
  }

  async close(): Promise<void> {
    if (this.#ending) return;
    this.#ending = true;
    this.#restart?.cancel();
    await this.#previews.close();
    try {
      if (this.#trouble === undefined) await this.#host?.shutdown(this.#options.flags['shutdown-timeout']);
    } finally {
      await this.#thread?.terminate();
    }
  }

  #current(): RenderHost {
    if (this.#host === undefined || this.#trouble !== undefined) {
      const reason = this.#trouble === undefined ? '' : `: ${this.#trouble}`;
      throw new ConfetdError('unavailable', `confetd: the renderer is not running${reason}`);
    }
    return this.#host;
  }

  /** Starts a thread and the renderer in it. Fails if either exits before the first configuration is in effect. */
  async #launch(): Promise<readonly string[]> {
    const { clock, onEvent, registrations } = this.#options;
    this.#startedAtMs = clock.monotonicMs();
    const thread = (this.#options.thread ?? workerThread)();
    const templateProblems: string[] = [];
    const host = new RenderHost(thread, {
      ...this.#options,
      onEvent: (event) => {
        if (event.type === 'configuration') templateProblems.splice(0, Infinity, ...event.problems);
        onEvent(event);
      },
      onRegisters: (registers) => registrations?.set(registers),
      onReleased: (template) => this.#quarantined.delete(template),
    });
    this.#thread = thread;
    this.#host = host;
    const current = new CurrentTemplate();
    let reason = '';
    thread.on('error', (error) => {
      reason = messageOf(error);
      if (systemCode(error) !== 'ERR_WORKER_OUT_OF_MEMORY' || current.path === '') return;
      reason = `${current.path} exceeded its memory limit`;
      this.#quarantined.add(current.path);
    });
    thread.on('exit', () => this.#exited(host, reason || 'its thread exited'));
    try {
      const quarantine = { current: current.shared, templates: [...this.#quarantined] };
      const problems = await host.call('start', this.#settings(), quarantine);
      this.#trouble = undefined;
      return [...new Set([...problems.map(formatProblem), ...templateProblems])];
    } catch (error) {
      reason ||= messageOf(error);
      // The thread outlives a renderer that refused to start; terminating it triggers the restart.
      await thread.terminate();
      throw error;
    }
  }

  #settings(): WorkerSettings {
    const { flags, dataDirectory, diffs, logLevel } = this.#options;
    const inData = dataDirectory && join(dataDirectory, 'render');
    return {
      confdir: resolve(flags.confdir),
      ...confdirOptions(flags),
      dataDirectory,
      cwd: process.cwd(),
      stateDirectory: flags['state-dir'] === '' ? inData : resolve(flags['state-dir']),
      intervalMs: flags.interval,
      watchFiles: flags['watch-files'],
      pass: { ...passOptions(flags), diffs },
      logLevel,
      source: sourceSpec(flags),
    };
  }

  #exited(host: RenderHost, reason: string): void {
    host.lost(reason);
    const { clock, log } = this.#options;
    const ranLong = this.#trouble === undefined && clock.monotonicMs() - this.#startedAtMs > STABLE_MS;
    this.#trouble = reason;
    if (this.#ending || !this.#restarts) return;
    if (ranLong) this.#failures = 0;
    const delayMs = Math.min(MAX_RESTART_MS, FIRST_RESTART_MS * 2 ** this.#failures++);
    log.error(
      { delayMs },
      `the renderer is not running: ${reason}; restarting in ${delayMs / 1000} s; files stay unchanged until then`,
    );
    this.#restart = clock.schedule(delayMs, () => {
      // The exit handler has already logged the failure and scheduled the next attempt.
      this.#launch().catch(() => undefined);
    });
  }
}

function workerThread(): Thread {
  // Sockets close the descriptors of pipes (command/pipe.ts) without telling the thread, which would warn about it.
  return new Worker(new URL('./thread.cjs', import.meta.url), {
    trackUnmanagedFds: false,
    resourceLimits: heapLimit(),
  });
}
