import { ConfetdError } from '../../base/errors.js';
import type { Register } from '../../confdir/types.js';
import type { RolloutTurns } from '../../fleet/types.js';
import type { Clock } from '../../io/clock.js';
import type { Log } from '../../io/log.js';
import type { RenderEvent } from '../../render/report/events.js';
import type { EmbeddedFeed } from '../../source/embedded/feed.js';
import { FeedServer } from '../../source/embedded/feed-server.js';
import { Calls, methodsOf } from './calls.js';
import type { FromWorker, MainCalls, ToWorker, WorkerCalls } from './messages.js';

/** The main thread's end of the port; both Worker and MessagePort have this shape. */
export interface HostPort {
  postMessage(message: ToWorker): void;
  on(event: 'message', listener: (message: FromWorker) => void): unknown;
}

export interface RenderHostOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The feed for an embedded source. */
  readonly feed?: EmbeddedFeed;
  readonly onEvent?: (event: RenderEvent) => void;
  /** Without them, no rollout waits for other hosts. */
  readonly turns?: RolloutTurns | undefined;
  /** Called whenever conf.d was read. */
  readonly onRegisters?: (registers: readonly Register[]) => void;
}

/** The main thread's handle on a renderer in a worker. */
export class RenderHost {
  readonly #options: RenderHostOptions;
  readonly #feed: FeedServer | undefined;
  readonly #calls: Calls<WorkerCalls>;
  readonly call: Calls<WorkerCalls>['call'] = (name, ...values) => this.#calls.call(name, ...values);

  constructor(port: HostPort, options: RenderHostOptions) {
    this.#options = options;
    const { feed, clock, turns } = options;
    const served: MainCalls = {
      ask: async (request) => (await turns?.ask(request)) ?? { status: 'go', revision: 0 },
      end: async (...outcome) => await turns?.end(...outcome),
    };
    this.#calls = new Calls((message) => port.postMessage(message), methodsOf(served));
    this.#feed =
      feed && new FeedServer(feed, { post: (message) => port.postMessage({ type: 'feed', message }), clock });
    turns?.onFree((rollout) => port.postMessage({ type: 'turn is free', rollout }));
    port.on('message', (message) => this.#receive(message));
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

  #receive(message: FromWorker): void {
    switch (message.type) {
      case 'feed':
        this.#feed?.receive(message.request);
        return;
      case 'event':
        this.#options.onEvent?.(message.event);
        return;
      case 'registers':
        this.#options.onRegisters?.(message.registers);
        return;
      case 'log':
        this.#options.log[message.level](message.fields, message.message);
        return;
      default:
        this.#calls.receive(message);
    }
  }
}
