import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { Readable } from 'node:stream';
import { REQUIRE_AUTHENTICATION, restrictionOf } from '../authorization/restricted-callers.js';
import { fail } from '../grpc/response.js';
import type { GrpcStatus } from '../grpc/status.js';
import { HeaderEncoder } from '../http2/hpack/encoder.js';
import type { Http2Stream, StreamReceiver } from '../http2/stream.js';

const ENCODER = new HeaderEncoder();

/** A client's call: reading it gives the request, as received. */
export class ClientCall extends Readable implements StreamReceiver {
  readonly headers: OutgoingHttpHeaders;
  readonly #stream: Http2Stream;
  readonly #ended: () => void;
  /** What has been read of the request, and is still in the reader's memory. */
  retainedBytes = 0;
  /** The client has left. */
  onLeft = (): void => {};
  /** Everything that was written has been sent. */
  onSent = (): void => {};

  /** `ended` is called once: the response is complete, or the client has left. */
  constructor(stream: Http2Stream, ended: () => void) {
    super();
    this.#stream = stream;
    this.#ended = ended;
    this.headers = headersOf(stream.headers.fields);
    if (restrictionOf(stream.socket) !== undefined) this.headers[REQUIRE_AUTHENTICATION] = 'true';
    stream.receiveWith(this);
  }

  get isOver(): boolean {
    return this.#stream.isOver;
  }

  get path(): string {
    return this.#stream.headers.path;
  }

  get via(): string | undefined {
    return [this.headers.via ?? []].flat().join(', ') || undefined;
  }

  /** Whether the response has begun. */
  get hasBegun(): boolean {
    return this.#stream.hasResponse;
  }

  override _read(): void {
    this.#stream.keep(this.readableLength + this.retainedBytes);
    this.#stream.pause(false);
  }

  data(bytes: Buffer): void {
    if (!this.push(bytes)) this.#stream.pause(true);
    this.#stream.keep(this.readableLength + this.retainedBytes);
    if (this.#stream.hasRequest) this.push(null);
  }

  sent(): void {
    if (this.#stream.unsentBytes === 0) this.onSent();
  }

  aborted(): void {
    this.destroy();
    this.#ended();
    this.onLeft();
  }

  respond(headers: IncomingHttpHeaders, isEnd: boolean): void {
    this.#stream.respond(ENCODER.encode(fieldsOf(headers)), isEnd);
    if (isEnd) this.#ended();
  }

  /** Returns false if the rest should wait for {@link onSent}. */
  write(bytes: Buffer): boolean {
    this.#stream.write(bytes);
    return this.#stream.unsentBytes === 0;
  }

  end(trailers: IncomingHttpHeaders): void {
    this.#stream.end(ENCODER.encode(fieldsOf(trailers)));
    this.#ended();
  }

  /** Ends the call with a status of this proxy, before or after the response has begun. */
  fail(status: GrpcStatus): void {
    fail(this.#stream, status);
    this.#ended();
  }

  reset(code: number): void {
    this.#stream.reset(code);
    this.#ended();
  }
}

function headersOf(fields: readonly string[]): OutgoingHttpHeaders {
  const headers: Record<string, string[]> = {};
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at] as string;
    headers[name] = [...(headers[name] ?? []), fields[at + 1] as string];
  }
  return Object.fromEntries(
    Object.entries(headers).map(([name, values]) => [name, values.length === 1 ? values[0] : values]),
  );
}

function fieldsOf(headers: IncomingHttpHeaders): string[] {
  return Object.entries(headers).flatMap(([name, value]) =>
    [value ?? []].flat().flatMap((each) => [name, String(each)]),
  );
}
