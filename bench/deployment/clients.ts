import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { Load, type LoadResult, responseOf } from '../../test/e2e/services/load.ts';
import { SLOW_PATH } from '../reloads/upstreams.ts';
import { sleep } from '../timeout.ts';
import { senderOf } from './app.ts';

export const TIMEOUT_MS = 90_000;
/** nginx 1.22 needs an address of its own for HTTP/2 without TLS. */
export const HTTP2_HOST = '127.0.0.2';
/** For each load balancer, and each kind of long request. */
const LONG_EVERY_MS = 1_000;
/** The pause of a client that keeps its connection. */
const PAUSE_MS = 50;
const UPLOAD_PARTS = 16;
/** A server gets a short request about this often, so it may have been in service for this long after its last one. */
const SHORT_GAP_MS = 150;

export interface Workload {
  readonly requestsPerSecond: number;
  readonly slowMs: number;
  readonly uploadMs: number;
  /** How long some clients wait between connecting and sending. */
  readonly silenceMs: number;
}

/** All kinds of clients of some load balancers. None repeats a request. */
export class Clients {
  readonly #ports: readonly number[];
  readonly #workload: Workload;
  /** By server, the time of its last response, and of its last one to a client that keeps no request waiting. */
  readonly #respondedAt = new Map<string, number>();
  readonly #inServiceAt = new Map<string, number>();
  /** The uploads and late requests that have been sent completely. */
  readonly #delayed: { readonly connectedAt: number; readonly sentAt: number }[] = [];
  readonly #failures: string[] = [];
  #requests = 0;
  #isRunning = true;

  constructor(balancers: readonly { readonly port: number }[], workload: Workload) {
    this.#ports = balancers.map(({ port }) => port);
    this.#workload = workload;
  }

  /** Sends requests, and runs `action` once there are as many long ones as later on. */
  async during<T>(action: () => Promise<T>): Promise<T & LoadResult & { readonly durationMs: number }> {
    const { requestsPerSecond, uploadMs, silenceMs } = this.#workload;
    const ports = this.#ports;
    const onResponse = (response: string): void => this.#record(response, true);
    const loads = ports.map((port) => new Load(port, requestsPerSecond / ports.length, { onResponse }));
    const open = ports.flatMap((port) => [this.#keepAlive(port), this.#http2(port)]);
    const head = (line: string): string => `${line} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n`;
    const upload = [
      `${head('POST /')}content-length: ${UPLOAD_PARTS}\r\n\r\n`,
      ...Array<string>(UPLOAD_PARTS).fill('x'),
    ];
    const timer = setInterval(() => {
      for (const port of ports)
        open.push(
          this.#send(port, [`${head(`GET ${SLOW_PATH}`)}\r\n`], 0),
          this.#send(port, upload, uploadMs / UPLOAD_PARTS),
          this.#send(port, ['', `${head('GET /')}\r\n`], silenceMs),
        );
    }, LONG_EVERY_MS);
    const stop = async (): Promise<LoadResult> => {
      clearInterval(timer);
      this.#isRunning = false;
      const results = await Promise.all(loads.map((load) => load.stop()));
      await Promise.all(open);
      return {
        requests: results.reduce((sum, { requests }) => sum + requests, this.#requests),
        failures: [...results.flatMap(({ failures }) => failures), ...this.#failures],
      };
    };

    await this.untilSteady();
    const startMs = performance.now();
    const result = await action().catch(async (error: unknown) => {
      await stop();
      throw error;
    });
    return { ...result, durationMs: performance.now() - startMs, ...(await stop()) };
  }

  /** Resolves when the long requests that are open have all begun since the call. */
  untilSteady(): Promise<void> {
    return sleep(Math.max(this.#workload.slowMs, this.#workload.uploadMs));
  }

  hasReached(server: string): boolean {
    return this.#respondedAt.has(server);
  }

  /**
   * The time since these servers have last responded, or since the last request has been completed that was accepted
   * while they were in service, whichever is shorter.
   */
  msSinceLastRequest(servers: readonly string[]): number {
    const latest = (times: ReadonlyMap<string, number>) =>
      Math.max(...servers.map((name) => times.get(name) ?? 0));
    const removedAt = latest(this.#inServiceAt) + SHORT_GAP_MS;
    const accepted = this.#delayed.filter(({ connectedAt }) => connectedAt < removedAt);
    return performance.now() - Math.max(latest(this.#respondedAt), ...accepted.map(({ sentAt }) => sentAt));
  }

  #record(response: string, isShort: boolean): void {
    this.#respondedAt.set(senderOf(response), performance.now());
    if (isShort) this.#inServiceAt.set(senderOf(response), performance.now());
  }

  /** Sends one request over a new connection, with pauses between its parts. */
  async #send(port: number, [first = '', ...parts]: readonly string[], pauseMs: number): Promise<void> {
    this.#requests++;
    const connectedAt = performance.now();
    const socket = connect(port, '127.0.0.1');
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy(new Error('no answer in time')));
    const answered = responseOf(socket);
    socket.write(first);
    for (const part of parts) {
      await sleep(pauseMs);
      if (socket.writable) socket.write(part);
    }
    if (parts.length > 0) this.#delayed.push({ connectedAt, sentAt: performance.now() });
    const response = await answered;
    if (response.startsWith('HTTP/1.1 200 ')) this.#record(response, false);
    else this.#failures.push(response.slice(0, 40));
  }

  async #keepAlive(port: number): Promise<void> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    await this.#repeat(async () => {
      const request = get({ host: '127.0.0.1', port, agent, signal: AbortSignal.timeout(TIMEOUT_MS) });
      const [response] = await once(request, 'response').catch((error: Error) => {
        if (!request.reusedSocket || error.name === 'AbortError') throw error;
        return [];
      });
      return response && { status: response.statusCode, body: await text(response) };
    });
    agent.destroy();
  }

  async #http2(port: number): Promise<void> {
    let session: ClientHttp2Session | undefined;
    await this.#repeat(async () => {
      const isReused = session !== undefined && !session.closed && !session.destroyed;
      // The error of a session is also that of its stream.
      if (session === undefined || !isReused)
        session = connectHttp2(`http://${HTTP2_HOST}:${port}`).on('error', () => {});
      const stream = session.request({ ':path': '/' }, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      let status: number | undefined;
      stream.on('response', (headers) => {
        status = headers[':status'];
      });
      const body = await text(stream).catch((error: Error) => {
        if (!isReused || status !== undefined || error.name === 'AbortError') throw error;
        return '';
      });
      return isReused && status === undefined ? undefined : { status, body };
    });
    session?.destroy();
  }

  /** `request` resolves with undefined if its connection had been used before, and was closed without a response. */
  async #repeat(
    request: () => Promise<{ readonly status: number | undefined; readonly body: string } | undefined>,
  ): Promise<void> {
    while (this.#isRunning) {
      this.#requests++;
      try {
        const response = await request();
        if (response === undefined) this.#failures.push('idle connection closed');
        else if (response.status === 200) this.#record(response.body, true);
        else this.#failures.push(`status ${response.status} over a kept connection`);
      } catch (error) {
        this.#failures.push(String(error).slice(0, 40));
      }
      await sleep(PAUSE_MS);
    }
  }
}
