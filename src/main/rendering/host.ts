import { ConfetdError } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import type { EmbeddedFeed } from '../../render/backends/index.js';
import { FeedServer } from '../../render/backends/index.js';
import type { RegistrationSpec } from '../../render/confdir/index.js';
import type { RenderEvent, RolloutSlots } from '../../render/index.js';
import { Calls, type Port } from './calls.js';
import type { MainCalls, WorkerCalls } from './messages.js';

export interface RenderHostOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The feed for an embedded source. */
  readonly feed: EmbeddedFeed | undefined;
  readonly onEvent: (event: RenderEvent) => void;
  /** Without them, no rollout waits for other hosts. */
  readonly turns?: RolloutSlots | undefined;
  /** Called whenever conf.d was read. */
  readonly onRegisters?: (registers: readonly RegistrationSpec[]) => void;
  /** Called when a template has left the quarantine. */
  readonly onReleased?: (template: string) => void;
}

/** The main thread's handle on a renderer in a worker. */
export class RenderHost {
  readonly #feed: FeedServer | undefined;
  readonly #calls: Calls<WorkerCalls>;
  readonly call: Calls<WorkerCalls>['call'] = (name, ...values) => this.#calls.call(name, ...values);

  constructor(port: Port, { feed, clock, log, turns, onEvent, onRegisters, onReleased }: RenderHostOptions) {
    const served: MainCalls = {
      acquire: async (request) => (await turns?.acquire(request)) ?? { status: 'granted', revision: 0 },
      release: async (...outcome) => await turns?.release(...outcome),
      feed: (request) => this.#feed?.receive(request),
      event: onEvent,
      registers: (registers) => onRegisters?.(registers),
      released: (template) => onReleased?.(template),
      log: (level, fields, message) => log[level](fields, message),
    };
    this.#calls = new Calls(port, served);
    this.#feed =
      feed && new FeedServer(feed, { post: (message) => this.#calls.tell('feed', message), clock });
    turns?.onAvailable((rollout) => this.#calls.tell('turnIsFree', rollout));
  }

  async shutdown(reloadTimeoutMs: number): Promise<void> {
    await this.call('shutdown', reloadTimeoutMs);
    this.lost('it was shut down');
  }

  /** The worker has exited: rejects all pending calls. */
  lost(why: string): void {
    this.#calls.end(new ConfetdError('unavailable', `confetd: the renderer has stopped: ${why}`));
    this.#feed?.close();
  }
}
