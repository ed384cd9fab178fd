import type { Clock, Log } from '../../lib/io/index.js';
import { NodeRandom } from '../../lib/node/index.js';
import type { RenderEvent } from '../../render/index.js';
import type { ExecSettings } from '../../render/service/index.js';
import { childStarter, FORWARDED_SIGNALS, Supervisor, shellExitCode } from '../../render/service/index.js';

export interface SupervisedCommandDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** Called if the command exits by itself. */
  readonly onExit: (exitCode: number) => void;
  /** Called if the daemon has stopped the command, unless that simply died of its `kill_signal`. */
  readonly onStopped: (exitCode: number) => void;
}

/** Connects the command after `--`, or that of `[exec]`, to the renderer's events and to this process's signals. */
export class SupervisedCommand {
  readonly #supervisor: Supervisor;
  readonly #killSignal: NodeJS.Signals;
  readonly #onStopped: SupervisedCommandDeps['onStopped'];
  readonly #kill = (): void => void this.#supervisor.kill();
  readonly #forward = (signal: NodeJS.Signals): void => this.#supervisor.signal(signal);

  constructor(settings: ExecSettings, { clock, log, onExit, onStopped }: SupervisedCommandDeps) {
    this.#killSignal = settings.killSignal;
    this.#onStopped = onStopped;
    this.#supervisor = new Supervisor(settings, {
      clock,
      log,
      random: new NodeRandom(),
      start: childStarter(clock),
    });
    void this.#supervisor.exited.then((exit) => onExit(shellExitCode(exit)));
    for (const signal of FORWARDED_SIGNALS) process.on(signal, this.#forward);
    // The command runs in its own process group, so it would outlive this process. Only SIGKILL skips the listener.
    process.on('exit', this.#kill);
  }

  onEvent({ type }: RenderEvent): void {
    if (type === 'complete') this.#supervisor.start();
    else if (type === 'applied' || type === 'pruned') this.#supervisor.changed();
  }

  /** Stops the command gracefully. */
  async close(): Promise<void> {
    const exit = await this.#supervisor.stop();
    if (exit !== undefined && exit.signal !== this.#killSignal) this.#onStopped(shellExitCode(exit));
    process.off('exit', this.#kill);
    for (const signal of FORWARDED_SIGNALS) process.off(signal, this.#forward);
  }
}
