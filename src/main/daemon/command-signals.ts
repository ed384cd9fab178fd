import type { CommandSpec } from '../../lib/subprocess/index.ts';
import { shippedGracefulStops } from '../../render/confdir/index.ts';
import {
  FORWARDED_SIGNALS,
  type GracefulStop,
  linuxOs,
  mainProcesses,
  namedBy,
  type OperatingSystem,
  type Supervisor,
  stopGracefully,
} from '../../services/index.ts';
import type { DaemonContext } from './context.ts';

/**
 * Receives the signals that are meant for the supervised command, from long before its start. It forwards them, except
 * that the graceful stop signal of the command's program shuts the daemon down. The program gets that signal only
 * once no more reloads are started, because one would make a stopping HAProxy 2.6 accept connections again.
 */
export class CommandSignals {
  readonly #command: CommandSpec;
  readonly #context: DaemonContext;
  /** The shipped recipes apply even if no resource names a `service`. */
  readonly #shipped = shippedGracefulStops();
  /** The services in conf.d. Undefined until conf.d has been loaded. */
  #declared: readonly GracefulStop[] | undefined;
  /** The signals that have arrived before conf.d was loaded. */
  readonly #early = new Set<NodeJS.Signals>();
  #supervised: { readonly supervisor: Supervisor; readonly os: OperatingSystem } | undefined;
  #stopSignal: NodeJS.Signals | undefined;

  constructor(command: CommandSpec, context: DaemonContext) {
    this.#command = command;
    this.#context = context;
    for (const signal of FORWARDED_SIGNALS) process.on(signal, () => void this.#receive(signal));
  }

  /** The graceful stop signal that has begun the shutdown, if any. */
  get stopSignal(): NodeJS.Signals | undefined {
    return this.#stopSignal;
  }

  forwardTo(supervisor: Supervisor): void {
    this.#supervised = { supervisor, os: { ...linuxOs(this.#context.clock), supervised: supervisor } };
  }

  /** Takes note of the services in conf.d. */
  declare(services: readonly GracefulStop[]): void {
    this.#declared = services;
    for (const signal of this.#early) this.#receiveWithoutProcess(signal);
    this.#early.clear();
  }

  /** Passes the graceful stop signal on, if there was one. Call it once the renderer starts no more reloads. */
  async passOnStop(): Promise<void> {
    const signal = this.#stopSignal;
    if (signal === undefined || this.#supervised === undefined) return;
    // SIGQUIT during a restart stops the daemon whatever the command is, but another program may never exit at it.
    if (!(await this.#stopsProgram(signal, this.#supervised.os))) return;
    const { supervisor, os } = this.#supervised;
    await stopGracefully(supervisor, signal, this.#stoppedBy(signal), os, this.#context.lifecycle.terminated);
  }

  async #receive(signal: NodeJS.Signals): Promise<void> {
    if (this.#supervised?.supervisor.isRunning !== true) return this.#receiveWithoutProcess(signal);
    const { supervisor, os } = this.#supervised;
    if (await this.#stopsProgram(signal, os)) this.#stop(signal);
    else await supervisor.signal(signal);
  }

  /** Whether the command is, or has started, a program whose graceful stop signal is `signal`. */
  async #stopsProgram(signal: NodeJS.Signals, os: OperatingSystem): Promise<boolean> {
    const services = this.#stoppedBy(signal);
    if (services.length === 0) return false;
    return namedBy(this.#command, services).length > 0 || (await mainProcesses(services, os)).length > 0;
  }

  /**
   * Decides by the command line whether a signal is a stop. A command that names no known program is taken for a script
   * that starts the services in conf.d. SIGQUIT always is one, as in a daemon without a command.
   */
  #receiveWithoutProcess(signal: NodeJS.Signals): void {
    if (this.#declared === undefined) this.#early.add(signal);
    const named = namedBy(this.#command, this.services);
    const expected = named.length > 0 ? named : (this.#declared ?? []);
    if (signal === 'SIGQUIT' || expected.some(({ gracefulStopSignal }) => gracefulStopSignal === signal))
      this.#stop(signal);
  }

  #stop(signal: NodeJS.Signals): void {
    const { lifecycle, log } = this.#context;
    if (lifecycle.stopped.aborted) return;
    this.#stopSignal = signal;
    log.info({}, `${signal}: stopping`);
    lifecycle.stop(0);
  }

  #stoppedBy(signal: NodeJS.Signals): readonly GracefulStop[] {
    return this.services.filter(({ gracefulStopSignal }) => gracefulStopSignal === signal);
  }

  /** The services that the command may run. Those of conf.d come first. */
  get services(): readonly GracefulStop[] {
    return [...(this.#declared ?? []), ...this.#shipped];
  }
}
