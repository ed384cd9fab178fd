import { messageOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import {
  type Child,
  type ChildExit,
  describeChildExit,
  type StartChild,
} from '../../lib/subprocess/index.ts';
import type { ProgramState, SupervisedProgram } from '../os/supervised-program.ts';
import type { ExecSettings } from './settings.ts';

interface SupervisorDeps {
  readonly log: Log;
  readonly start: StartChild;
  /** Resolves once the reloads that are under way have ended, with their rollbacks. Never rejects. */
  readonly endOfReloads: () => Promise<void>;
  /** Without a `kill_signal`: see `stopServices`. */
  readonly stopServices: (child: Child, timeoutMs: number) => Promise<number>;
}

/**
 * Signals that are forwarded to the child. SIGTERM and SIGINT stop the daemon, which then terminates the child; SIGHUP
 * reloads the daemon's configuration.
 */
export const FORWARDED_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH', 'SIGCONT', 'SIGALRM'] as const;

type State =
  | { readonly is: 'waiting' }
  | { readonly is: 'running'; readonly child: Child }
  | { readonly is: 'restarting'; readonly child: Child; readonly terminated: Promise<void> }
  | { readonly is: 'exited'; readonly child: Child; readonly exit: ChildExit }
  | { readonly is: 'stopped'; readonly exit: Promise<ChildExit | undefined> };

/**
 * Owns the processes of the supervised command: there is never more than one child. Services decide when it is reloaded or
 * restarted. If it exits by itself, the daemon exits as well, so that whoever started the daemon can react.
 */
export class Supervisor implements SupervisedProgram {
  readonly #settings: ExecSettings;
  readonly #deps: SupervisorDeps;
  readonly #exit = Promise.withResolvers<ChildExit>();
  /** Resolves when the child has exited by itself, and no rollback has started it again. */
  readonly exited = this.#exit.promise;
  #state: State = { is: 'waiting' };

  constructor(settings: ExecSettings, deps: SupervisorDeps) {
    this.#settings = settings;
    this.#deps = deps;
  }

  /** False before the child's start, during a restart, and from the beginning of its stop. */
  get isRunning(): boolean {
    return this.#state.is === 'running';
  }

  /** Only the first call starts the child. */
  start(): void {
    if (this.#state.is === 'waiting') this.#launch();
  }

  async state(): Promise<ProgramState> {
    const state = this.#state;
    if (state.is === 'waiting' || state.is === 'stopped') return { is: 'stopped' };
    const { pid, exited } = state.child;
    return state.is === 'exited' || pid === undefined
      ? { is: 'exited', pid, reason: describeChildExit(await exited) }
      : { is: state.is, pid };
  }

  async restart(beforeStart?: () => Promise<void>): Promise<void> {
    const before = this.#state;
    if (before.is === 'running' || before.is === 'exited') {
      this.#deps.log.info({}, 'restarting the supervised command');
      this.#state = { is: 'restarting', child: before.child, terminated: this.#terminate(before.child) };
    }
    const state = this.#state;
    if (state.is !== 'restarting') return;
    await state.terminated;
    await beforeStart?.();
    if (this.#state === state) this.#launch();
  }

  /** It is ignored unless the child is running. */
  async signal(signal: NodeJS.Signals): Promise<void> {
    if (this.#state.is === 'running') this.#state.child.signal(signal);
  }

  /**
   * Terminates all of its processes. Resolves with undefined unless the child was running. `first` may end a running
   * child in another way; `kill_timeout` begins only afterwards. Only the first call counts.
   */
  stop(first?: (child: Child) => Promise<void>): Promise<ChildExit | undefined> {
    const state = this.#state;
    if (state.is === 'stopped') return state.exit;
    const exit = this.#stop(state, first);
    this.#state = { is: 'stopped', exit };
    return exit;
  }

  async #stop(
    state: Exclude<State, { is: 'stopped' }>,
    first?: (child: Child) => Promise<void>,
  ): Promise<ChildExit | undefined> {
    if (state.is === 'waiting') return undefined;
    if (state.is === 'running' && first !== undefined)
      await first(state.child).catch((error) =>
        this.#deps.log.warn({}, `can't stop the supervised command gracefully: ${messageOf(error)}`),
      );
    await (state.is === 'restarting' ? state.terminated : this.#terminate(state.child));
    return state.is === 'running' ? state.child.exited : undefined;
  }

  #launch(): void {
    const { command } = this.#settings;
    const child = this.#deps.start(command);
    const running = { is: 'running', child } as const;
    this.#state = running;
    this.#deps.log.info({ command, pid: child.pid }, 'started the supervised command');
    void child.exited.then((exit) => (this.#state === running ? this.#onExit(child, exit) : undefined));
  }

  async #onExit(child: Child, exit: ChildExit): Promise<void> {
    const { log, endOfReloads } = this.#deps;
    const exited = { is: 'exited', child, exit } as const;
    this.#state = exited;
    // On a terminal, the command gets Ctrl-C too.
    log[exit.signal === 'SIGINT' ? 'info' : 'error'](
      { command: this.#settings.command, ...exit },
      exit.failure ?? 'the supervised command has exited',
    );
    // New files may be the cause.
    await endOfReloads();
    if (this.#state !== exited) return;
    void this.stop();
    this.#exit.resolve(exit);
  }

  async #terminate(child: Child): Promise<void> {
    const { killSignal, killTimeoutMs } = this.#settings;
    const remainingMs =
      killSignal === undefined ? await this.#deps.stopServices(child, killTimeoutMs) : killTimeoutMs;
    const signal = killSignal ?? 'SIGTERM';
    if (await child.terminate(remainingMs, signal))
      this.#deps.log.warn(
        { killTimeoutMs, signal },
        'the supervised command did not exit within its kill_timeout, and was killed',
      );
    await child.exited;
  }
}
