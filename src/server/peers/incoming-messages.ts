import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { HandshakeResult, type Hello, MessageBatch, type Welcome } from '../../proto/generated/peer.ts';
import { type Message, MessageType } from '../../proto/generated/raft.ts';
import { MessageReader } from '../../proto/index.ts';
import {
  type PeerHandler,
  type PeerLimits,
  type PeerTraffic,
  respondToPing,
} from '../../store/transport/index.ts';
import type { StreamCall, StreamHandler } from '../grpc/call.ts';
import { type GrpcStatus, Status } from '../grpc/status.ts';

/**
 * Size limit of the first batch, which contains only a hello: the handshake message that identifies the peer and its
 * cluster.
 */
const MAX_HELLO_BYTES = 64 * 1024;

export interface PeerServerDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly limits: PeerLimits;
  readonly traffic: PeerTraffic;
}

/** A peer whose handshake was accepted. */
export interface AdmittedPeer {
  /** This member, which handles what the peer sends. */
  readonly localMember: PeerHandler;
  /** The peer's own hello. */
  readonly hello: Hello;
}

/**
 * Checks the hello of a peer and the member ID that it wants to reach. Resolves with the reason if the peer is
 * rejected.
 */
export type Admit = (hello: Hello | undefined, to: bigint) => Promise<AdmittedPeer | HandshakeResult>;

/** A listener for the streams of admitted peers. */
export interface StreamTracker {
  onStreamOpened(stream: IncomingMessages, hello: Hello): void;
  onStreamClosed(stream: IncomingMessages, hello: Hello): void;
}

/**
 * A peer's stream of messages, from its hello to its end. After the hello, the peer can also send them over a direct
 * connection: an upgraded HTTP/1.1 connection without the overhead of gRPC and HTTP/2 (transport/calls/direct.ts).
 */
export class IncomingMessages implements StreamHandler<Buffer> {
  /** A random token with which the peer attaches a direct connection to this stream. */
  readonly ticket = randomBytes(16).toString('hex');
  readonly #call: StreamCall<Welcome>;
  readonly #deps: PeerServerDeps;
  readonly #admit: Admit;
  readonly #tracker: StreamTracker;
  #hasHello = false;
  #peer: AdmittedPeer | undefined;
  #direct: Duplex | undefined;
  #isClosed = false;

  constructor(call: StreamCall<Welcome>, deps: PeerServerDeps, admit: Admit, tracker: StreamTracker) {
    this.#call = call;
    this.#deps = deps;
    this.#admit = admit;
    this.#tracker = tracker;
  }

  onMessage(bytes: Buffer): void {
    this.#countBytes(bytes);
    try {
      this.#receiveBatch(bytes);
    } catch (error) {
      this.#rejectInvalid(error);
    }
  }

  onHalfClose(): void {
    this.end();
  }

  onCancel(): undefined {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#direct?.destroy();
    if (this.#peer !== undefined) this.#tracker.onStreamClosed(this, this.#peer.hello);
  }

  end(failure?: GrpcStatus): void {
    this.#call.end(failure);
    this.onCancel();
  }

  ping(onAck: () => void): void {
    this.#call.ping?.(onAck);
  }

  /** Reads messages also from a direct connection, which ends with this stream. */
  readDirectly(socket: Duplex): void {
    this.#direct = socket;
    const reader = new MessageReader(this.#deps.limits.receiveBytes);
    socket.on('data', (chunk: Buffer) => {
      this.#countBytes(chunk);
      try {
        for (const bytes of reader.read(chunk)) {
          if (bytes.length === 0) respondToPing(socket);
          else this.#receiveBatch(bytes);
        }
      } catch (error) {
        this.#rejectInvalid(error);
      }
    });
    socket.on('end', () => socket.destroy());
  }

  #countBytes({ length }: Buffer): void {
    if (this.#peer !== undefined)
      this.#deps.traffic.forPeer(this.#peer.hello.memberId).receivedBytes += length;
  }

  #receiveBatch(bytes: Buffer): void {
    if (this.#isClosed) return;
    const peer = this.#peer;
    if (peer === undefined && (this.#hasHello || bytes.length > MAX_HELLO_BYTES)) throw notAdmitted();
    const { hello, to, messages } = MessageBatch.decode(bytes);
    if (peer !== undefined) {
      checkMessages(messages, peer.hello.memberId, peer.localMember.hello.memberId);
      peer.localMember.receive(messages);
    } else {
      if (messages.length > 0) throw notAdmitted();
      this.#hasHello = true;
      void this.#handshake(hello, to);
    }
  }

  async #handshake(hello: Hello | undefined, to: bigint): Promise<void> {
    const outcome = await this.#admit(hello, to);
    if (this.#isClosed) return;
    if (typeof outcome === 'object') {
      this.#peer = outcome;
      this.#call.send({
        handshake: HandshakeResult.ADMITTED,
        hello: outcome.localMember.hello,
        ticket: this.ticket,
      });
      this.#tracker.onStreamOpened(this, outcome.hello);
    } else {
      this.#call.send({ handshake: outcome, hello: undefined, ticket: '' });
      this.end();
    }
  }

  /** Invalid data from a peer ends only that peer's stream. */
  #rejectInvalid(error: unknown): void {
    const reason = messageOf(error);
    const peer =
      this.#peer === undefined ? 'unknown' : this.#peer.localMember.memberName(this.#peer.hello.memberId);
    const { address } = this.#call.caller;
    this.#deps.log.warn({ peer, address }, `closing the stream of a peer that sent invalid data: ${reason}`);
    this.end({ code: Status.INVALID_ARGUMENT, details: `invalid message: ${reason}` });
  }
}

function notAdmitted(): ConfetdError {
  return new ConfetdError('invalid_argument', 'messages before it was admitted');
}

/**
 * Message types that members send each other in batches. A SNAP is sent with its state; the other types never leave a
 * member.
 */
const BATCHED_TYPES: ReadonlySet<MessageType> = new Set([
  MessageType.PROP,
  MessageType.APP,
  MessageType.APP_RESP,
  MessageType.VOTE,
  MessageType.VOTE_RESP,
  MessageType.HEARTBEAT,
  MessageType.HEARTBEAT_RESP,
  MessageType.TRANSFER_LEADER,
  MessageType.TIMEOUT_NOW,
  MessageType.READ_INDEX,
  MessageType.READ_INDEX_RESP,
  MessageType.PRE_VOTE,
  MessageType.PRE_VOTE_RESP,
]);

/**
 * Throws `invalid_argument` unless the decoded batch can be a valid one from member `from`. Damaged data that still
 * decodes must not reach the log.
 */
function checkMessages(messages: readonly Message[], from: bigint, to: bigint): void {
  if (messages.length === 0) throw invalidBatch('an empty batch');
  for (const message of messages) {
    if (message.from !== from || message.to !== to) throw invalidBatch('a message between other members');
    if (!BATCHED_TYPES.has(message.type)) throw invalidBatch(`a message of type ${message.type}`);
    if (message.type === MessageType.APP) checkEntries(message);
  }
}

/** The entries of an append must directly follow `index`, and none may have a later term than the leader. */
function checkEntries({ entries, index, term }: Message): void {
  let expected = index + 1;
  for (const entry of entries) {
    if (entry.index !== expected++) throw invalidBatch(`entries with a gap after ${index}`);
    if (entry.term > term) throw invalidBatch(`an entry of term ${entry.term} from a leader of term ${term}`);
  }
}

function invalidBatch(description: string): ConfetdError {
  return new ConfetdError('invalid_argument', description);
}
