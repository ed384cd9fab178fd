import { ConfetdError, defer, messageOf } from '../../../lib/index.ts';
import { type Clock, sleep, type Timer } from '../../../lib/io/index.ts';
import {
  HandshakeResult,
  PeerService,
  type SnapshotChunk,
  type SnapshotResponse,
} from '../../../proto/generated/peer.ts';
import type { Message } from '../../../proto/generated/raft.ts';
import { dial } from '../calls/dial.ts';
import { rejectionName } from '../calls/handshake.ts';
import type { OutgoingCall } from '../calls/outgoing-call.ts';
import type { LinkDeps } from '../link.ts';
import type { OutgoingSnapshot } from '../types.ts';
import { framePart, snapshotParts } from './snapshot-stream.ts';

/** Snapshot transfers to other members: one at a time per receiver, each on its own connection. */
export class OutgoingSnapshots {
  readonly #deps: LinkDeps;
  readonly #limiter: RateLimiter;
  readonly #transfers = new Map<bigint, Promise<void>>();
  /** Copies of the database that are being removed. This takes time, and the end of a transfer doesn't wait for it. */
  readonly #removals = new Set<Promise<void>>();
  readonly #closing = new AbortController();

  constructor(deps: LinkDeps) {
    this.#deps = deps;
    this.#limiter = new RateLimiter(deps.clock, deps.limits.snapshotBytesPerSecond);
  }

  /**
   * Begins a transfer; its result is reported to the handler exactly once. `url` is undefined if the receiver's address
   * is unknown.
   */
  send(message: Message, url: string | undefined): void {
    const { handler, log, clock } = this.#deps;
    const { to } = message;
    // A second transfer to the same member is not started. Raft is notified asynchronously, as usual.
    const cannotStart = this.#transfers.has(to) || url === undefined || this.#closing.signal.aborted;
    if (cannotStart) {
      void clock.yield().then(() => handler.snapshotSent(to, false));
      return;
    }
    const transfer = this.#transfer(message, url).then(
      () => true,
      (error: unknown) => {
        log.warn(
          { peer: handler.memberName(to), url },
          `sending a snapshot to a member failed: ${messageOf(error)}`,
        );
        return false;
      },
    );
    this.#transfers.set(
      to,
      transfer.then((succeeded) => {
        this.#transfers.delete(to);
        handler.snapshotSent(to, succeeded);
      }),
    );
  }

  /** Aborts active transfers. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#transfers.values());
    await Promise.all(this.#removals);
  }

  #remove(copy: OutgoingSnapshot): void {
    const removal = copy
      .close((ms) => sleep(this.#deps.clock, ms, this.#closing.signal))
      .catch((error: unknown) => {
        this.#deps.log.warn(
          {},
          `could not remove a copy of the state; it is removed at the next start: ${messageOf(error)}`,
        );
      })
      .finally(() => this.#removals.delete(removal));
    this.#removals.add(removal);
  }

  async #transfer(message: Message, url: string): Promise<void> {
    const { handler, limits } = this.#deps;
    const copy = await handler.openSnapshot();
    using _ = defer(() => this.#remove(copy));
    const session = await dial(url, this.#deps, limits.handshakeMs, this.#closing.signal);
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
  }

  async #stream(
    message: Message,
    copy: OutgoingSnapshot,
    call: OutgoingCall<SnapshotChunk, SnapshotResponse>,
    markAlive: () => void,
  ): Promise<void> {
    const { handler, clock, limits } = this.#deps;
    let stalled: ConfetdError | undefined;
    const startTimeout = (ms: number, description: string): Timer =>
      clock.schedule(ms, () => {
        stalled = new ConfetdError('unavailable', `${description} for ${ms / 1000}s`);
        call.cancel();
      });
    // An early response is a rejection and ends the transfer. The call may fail before anything awaits the response.
    let receipt: SnapshotResponse | undefined;
    const response = call.next().then((received) => {
      receipt = received;
    });
    response.catch(() => {});
    const head = { hello: handler.hello, to: message.to, message };
    const partBytes = this.#limiter.partBytes(limits.snapshotPartBytes);
    const stats = this.#deps.traffic.forPeer(message.to);
    for await (const part of snapshotParts(head, copy.chunks(), partBytes)) {
      if (call.isClosed || receipt !== undefined) break;
      if (part.data.length > 0) await this.#limiter.acquire(part.data.length);
      const timer = startTimeout(limits.snapshotStallMs, 'the receiver has accepted no data');
      await call.send(framePart(part));
      stats.sentBytes += part.data.length;
      timer.cancel();
      markAlive();
      await clock.yield();
    }
    call.end();
    const timer = startTimeout(limits.snapshotReceiptMs, 'the receiver has not confirmed the snapshot');
    try {
      await response;
    } catch (error) {
      throw stalled ?? error;
    } finally {
      timer.cancel();
    }
    if (receipt?.handshake !== HandshakeResult.ADMITTED) {
      throw new ConfetdError(
        'unavailable',
        `the receiver rejected it: ${rejectionName(receipt?.handshake ?? HandshakeResult.STARTING)}`,
      );
    }
  }
}

/** Capacity of the bucket, as time: short enough to limit bursts, long enough to make up for late timers. */
const BURST_MS = 50;

/** A token bucket: callers wait until the rate allows their bytes. */
class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  /** The time at which the bytes acquired so far no longer exceed the rate. */
  #availableAtMs: number;

  /** `bytesPerSecond` 0 means no limit. */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bytesPerSecond / 1000;
    this.#availableAtMs = clock.monotonicMs();
  }

  /** The size of one part, small enough for a smooth flow even at a low rate. */
  partBytes(maxBytes: number): number {
    return Math.max(1024, Math.min(maxBytes, Math.floor(this.#bytesPerMs * 100)));
  }

  async acquire(bytes: number): Promise<void> {
    const now = this.#clock.monotonicMs();
    this.#availableAtMs = Math.max(this.#availableAtMs, now - BURST_MS) + bytes / this.#bytesPerMs;
    const waitMs = this.#availableAtMs - now;
    if (waitMs > 0) await sleep(this.#clock, waitMs);
  }
}
