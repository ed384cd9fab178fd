import { unzip } from 'node:zlib';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, Log, Timer } from '../../lib/io/index.ts';
import { framedParts, MessageReader, tooLarge } from '../../proto/index.ts';
import type { Http2Stream, StreamReceiver } from '../http2/stream.ts';
import type { RequestQueue } from '../listener/request-queue.ts';
import { deserializeRequest } from '../methods/nesting.ts';
import {
  type Definition,
  EncodedMessage,
  type OpenStream,
  type StreamCall,
  type StreamHandler,
} from './call.ts';
import type { MethodCounts } from './call-counts.ts';
import { GrpcCaller } from './caller.ts';
import { endWithError, endWithOk, sendHeaders } from './response.ts';
import { type GrpcStatus, Status, toGrpcStatus } from './status.ts';

/** The dependencies and limits that all calls of a server share. */
export interface CallDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** The largest message that is accepted, in bytes. */
  readonly maxReceiveBytes: number;
  /** How long the first request of a call may take to arrive; unlimited by default. */
  readonly firstRequestMs?: number;
  /** Where calls wait before their first request is read. Without it, they start at once. */
  readonly queue?: Pick<RequestQueue, 'add'>;
}

export interface ServedMethod {
  readonly definition: Definition;
  readonly open: OpenStream<unknown, unknown>;
  readonly counts: MethodCounts | undefined;
}

/** The size of unsent responses above which no more requests of the call are read. */
const MAX_UNSENT_BYTES = 64 * 1024;
const DEADLINE_EXCEEDED: GrpcStatus = {
  code: Status.DEADLINE_EXCEEDED,
  details: 'context deadline exceeded',
};

/** A gRPC call over HTTP/2: decodes the requests for its handler, and encodes its responses and status. */
export class IncomingCall implements StreamReceiver, StreamCall<unknown> {
  readonly caller: GrpcCaller;
  readonly #stream: Http2Stream;
  readonly #method: ServedMethod;
  readonly #deps: CallDeps;
  readonly #reader: MessageReader;
  readonly #handler: StreamHandler<unknown>;
  readonly #startMs: number;
  #deadline: Timer | undefined;
  #firstRequestTimer: Timer | undefined;
  /** A call joins the queue when its first data arrives. */
  #phase: 'new' | 'queued' | 'started' = 'new';
  #hasFirstRequest = false;
  #isPaused = false;
  #isUnzipping = false;
  #isHalfClosed = false;
  /** Whether the status has been decided, or the client has cancelled. */
  #isEnded = false;

