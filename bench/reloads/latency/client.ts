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
/** Shared, because creating one costs more than a handshake. */
const secureContext = createSecureContext();

export interface Ports {
  readonly plain: number;
  readonly tls: number;
}

/** Asks a service, over a new connection each time, until it gives an answer. Times are those of `performance.now()`. */
export class Client {
  /** One entry for each failed request. */
  readonly failures: string[] = [];
  readonly #ports: Ports;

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

  async #poll(what: string, isServed: () => Promise<boolean>, inARow = 1): Promise<number> {
    const start = performance.now();
    const times: number[] = [];
    for (;;) {
      if (await isServed().catch((error) => void this.failures.push(messageOf(error)))) {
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
