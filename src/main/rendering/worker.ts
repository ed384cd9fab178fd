import { join } from 'node:path';
import { ConfetdError, messageOf } from '../../lib/index.js';
import type { Timer } from '../../lib/io/index.js';
import { logTo } from '../../lib/io/index.js';
import type { Source } from '../../render/backends/index.js';
import { EmbeddedSource, openSource } from '../../render/backends/index.js';
import {
  type Generation,
  NOTHING_DEFINED,
  type PathWatcher,
  readCopies,
  readFiles,
  reservedDirectories,
  resolveGeneration,
  watchConfdir,
  watchPaths,
} from '../../render/confdir/index.js';
import { HookSet } from '../../render/hooks/index.js';
import type { RenderPorts, RolloutSlots } from '../../render/index.js';
import { Renderer } from '../../render/index.js';
import { CurrentTemplate, Quarantine } from '../../render/template/index.js';
import { Calls, type Port } from './calls.js';
import type { MainCalls, WorkerCalls, WorkerSettings } from './messages.js';

/** Delay before the configuration is read again after a failure; it doubles up to the limit. */
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 60_000;

/** The renderer's ports without the log: the worker sends log lines to the main thread. */
export type WorkerPorts = Omit<RenderPorts, 'log'>;

/** Serves a renderer over a port: see {@link WorkerCalls}. */
export function serveRenderer(port: Port, ports: WorkerPorts): void {
  const embedded = new EmbeddedSource({ post: (request) => calls.tell('feed', request) });
  let started: Promise<Running> | undefined;
  let quarantine: Quarantine | undefined;
  /** Called when it may be this host's turn in a rollout. */
  let turnIsFree: (rollout: string) => void = () => {};

  const served: WorkerCalls = {
    feed: (message) => embedded.receive(message),
    turnIsFree: (rollout) => turnIsFree(rollout),
    start: async (settings, quarantined = { current: new CurrentTemplate().shared, templates: [] }) => {
      quarantine = new Quarantine(quarantined, (template) => calls.tell('released', template));
      started = start(settings, quarantine);
      return (await started).problems;
    },
    status: async () => (await rendererAfterEdits()).status(),
    wait: async (...values) => (await rendererAfterEdits()).wait(...values),
    why: async (...values) => (await running()).renderer.why(...values),
    accept: async (dest) => (await running()).renderer.accept(dest),
    retry: async (dest) => {
      quarantine?.releaseAll();
      return (await running()).renderer.retry(dest);
    },
    pause: async (...values) => (await running()).renderer.pause(...values),
    resume: async (dest) => (await running()).renderer.resume(dest),
    reload: async () => (await running()).reload(),
    shutdown: async (reloadTimeoutMs) => (await running()).shutdown(reloadTimeoutMs),
  };
  const calls: Calls<MainCalls> = new Calls(port, served);

  function running(): Promise<Running> {
    return started ?? Promise.reject(new ConfetdError('failed_precondition', 'the renderer was not started'));
  }

  async function rendererAfterEdits(): Promise<Renderer> {
    const { renderer } = await running();
    await renderer.lookForEdits();
    return renderer;
  }

  async function start(settings: WorkerSettings, quarantine: Quarantine): Promise<Running> {
    const { clock, random, env } = ports;
    const log = logTo((...line) => calls.tell('log', ...line), settings.logLevel);
    const source = await openSource(settings.source, {
      clock,
      random,
      log,
      env,
      watch: (paths, tell) => watchPaths(paths, { clock, ...tell }),
      embedded: () => embedded,
    });
    const slots: RolloutSlots = {
      acquire: (request) => calls.call('acquire', request),
      release: (...outcome) => calls.call('release', ...outcome),
      onAvailable: (listener) => {
        turnIsFree = listener;
      },
    };
    const engine: WorkerPorts['engine'] = async (...of) => {
      const unguarded = await ports.engine(...of);
      return unguarded && quarantine.guard(unguarded);
    };
    const made = new Running(settings, source, { ...ports, log, slots, engine }, calls);
    await made.start();
    return made;
  }
}

