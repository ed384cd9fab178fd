import type { Clock } from '../../lib/io/index.ts';
import type { HttpHandler } from '../http/messages.ts';

/** The most requests that are started in one iteration of the event loop. */
export const MAX_BATCH = 128;

/** The most iterations in a row in which requests wait for new connections, so that a flood of those can't starve them. */
export const MAX_ACCEPT_ITERATIONS = 64;

/**
 * Decides when the requests of a busy server start. They start in the order of their arrival, and wait for two reasons:
 *
 * - Requests that arrive in one iteration of the event loop start together, after all sockets have been read. Doing each
 *   step for many requests takes less processor time than doing all steps for one request after another.
 * - Node.js accepts only one connection in each iteration (libuv pull request 3696). So no request starts while
 *   connections are arriving, which keeps those iterations short.
 *
 * The limits on connections and on their streams bound the length of the queue.
 */
export class RequestQueue {
  readonly #clock: Pick<Clock, 'yield'>;
  readonly #waiting: (() => void)[] = [];
  #isRunning = false;
  #hasAccepted = false;

  constructor(clock: Pick<Clock, 'yield'>) {
    this.#clock = clock;
  }

  /** Calls `start` when it is the request's turn. On an idle server that is at once, so a single client loses no time. */
  add(start: () => void): void {
    if (this.#isRunning) {
      this.#waiting.push(start);
      return;
    }
    void this.#run();
    start();
  }

  /** Must be called for each connection that the server accepts. */
  onAccepted(): void {
    this.#hasAccepted = true;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    do {
      await this.#clock.yield();
      for (let count = 0; this.#hasAccepted && count < MAX_ACCEPT_ITERATIONS; count++) {
        this.#hasAccepted = false;
        await this.#clock.yield();
      }
      for (const start of this.#waiting.splice(0, MAX_BATCH)) start();
    } while (this.#waiting.length > 0);
    this.#isRunning = false;
  }
}

/**
 * Lets HTTP/1 requests wait in the queue, and drops those whose client leaves meanwhile. The first request of a
 * connection doesn't wait: health checkers may close their side after it, and Node.js then sends no response.
 */
export function queueHttp(queue: RequestQueue, serve: HttpHandler): HttpHandler {
  return (request, response) => {
    const { socket } = request;
    const start = (): void => {
      if (!socket.destroyed && !response.destroyed) serve(request, response);
    };
    if (socket.bytesWritten === 0) start();
    else queue.add(start);
  };
}
