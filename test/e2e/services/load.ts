import { connect, type Socket } from 'node:net';

const TICK_MS = 10;
const TIMEOUT_MS = 10_000;
/** More open requests mean that this process can't keep up, or that the server isn't responding. */
const MAX_OPEN = 2_000;
/** If this process falls behind further, it skips requests. All of them at once would exceed nginx's 512 connections. */
const MAX_BACKLOG_SECONDS = 1;

export interface LoadResult {
  readonly requests: number;
  /** One entry per failed request, such as `HTTP/1.1 503` or `read ECONNRESET`. */
  readonly failures: readonly string[];
}

export interface LoadOptions {
  /** Receives each successful response, with its headers. */
  readonly onResponse?: (response: string) => void;
  readonly onFailure?: (failure: string) => void;
  readonly method?: 'GET' | 'POST';
  /** The `Host` header of the requests. */
  readonly host?: string;
  /** Opens a connection; by default with plain TCP. */
  readonly connect?: (port: number) => Socket;
}

/** Sends HTTP requests at a constant rate, each on a new connection, until `stop` is called. */
export class Load {
  readonly #port: number;
  readonly #options: LoadOptions;
  readonly #failures: string[] = [];
  readonly #timer: NodeJS.Timeout;
  readonly #open = new Set<Promise<void>>();
  readonly #endless = new Set<Socket>();
  #requests = 0;

  constructor(port: number, perSecond: number, options: LoadOptions = {}) {
    this.#port = port;
    this.#options = options;
    let skipped = 0;
    const start = performance.now();
    this.#timer = setInterval(
      () => {
        const due = ((performance.now() - start) / 1000) * perSecond;
        skipped = Math.max(skipped, due - this.#requests - perSecond * MAX_BACKLOG_SECONDS);
        while (this.#requests + skipped < due) {
          this.#requests++;
          if (this.#open.size < MAX_OPEN) this.send();
          else this.#fail('not sent: too many open requests');
        }
      },
      Math.max(TICK_MS, 1000 / perSecond),
    );
  }

  /** Sends one more request, whose response may take longer. */
  send(path = '/', timeoutMs = TIMEOUT_MS): void {
    const socket = this.#request(path);
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no answer in time')));
    const sent: Promise<void> = responseOf(socket).then((response) => {
      this.#open.delete(sent);
      if (response.startsWith('HTTP/1.1 200 ')) this.#options.onResponse?.(response);
      else this.#fail(response);
    });
    this.#open.add(sent);
  }

  /** Sends a request that outlasts the load. It has failed if it ends before `stop` is called. */
  sendEndless(path: string): void {
    const socket = this.#request(path);
    this.#endless.add(socket);
    void responseOf(socket).then((response) => {
      if (this.#endless.delete(socket)) this.#fail(`ended early: ${response}`);
    });
  }

  /** Stops sending, and resolves when all open requests have finished. */
  async stop(): Promise<LoadResult> {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
    for (const socket of this.#endless) socket.destroy();
    this.#endless.clear();
    return { requests: this.#requests, failures: this.#failures };
  }

  /** Uses a raw socket, because Node's HTTP client would need most of a core for 500 requests per second. */
  #request(path: string): Socket {
    const socket = this.#options.connect?.(this.#port) ?? connect(this.#port, '127.0.0.1');
    const { method = 'GET', host = 'a' } = this.#options;
    socket.write(`${method} ${path} HTTP/1.1\r\nhost: ${host}\r\nconnection: close\r\n\r\n`);
    return socket;
  }

  #fail(response: string): void {
    const failure = response.slice(0, 40);
    this.#failures.push(failure);
    this.#options.onFailure?.(failure);
  }
}

/** Resolves with all that the server has sent, or with the message of an error. */
export function responseOf(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    socket.setEncoding('latin1').on('data', (text) => {
      response += text;
    });
    socket.on('error', (error) => {
      response = error.message;
    });
    socket.on('close', () => resolve(response));
  });
}
