import { once } from 'node:events';
import http2, { type IncomingHttpHeaders } from 'node:http2';
import { Duplex } from 'node:stream';
import { ACK, frame, HEADERS, settings } from '../../unit/server/http2-wire.ts';

const END_STREAM = 1;
const END_HEADERS = 4;
/** `:status: 200` in the static table, which leaves the dynamic table as it is. */
const STATUS_200 = Buffer.from([0x88]);

/**
 * Decodes the header blocks of one connection with Node's HTTP/2 client, which also rejects what a response must not
 * contain. Blocks must be given in the order in which they arrived.
 */
export class HeaderDecoder {
  readonly #wire = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  readonly #session;
  readonly #connected: Promise<void>;

  /** `headerTableSize`: what the client has announced to the server. */
  constructor(headerTableSize = 4096) {
    this.#session = http2.connect('http://nowhere', {
      createConnection: () => this.#wire,
      settings: { headerTableSize, maxFrameSize: 2 ** 24 - 1 },
    });
    this.#session.on('error', () => {});
    this.#connected = this.#connect();
  }

  async #connect(): Promise<void> {
    await once(this.#session, 'connect');
    this.#wire.push(settings());
    // Node's client rejects an acknowledgement or a response for frames that it hasn't sent yet.
    await new Promise(setImmediate);
    this.#wire.push(ACK);
  }

  /** Decodes the headers or the trailers of a response. */
  async decode(block: Buffer, kind: 'response' | 'trailers'): Promise<IncomingHttpHeaders> {
    await this.#connected;
    const request = this.#session.request({ ':path': '/' });
    if (request.pending) await once(request, 'ready');
    await new Promise(setImmediate);
    const decoded = once(request, kind);
    const stream = request.id ?? 0;
    if (kind === 'trailers') {
      request.resume();
      this.#wire.push(frame(HEADERS, END_HEADERS, stream, STATUS_200));
    }
    this.#wire.push(frame(HEADERS, END_HEADERS | END_STREAM, stream, block));
    const [headers] = (await decoded) as [IncomingHttpHeaders];
    request.on('error', () => {}).close();
    return headers;
  }

  close(): void {
    this.#session.destroy();
  }
}