  constructor(stream: Http2Stream, method: ServedMethod, deps: CallDeps) {
    this.#stream = stream;
    stream.kind = method.definition.path;
    this.#method = method;
    this.#deps = deps;
    this.#startMs = method.counts?.begin() ?? 0;
    this.caller = new GrpcCaller(stream);
    this.#reader = new MessageReader(deps.maxReceiveBytes);
    if (deps.firstRequestMs !== undefined)
      this.#firstRequestTimer = deps.clock.schedule(deps.firstRequestMs, () =>
        this.#abort(DEADLINE_EXCEEDED),
      );
    this.#handler = method.open(this);
  }

  get unsentBytes(): number {
    return this.#stream.unsentBytes;
  }

  isBackpressured(): boolean {
    return this.#stream.isBackpressured();
  }

  ping(onAck: () => void): void {
    this.#stream.ping(onAck);
  }

  /** Sets the deadline of the call. */
  expireAfter(ms: number): void {
    if (ms < 1) this.#abort(DEADLINE_EXCEEDED);
    else if (!this.#isEnded)
      this.#deadline = this.#deps.clock.schedule(ms, () => this.#abort(DEADLINE_EXCEEDED));
  }

  onData(bytes: Buffer): void {
    if (bytes.length > 0) this.#reader.add(bytes);
    const { queue } = this.#deps;
    if (this.#phase === 'new' && queue !== undefined) {
      this.#phase = 'queued';
      queue.add(() => this.#start());
    }
    this.#read();
  }

  #start(): void {
    // A connection that has lost its authorization is destroyed, and its streams are closed only a moment later.
    if (this.#isEnded || this.#stream.socket.destroyed) return;
    this.#phase = 'started';
    this.#read();
  }

  onReady(): void {
    if (this.#isEnded) return;
    try {
      this.#handler.onReady?.();
    } catch (error) {
      this.#abort(toGrpcStatus(error, this.#deps.log));
    }
    this.#read();
  }

  onAbort(): void {
    if (this.#isEnded) return;
    this.#markEnded(Status.CANCELLED);
    this.#notifyCancel();
  }

  send(response: unknown): void {
    if (this.#isEnded) return;
    const { responseSerialize } = this.#method.definition;
    const parts = response instanceof EncodedMessage ? response.parts : [responseSerialize(response)];
    this.#method.counts?.sent();
    sendHeaders(this.#stream);
    this.#stream.write(framedParts(parts));
  }

  end(failure?: GrpcStatus): void {
    if (this.#isEnded) return;
    this.#markEnded(failure?.code ?? Status.OK);
    if (failure !== undefined) endWithError(this.#stream, failure);
    else endWithOk(this.#stream);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#read();
  }

  get #isReadBlocked(): boolean {
    return (
      this.#phase === 'queued' ||
      this.#isPaused ||
      this.#isUnzipping ||
      this.#stream.unsentBytes > MAX_UNSENT_BYTES ||
      (!this.#hasFirstRequest && this.#stream.isBackpressured())
    );
  }

  /** Passes the buffered messages to the handler until reading is blocked. */
  #read(): void {
    const stream = this.#stream;
    try {
      while (!this.#isReadBlocked && !this.#isEnded) {
        const message = this.#reader.next();
        if (message === undefined) {
          this.#checkHalfClose();
          break;
        }
        if (this.#reader.format === 0) this.#decode(message);
        else this.#unzip(message);
      }
    } catch (error) {
      this.#abort(toGrpcStatus(error, this.#deps.log));
    }
    this.#reader.detach();
    stream.setRetainedBytes(this.#reader.bufferedBytes);
    stream.setPaused(this.#isReadBlocked);
  }

  #checkHalfClose(): void {
    if (!this.#stream.isRequestComplete || this.#isHalfClosed) return;
    if (this.#reader.bufferedBytes > 0)
      throw new ConfetdError('internal', 'the request ends within a message');
    this.#isHalfClosed = true;
    this.#handler.onHalfClose();
  }

  #decode(message: Buffer): void {
    let request: unknown;
    try {
      request = deserializeRequest(this.#method.definition, message);
    } catch (error) {
      if (error instanceof ConfetdError) throw error;
      throw new ConfetdError('internal', `grpc: error unmarshalling request: ${messageOf(error)}`);
    }
    this.#method.counts?.received();
    this.#hasFirstRequest = true;
    this.#firstRequestTimer?.cancel();
    this.#handler.onMessage(request);
  }

  /** Decompresses a message. zlib detects gzip or deflate from the data. */
  #unzip(message: Buffer): void {
    const { maxReceiveBytes, log } = this.#deps;
    if (this.#reader.format !== 1)
      throw new ConfetdError('internal', `grpc: received unexpected payload format ${this.#reader.format}`);
    if ((this.#stream.headers.get('grpc-encoding') ?? 'identity') === 'identity')
      throw new ConfetdError('internal', 'grpc: compressed flag set with identity or empty encoding');
    this.#isUnzipping = true;
    unzip(message, { maxOutputLength: maxReceiveBytes }, (error, unzipped) => {
      this.#isUnzipping = false;
      if (this.#isEnded) return;
      try {
        if (systemCode(error) === 'ERR_BUFFER_TOO_LARGE')
          throw tooLarge(maxReceiveBytes + 1, maxReceiveBytes);
        if (error !== null)
          throw new ConfetdError('internal', `grpc: failed to decompress the message: ${error.message}`);
        this.#decode(unzipped);
      } catch (failure) {
        this.#abort(toGrpcStatus(failure, log));
      }
      this.#read();
    });
  }

  /** Ends the call on the server's initiative, and cancels its handler. */
  #abort(status: GrpcStatus): void {
    if (this.#isEnded) return;
    this.end(status);
    this.#notifyCancel();
  }

  #notifyCancel(): void {
    const remainingWork = this.#handler.onCancel();
    if (remainingWork !== undefined) this.#stream.keepSlotUntil(remainingWork);
    this.caller.cancel();
  }

  #markEnded(code: Status): void {
    this.#isEnded = true;
    this.#deadline?.cancel();
    this.#firstRequestTimer?.cancel();
    this.#method.counts?.ended(code, this.#startMs);
  }
}
