import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { messageOf } from '../../../src/lib/errors.ts';
import { responseOf } from '../../../test/e2e/services/load.ts';
import { sleep } from '../../timeout.ts';
import { upstreamNumber } from '../upstreams.ts';

const TIMEOUT_MS = 120_000;
/** The pause between two requests, as a part of the time waited so far. It limits both the error and the load. */
const PAUSE_FRACTION = 0.02;
/** After this long without an old answer, no more are expected. nginx's old workers listen for 100 ms. */
const QUIET_MS = 300;
/** Shared, because creating one costs more than a handshake. */
const secureContext = createSecureContext();

export interface Ports {
  readonly plain: number;
  readonly tls: number;
}

interface Request {
  readonly isServed: () => Promise<boolean>;
  /** When it last got an old answer, or else when it was first sent. */
  oldAtMs: number;
}

/** Asks a service, over a new connection each time, until it gives an answer. Times are those of `performance.now()`. */
export class Client {
  /** One entry for each failed request. */
  readonly failures: string[] = [];
  readonly #ports: Ports;
  #last: Request | undefined;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Resolves with the time of the first response that meets the condition. */
  untilResponse(host: string, path: string, condition: (response: string) => boolean): Promise<number> {
    return this.#poll(`a response for ${host}`, async () => condition(await this.#get(host, path)));
  }

  untilUpstream(host: string, number: number): Promise<number> {
    return this.untilResponse(host, '/', (response) => upstreamNumber(response) === number);
  }

  /** Resolves with the time of the first of `inARow` responses that come from other upstreams. */
  untilNoUpstream(host: string, number: number, inARow: number): Promise<number> {
    const isOther = async (): Promise<boolean> => upstreamNumber(await this.#get(host, '/')) !== number;
    return this.#poll(`the last response of a server for ${host}`, isOther, inARow);
  }

  untilCertificate(host: string, serial: number): Promise<number> {
    return this.#poll(`the new certificate of ${host}`, async () => (await this.#serial(host)) === serial);
  }

  /** Repeats the request of the last wait until it gets only new answers. Resolves with the time of the last old one. */
  async lastOldAnswer(): Promise<number> {
    if (this.#last === undefined) throw new Error('no change was awaited');
    const start = performance.now();
    while (performance.now() - Math.max(start, this.#last.oldAtMs) < QUIET_MS) {
      if (performance.now() - start > TIMEOUT_MS) throw new Error(`old answers for ${TIMEOUT_MS} ms`);
      await this.#ask(this.#last);
      await sleep(1);
    }
    return this.#last.oldAtMs;
  }

  /** Resolves with whether the answer is new. A failed request is neither new nor old. */
  async #ask(request: Request): Promise<boolean> {
    const isNew = await request.isServed().catch((error) => void this.failures.push(messageOf(error)));
    if (isNew === false) request.oldAtMs = performance.now();
    return isNew === true;
  }

  async #poll(what: string, isServed: () => Promise<boolean>, inARow = 1): Promise<number> {
    const start = performance.now();
    const request = { isServed, oldAtMs: start };
    this.#last = request;
    const times: number[] = [];
    for (;;) {
      if (await this.#ask(request)) {
        if (times.push(performance.now()) === inARow) return Math.min(...times);
        continue;
      }
      times.length = 0;
      const waitedMs = performance.now() - start;
      if (waitedMs > TIMEOUT_MS)
        throw new Error(`${what}: not within ${TIMEOUT_MS} ms, with ${this.failures.length} failed requests`);
      await sleep(waitedMs * PAUSE_FRACTION);
    }
  }

  async #get(host: string, path: string): Promise<string> {
    const socket = connect(this.#ports.plain, '127.0.0.1');
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy(new Error('no answer in time')));
    socket.write(`GET ${path} HTTP/1.1\r\nhost: ${host}\r\nconnection: close\r\n\r\n`);
    const response = await responseOf(socket);
    if (!response.startsWith('HTTP/1.1 200 ')) throw new Error(response.slice(0, 40));
    return response;
  }

  async #serial(servername: string): Promise<number> {
    const address = { host: '127.0.0.1', port: this.#ports.tls };
    const socket = connectTls({ ...address, servername, secureContext, rejectUnauthorized: false });
    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(TIMEOUT_MS) });
      return Number.parseInt(socket.getPeerCertificate().serialNumber, 16);
    } finally {
      socket.destroy();
    }
  }
}
