import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
} from 'node:http2';
import { ConfetdError, type ErrorCode, messageOf } from '../../../lib/index.js';
import { framed, MessageReader } from '../../../proto/index.js';
import { connectError } from './connect-error.js';

/** A method of the generated service. */
export interface CalledMethod<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** A gRPC call to a peer. */
export class OutgoingCall<Request, Response> {
  /** Resolves when the call ends, with undefined for success. Never rejects. */
  readonly ended: Promise<ConfetdError | undefined>;
  readonly #stream: ClientHttp2Stream;
  readonly #method: CalledMethod<Request, Response>;
  readonly #url: string;
  readonly #reader: MessageReader;
  #status: ConfetdError | null | undefined;
  #failure: unknown;
  #resolveNext: ((response: Response) => void) | undefined;
  #buffered: Response[] = [];

  /** `maxBytes` limits the size of each response; `url` is the peer's, for error messages. */
  constructor(
    session: ClientHttp2Session,
    method: CalledMethod<Request, Response>,
    url: string,
    maxBytes: number,
  ) {
    this.#method = method;
    this.#url = url;
    this.#reader = new MessageReader(maxBytes);
    this.#stream = session.request(
      {
        ':method': 'POST',
        ':path': method.path,
        'content-type': 'application/grpc+proto',
        te: 'trailers',
      },
      { endStream: false },
    );
    const onHeaders = (headers: IncomingHttpHeaders): void => {
      this.#status ??= parseStatus(headers, url);
    };
    this.#stream.on('response', onHeaders);
    this.#stream.on('trailers', onHeaders);
    this.#stream.on('data', (chunk: Buffer) => this.#onData(chunk));
    // If the peer has ended the call, it doesn't need any more data.
    this.#stream.on('end', () => this.#stream.close(constants.NGHTTP2_CANCEL));
    this.#stream.on('error', (error) => {
      this.#failure ??= error;
    });
    this.ended = new Promise((resolve) => {
      this.#stream.on('close', () => resolve(this.#finalError()));
    });
  }

  request(request: Request): void {
    this.write(framed(this.#method.requestSerialize(request)));
  }

  /** Sends a frame. Returns false if the caller must wait for {@link onceDrained} before the next write. */
  write(frame: Buffer): boolean {
    return this.#stream.write(frame);
  }

  onceDrained(listener: () => void): void {
    this.#stream.once('drain', listener);
  }

  /** Sends a frame that consists of several buffers. Resolves when they may be reused, or when the call has ended. */
  send(buffers: readonly Buffer[]): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#stream.off('close', done);
        resolve();
      };
      this.#stream.once('close', done);
      this.#stream.cork();
      for (const buffer of buffers) this.#stream.write(buffer, buffer === buffers.at(-1) ? done : undefined);
      this.#stream.uncork();
    });
  }

  get isClosed(): boolean {
    return this.#stream.destroyed || this.#stream.closed;
  }

  /** Ends the request side of the call. */
  end(): void {
    this.#stream.end();
  }

  /** Aborts the call. */
  cancel(): void {
    this.#stream.close(constants.NGHTTP2_CANCEL);
    this.#stream.destroy();
  }

  /** The next response. Rejects if the call ends first. */
  next(): Promise<Response> {
    const response = this.#buffered.shift();
    if (response !== undefined) return Promise.resolve(response);
    return new Promise((resolve, reject) => {
      this.#resolveNext = resolve;
      void this.ended.then((error) =>
        reject(error ?? new ConfetdError('unavailable', `${this.#url}: the call ended without a response`)),
      );
    });
  }

  #onData(chunk: Buffer): void {
    try {
      for (const bytes of this.#reader.read(chunk)) {
        const response = this.#method.responseDeserialize(bytes);
        const resolveNext = this.#resolveNext;
        this.#resolveNext = undefined;
        if (resolveNext !== undefined) resolveNext(response);
        // None of our methods returns more than one response at a time.
        else if (this.#buffered.length === 0) this.#buffered.push(response);
        else throw new ConfetdError('invalid_argument', 'more responses than requested');
      }
    } catch (error) {
      this.#failure = new ConfetdError(
        'unavailable',
        `${this.#url} sent an invalid response: ${messageOf(error)}`,
      );
      this.cancel();
    }
  }

  #finalError(): ConfetdError | undefined {
    if (this.#failure instanceof ConfetdError) return this.#failure;
    if (this.#status instanceof ConfetdError) return this.#status;
    if (this.#status === null) return undefined;
    if (this.#failure !== undefined) return connectError(this.#url, this.#failure);
    return new ConfetdError('unavailable', `${this.#url}: the connection was closed`);
  }
}

/** Error codes for the gRPC statuses that members use (grpc/doc/statuscodes.md). */
const CODES: Readonly<Record<string, ErrorCode>> = {
  '3': 'invalid_argument',
  '8': 'resource_exhausted',
  '12': 'unimplemented',
  '13': 'internal',
  '15': 'data_loss',
};

/** The status of a call according to its headers or trailers: null for OK, undefined if they contain no status. */
function parseStatus(headers: IncomingHttpHeaders, url: string): ConfetdError | null | undefined {
  const httpStatus = headers[':status'];
  const status = headers['grpc-status'];
  if (status === '0') return null;
  if (typeof status !== 'string') {
    if (httpStatus === undefined || Number(httpStatus) === 200) return undefined;
    return new ConfetdError(
      'unavailable',
      `${url} returned HTTP status ${String(httpStatus)}: it is not a confetd member`,
    );
  }
  const text = headers['grpc-message'];
  const message = typeof text === 'string' ? percentDecode(text) : `gRPC status ${status}`;
  return new ConfetdError(CODES[status] ?? 'unavailable', `${url}: ${message}`);
}

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
