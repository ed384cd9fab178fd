import type { IncomingHttpHeaders } from 'node:http';
import { constants } from 'node:http2';
import type { Socket } from 'node:net';
import { Readable, Writable } from 'node:stream';
import { CHUNK_OVERHEAD_BYTES } from '../http/body.ts';
import type { IncomingRequest, OutgoingResponse } from '../http/messages.ts';
import { toHeaderObject } from './request-headers.ts';
import type { Http2Stream } from './stream.ts';

/** Headers that belong to HTTP/1.1's connections (RFC 9113, section 8.2.2). */
const CONNECTION_SPECIFIC = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);
/** Headers that aren't lists. As over HTTP/1.1, the first value counts. */
const SINGLE_VALUED = new Set(['authorization', 'content-length', 'content-type', 'host']);

/** The request on an HTTP/2 stream. The client may send more of the body only as it is read. */
export class Http2Request extends Readable implements IncomingRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: readonly string[];
  readonly #stream: Http2Stream;
  /** Chunks that have arrived since the buffer was last empty. */
  #chunks = 0;

  constructor(stream: Http2Stream) {
    super();
    this.#stream = stream;
    this.method = stream.headers.method;
    this.url = stream.headers.path;
    this.rawHeaders = toHttp1Fields(stream);
    this.headers = byName(this.rawHeaders);
  }

  get socket(): Socket {
    return this.#stream.socket as Socket;
  }

  get complete(): boolean {
    return this.#stream.isRequestComplete;
  }

  receive(bytes: Buffer): void {
    if (bytes.length > 0) {
      this.#chunks++;
      // A copy, because a view would keep everything in memory that was read from the socket with it.
      this.push(Buffer.alloc(bytes.length, bytes));
    }
    if (this.complete) this.push(null);
    this.#updateFlowControl();
  }

  override read(size?: number): unknown {
    const chunk: unknown = super.read(size);
    this.#updateFlowControl();
    return chunk;
  }

  override _read(): void {}

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    if (!this.complete) this.#stream.fail(constants.NGHTTP2_CANCEL);
    callback(error);
  }

  #updateFlowControl(): void {
    if (this.readableLength === 0) this.#chunks = 0;
    this.#stream.setRetainedBytes(this.readableLength + this.#chunks * CHUNK_OVERHEAD_BYTES);
    this.#stream.setPaused(this.readableLength > 0);
  }
}

/** The headers that the same request would have over HTTP/1.1 (RFC 9113, section 8.3.1). */
function toHttp1Fields({ headers, hasBody }: Http2Stream): string[] {
  const host = headers.get(':authority') ?? headers.get('host');
  const fields = host === undefined ? [] : ['host', host];
  for (let at = 0; at < headers.fields.length; at += 2) {
    const name = headers.fields[at] as string;
    if (!name.startsWith(':') && name !== 'host') fields.push(name, headers.fields[at + 1] as string);
  }
  if (hasBody && headers.get('content-length') === undefined) fields.push('transfer-encoding', 'chunked');
  return fields;
}

function byName(fields: readonly string[]): IncomingHttpHeaders {
  const headers: Record<string, string> = Object.create(null);
  for (let at = 0; at < fields.length; at += 2) {
    const [name, value] = [fields[at] as string, fields[at + 1] as string];
    if (headers[name] === undefined) headers[name] = value;
    else if (!SINGLE_VALUED.has(name)) headers[name] += `, ${value}`;
  }
  return headers;
}

/** The response on an HTTP/2 stream. A write is complete when all of it has been sent. */
export class Http2Response extends Writable implements OutgoingResponse {
  readonly req: Http2Request;
  statusCode = 200;
  headersSent = false;
  readonly #stream: Http2Stream;
  #onSent: (() => void) | undefined;

  constructor(stream: Http2Stream, request: Http2Request) {
    super();
    this.req = request;
    this.#stream = stream;
  }

  writeHead(status: number, headers: readonly string[]): void {
    this.statusCode = status;
    this.headersSent = true;
    const fields = [':status', String(status)];
    for (let at = 0; at < headers.length; at += 2) {
      const [name, value] = [(headers[at] as string).toLowerCase(), headers[at + 1] as string];
      if (name === 'connection' && value === 'close') this.#stream.drainConnection();
      if (!CONNECTION_SPECIFIC.has(name)) fields.push(name, value);
    }
    this.#stream.respond(toHeaderObject(fields));
  }

  /** The connection sends the headers at the end of this iteration of the event loop anyway. */
  flushHeaders(): void {}

  /** Must be called when some of the queued data has been sent. */
  onReady(): void {
    if (this.#stream.unsentBytes > 0) return;
    const onSent = this.#onSent;
    this.#onSent = undefined;
    onSent?.();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: () => void): void {
    if (chunk.length > 0) this.#stream.write([chunk]);
    if (this.#stream.isClosed) this.destroy();
    else if (this.#stream.unsentBytes === 0) callback();
    else this.#onSent = callback;
  }

  override _final(callback: () => void): void {
    this.#stream.end();
    callback();
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#stream.reset(constants.NGHTTP2_INTERNAL_ERROR);
    this.req.destroy();
    callback(error);
  }
}
