import { backoffMs, messageOf } from '../../lib/index.ts';
import { type Log, type Random, sleep, type Timer } from '../../lib/io/index.ts';
import {
  HandshakeResult,
  type Hello,
  type MessageBatch,
  PeerService,
  type Welcome,
} from '../../proto/generated/peer.ts';
import type { Message } from '../../proto/generated/raft.ts';
import { type DialDeps, dial, type PeerSession } from './calls/dial.ts';
import { connectDirectly, type DirectConnection } from './calls/direct.ts';
import { HandshakeRejectedError, handshake } from './calls/handshake.ts';
import type { OutgoingCall } from './calls/outgoing-call.ts';
import type { MessageEncoder } from './message-encoder.ts';
import { Outbox } from './outbox.ts';
import type { PeerStats, PeerTraffic } from './peer-traffic.ts';
import type { Peer, PeerHandler } from './types.ts';

/** For this long after a connection is lost, the peer may merely be restarting, which is no reason for a warning. */
const RESTART_MS = 10_000;

/** Dependencies shared by all links of a member. */
export interface LinkDeps extends DialDeps {
  readonly log: Log;
  /** Source of the backoff's jitter; without it there is none. */
  readonly random: Random | undefined;
  readonly encoder: MessageEncoder;
  readonly handler: PeerHandler;
  readonly traffic: PeerTraffic;
}

/**
 * The connection that carries the messages: a direct one (plain TCP or TLS, without HTTP/2) if possible, otherwise the
 * gRPC stream.
 */
type Stream = OutgoingCall<MessageBatch, Welcome> | DirectConnection;

/** The stream of messages to one peer; reconnects until it is closed. */
export class Link {
  readonly id: bigint;
  readonly #deps: LinkDeps;
  readonly #stats: PeerStats;
  readonly #outbox = new Outbox();
  readonly #loop: Promise<void>;
  #urls: readonly string[];
  /** URLs that the peer advertises in its handshake and that aren't in the configuration. */
  #advertisedUrls: readonly string[] = [];
  #urlIndex = 0;
  #session: PeerSession | undefined;
  /** Set while the peer has admitted this member, so that messages can be sent. */
  #stream: Stream | undefined;
  #activeSince: number | undefined;
  #isFlushScheduled = false;
  #needsDrain = false;
  #isDropping = false;
  #failures = 0;
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #lastLogged: string | undefined;
  #lastRejection: HandshakeResult | undefined;
  #closed = false;
  readonly #closing = new AbortController();
  /** Aborted to cut the current backoff short. */
  #retry = new AbortController();

  constructor({ id, peerUrls }: Peer, deps: LinkDeps) {
    this.id = id;
    this.#urls = peerUrls;
    this.#stats = deps.traffic.forPeer(id);
    this.#deps = { ...deps, onRoundTrip: (ms) => this.#stats.roundTrips.observe(ms / 1000) };
    this.#loop = this.#run();
  }

  /** The monotonic time since which the link has been connected; undefined if it isn't. */
  get activeSince(): number | undefined {
    return this.#activeSince;
  }

  /** The connection, once the peer has admitted this member. */
  get session(): PeerSession | undefined {
    return this.#stream === undefined ? undefined : this.#session;
  }