/** A running renderer with its source, its configuration directory and its hooks. */
class Running {
  readonly #settings: WorkerSettings;
  readonly #source: Source;
  readonly #ports: RenderPorts;
  readonly renderer: Renderer;
  readonly #hooks: HookSet;
  readonly #main: Calls<MainCalls>;
  #current: Generation = { ...NOTHING_DEFINED, problems: [] };
  #watching: PathWatcher | undefined;
  #closing = false;
  /** conf.d has been read once. */
  #hasStarted = false;
  /** Consecutive failures to apply the configuration. */
  #failures = 0;
  #retry: Timer | undefined;
  /** Serializes reads of conf.d. */
  #reading: Promise<void> = Promise.resolve();

  constructor(settings: WorkerSettings, source: Source, ports: RenderPorts, main: Calls<MainCalls>) {
    this.#settings = settings;
    this.#source = source;
    this.#ports = ports;
    this.renderer = new Renderer(source, ports, {
      templates: join(settings.confdir, 'templates'),
      reserved: reservedDirectories(settings.confdir, { dataDirectory: settings.dataDirectory }),
      stateDirectory: settings.stateDirectory,
      intervalMs: settings.intervalMs,
      pass: settings.pass,
      onEvent: (event) => main.tell('event', event),
    });
    this.#hooks = new HookSet({ ...ports, source });
    this.#main = main;
  }

  get problems(): Generation['problems'] {
    return this.#current.problems;
  }

  async start(): Promise<void> {
    const { confdir, watchFiles } = this.#settings;
    const copies = await this.renderer.start();
    const files = readCopies(copies, confdir, { ...this.#settings, env: this.#ports.env });
    this.#current = { ...NOTHING_DEFINED, problems: [], files };
    // Start watching before reading, so that no change in between is missed.
    if (watchFiles) {
      this.#watching = await watchConfdir(confdir, {
        clock: this.#ports.clock,
        onChange: () => void this.reload(),
        onError: (message) => this.#ports.log.warn({}, message),
      });
    }
    await this.reload();
  }

  reload(): Promise<void> {
    this.#reading = this.#reading
      .then(() => this.#read())
      .then(
        () => {
          this.#failures = 0;
        },
        (error: unknown) => this.#reloadLater(messageOf(error)),
      );
    return this.#reading;
  }

  /** Invalid content of conf.d never makes a read fail, so this is another error, which may be temporary. */
  #reloadLater(reason: string): void {
    if (this.#closing) return;
    const delayMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#failures++);
    const message = `the configuration can't be loaded: ${reason}; retrying in ${delayMs / 1000} s`;
    this.#ports.log.error({ delayMs }, message);
    this.#retry?.cancel();
    this.#retry = this.#ports.clock.schedule(delayMs, () => void this.reload());
  }

  async #read(): Promise<void> {
    const { confdir } = this.#settings;
    const options = { ...this.#settings, env: this.#ports.env };
    const found = await readFiles(confdir, options, this.#current.files);
    const sources = found.files.flatMap(({ resources }) => resources.map(({ srcPath }) => srcPath));
    this.#current = await resolveGeneration(found, {
      reserved: reservedDirectories(confdir, options),
      previous: this.#current.files ?? [],
      templateErrors: await this.renderer.templateFaults(sources),
    });
    const isFirst = !this.#hasStarted;
    this.#hasStarted = true;
    // --strict ends the daemon for these problems: nothing may be rendered or run before that.
    if (isFirst && this.#settings.pass.strict === true && this.#current.problems.length > 0) return;
    this.#hooks
      .setHooks(this.#current.hooks)
      .catch((error) => this.#ports.log.error({}, `hooks: ${messageOf(error)}`));
    // Copying the positions to the main thread would load the parser that looks them up.
    this.#main.tell(
      'registers',
      this.#current.registers.map(({ position: _position, ...spec }) => spec),
    );
    await this.renderer.setGeneration(this.#current);
  }

  async shutdown(reloadTimeoutMs: number): Promise<void> {
    this.#closing = true;
    this.#retry?.cancel();
    await this.#watching?.close();
    await Promise.all([this.renderer.shutdown(reloadTimeoutMs), this.#hooks.close()]);
    await this.#source.close();
  }
}
