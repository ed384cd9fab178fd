import type { Clock, Log, Random, Timer } from '../../../lib/io/index.js';
import type { ChildExit, ExecChild, StartChild } from './child.js';
import type { ExecSettings } from './settings.js';

interface SupervisorDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly start: StartChild;
}

/**
 * Signals that are forwarded to the child. SIGTERM and SIGINT stop the daemon, which then terminates the child; SIGHUP
 * reloads the daemon's configuration.
 */
export const FORWARDED_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH', 'SIGCONT', 'SIGALRM'] as const;

/** Grace period for processes that the child has left running after it exited. */
const ORPHAN_GRACE_MS = 1_000;
/** Keeps a burst of changes from causing a burst of reloads or restarts. */
const MIN_RELOAD_INTERVAL_MS = 1_000;

/**
 * Supervises one child process that uses the rendered files: starts it once all have been written, signals or restarts
 * it when they change, and terminates it with the daemon. If the child exits by itself, the daemon exits as well, so
 * that whoever started the daemon can react.
 */
export class Supervisor {
  readonly #settings: ExecSettings;
  readonly #deps: SupervisorDeps;
  /** Resolves when the child exits by itself. */
  readonly exited: Promise<ChildExit>;
  #resolveExited: (exit: ChildExit) => void = () => undefined;
  #child: ExecChild | undefined;
  #reloadTimer: Timer | undefined;
  /** Clock.monotonicMs() of the last reload. */
  #reloadedAtMs = Number.NEGATIVE_INFINITY;
  #restarting: Promise<void> | undefined;
  #stopping: Promise<ChildExit | undefined> | undefined;

  constructor(settings: ExecSettings, deps: SupervisorDeps) {
    this.#settings = settings;
    this.#deps = deps;
    this.exited = new Promise((resolve) => {
      this.#resolveExited = resolve;
    });
  }

  /** Called once all files have been written. Only the first call starts the child. */
  start(): void {
    if (this.#child === undefined && this.#stopping === undefined) this.#launch();
  }

  /** Called when files have changed. One reload covers all changes until it begins, or until a new child starts. */
  changed(): void {
    if (this.#child === undefined || this.#stopping !== undefined) return;
    if (this.#reloadTimer !== undefined || this.#restarting !== undefined) return;
    const { clock, random } = this.#deps;
    const rateLimitMs = this.#reloadedAtMs + MIN_RELOAD_INTERVAL_MS - clock.monotonicMs();
    const delayMs = Math.max(rateLimitMs, random.float() * this.#settings.splayMs);
    if (delayMs <= 0) this.#reload();
    else this.#reloadTimer = clock.schedule(delayMs, () => this.#reload());
  }

  /** Forwards a signal. It is ignored before the child has started and while it is being terminated. */
  signal(signal: NodeJS.Signals): void {
    if (this.#stopping === undefined && this.#restarting === undefined) this.#child?.signal(signal);
  }

  /** Terminates the child gracefully. Resolves with undefined if there was none. */
  stop(): Promise<ChildExit | undefined> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** Kills the child and its process group immediately. */
  async kill(): Promise<void> {
    await this.#child?.killProcessGroup(0);
  }

  async #stop(): Promise<ChildExit | undefined> {
    this.#reloadTimer?.cancel();
    await this.#restarting;
    return this.#child === undefined ? undefined : this.#terminate(this.#child);
  }

  #launch(): void {
    const { command } = this.#settings;
    const child = this.#deps.start(command);
    this.#child = child;
    this.#deps.log.info({ command, pid: child.pid }, 'started the supervised command');
    void child.exited.then((exit) => {
      if (this.#child !== child || this.#stopping !== undefined || this.#restarting !== undefined) return;
      const { log } = this.#deps;
      log.error({ command, ...exit }, exit.failure ?? 'the supervised command has exited');
      this.#reloadTimer?.cancel();
      // Processes that the child started must not outlive it.
      void child.killProcessGroup(ORPHAN_GRACE_MS).then(() => this.#resolveExited(exit));
    });
  }

  #reload(): void {
    this.#reloadTimer = undefined;
    this.#reloadedAtMs = this.#deps.clock.monotonicMs();
    const { reloadSignal } = this.#settings;
    if (reloadSignal === 'none') return;
    if (reloadSignal !== undefined) {
      this.#deps.log.info({ signal: reloadSignal }, 'files have changed: signalled the supervised command');
      this.#child?.signal(reloadSignal);
      return;
    }
    this.#deps.log.info({}, 'files have changed: restarting the supervised command');
    this.#restarting = this.#restart();
  }

  async #restart(): Promise<void> {
    const child = this.#child;
    if (child !== undefined) await this.#terminate(child);
    this.#restarting = undefined;
    if (this.#stopping !== undefined) {
      this.#child = undefined;
      return;
    }
    this.#launch();
  }

  async #terminate(child: ExecChild): Promise<ChildExit> {
    const { clock, log } = this.#deps;
    const { killSignal, killTimeoutMs } = this.#settings;
    child.signal(killSignal);
    const timer = clock.schedule(killTimeoutMs, () => {
      log.warn(
        { killTimeoutMs, signal: killSignal },
        'the supervised command did not exit in time: killing it',
      );
      void child.killProcessGroup(0);
    });
    const exit = await child.exited;
    timer.cancel();
    await child.killProcessGroup(ORPHAN_GRACE_MS);
    return exit;
  }
}
