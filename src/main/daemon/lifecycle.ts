import { defer, messageOf } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';

/** The part of `process` that the lifecycle uses. */
interface SignalTarget {
  on(signal: NodeJS.Signals, listener: () => void): unknown;
  exit(code: number): void;
}

export interface LifecycleOptions {
  /** Whether the daemon runs on a terminal, so that SIGHUP means that the terminal was closed. */
  readonly onTerminal: boolean;
  readonly log: Log;
}

interface Closable {
  close(): Promise<void>;
}

/**
 * The same signal twice within this time counts once: a terminal sends it to both npm and npm's child, and npm forwards it
 * to the child as well.
 */
const DUPLICATE_SIGNAL_MS = 500;

/** The daemon was stopped while it was still starting. */
export class StartupInterruptedError extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super('the daemon was stopped during its start');
    this.exitCode = exitCode;
  }
}

/**
 * Decides when the daemon stops, and closes its components. The first SIGTERM or SIGINT stops it gracefully, and the
 * second one exits immediately. SIGHUP counts as one of them on a terminal; otherwise it requests a reload.
 */
export class Lifecycle {
  readonly #exit = Promise.withResolvers<number>();
  /** Resolves when the daemon is to stop. Rejects if that is because of an error. */
  readonly exitCode = this.#exit.promise;
  /** Stops the daemon with this exit code. Only the first call of `stop` or `fail` counts. */
  readonly stop: (exitCode: number) => void = this.#exit.resolve;
  /** Stops the daemon because of this error, which is the last thing that it prints. */
  readonly fail: (error: Error) => void = this.#exit.reject;
  /** Makes a further signal act as SIGTERM does. */
  readonly stopAt: (signal: NodeJS.Signals) => void;
  readonly #log: Log;
  readonly #components: Closable[] = [];
  readonly #closing = new AbortController();
  readonly #terminated = new AbortController();
  #reload: (() => void) | undefined;
  #replacedExitCode: number | undefined;

  constructor(process: SignalTarget, clock: Clock, { onTerminal, log }: LifecycleOptions) {
    this.#log = log;
    // This also handles an error during startup, when nothing else awaits the exit code yet.
    const abort = () => this.#closing.abort();
    this.exitCode.then(abort, abort);
    let first: { readonly signal: string; readonly atMs: number } | undefined;
    const stopOn = (signal: string) => () => {
      const atMs = clock.monotonicMs();
      if (first?.signal === signal && atMs - first.atMs < DUPLICATE_SIGNAL_MS) return;
      if (first !== undefined) process.exit(1);
      first = { signal, atMs };
      log.info({}, `${signal}: stopping`);
      this.#terminated.abort();
      this.stop(0);
    };
    const reload = () => {
      log.info({}, 'SIGHUP: reading conf.d and the templates again');
      this.#reload?.();
    };
    this.stopAt = (signal) => void process.on(signal, stopOn(signal));
    this.stopAt('SIGTERM');
    this.stopAt('SIGINT');
    process.on('SIGHUP', onTerminal ? stopOn('SIGHUP') : reload);
  }

  /** Lets a component that is being closed decide the exit code. */
  readonly replaceExitCode = (exitCode: number): void => {
    this.#replacedExitCode = exitCode;
  };

  get replacedExitCode(): number | undefined {
    return this.#replacedExitCode;
  }

  /** Aborts as soon as the daemon is to stop, for tasks that have nothing to finish. */
  get stopped(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts at the first SIGTERM or its equivalent, even if the daemon is already stopping for another reason. */
  get terminated(): AbortSignal {
    return this.#terminated.signal;
  }

  /** Sets the listener for SIGHUP. */
  onReload(listener: () => void): void {
    this.#reload = listener;
  }

  /**
   * Runs a startup step that may take long.
   * @throws {@link StartupInterruptedError} as soon as the daemon is stopped, without waiting for the aborted step.
   */
  async interruptibly<Result>(step: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const abort = new AbortController();
    const interrupted = this.exitCode.then((exitCode) =>
      Promise.reject(new StartupInterruptedError(exitCode)),
    );
    using _ = defer(() => abort.abort());
    return await Promise.race([step(abort.signal), interrupted]);
  }

  /** Registers a component for {@link closeAll}, and returns it. */
  add<Component extends Closable>(component: Component): Component {
    this.#components.push(component);
    return component;
  }

  /**
   * Closes the components one at a time, in reverse order, so that each can still use those that were added before it.
   * Never rejects.
   */
  async closeAll(): Promise<void> {
    this.#closing.abort();
    for (const component of this.#components.splice(0).reverse())
      await component.close().catch((error) => this.#log.error({}, `while stopping: ${messageOf(error)}`));
  }
}
