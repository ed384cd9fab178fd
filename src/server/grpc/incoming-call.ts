import { unzip } from 'node:zlib';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.js';
import type { Clock, Log, Timer } from '../../lib/io/index.js';
import { framed, MessageReader, tooLarge } from '../../proto/index.js';
import type { Http2Stream, StreamReceiver } from '../http2/stream.js';
import type { MethodCounts } from '../metrics/grpc-calls.js';
import type { Definition, OpenStream, StreamCall, StreamHandler } from './call.js';
import { GrpcCaller } from './caller.js';
import { begin, fail, succeed } from './response.js';
import { type GrpcStatus, Status, toGrpcStatus } from './status.js';

/** What all calls of a server share. */
export interface CallPorts {
  readonly clock: Clock;
  readonly log: Log;
  /** The largest message that is accepted, in bytes. */
  readonly maxReceiveBytes: number;
  /** How long the first request of a call may take to arrive; by default, any time. */
  readonly firstRequestMs?: number;
}

export interface ServedMethod {
  readonly definition: Definition;
  readonly open: OpenStream<unknown, unknown>;
  readonly counts: MethodCounts | undefined;
}

/** Unsent responses above which no more requests of the call are read. */
const MAX_UNSENT_BYTES = 64 * 1024;
const EXPIRED: GrpcStatus = { code: Status.DEADLINE_EXCEEDED, details: 'context deadline exceeded' };

/** A gRPC call over HTTP/2: decodes the requests for its handler, and encodes its responses and status. */
export class IncomingCall implements StreamReceiver, StreamCall<unknown> {
  readonly caller: GrpcCaller;
  readonly #stream: Http2Stream;
  readonly #method: ServedMethod;
  readonly #ports: CallPorts;
  readonly #reader: MessageReader;
  readonly #handler: StreamHandler<unknown>;
  readonly #beganMs: number;
  #deadline: Timer | undefined;
  #firstRequest: Timer | undefined;
  /** The handler has a request. */
  #hasBegun = false;
  #isPaused = false;
  #isUnzipping = false;
  /** The handler knows that the client has sent everything. */
  #knowsEnd = false;
  /** The status has been decided, or the client has left. */
  #isOver = false;

  constructor(stream: Http2Stream, method: ServedMethod, ports: CallPorts) {
    this.#stream = stream;
    this.#method = method;
    this.#ports = ports;
    this.#beganMs = method.counts?.begin() ?? 0;
    this.caller = new GrpcCaller(stream);
    this.#reader = new MessageReader(ports.maxReceiveBytes);
    if (ports.firstRequestMs !== undefined)
      this.#firstRequest = ports.clock.schedule(ports.firstRequestMs, () => this.#abort(EXPIRED));
    this.#handler = method.open(this);
  }

  get unsentBytes(): number {
    return this.#stream.unsentBytes;
  }

  mustWait(): boolean {
    return this.#stream.mustWait();
  }

  ping(responded: () => void): void {
    this.#stream.ping(responded);
  }

  /** Ends the call if it still goes on after this time. */
  expireAfter(ms: number): void {
    if (ms < 1) this.#abort(EXPIRED);
    else if (!this.#isOver) this.#deadline = this.#ports.clock.schedule(ms, () => this.#abort(EXPIRED));
  }

  data(bytes: Buffer): void {
    if (bytes.length > 0) this.#reader.add(bytes);
    this.#read();
  }

  sent(): void {
    if (this.#isOver) return;
    try {
      this.#handler.sent?.();
    } catch (error) {
      this.#abort(toGrpcStatus(error, this.#ports.log));
    }
    this.#read();
  }

  aborted(): void {
    if (this.#isOver) return;
    this.#ended(Status.CANCELLED);
    this.#leave();
  }

  send(response: unknown): void {
    if (this.#isOver) return;
    const message = framed(this.#method.definition.responseSerialize(response));
    begin(this.#stream);
    this.#stream.write(message);
  }

  end(failure?: GrpcStatus): void {
    if (this.#isOver) return;
    this.#ended(failure?.code ?? Status.OK);
    if (failure !== undefined) fail(this.#stream, failure);
    else succeed(this.#stream);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#read();
  }

  get #mustWait(): boolean {
    return (
      this.#isPaused ||
      this.#isUnzipping ||
      this.#stream.unsentBytes > MAX_UNSENT_BYTES ||
      (!this.#hasBegun && this.#stream.mustWait())
    );
  }

  /** Passes on what has arrived, as long as nothing has to wait. */
  #read(): void {
    const stream = this.#stream;
    try {
      while (!this.#mustWait && !this.#isOver) {
        const message = this.#reader.next();
        if (message === undefined) {
          this.#readEnd();
          break;
        }
        if (this.#reader.format === 0) this.#decode(message);
        else this.#unzip(message);
      }
    } catch (error) {
      this.#abort(toGrpcStatus(error, this.#ports.log));
    }
    this.#reader.detach();
    stream.keep(this.#reader.bufferedBytes);
    stream.pause(this.#mustWait);
  }

  #readEnd(): void {
    if (!this.#stream.hasRequest || this.#knowsEnd) return;
    if (this.#reader.bufferedBytes > 0)
      throw new ConfetdError('internal', 'the request ends within a message');
    this.#knowsEnd = true;
    this.#handler.requestsEnded();
  }

  #decode(message: Buffer): void {
    let request: unknown;
    try {
      request = this.#method.definition.requestDeserialize(message);
    } catch (error) {
      throw new ConfetdError('internal', `grpc: error unmarshalling request: ${messageOf(error)}`);
    }
    this.#hasBegun = true;
    this.#firstRequest?.cancel();
    this.#handler.request(request);
  }

  /** Handles gzip and deflate, which can be told from the data. */
  #unzip(message: Buffer): void {
    const { maxReceiveBytes, log } = this.#ports;
    if (this.#reader.format !== 1)
      throw new ConfetdError('internal', `grpc: received unexpected payload format ${this.#reader.format}`);
    if ((this.#stream.headers.get('grpc-encoding') ?? 'identity') === 'identity')
      throw new ConfetdError('internal', 'grpc: compressed flag set with identity or empty encoding');
    this.#isUnzipping = true;
    unzip(message, { maxOutputLength: maxReceiveBytes }, (error, unzipped) => {
      this.#isUnzipping = false;
      if (this.#isOver) return;
      try {
        if (systemCode(error) === 'ERR_BUFFER_TOO_LARGE')
          throw tooLarge(maxReceiveBytes + 1, maxReceiveBytes);
        if (error !== null)
          throw new ConfetdError('internal', `grpc: failed to decompress the message: ${error.message}`);
        this.#decode(unzipped);
      } catch (refusal) {
        this.#abort(toGrpcStatus(refusal, log));
      }
      this.#read();
    });
  }

  /** Ends a call whose handler hasn't asked for it. */
  #abort(status: GrpcStatus): void {
    if (this.#isOver) return;
    this.end(status);
    this.#leave();
  }

  #leave(): void {
    const remains = this.#handler.left();
    if (remains !== undefined) this.#stream.occupy(remains);
    this.caller.leave();
  }

  #ended(code: Status): void {
    this.#isOver = true;
    this.#deadline?.cancel();
    this.#firstRequest?.cancel();
    this.#method.counts?.ended(code, this.#beganMs);
  }
}
