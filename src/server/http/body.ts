import { ConfetdError, GRPC_STATUS } from '../../lib/index.ts';
import type { RequestBudget } from '../connection/request-budget.ts';
import type { IncomingRequest, OutgoingResponse } from './messages.ts';
import { addPresetHeaders, json, send } from './response.ts';

/**
 * The memory overhead of a chunk. It is charged to the server's memory budget for requests, because the client decides
 * how small chunks are.
 */
export const CHUNK_OVERHEAD_BYTES = 512;

/**
 * The body of a request. It is read or discarded, and its length is limited in both cases: a client must not be able to
 * send data forever. The HTTP server's request timeout limits how long it may take.
 */
export class RequestBody {
  readonly #request: IncomingRequest;
  readonly #response: OutgoingResponse;
  readonly #maxBytes: number;
  readonly #budget: RequestBudget | undefined;
  #isRead = false;
  /** Stops receiving, and rejects with the error. */
  #abort: (error: ConfetdError) => void = () => {};

  constructor(
    request: IncomingRequest,
    response: OutgoingResponse,
    maxBytes: number,
    budget?: RequestBudget,
  ) {
    this.#request = request;
    this.#response = response;
    this.#maxBytes = maxBytes;
    this.#budget = budget;
  }

  /** Must be called synchronously when the request arrives. Rejects if the body is too long or incomplete. */
  async read(): Promise<Buffer> {
    this.#isRead = true;
    if (this.#isDeclaredTooLong()) throw this.#tooLongError();
    const chunks: Buffer[] = [];
    let bufferedBytes = 0;
    try {
      await this.#receive((chunk) => {
        chunks.push(chunk);
        bufferedBytes += chunk.length + CHUNK_OVERHEAD_BYTES;
        this.#budget?.set(this, bufferedBytes);
      });
      const [first] = chunks;
      return chunks.length === 1 && first !== undefined ? first : Buffer.concat(chunks);
    } finally {
      // The request's listeners would keep the chunks for as long as its response lasts.
      chunks.length = 0;
      this.#budget?.set(this, 0);
    }
  }

  /** Called when the memory budget for requests is exhausted: responds with status 429, and makes {@link read} reject. */
  evict(): void {
    const message = 'confetd: too many unfinished requests, and this one is among the oldest: send it again';
    const reply = json(429, { error: message, message, code: GRPC_STATUS.resource_exhausted });
    send(this.#response, { ...reply, headers: { Connection: 'close' } });
    this.#abort(new ConfetdError('resource_exhausted', message));
  }

  /** Responds with status 413 if Content-Length exceeds the limit. Returns whether it did. */
  rejectIfTooLong(): boolean {
    if (!this.#isDeclaredTooLong()) return false;
    send(this.#response, json(413, { error: this.#tooLongError().message }));
    return true;
  }

  /** Discards a body that nothing has read. */
  discard(): void {
    const { headers } = this.#request;
    if (this.#isRead || (headers['content-length'] ?? headers['transfer-encoding']) === undefined) return;
    this.#receive(() => {}).catch((error: ConfetdError) => {
      if (this.#response.headersSent) this.#request.destroy();
      else send(this.#response, json(413, { error: error.message }));
    });
  }

  #isDeclaredTooLong(): boolean {
    return Number(this.#request.headers['content-length'] ?? 0) > this.#maxBytes;
  }

  #receive(onChunk: (chunk: Buffer) => void): Promise<void> {
    const request = this.#request;
    return new Promise((resolve, reject) => {
      const onClose = () => {
        if (!request.readableEnded) this.#abort(new ConfetdError('cancelled', 'the client has disconnected'));
      };
      let bytes = 0;
      const receive = (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes <= this.#maxBytes) onChunk(chunk);
        else this.#abort(this.#tooLongError());
      };
      // V8 allocates a function that is assigned directly to a property in the old generation. This one refers to the
      // request, so every request would then survive until a full collection.
      const abort = (error: ConfetdError) => {
        request.off('data', receive);
        reject(error);
      };
      this.#abort = abort;
      request.on('error', onClose);
      request.on('close', onClose);
      request.on('end', resolve);
      request.on('data', receive);
    });
  }

  /** The rest of the body isn't read, so the connection can't be used for another request. */
  #tooLongError(): ConfetdError {
    addPresetHeaders(this.#response, 'Connection', 'close');
    return new ConfetdError('invalid_argument', `the request's body is longer than ${this.#maxBytes} bytes`);
  }
}

export function hasBody({ headers }: IncomingRequest): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}
