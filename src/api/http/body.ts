import type { IncomingMessage, ServerResponse } from 'node:http';
import { ConfetdError } from '../../base/errors.js';
import { json, send } from './answer.js';

/**
 * The body of a request. It is read or discarded, and its length is limited in both cases: a client must not be able to
 * send data forever. The server limits the time.
 */
export class RequestBody {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #maxBytes: number;
  #isTaken = false;

  constructor(request: IncomingMessage, response: ServerResponse, maxBytes: number) {
    this.#request = request;
    this.#response = response;
    this.#maxBytes = maxBytes;
  }

  /** Must be called in the turn in which the request arrived. Rejects if the body is too long or incomplete. */
  async read(): Promise<Buffer> {
    this.#isTaken = true;
    if (this.#isAnnouncedTooLong()) throw this.#refusal();
    const chunks: Buffer[] = [];
    await this.#receive((chunk) => chunks.push(chunk));
    const [first] = chunks;
    return chunks.length === 1 && first !== undefined ? first : Buffer.concat(chunks);
  }

  /** Refuses a request that announces a longer body; returns whether it did. */
  refuse(): boolean {
    if (!this.#isAnnouncedTooLong()) return false;
    send(this.#response, json(413, { error: this.#refusal().message }));
    return true;
  }

  /** Discards a body that nothing has read. */
  discard(): void {
    const { headers } = this.#request;
    if (this.#isTaken || (headers['content-length'] ?? headers['transfer-encoding']) === undefined) return;
    this.#receive(() => {}).catch((error: ConfetdError) => {
      if (this.#response.headersSent) this.#request.socket.destroy();
      else send(this.#response, json(413, { error: error.message }));
    });
  }

  #isAnnouncedTooLong(): boolean {
    return Number(this.#request.headers['content-length'] ?? 0) > this.#maxBytes;
  }

  #receive(take: (chunk: Buffer) => void): Promise<void> {
    const request = this.#request;
    return new Promise((complete, failed) => {
      const left = () => {
        if (!request.readableEnded) failed(new ConfetdError('cancelled', 'the client has disconnected'));
      };
      let bytes = 0;
      const receive = (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes <= this.#maxBytes) return take(chunk);
        request.off('data', receive);
        failed(this.#refusal());
      };
      request.on('error', left);
      request.on('close', left);
      request.on('end', complete);
      request.on('data', receive);
    });
  }

  /** The rest of the body isn't read, so the connection can't be used for another request. */
  #refusal(): ConfetdError {
    if (!this.#response.headersSent) {
      this.#response.setHeader('Connection', 'close');
      this.#response.once('finish', () => this.#request.socket.destroySoon());
    }
    return new ConfetdError('invalid_argument', `the request's body is longer than ${this.#maxBytes} bytes`);
  }
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}
