import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { Readable } from 'node:stream';
import { REQUIRE_AUTHENTICATION, restrictionMessage } from '../authorization/restricted-callers.ts';
import { endWithError } from '../grpc/response.ts';
import type { GrpcStatus } from '../grpc/status.ts';
import { toHeaderObject } from '../http2/request-headers.ts';
import type { Http2Stream, StreamReceiver } from '../http2/stream.ts';

/** The size of unsent responses above which no more is read from the member. */
const MAX_UNSENT_BYTES = 64 * 1024;

/** The client's side of a proxied gRPC call. Reading this stream yields the raw bytes of the request. */
export class ClientCall extends Readable implements StreamReceiver {
  readonly headers: OutgoingHttpHeaders;
  readonly #stream: Http2Stream;
  readonly #onEnd: () => void;
  /** The bytes of the request that have been read, and are still in the reader's memory. */
  retainedBytes = 0;
  /** Called when the client has cancelled or disconnected. */
  onCancel = (): void => {};
  /** Called when everything that was written has been sent. */
  onDrain = (): void => {};

  /** `onEnd` is called when the response is complete, or the client has cancelled. */
  constructor(stream: Http2Stream, onEnd: () => void) {
    super();
    this.#stream = stream;
    this.#onEnd = onEnd;
    this.headers = toHeaderObject(stream.headers.fields);
    if (restrictionMessage(stream.socket) !== undefined) this.headers[REQUIRE_AUTHENTICATION] = 'true';
    stream.setReceiver(this);
  }

  get isClosed(): boolean {
    return this.#stream.isClosed;
  }

  get path(): string {
    return this.#stream.headers.path;
  }

  get via(): string | undefined {
    return [this.headers.via ?? []].flat().join(', ') || undefined;
  }

  get headersSent(): boolean {
    return this.#stream.headersSent;
  }

  override _read(): void {
    this.#stream.setRetainedBytes(this.readableLength + this.retainedBytes);
    this.#stream.setPaused(false);
  }

  onData(bytes: Buffer): void {
    if (!this.push(bytes)) this.#stream.setPaused(true);
    this.#stream.setRetainedBytes(this.readableLength + this.retainedBytes);
    if (this.#stream.isRequestComplete) this.push(null);
  }

  onReady(): void {
    if (this.#stream.unsentBytes === 0) this.onDrain();
  }

  onAbort(): void {
    this.destroy();
    this.#onEnd();
    this.onCancel();
  }

  respond(headers: IncomingHttpHeaders, isEnd: boolean): void {
    this.#stream.respond(headers, isEnd);
    if (isEnd) this.#onEnd();
  }

  /** Returns false if the rest should wait for {@link onDrain}. */
  write(bytes: Buffer): boolean {
    this.#stream.write([bytes]);
    return this.#stream.unsentBytes <= MAX_UNSENT_BYTES;
  }

  end(trailers: IncomingHttpHeaders): void {
    this.#stream.end(trailers);
    this.#onEnd();
  }

  /** Ends the call with a status of this proxy, before or after the response has begun. */
  fail(status: GrpcStatus): void {
    endWithError(this.#stream, status);
    this.#onEnd();
  }

  reset(code: number): void {
    this.#stream.reset(code);
    this.#onEnd();
  }
}
