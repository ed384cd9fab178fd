import { codeOf, messageOf } from '../../../src/lib/errors.ts';
import { withTimeout } from '../../../src/lib/io/clock.ts';
import { type Log, silentLog } from '../../../src/lib/io/log.ts';
import { NO_COORDINATOR } from '../../../src/render/hooks/index.ts';
import {
  type OnceResult,
  type RenderDeps,
  RendererSession,
  renderOnce,
  type SessionDeps,
} from '../../../src/render/index.ts';
import type { Resolver } from '../../../src/templates/lookups.ts';
import { wrap } from '../wrap.ts';
import { OneShotCheck } from './check/one-shot-check.ts';
import { checkShutdown } from './check/shutdown-check.ts';
import { commandRunner } from './commands.ts';
import { TEMPLATES, toConfiguration } from './confd.ts';
import { SimulatedConfdir } from './confdir.ts';
import { templateEngine } from './content.ts';
import type { Dice } from './dice.ts';
import { MAX_RETRY_MS, SimulatedFiles } from './files.ts';
import { Process } from './process.ts';
import { simulatedSandbox } from './sandbox.ts';
import { checked, servicesOf } from './services.ts';
import { SimulatedSlots } from './slots.ts';
import type { World } from './world.ts';

export const STATE_DIRECTORY = '/var/lib/confetd';
/** Longer than the timeouts of all commands and file operations that a shutdown may wait for. */
const MAX_SHUTDOWN_MS = 600_000;
/** The number of one-shots on a host without a state directory, while there are faults. */
const STATELESS_RUNS = 20;

/** Changes the dependencies of each renderer, to plant a bug. */
export type DepsWrapper = (deps: RenderDeps) => RenderDeps;

export type Crash = 'kill' | 'power loss';

export interface Daemon {
  readonly process: Process;
  readonly session: RendererSession;
  readonly confdir: SimulatedConfdir;
  readonly slots: SimulatedSlots;
  phase: 'starting' | 'running' | 'stopping';
  /** When the last load of conf.d ended; infinite during one. */
  loadEndedAtMs?: number;
}

/** Runs one process of confetd after another, as systemd does: daemons, and one-shots as cron does. */
export class Host {
  readonly #world: World;
  readonly #dice: Dice;
  readonly #wrapDeps: DepsWrapper;
  /** With 0, no resync makes up for a timer that the renderer has lost. */
  readonly intervalMs: number;
  /** A host without a state directory runs only one-shots. */
  readonly hasState: boolean;
  /** The number of one-shots that run before the next daemon. */
  #oneShots: number;
  #process: Process | undefined;
  #daemon: Daemon | undefined;
  /** Sends the running one-shot a SIGTERM. */
  #interrupt: AbortController | undefined;
  #processes = 0;
  /** Crashes to come, each after a number of further effects. */
  #crashes: { readonly kind: Crash; effects: number }[] = [];

  constructor(world: World, wrapDeps: DepsWrapper = (deps) => deps) {
    this.#world = world;
    this.#dice = world.fork();
    this.#wrapDeps = wrapDeps;
    this.intervalMs = this.#dice.pick([0, 0, 600_000]);
    this.hasState = this.#dice.chance(0.9) || world.hooks !== undefined;
    this.#oneShots = this.hasState ? this.#dice.pick([0, 0, 0, 0, 1]) : STATELESS_RUNS;
  }

  /** The process of confetd, if there is one. */
  get process(): Process | undefined {
    return this.#process;
  }

  /** The daemon, if it answers requests. */
  get daemon(): Daemon | undefined {
    return this.#daemon?.phase === 'running' ? this.#daemon : undefined;
  }

