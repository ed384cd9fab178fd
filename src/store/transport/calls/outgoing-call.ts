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
  readonly #whom: string;
  readonly #reader: MessageReader;
  #status: ConfetdError | null | undefined;
  #failure: unknown;
  #waiting: ((response: Response) => void) | undefined;
  #arrived: Response[] = [];

  /** Each response may have up to `maxBytes`; `whom` is the peer's URL, for error messages. */
  constructor(
    session: ClientHttp2Session,
    method: CalledMethod<Request, Response>,
    whom: string,
    maxBytes: number,
  ) {
    this.#method = method;
    this.#whom = whom;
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
    const read = (headers: IncomingHttpHeaders): void => {
      this.#status ??= statusError(headers, whom);
    };
    this.#stream.on('response', read);
    this.#stream.on('trailers', read);
    this.#stream.on('data', (chunk: Buffer) => this.#read(chunk));
    // If the peer has ended the call, it doesn't need any more data.
    this.#stream.on('end', () => this.#stream.close(constants.NGHTTP2_CANCEL));
    this.#stream.on('error', (error) => {
      this.#failure ??= error;
    });
    this.ended = new Promise((resolve) => {
      this.#stream.on('close', () => resolve(this.#outcome()));
    });
  }

  request(request: Request): void {
    this.write(framed(this.#method.requestSerialize(request)));
  }

  /** Sends a frame. Returns false if the caller must wait for {@link onceDrained} before the next write. */
  write(frame: Buffer): boolean {
    return this.#stream.write(frame);
  }

  onceDrained(then: () => void): void {
    this.#stream.once('drain', then);
  }

  /** Sends the pieces of a frame. Resolves when their buffers may be reused, or when the call has ended. */
  send(pieces: readonly Buffer[]): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#stream.off('close', done);
        resolve();
      };
      this.#stream.once('close', done);
      this.#stream.cork();
      for (const piece of pieces) this.#stream.write(piece, piece === pieces.at(-1) ? done : undefined);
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
    const response = this.#arrived.shift();
    if (response !== undefined) return Promise.resolve(response);
    return new Promise((resolve, reject) => {
      this.#waiting = resolve;
      void this.ended.then((error) =>
        reject(error ?? new ConfetdError('unavailable', `${this.#whom}: the call ended without a response`)),
      );
    });
  }

  #read(chunk: Buffer): void {
    try {
      for (const bytes of this.#reader.read(chunk)) {
        const response = this.#method.responseDeserialize(bytes);
        const waiting = this.#waiting;
        this.#waiting = undefined;
        if (waiting !== undefined) waiting(response);
        // None of our methods returns more than one response at a time.
        else if (this.#arrived.length === 0) this.#arrived.push(response);
        else throw new ConfetdError('invalid_argument', 'more responses than requested');
      }
    } catch (error) {
      this.#failure = new ConfetdError(
        'unavailable',
        `${this.#whom} sent an invalid response: ${messageOf(error)}`,
      );
      this.cancel();
    }
  }

  #outcome(): ConfetdError | undefined {
    if (this.#failure instanceof ConfetdError) return this.#failure;
    if (this.#status instanceof ConfetdError) return this.#status;
    if (this.#status === null) return undefined;
    if (this.#failure !== undefined) return connectError(this.#whom, this.#failure);
    return new ConfetdError('unavailable', `${this.#whom}: the connection was closed`);
  }
}

/** The gRPC statuses that members use (grpc/doc/statuscodes.md). */
const CODES: Readonly<Record<string, ErrorCode>> = {
  '3': 'invalid_argument',
  '8': 'resource_exhausted',
  '12': 'unimplemented',
  '13': 'internal',
  '15': 'data_loss',
};

/**
 * The result of a call according to its headers or trailers: undefined if they don't contain one, null for success. The
 * error message begins with `whom`.
 */
function statusError(headers: IncomingHttpHeaders, whom: string): ConfetdError | null | undefined {
  const httpStatus = headers[':status'];
  const status = headers['grpc-status'];
  if (status === '0') return null;
  if (typeof status !== 'string') {
    if (httpStatus === undefined || Number(httpStatus) === 200) return undefined;
    return new ConfetdError(
      'unavailable',
      `${whom} returned HTTP status ${String(httpStatus)}: it is not a confetd member`,
    );
  }
  const text = headers['grpc-message'];
  const message = typeof text === 'string' ? decode(text) : `gRPC status ${status}`;
  return new ConfetdError(CODES[status] ?? 'unavailable', `${whom}: ${message}`);
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
