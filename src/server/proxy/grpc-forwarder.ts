import {
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { messageOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { MessageReader } from '../../proto/index.ts';
import { type GrpcStatus, Status } from '../grpc/status.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { ClientCall } from './client-call.ts';
import { type Endpoints, UNRESPONSIVE_MS } from './endpoints.ts';
import { forwardedToken, LOOP_DETECTED, type LoopDetector, statusForCaller } from './headers.ts';
import { STOPPING } from './member-calls.ts';
import type { ConnectionPool, MemberConnection } from './member-connections.ts';
import { methodEffect, READ_ONLY } from './read-only.ts';

export interface GrpcForwarderOptions {
  readonly connections: ConnectionPool;
  readonly endpoints: Endpoints;
  readonly loopDetector: LoopDetector;
  readonly clock: Clock;
  readonly readOnly: boolean;
  /** Called when a call ends without a member's response. */
  readonly onDropped: () => void;
}

/**
 * The limit for a request whose effect depends on its contents, such as a transaction. It is above etcd's default
 * limit.
 */
const MAX_INSPECTED_BYTES = 4 * 1024 * 1024;

/** Forwards gRPC calls to the members, with the caller's token and otherwise unchanged. */
export class GrpcForwarder {
  readonly #options: GrpcForwarderOptions;
  readonly #calls = new Set<ClientCall>();
  #isClosing = false;

  constructor(options: GrpcForwarderOptions) {
    this.#options = options;
  }

  /** Never throws. */
  serve(stream: Http2Stream): void {
    const call: ClientCall = new ClientCall(stream, () => this.#calls.delete(call));
    this.#calls.add(call);
    if (this.#isClosing) this.#reject(call, Status.UNAVAILABLE, STOPPING);
    else if (this.#options.loopDetector.isLoop(call.via))
      this.#reject(call, Status.UNAVAILABLE, LOOP_DETECTED);
    else void this.#forward(call);
  }

  /** Ends all calls, because streams would never end by themselves. */
  close(): void {
    this.#isClosing = true;
    for (const call of this.#calls) call.fail({ code: Status.UNAVAILABLE, details: STOPPING });
  }

  async #forward(call: ClientCall): Promise<void> {
    const { connections, endpoints, clock, loopDetector, readOnly } = this.#options;
    const allowed = readOnly ? await this.#enforceReadOnly(call) : {};
    const connection = allowed && (await connections.ready());
    if (allowed === undefined || call.isClosed) return;
    if (connection === undefined) {
      this.#reject(call, Status.UNAVAILABLE, `confetd: ${endpoints.unavailableReason}`);
      return;
    }
    const startMs = clock.monotonicMs();
    const authority = new URL(connection.url).host;
    const token = forwardedToken(call.headers.token ?? call.headers.authorization);
    relay(call, connection, {
      headers: { ...call.headers, ':authority': authority, via: loopDetector.next(call.via, '2.0'), token },
      head: allowed.head,
      onTimeout: () => {
        const isUnresponsive =
          connection.lastReceivedMs <= startMs && clock.monotonicMs() - startMs >= UNRESPONSIVE_MS;
        if (isUnresponsive) endpoints.deprioritize(connection.url);
      },
      onUnavailable: () => endpoints.deprioritize(connection.url),
    });
  }

  /**
   * Rejects a call that writes, and returns undefined. For other calls, returns the part of the request that had to be
   * read to decide.
   */
  async #enforceReadOnly(call: ClientCall): Promise<{ readonly head?: Buffer } | undefined> {
    const effect = methodEffect(call.path);
    if (effect === 'read') return {};
    try {
      if (effect !== 'write') {
        const { raw, message } = await readRequest(call, MAX_INSPECTED_BYTES);
        if (effect(message) === 'read') return { head: raw };
      }
      this.#reject(call, Status.PERMISSION_DENIED, READ_ONLY);
    } catch (error) {
      this.#reject(call, Status.INVALID_ARGUMENT, `confetd: ${messageOf(error)}`);
    }
    return undefined;
  }

  #reject(call: ClientCall, code: GrpcStatus['code'], details: string): void {
    this.#options.onDropped();
    call.fail({ code, details });
  }
}

interface RelayOptions {
  readonly headers: OutgoingHttpHeaders & { readonly token: string };
  /** A part of the request that has been read already. */
  readonly head: Buffer | undefined;
  /** Called if the client cancels, or the deadline passes, before the member sends a result. */
  readonly onTimeout: () => void;
  /** Called if the member responds with UNAVAILABLE, for example because it has no leader. */
  readonly onUnavailable: () => void;
}

/**
 * Forwards a call's headers, messages and trailers unchanged, with backpressure in both directions. Returns when the
 * call has started, and never throws.
 */
function relay(client: ClientCall, connection: MemberConnection, options: RelayOptions): void {
  const failUnavailable = (details: string) =>
    client.fail({ code: Status.UNAVAILABLE, details: `confetd: ${details}` });
  let call: ClientHttp2Stream;
  try {
    call = connection.call(options.headers);
  } catch {
    failUnavailable(connection.failure);
    return;
  }
  const checkStatus = ({ 'grpc-status': status }: IncomingHttpHeaders): void => {
    if (Number(status) === Status.UNAVAILABLE) options.onUnavailable();
    else if (Number(status) === Status.DEADLINE_EXCEEDED) options.onTimeout();
  };
  let trailers: IncomingHttpHeaders | undefined;
  call.on('response', (headers, flags) => {
    checkStatus(headers);
    connection.markReceived();
    client.respond(
      statusForCaller(headers, options.headers.token),
      (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0,
    );
  });
  call.on('trailers', (received: IncomingHttpHeaders) => {
    checkStatus(received);
    trailers = statusForCaller(received, options.headers.token);
  });
  call.on('data', (chunk: Buffer) => {
    connection.markReceived();
    if (!client.write(chunk)) call.pause();
  });
  call.on('end', () => {
    if (trailers !== undefined) client.end(trailers);
  });
  // The 'close' event follows, and determines the client's status.
  call.on('error', () => {});
  call.on('close', () => {
    if (connection.isLost || call.rstCode === constants.NGHTTP2_NO_ERROR)
      failUnavailable(`lost the member during the call: ${connection.failure}`);
    else client.reset(call.rstCode);
  });
  const cancel = () => {
    // Node.js would keep a complete response until it has been read.
    if (call.closed) call.destroy();
    if (call.destroyed) return;
    if (!client.headersSent) options.onTimeout();
    call.close(constants.NGHTTP2_CANCEL);
  };
  const resume = () => void call.resume();
  // Without the constants, V8 would allocate both functions in the old generation, and keep each call until a full collection.
  client.onCancel = cancel;
  client.onDrain = resume;
  if (options.head !== undefined) call.write(options.head);
  client.pipe(call);
}

/** The request of a unary call: as received, and the message in it. */
interface UnaryRequest {
  readonly raw: Buffer;
  readonly message: Buffer;
}

/** Reads the whole request. Rejects if it is too long, compressed or incomplete. */
async function readRequest(call: ClientCall, maxBytes: number): Promise<UnaryRequest> {
  const chunks: Buffer[] = [];
  for await (const chunk of call as AsyncIterable<Buffer>) {
    call.retainedBytes += chunk.length;
    if (call.retainedBytes > maxBytes) throw new Error(`the request is longer than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  const raw = Buffer.concat(chunks);
  const [message] = new MessageReader(maxBytes).read(raw);
  if (message === undefined) throw new Error('the request is incomplete');
  return { raw, message };
}
