import { Readable } from 'node:stream';
import { ConfetdError, messageOf } from '../../lib/index.js';
import type { Timer } from '../../lib/io/index.js';
import { Refusal, type SnapshotPart, type SnapshotReceipt } from '../../proto/generated/peer.js';
import { MessageType } from '../../proto/generated/raft.js';
import type { PeerStats } from '../../store/transport/index.js';
import { snapshotChunks } from '../../store/transport/index.js';
import type { StreamCall, StreamHandler } from '../grpc/call.js';
import { Status } from '../grpc/status.js';
import type { Admit, IncomingPorts } from './incoming-messages.js';

/** The state that a leader sends to this member. */
export class IncomingSnapshot implements StreamHandler<SnapshotPart> {
  /** Resolves when this member has stored the state, or has let go of it. */
  readonly ended: Promise<void>;
  readonly #call: StreamCall<SnapshotReceipt>;
  readonly #ports: IncomingPorts;
  /** Asks for the next part when the previous one has been read, so that flow control limits how far the peer is ahead. */
  readonly #parts = new Readable({ objectMode: true, highWaterMark: 1, read: () => this.#resume() });
  #stall: Timer | undefined;
  #counts: PeerStats | undefined;

  /** `begin` resolves when this transfer may replace an earlier one. */
  constructor(
    call: StreamCall<SnapshotReceipt>,
    ports: IncomingPorts,
    admit: Admit,
    begin: (transfer: IncomingSnapshot) => Promise<void>,
  ) {
    this.#call = call;
    this.#ports = ports;
    // Whoever reads the parts is told.
    this.#parts.on('error', () => {});
    this.ended = this.#receive(admit, begin);
  }

  request(part: SnapshotPart): void {
    this.#stall?.cancel();
    this.#call.pause();
    this.#parts.push(part);
    if (this.#counts !== undefined) this.#counts.receivedBytes += part.data.length;
  }

  requestsEnded(): void {
    this.#stall?.cancel();
    this.#parts.push(null);
  }

  left(): Promise<void> {
    this.stop();
    return this.ended;
  }

  stop(): void {
    this.#fail(
      new ConfetdError('data_loss', 'a snapshot from another member was cut off; it will be sent again'),
    );
  }

  #fail(error: ConfetdError): void {
    this.#stall?.cancel();
    this.#parts.destroy(error);
  }

  #resume(): void {
    const { clock, limits } = this.#ports;
    const ms = limits.snapshotStallMs;
    this.#stall = clock.schedule(ms, () =>
      this.#fail(new ConfetdError('unavailable', `no snapshot data arrived for ${ms / 1000}s`)),
    );
    this.#call.resume();
  }

  async #receive(admit: Admit, begin: (transfer: IncomingSnapshot) => Promise<void>): Promise<void> {
    const parts: AsyncIterableIterator<SnapshotPart> = this.#parts[Symbol.asyncIterator]();
    try {
      const first = await parts.next();
      if (first.done === true) throw new ConfetdError('invalid_argument', 'an empty snapshot');
      const { hello, to, message }: SnapshotPart = first.value;
      const admitted = await admit(hello, to);
      if (typeof admitted === 'object') {
        const from = admitted.hello.memberId;
        if (message?.type !== MessageType.SNAP || message.from !== from || message.to !== to)
          throw new ConfetdError('invalid_argument', 'a snapshot without its SNAP message');
        await begin(this);
        this.#counts = this.#ports.traffic.forPeer(from);
        await admitted.host.receiveSnapshot(message, snapshotChunks(parts));
      }
      this.#call.send({ refusal: typeof admitted === 'object' ? Refusal.ADMITTED : admitted });
      this.#call.end();
    } catch (error) {
      const details = `a snapshot was rejected: ${messageOf(error)}`;
      this.#ports.log.warn({ address: this.#call.caller.address }, details);
      this.#call.end({ code: Status.INTERNAL, details });
    } finally {
      await parts.return?.();
      // The next part may have been asked for, and a timer would keep the process from exiting.
      this.#stall?.cancel();
    }
  }
}
