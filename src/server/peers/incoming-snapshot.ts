import { Readable } from 'node:stream';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import type { Timer } from '../../lib/io/index.ts';
import { HandshakeResult, type SnapshotChunk, type SnapshotResponse } from '../../proto/generated/peer.ts';
import { MessageType } from '../../proto/generated/raft.ts';
import { type PeerStats, snapshotChunks } from '../../store/transport/index.ts';
import type { StreamCall, StreamHandler } from '../grpc/call.ts';
import { Status } from '../grpc/status.ts';
import type { Admit, PeerServerDeps } from './incoming-messages.ts';

/** Receives a snapshot from the leader. */
export class IncomingSnapshot implements StreamHandler<SnapshotChunk> {
  /** Resolves when this member has stored or discarded the snapshot. */
  readonly ended: Promise<void>;
  readonly #call: StreamCall<SnapshotResponse>;
  readonly #deps: PeerServerDeps;
  /**
   * Requests the next part when the previous one has been read, so that flow control limits how far the peer is ahead.
   */
  readonly #parts = new Readable({ objectMode: true, highWaterMark: 1, read: () => this.#resume() });
  #stallTimer: Timer | undefined;
  #stats: PeerStats | undefined;

  /**
   * `admit` checks the sender's handshake (its hello). `begin` stops any earlier transfer, and resolves when that has
   * ended.
   */
  constructor(
    call: StreamCall<SnapshotResponse>,
    deps: PeerServerDeps,
    admit: Admit,
    begin: (transfer: IncomingSnapshot) => Promise<void>,
  ) {
    this.#call = call;
    this.#deps = deps;
    // The error reaches the reader through its iterator.
    this.#parts.on('error', () => {});
    this.ended = this.#receive(admit, begin);
  }

  onMessage(part: SnapshotChunk): void {
    this.#stallTimer?.cancel();
    this.#call.pause();
    this.#parts.push(part);
    if (this.#stats !== undefined) this.#stats.receivedBytes += part.data.length;
  }

  onHalfClose(): void {
    this.#stallTimer?.cancel();
    this.#parts.push(null);
  }

  onCancel(): Promise<void> {
    this.stop();
    return this.ended;
  }

  stop(): void {
    this.#fail(
      new ConfetdError('data_loss', 'a snapshot from another member was interrupted; it will be sent again'),
    );
  }

  #fail(error: ConfetdError): void {
    this.#stallTimer?.cancel();
    this.#parts.destroy(error);
  }

  #resume(): void {
    const { clock, limits } = this.#deps;
    const ms = limits.snapshotStallMs;
    this.#stallTimer = clock.schedule(ms, () =>
      this.#fail(new ConfetdError('unavailable', `no snapshot data arrived for ${ms / 1000}s`)),
    );
    this.#call.resume();
  }

  async #receive(admit: Admit, begin: (transfer: IncomingSnapshot) => Promise<void>): Promise<void> {
    const parts: AsyncIterableIterator<SnapshotChunk> = this.#parts[Symbol.asyncIterator]();
    try {
      const first = await parts.next();
      if (first.done === true) throw new ConfetdError('invalid_argument', 'an empty snapshot');
      const { hello, to, message }: SnapshotChunk = first.value;
      const outcome = await admit(hello, to);
      if (typeof outcome === 'object') {
        const from = outcome.hello.memberId;
        if (message?.type !== MessageType.SNAP || message.from !== from || message.to !== to)
          throw new ConfetdError('invalid_argument', 'a snapshot without its SNAP message');
        await begin(this);
        this.#stats = this.#deps.traffic.forPeer(from);
        await outcome.localMember.receiveSnapshot(message, snapshotChunks(parts));
      }
      this.#call.send({ handshake: typeof outcome === 'object' ? HandshakeResult.ADMITTED : outcome });
      this.#call.end();
    } catch (error) {
      const details = `a snapshot was rejected: ${messageOf(error)}`;
      this.#deps.log.warn({ address: this.#call.caller.address }, details);
      this.#call.end({ code: Status.INTERNAL, details });
    } finally {
      await parts.return?.();
      // The next part may have been requested, and its timer would keep the process from exiting.
      this.#stallTimer?.cancel();
    }
  }
}
