import {
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { messageOf } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { MessageReader } from '../../proto/index.js';
import { type GrpcStatus, Status } from '../grpc/status.js';
import type { Http2Stream } from '../http2/stream.js';
import { ClientCall } from './client-call.js';
import type { Endpoints } from './endpoints.js';
import type { Hops } from './headers.js';
import type { Connections, MemberConnection } from './member-connections.js';
import { effectOf } from './read-only.js';
import { CIRCLE, READ_ONLY, STOPPING } from './words.js';

export interface GrpcForwarderOptions {
  readonly connections: Connections;
  readonly endpoints: Endpoints;
  readonly hops: Hops;
  readonly clock: Clock;
  readonly readOnly: boolean;
  /** Called when a call ends without a member's response. */
  readonly dropped: () => void;
}

/** A request whose effect depends on its contents, such as a transaction; above etcd's default limit. */
const MAX_INSPECTED_BYTES = 4 * 1024 * 1024;
/** How long an unresponsive member may take before a client that gives up has a reason to avoid it. */
const PATIENCE_MS = 1_000;

/** Passes gRPC calls on to the members, unchanged. */
export class GrpcForwarder {
  readonly #options: GrpcForwarderOptions;
  readonly #calls = new Set<ClientCall>();
  #isClosing = false;

  constructor(options: GrpcForwarderOptions) {
    this.#options = options;
  }

  /** Never throws. */
  take(stream: Http2Stream): void {
    const call: ClientCall = new ClientCall(stream, () => this.#calls.delete(call));
    this.#calls.add(call);
    if (this.#isClosing) this.#refuse(call, Status.UNAVAILABLE, STOPPING);
    else if (this.#options.hops.isCircle(call.via)) this.#refuse(call, Status.UNAVAILABLE, CIRCLE);
    else void this.#forward(call);
  }

  /** Ends all calls, because streams would never end by themselves. */
  close(): void {
    this.#isClosing = true;
    for (const call of this.#calls) call.fail({ code: Status.UNAVAILABLE, details: STOPPING });
  }

  async #forward(call: ClientCall): Promise<void> {
    const { connections, endpoints, clock, hops, readOnly } = this.#options;
    const admitted = readOnly ? await this.#onlyReads(call) : {};
    const connection = admitted && (await connections.ready());
    if (admitted === undefined || call.isOver) return;
    if (connection === undefined) {
      this.#refuse(call, Status.UNAVAILABLE, `confetd: ${endpoints.trouble}`);
      return;
    }
    const beganMs = clock.monotonicMs();
    const authority = new URL(connection.url).host;
    relay(call, connection, {
      headers: { ...call.headers, ':authority': authority, via: hops.next(call.via, '2.0') },
      head: admitted.head,
      gaveUp: () => {
        const isSilent = connection.heardMs <= beganMs && clock.monotonicMs() - beganMs >= PATIENCE_MS;
        if (isSilent) endpoints.avoid(connection.url);
      },
      unavailable: () => endpoints.avoid(connection.url),
    });
  }

  /**
   * Refuses a call that changes something; returns undefined in that case. Otherwise returns what has been read of the
   * request to find that out.
   */
  async #onlyReads(call: ClientCall): Promise<{ readonly head?: Buffer } | undefined> {
    const effect = effectOf(call.path);
    if (effect === 'read') return {};
    try {
      if (effect !== 'write') {
        const { raw, message } = await readRequest(call, MAX_INSPECTED_BYTES);
        if (effect(message) === 'read') return { head: raw };
      }
      this.#refuse(call, Status.PERMISSION_DENIED, READ_ONLY);
    } catch (error) {
      this.#refuse(call, Status.INVALID_ARGUMENT, `confetd: ${messageOf(error)}`);
    }
    return undefined;
  }

  #refuse(call: ClientCall, code: GrpcStatus['code'], details: string): void {
    this.#options.dropped();
    call.fail({ code, details });
  }
}

interface RelayOptions {
  readonly headers: OutgoingHttpHeaders;
  /** A part of the request that has been read already. */
  readonly head: Buffer | undefined;
  /** The client gave up, or the call's deadline passed, before the member sent a result. */
  readonly gaveUp: () => void;
  /** The member answered that it can't serve the call now, for example because it has no leader. */
  readonly unavailable: () => void;
}

/**
 * Passes a call on to a member: headers, messages and trailers unchanged, each direction as fast as its receiver reads.
 * Returns when the call has begun; it never throws.
 */
function relay(client: ClientCall, connection: MemberConnection, options: RelayOptions): void {
  const lost = (details: string) => client.fail({ code: Status.UNAVAILABLE, details: `confetd: ${details}` });
  let call: ClientHttp2Stream;
  try {
    call = connection.call(options.headers);
  } catch {
    lost(connection.failure);
    return;
  }
  const judge = ({ 'grpc-status': status }: IncomingHttpHeaders): void => {
    if (Number(status) === Status.UNAVAILABLE) options.unavailable();
    else if (Number(status) === Status.DEADLINE_EXCEEDED) options.gaveUp();
  };
  let trailers: IncomingHttpHeaders | undefined;
  call.on('response', (headers, flags) => {
    judge(headers);
    connection.heard();
    client.respond(headers, (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0);
  });
  call.on('trailers', (received: IncomingHttpHeaders) => {
    judge(received);
    trailers = received;
  });
  call.on('data', (chunk: Buffer) => {
    connection.heard();
    if (!client.write(chunk)) call.pause();
  });
  client.onSent = () => void call.resume();
  call.on('end', () => {
    if (trailers !== undefined) client.end(trailers);
  });
  // The close event follows and decides what the client is told.
  call.on('error', () => {});
  call.on('close', () => {
    if (connection.isLost || call.rstCode === constants.NGHTTP2_NO_ERROR)
      lost(`lost the member during the call: ${connection.failure}`);
    else client.reset(call.rstCode);
  });
  client.onLeft = () => {
    if (call.destroyed || call.closed) return;
    if (!client.hasBegun) options.gaveUp();
    call.close(constants.NGHTTP2_CANCEL);
  };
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
