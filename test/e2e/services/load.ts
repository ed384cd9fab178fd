import { connect } from 'node:net';

const TICK_MS = 10;
const TIMEOUT_MS = 10_000;
/** More open requests mean that this process can't keep up, or that the server isn't responding. */
const MAX_OPEN = 2_000;

export interface LoadResult {
  readonly requests: number;
  /** One entry per failed request, such as `HTTP/1.1 503` or `read ECONNRESET`. */
  readonly failures: readonly string[];
}

/** Sends HTTP requests at a constant rate, each on a new connection, until `stop` is called. */
export class Load {
  readonly #port: number;
  readonly #failures: string[] = [];
  readonly #timer: NodeJS.Timeout;
  readonly #open = new Set<Promise<void>>();
  readonly #onResponse: (response: string) => void;
  #requests = 0;

  /** `onResponse` receives each successful response, with its headers. */
  constructor(port: number, perSecond: number, onResponse: (response: string) => void = () => {}) {
    this.#port = port;
    this.#onResponse = onResponse;
    const start = performance.now();
    this.#timer = setInterval(() => {
      const due = ((performance.now() - start) / 1000) * perSecond;
      while (this.#requests < due) {
        this.#requests++;
        if (this.#open.size < MAX_OPEN) this.send();
        else this.#failures.push('not sent: too many open requests');
      }
    }, TICK_MS);
  }

  /** Sends one more request, whose response may take longer. */
  send(path = '/', timeoutMs = TIMEOUT_MS): void {
    const sent: Promise<void> = this.#exchange(path, timeoutMs).finally(() => this.#open.delete(sent));
    this.#open.add(sent);
  }

  /** Stops sending, and resolves when all open requests have finished. */
  async stop(): Promise<LoadResult> {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
    return { requests: this.#requests, failures: this.#failures };
  }

  /** Uses a raw socket, because Node's HTTP client would need most of a core for 500 requests per second. */
  #exchange(path: string, timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      let response = '';
      const socket = connect(this.#port, '127.0.0.1').setEncoding('latin1');
      socket.on('data', (text) => {
        response += text;
      });
      socket.on('error', (error) => {
        response = error.message;
      });
      socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no answer in time')));
      socket.on('close', () => {
        if (response.startsWith('HTTP/1.1 200 ')) this.#onResponse(response);
        else this.#failures.push(response.slice(0, 40));
        resolve();
      });
      socket.write(`GET ${path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`);
    });
  }
}
