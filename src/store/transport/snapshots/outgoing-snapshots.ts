import { ConfetdError, messageOf } from '../../../lib/index.js';
import { sleep, type Timer } from '../../../lib/io/index.js';
import {
  PeerService,
  Refusal,
  type SnapshotPart,
  type SnapshotReceipt,
} from '../../../proto/generated/peer.js';
import type { Message } from '../../../proto/generated/raft.js';
import { dial } from '../calls/dial.js';
import { rejectionName } from '../calls/handshake.js';
import type { OutgoingCall } from '../calls/outgoing-call.js';
import type { LinkPorts } from '../link.js';
import type { OutgoingSnapshot } from '../types.js';
import { RateLimiter } from './rate-limit.js';
import { framePart, snapshotParts } from './snapshot-stream.js';

/** Snapshot transfers to other members: one at a time per receiver, each on its own connection. */
export class OutgoingSnapshots {
  readonly #ports: LinkPorts;
  readonly #rate: RateLimiter;
  readonly #underWay = new Map<bigint, Promise<void>>();
  /** Copies that are being removed. This takes time, and the end of a transfer doesn't wait for it. */
  readonly #freeing = new Set<Promise<void>>();
  readonly #closing = new AbortController();

  constructor(ports: LinkPorts) {
    this.#ports = ports;
    this.#rate = new RateLimiter(ports.clock, ports.limits.snapshotBytesPerSecond);
  }

  /**
   * Begins a transfer; its result is reported to the host exactly once. `url` is undefined if the receiver's address is
   * unknown.
   */
  send(message: Message, url: string | undefined): void {
    const { host, log, clock } = this.#ports;
    const { to } = message;
    // A second transfer to the same member is not started. Raft is notified in a later turn, as for any other transfer.
    const running = this.#underWay.has(to) || url === undefined || this.#closing.signal.aborted;
    if (running) {
      void clock.yield().then(() => host.snapshotSent(to, false));
      return;
    }
    const transfer = this.#transfer(message, url).then(
      () => true,
      (error: unknown) => {
        log.warn(
          { peer: host.memberName(to), url },
          `sending a snapshot to a member failed: ${messageOf(error)}`,
        );
        return false;
      },
    );
    this.#underWay.set(
      to,
      transfer.then((succeeded) => {
        this.#underWay.delete(to);
        host.snapshotSent(to, succeeded);
      }),
    );
  }

  /** Aborts active transfers. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#underWay.values());
    await Promise.all(this.#freeing);
  }

  #free(copy: OutgoingSnapshot): void {
    const freed = copy
      .close((ms) => sleep(this.#ports.clock, ms, this.#closing.signal))
      .catch((error: unknown) => {
        this.#ports.log.warn(
          {},
          `could not remove a copy of the state; it is removed at the next start: ${messageOf(error)}`,
        );
      })
      .finally(() => this.#freeing.delete(freed));
    this.#freeing.add(freed);
  }

  async #transfer(message: Message, url: string): Promise<void> {
    const { host, limits } = this.#ports;
    const copy = await host.openSnapshot();
    try {
      const session = await dial(url, this.#ports, limits.handshakeMs, this.#closing.signal);
      const abort = (): void => session.destroy(new ConfetdError('unavailable', 'this member is stopping'));
      this.#closing.signal.addEventListener('abort', abort, { once: true });
      try {
        await this.#stream(message, copy, session.call(PeerService.installSnapshot), session.markAlive);
      } catch (error) {
        throw session.failure ?? error;
      } finally {
        this.#closing.signal.removeEventListener('abort', abort);
        session.destroy();
      }
    } finally {
      this.#free(copy);
    }
  }

  async #stream(
    message: Message,
    copy: OutgoingSnapshot,
    call: OutgoingCall<SnapshotPart, SnapshotReceipt>,
    heard: () => void,
  ): Promise<void> {
    const { host, clock, limits } = this.#ports;
    let stalled: ConfetdError | undefined;
    const giveUp = (ms: number, what: string): Timer =>
      clock.schedule(ms, () => {
        stalled = new ConfetdError('unavailable', `${what} for ${ms / 1000}s`);
        call.cancel();
      });
    // An early response is a refusal and ends the transfer. Nothing may be waiting for it yet when the call ends.
    let receipt: SnapshotReceipt | undefined;
    const answer = call.next().then((received) => {
      receipt = received;
    });
    answer.catch(() => {});
    const head = { hello: host.hello, to: message.to, message };
    const partBytes = this.#rate.partBytes(limits.snapshotPartBytes);
    const counts = this.#ports.traffic.forPeer(message.to);
    for await (const part of snapshotParts(head, copy.chunks(), partBytes)) {
      if (call.isClosed || receipt !== undefined) break;
      if (part.data.length > 0) await this.#rate.acquire(part.data.length);
      const timer = giveUp(limits.snapshotStallMs, 'the receiver has accepted no data');
      await call.send(framePart(part));
      counts.sentBytes += part.data.length;
      timer.cancel();
      heard();
      await clock.yield();
    }
    call.end();
    const timer = giveUp(limits.snapshotReceiptMs, 'the receiver has not confirmed the snapshot');
    try {
      await answer;
    } catch (error) {
      throw stalled ?? error;
    } finally {
      timer.cancel();
    }
    if (receipt?.refusal !== Refusal.ADMITTED) {
      throw new ConfetdError(
        'unavailable',
        `the receiver refused it: ${rejectionName(receipt?.refusal ?? Refusal.STARTING)}`,
      );
    }
  }
}
