import {
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { unescape as percentDecoded } from 'node:querystring';
import { ConfetdError, messageOf } from '../../../lib/index.ts';
import { framed, MessageReader } from '../../../proto/index.ts';

/** A method of the generated service. */
export interface CalledMethod<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

export type CallFailure =
  /** The server has ended the call with a status other than OK. */
  | { readonly type: 'status'; readonly status: number; readonly message: string }
  | { readonly type: 'invalidResponse'; readonly message: string }
  /** The call has ended without a status, or with fewer responses than were awaited. */
  | { readonly type: 'incomplete'; readonly httpStatus?: number; readonly cause?: unknown };

export interface CallOptions<Response> {
  /** Opens a stream with these headers, and any of the caller's own. */
  readonly open: (headers: OutgoingHttpHeaders) => ClientHttp2Stream;
  /** Limits the size of each response. */
  readonly maxBytes: number;
  readonly errorOf: (failure: CallFailure) => ConfetdError;
  /** Receives the responses in place of {@link OutgoingCall.next}. */
  readonly onResponse?: (response: Response) => void;
}

/** A gRPC call of a member to its peer, or of a proxy to a member. Decision 11 says why grpc-js doesn't make these. */
export class OutgoingCall<Request, Response> {
  /** Resolves when the call ends, with undefined for success. Never rejects. */
  readonly ended: Promise<ConfetdError | undefined>;
  readonly #stream: ClientHttp2Stream;
  readonly #method: CalledMethod<Request, Response>;
  readonly #errorOf: CallOptions<Response>['errorOf'];
  #resolveNext: ((response: Response) => void) | undefined;
  #buffered: Response[] = [];

  constructor(
    method: CalledMethod<Request, Response>,
    { open, maxBytes, errorOf, onResponse = (response) => this.#deliver(response) }: CallOptions<Response>,
  ) {
    const stream = open({
      ':method': 'POST',
      ':path': method.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    this.#stream = stream;
    this.#method = method;
    this.#errorOf = errorOf;
    const reader = new MessageReader(maxBytes);
    const headers: IncomingHttpHeaders = {};
    let invalid: CallFailure | undefined;
    let cause: unknown;
    for (const event of ['response', 'trailers'])
      stream.on(event, (received: IncomingHttpHeaders) => Object.assign(headers, received));
    stream.on('data', (chunk: Buffer) => {
      try {
        for (const bytes of reader.read(chunk))
          if (!stream.destroyed) onResponse(method.responseDeserialize(bytes));
      } catch (error) {
        invalid = { type: 'invalidResponse', message: messageOf(error) };
        this.cancel();
      }
    });
    // A server that has ended the call doesn't need any more data.
    stream.on('end', () => {
      if (!stream.writableFinished) stream.close(constants.NGHTTP2_CANCEL);
    });
    stream.on('error', (error) => {
      cause ??= error;
    });
    this.ended = new Promise((resolve) => {
      stream.on('close', () => {
        const failure = invalid ?? failureOf(headers, cause);
        resolve(failure && errorOf(failure));
      });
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

  /** Stops or continues reading responses. */
  setPaused(isPaused: boolean): void {
    if (isPaused) this.#stream.pause();
    else this.#stream.resume();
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
      void this.ended.then((error) => {
        if (this.#resolveNext === resolve) reject(error ?? this.#errorOf({ type: 'incomplete' }));
      });
    });
  }

  #deliver(response: Response): void {
    const resolveNext = this.#resolveNext;
    this.#resolveNext = undefined;
    if (resolveNext !== undefined) resolveNext(response);
    // No method between peers returns more than one response at a time.
    else if (this.#buffered.length === 0) this.#buffered.push(response);
    else throw new ConfetdError('invalid_argument', 'more responses than requested');
  }
}

/** Undefined if the headers and trailers of a call have the status OK. */
function failureOf(headers: IncomingHttpHeaders, cause: unknown): CallFailure | undefined {
  const { 'grpc-status': status, 'grpc-message': message = `gRPC status ${String(status)}` } = headers;
  if (status === undefined)
    return { type: 'incomplete', httpStatus: Number(headers[':status'] ?? 200), cause };
  if (status === '0') return undefined;
  return { type: 'status', status: Number(status), message: percentDecoded(String(message)) };
}