  /** The URL of the connection, or the next one to try. */
  get url(): string | undefined {
    if (this.session !== undefined) return this.session.url;
    const all = [...this.#urls, ...this.#advertisedUrls];
    return all[this.#urlIndex % all.length];
  }

  setUrls(urls: readonly string[]): void {
    if (urls.join() === this.#urls.join()) return;
    // The configuration may be an old one from a log that is being replayed, so remember the peer's current URL.
    const currentUrl = this.session?.url;
    this.#advertisedUrls = [
      ...this.#advertisedUrls,
      ...(currentUrl === undefined ? [] : [currentUrl]),
    ].filter((url) => !urls.includes(url));
    this.#urls = urls;
    // Closing a connection advances the index, which must then point to the first of the new URLs.
    this.#urlIndex = currentUrl === undefined ? 0 : urls.length + this.#advertisedUrls.length - 1;
    this.#session?.destroy();
    this.retryNow();
  }

  /** Records the URLs that the peer advertises, and reconnects now if the link is backing off. */
  onHello({ peerUrls }: Hello): void {
    this.#advertisedUrls = peerUrls.filter((url) => !this.#urls.includes(url));
    this.retryNow();
  }

  /** Reconnects without waiting for the next scheduled attempt. */
  retryNow(): void {
    this.#retry.abort();
  }

  push(message: Message): void {
    const { limits, encoder, handler, log } = this.#deps;
    const prepared = encoder.prepare(message);
    const { bytes } = prepared;
    if (bytes > limits.receiveBytes) {
      log.error(
        { peer: handler.memberName(this.id), bytes },
        `a message of ${bytes} bytes exceeds the limit of ${limits.receiveBytes} and is not sent`,
      );
    } else if (
      this.#outbox.push(prepared, this.#stream === undefined ? limits.unconnectedBytes : limits.queueBytes)
    ) {
      this.#flushSoon();
      return;
    }
    this.#stats.sendFailures++;
    // Reported once, until a message can be sent again.
    if (!this.#isDropping) handler.unreachable(this.id);
    this.#isDropping = true;
  }

  /** Disconnects and discards the queued messages. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#outbox.clear();
    this.#closing.abort();
    this.#session?.destroy();
    this.retryNow();
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { clock, limits } = this.#deps;
    // Never connects synchronously, because the caller may still be setting up the handler.
    await clock.yield();
    while (!this.#closed) {
      const url = this.url;
      const failure =
        url === undefined ? new Error('the member has no peer URL') : await this.#runConnection(url);
      const wasActive = this.#activeSince !== undefined;
      this.#stream = undefined;
      this.#activeSince = undefined;
      this.#session?.destroy();
      this.#session = undefined;
      if (this.#closed) return;
      this.#stats.sendFailures++;
      // Must be replaced before the handler is notified, because the handler may close this link synchronously.
      this.#retry = new AbortController();
      this.#onDisconnected(url, failure, wasActive);
      const delayMs = backoffMs(this.#failures++, limits.reconnectBackoff, this.#deps.random);
      await sleep(clock, delayMs, this.#retry.signal);
    }
  }

  /** Connects and keeps the connection open; resolves with the reason why it ended. */
  async #runConnection(url: string): Promise<Error | undefined> {
    const { clock, limits, handler } = this.#deps;
    let timer: Timer | undefined;
    let direct: DirectConnection | undefined;
    try {
      const session = await dial(url, this.#deps, limits.handshakeMs, this.#closing.signal);
      this.#session = session;
      if (this.#closed) return undefined;
      timer = clock.schedule(limits.handshakeMs, () => session.destroy(new Error('the handshake timed out')));
      const call = session.call(PeerService.messages);
      const { hello, ticket } = await handshake(call, this.id, handler).catch((error: unknown) => {
        throw session.failure ?? error;
      });
      timer.cancel();
      direct = await this.#connectDirectly(url, ticket);
      // The gRPC call represents the stream, so it must end when the direct connection does.
      direct?.onceClosed(() => call.cancel());
      if (!call.isClosed) this.#onConnected(url, direct ?? call);
      this.onHello(hello);
      return (await call.ended) ?? session.failure;
    } catch (error) {
      return error instanceof Error ? error : new Error(messageOf(error));
    } finally {
      timer?.cancel();
      direct?.destroy();
    }
  }

  /**
   * Resolves with undefined on failure: a proxy between the members may allow only HTTP/2. The gRPC call then carries
   * the messages, at a higher CPU cost.
   */
  #connectDirectly(url: string, ticket: string): Promise<DirectConnection | undefined> {
    const { limits, log, handler } = this.#deps;
    return connectDirectly(url, ticket, this.#deps, limits, this.#closing.signal).catch((error: unknown) => {
      log.debug({ peer: handler.memberName(this.id), url }, `no direct connection: ${messageOf(error)}`);
      return undefined;
    });
  }

  #onConnected(url: string, stream: Stream): void {
    const { clock, log, handler } = this.#deps;
    this.#stream = stream;
    this.#activeSince = clock.monotonicMs();
    this.#failures = 0;
    this.#lastLogged = undefined;
    this.#lastRejection = undefined;
    this.#needsDrain = false;
    log.info({ peer: handler.memberName(this.id), url }, 'connected to a member');
    this.flush();
  }

  #onDisconnected(url: string | undefined, failure: Error | undefined, wasActive: boolean): void {
    const { clock, log, handler } = this.#deps;
    const peer = handler.memberName(this.id);
    if (!this.#outbox.isEmpty || wasActive) handler.unreachable(this.id);
    this.#outbox.clear();
    this.#isDropping = false;
    this.#urlIndex++;
    if (failure instanceof HandshakeRejectedError) {
      // Consecutive identical rejections are reported once: the handler logs the reason, or stops.
      if (failure.reason !== this.#lastRejection) handler.onRejected(this.id, failure.reason);
      this.#lastRejection = failure.reason;
    }
    const reason = failure === undefined ? 'the member closed the connection' : messageOf(failure);
    if (wasActive) this.#lostAtMs = clock.monotonicMs();
    const level = clock.monotonicMs() - this.#lostAtMs < RESTART_MS ? 'info' : 'warn';
    // Log each reason once for each level, not every attempt.
    const summary = `${level} ${url ?? ''} ${reason}`;
    const severity = wasActive || (summary !== this.#lastLogged && !isStarting(failure)) ? level : 'debug';
    if (wasActive) log[severity]({ peer, url }, `lost connection to a member: ${reason}`);
    else log[severity]({ peer, url }, `can't connect to a member: ${reason}`);
    this.#lastLogged = summary;
  }

  /** Defers the flush to a microtask, so that messages that are queued together go out in one write. */
  #flushSoon(): void {
    if (this.#isFlushScheduled || this.#needsDrain || this.#stream === undefined) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => {
      this.#isFlushScheduled = false;
      this.flush();
    });
  }

  /** Writes queued messages until the queue is empty or the connection signals backpressure. */
  flush(): void {
    const stream = this.#stream;
    const { encoder, limits } = this.#deps;
    while (stream !== undefined && !stream.isClosed && !this.#needsDrain && !this.#outbox.isEmpty) {
      this.#isDropping = false;
      const frame = encoder.encode(this.#outbox.take(limits.batchBytes));
      this.#stats.sentBytes += frame.length;
      if (stream.write(frame)) continue;
      this.#needsDrain = true;
      stream.onceDrained(() => {
        if (stream !== this.#stream) return;
        this.#needsDrain = false;
        this.#session?.markAlive();
        this.flush();
      });
    }
  }
}

/** Whether the failure is normal while a cluster is starting. */
function isStarting(failure: Error | undefined): boolean {
  return failure instanceof HandshakeRejectedError && failure.reason === HandshakeResult.STARTING;
}