  start(): void {
    if (this.#process !== undefined) return;
    if (this.#oneShots-- > 0) this.runOnce().catch(this.#world.onError);
    else if (this.hasState) this.#startDaemon();
  }

  /** Replaces the daemon with some one-shots, after which it is started again. */
  async runOneShots(count: number): Promise<void> {
    if (this.daemon === undefined) return;
    this.#oneShots = count;
    await this.restart(10_000);
  }

  /** Runs a one-shot, and checks its result. Resolves with undefined if it fails as a whole, and never if it is killed. */
  async runOnce(strict = this.#dice.chance(0.5)): Promise<OnceResult | undefined> {
    const { confd, keys, trace, diskFaults } = this.#world;
    const process = this.#spawn('one-shot');
    const interrupt = new AbortController();
    this.#interrupt = interrupt;
    const failures = diskFaults.count;
    const check = new OneShotCheck(this.#world, strict);
    const deps = this.#deps(process, undefined, check.log);
    const result = await process
      .call('one-shot', () =>
        renderOnce(toConfiguration(confd).resources, keys.source(process.clock), deps, {
          templates: TEMPLATES,
          stateDirectory: this.hasState ? STATE_DIRECTORY : undefined,
          options: { strict },
          signal: interrupt.signal,
        }),
      )
      .catch((error: unknown) => {
        if (codeOf(error) === undefined && diskFaults.count === failures && !interrupt.signal.aborted)
          throw error;
        trace.add('host', `the one-shot fails: ${messageOf(error)}`);
        return undefined;
      });
    trace.add('host', `the ${strict ? 'strict ' : ''}one-shot exits with ${result?.ok === true ? 0 : 1}`);
    if (result !== undefined) check.onExit(result, interrupt.signal.aborted);
    this.#exit(process);
    return result;
  }

  #spawn(kind: 'daemon' | 'one-shot'): Process {
    const { trace, checks } = this.#world;
    const process = new Process(this.#world, ++this.#processes);
    this.#process = process;
    trace.add('host', `process ${process.id} starts as a ${kind}${this.hasState ? '' : ' without state'}`);
    this.#world.count(`${kind}s`);
    checks.rates.onStimulus();
    checks.rejections.onInput();
    checks.reloads.onStart();
    if (!this.hasState) checks.files.onStartWithoutState();
    return process;
  }

  #startDaemon(): void {
    const { trace, keys, checks, hooks } = this.#world;
    const process = this.#spawn('daemon');
    const slots = new SimulatedSlots(this.#world, process);
    const confdir = new SimulatedConfdir(this.#world, process);
    const common = this.#deps(process, slots);
    const deps: SessionDeps = {
      ...common,
      confdir,
      coordinator: NO_COORDINATOR,
      storePosition: async () => undefined,
      send: () => Promise.reject(new Error('there is no webhook')),
      ...hooks?.onDaemon(process, common.run),
    };
    const session: RendererSession = new RendererSession(keys.source(process.clock), deps, {
      templates: TEMPLATES,
      stateDirectory: STATE_DIRECTORY,
      intervalMs: this.intervalMs,
      sandbox: simulatedSandbox(this.#world, process),
      onEvent: (event) => {
        checks.status.onEvent(event);
        if (event.type === 'hook') hooks?.onChange(session, event.name);
      },
    });
    const daemon: Daemon = { process, session, confdir, slots, phase: 'starting' };
    this.#observeLoads(daemon);
    this.#daemon = daemon;
    const failures = this.#world.diskFaults.count;
    process
      .call('start', () => session.start())
      .then(
        () => {
          daemon.phase = 'running';
        },
        (error: unknown) => {
          if (this.#world.diskFaults.count === failures) throw error;
          trace.add('host', `the renderer can't start: ${messageOf(error)}`);
          this.#exit(process);
        },
      )
      .catch(this.#world.onError);
  }

  /** The watcher has seen a change of conf.d or of a template. */
  notifyOfEdit(): void {
    this.#daemon?.confdir.notifyOfEdit();
  }

  /** Tells the model of each load of conf.d. The session only logs errors, but here they need a fault as their cause. */
  #observeLoads(daemon: Daemon): void {
    const { checks, trace, diskFaults, onError } = this.#world;
    const { renderer, hooks } = daemon.session;
    wrap(
      hooks,
      'setHooks',
      (setHooks) =>
        (...args) =>
          setHooks.apply(hooks, args).catch(onError),
    );
    wrap(renderer, 'setConfiguration', (setConfiguration) => async (configuration) => {
      trace.add('host', 'loads conf.d');
      daemon.loadEndedAtMs = Number.POSITIVE_INFINITY;
      checks.rejections.onInput();
      checks.rates.onStimulus();
      const failures = diskFaults.count;
      try {
        await daemon.process.call('setConfiguration', () => setConfiguration.call(renderer, configuration));
      } catch (error) {
        if (diskFaults.count === failures) onError(error);
        trace.add('host', `conf.d can't be applied: ${messageOf(error)}`);
        throw error;
      } finally {
        daemon.loadEndedAtMs = this.#world.clock.monotonicMs();
      }
      this.#endMoves(daemon).catch(onError);
    });
  }

  /** Waits until all groups have the conf.d that was just loaded, and then holds their files to it. */
  async #endMoves(daemon: Daemon): Promise<void> {
    const { destinations, checks, trace, clock, diskFaults } = this.#world;
    const { process } = daemon;
    const { renderer } = daemon.session;
    const confd = daemon.confdir.lastRead;
    const isStopping = (): boolean => daemon.phase === 'stopping';
    for (;;) {
      await process.call('idle', () => renderer.idle());
      // A group that can't finish a change is idle between its retries, but keeps its previous settings.
      const mayBeStalled = diskFaults.mayStall(clock.monotonicMs());
      if (!mayBeStalled && renderer.status().filesKnown) break;
      await process.delay(mayBeStalled ? MAX_RETRY_MS : 100);
      if (isStopping()) return;
    }
    if (confd !== this.#world.confd || isStopping()) return;
    if (destinations.some(({ isMoving }) => isMoving)) {
      trace.add('host', 'conf.d is in effect');
      checks.reloads.excuseAll();
    }
    for (const file of destinations) file.endMove();
  }

  /** Runs an operator's command for files, if confetd is running. */
  operate(command: string, request: (session: RendererSession) => Promise<unknown>): Promise<void> {
    return this.request(command, (session) => {
      this.#onOperated();
      return request(session);
    });
  }

  /** A retry first examines all files and services, so it takes effect only when it returns. */
  retry(dest: string | undefined): Promise<void> {
    return this.request(`retry ${dest ?? 'all'}`, async (session) => {
      await session.retry(dest);
      this.#world.checks.reloads.onRetry();
      this.#onOperated();
    });
  }

  #onOperated(): void {
    const { checks } = this.#world;
    checks.reloads.excuseAll();
    checks.rejections.onInput();
    checks.rates.onStimulus();
  }

  /** Makes a request, if confetd is running. The request may fail if it has nothing to do, or if the disk does. */
  async request(command: string, request: (session: RendererSession) => Promise<unknown>): Promise<void> {
    const { daemon } = this;
    if (daemon === undefined) return;
    const { trace, diskFaults } = this.#world;
    const failures = diskFaults.count;
    trace.add('admin', command);
    try {
      await daemon.process.request(command, () => request(daemon.session));
    } catch (error) {
      trace.add('admin', `${command}: ${messageOf(error)}`);
      if (codeOf(error) === undefined && diskFaults.count === failures) throw error;
    }
  }

  pause(dest: string | undefined, forMs: number): Promise<void> {
    const { checks, clock } = this.#world;
    return this.operate(`pause ${dest ?? 'all'} for ${forMs} ms`, ({ renderer }) => {
      checks.reloads.onPause(dest);
      if (forMs > 0) clock.schedule(forMs, () => checks.reloads.onResuming());
      const { process } = this;
      return renderer.controls.pause(dest, forMs).catch((error: unknown) => {
        if (process !== undefined && codeOf(error) === 'data_dir') process.hasRejectedPause = true;
        throw error;
      });
    });
  }

  resume(dest: string | undefined): Promise<void> {
    const { reloads } = this.#world.checks;
    return this.operate(`resume ${dest ?? 'all'}`, async ({ renderer }) => {
      const end = reloads.onResuming(dest);
      await renderer.controls.resume(dest);
      end();
    });
  }

  /** Shuts confetd down, and checks that it leaves nothing behind. It is started again, as after any exit. */
  async restart(reloadTimeoutMs: number): Promise<void> {
    const { daemon } = this;
    if (this.#interrupt !== undefined) {
      this.#world.trace.add('host', 'interrupts the one-shot');
      this.#world.checks.files.onFailure();
      this.#interrupt.abort();
    }
    if (daemon === undefined) return;
    const { process, session } = daemon;
    daemon.phase = 'stopping';
    await process.drainRequests();
    this.#world.trace.add('host', `shuts down, with ${reloadTimeoutMs} ms for reloads`);
    this.#world.checks.files.onFailure();
    const shutdown = process.call('shutdown', () => session.shutdown(reloadTimeoutMs));
    await withTimeout(process.clock, MAX_SHUTDOWN_MS, shutdown);
    await process.clock.yield();
    checkShutdown(this.#world, process);
    this.#exit(process);
  }

  /** Crashes after a number of further effects, counted from the previous crash if one is still to come. */
  crashAfter(effects: number, kind: Crash): void {
    this.#crashes.push({ kind, effects });
  }

  /** Ends the crashes and the one-shots that are still to come. */
  heal(): void {
    this.#oneShots = 0;
    this.#crashes = [];
  }

  beforeEffect(): void {
    const [next] = this.#crashes;
    if (next === undefined || next.effects-- > 0) return;
    this.#crashes.shift();
    this.crash(next.kind);
  }

  crash(kind: Crash): void {
    const { trace, disk, programs } = this.#world;
    trace.add('host', kind);
    this.#world.count(kind === 'kill' ? 'kills' : 'power losses');
    if (this.#process !== undefined) this.#exit(this.#process);
    if (kind === 'kill') return;
    disk.losePower();
    for (const program of programs) if (program.state !== 'stopped') program.start();
  }

  #exit(process: Process): void {
    process.clock.die();
    this.#process = undefined;
    this.#interrupt = undefined;
    this.#daemon = undefined;
    this.#world.causes.note('exit');
    this.#world.checks.files.onFailure();
    this.#world.clock.schedule(this.#dice.duration(10, 10_000), () => this.start());
  }

  #deps(process: Process, slots: SimulatedSlots | undefined, log: Log = silentLog): RenderDeps {
    const world = this.#world;
    const files = new SimulatedFiles(world, process);
    const deps = this.#wrapDeps({
      clock: process.rendererClock,
      random: world.fork(),
      log,
      files,
      isWorldReadable: async () => true,
      accounts: { user: async () => 0, group: async () => 0 },
      resolver: { resolve: () => Promise.reject(new Error('no template looks up names')) } as Resolver,
      run: commandRunner(world, process),
      services: servicesOf(world, process),
      slots,
      env: {},
      engine: async (_extension, copies) =>
        templateEngine(
          async (path) => {
            if (copies === undefined) return (await files.read(path))?.content.toString();
            const copy = await copies.open(path, 'read');
            return (await copy.read(0, await copy.size())).toString();
          },
          (key, version) => {
            for (const file of this.#world.destinations)
              if (file.key === key) file.lastRender = { version, process: this.process };
          },
        ),
    });
    return { ...deps, services: checked(deps.services, world, process) };
  }
}
