import type { Clock, Log } from '../../lib/io/index.js';
import { NodeRandom } from '../../lib/node/index.js';
import type { RenderEvent } from '../../render/index.js';
import type { ExecSettings } from '../../render/service/index.js';
import { childStarter, FORWARDED_SIGNALS, Supervisor, shellExitCode } from '../../render/service/index.js';

export interface SupervisionPorts {
  readonly clock: Clock;
  readonly log: Log;
  /** The command has exited by itself, with this exit code. */
  readonly ended: (exitCode: number) => void;
}

/**
 * The supervised command that uses the rendered files, connected to the renderer's events and this process's signals.
 */
export class Supervision {
  readonly #supervisor: Supervisor;
  readonly #kill = (): void => void this.#supervisor.kill();
  readonly #forward = (signal: NodeJS.Signals): void => this.#supervisor.signal(signal);

  constructor(settings: ExecSettings, { clock, log, ended }: SupervisionPorts) {
    this.#supervisor = new Supervisor(settings, {
      clock,
      log,
      random: new NodeRandom(),
      start: childStarter(clock),
    });
    void this.#supervisor.exited.then((end) => ended(shellExitCode(end)));
    for (const signal of FORWARDED_SIGNALS) process.on(signal, this.#forward);
    // The command runs in its own process group, so it must be ended here. Only SIGKILL leaves no time for that.
    process.on('exit', this.#kill);
  }

  take({ type }: RenderEvent): void {
    if (type === 'complete') this.#supervisor.start();
    else if (type === 'applied' || type === 'pruned') this.#supervisor.changed();
  }

  /** Stops the command gracefully. */
  async close(): Promise<void> {
    await this.#supervisor.stop();
    process.off('exit', this.#kill);
    for (const signal of FORWARDED_SIGNALS) process.off(signal, this.#forward);
  }
}
