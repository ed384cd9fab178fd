import { backoffMs, messageOf } from '../../lib/index.js';
import type { Log, Random } from '../../lib/io/index.js';
import { sleep, type Timer } from '../../lib/io/index.js';
import {
  type Hello,
  type MessageBatch,
  PeerService,
  Refusal,
  type Welcome,
} from '../../proto/generated/peer.js';
import type { Message } from '../../proto/generated/raft.js';
import { type DialPorts, dial, type PeerSession } from './calls/dial.js';
import { connectDirectly, type DirectConnection } from './calls/direct.js';
import { HandshakeRejectedError, handshake } from './calls/handshake.js';
import type { OutgoingCall } from './calls/outgoing-call.js';
import type { MessageEncoder } from './message-encoder.js';
import { Outbox } from './outbox.js';
import type { PeerStats, PeerTraffic } from './peer-traffic.js';
import type { Peer, PeerHost } from './types.js';

/** Dependencies shared by all links of a member. */
export interface LinkPorts extends DialPorts {
  readonly log: Log;
  /** Adds jitter; there is none without it. */
  readonly random: Random | undefined;
  readonly encoder: MessageEncoder;
  readonly host: PeerHost;
  readonly traffic: PeerTraffic;
}

/** What carries the messages. */
type Stream = OutgoingCall<MessageBatch, Welcome> | DirectConnection;

/** The stream of messages to one peer; reconnects until it is closed. */
export class Link {
  readonly id: bigint;
  readonly #ports: LinkPorts;
  readonly #counts: PeerStats;
  readonly #outbox = new Outbox();
  readonly #running: Promise<void>;
  #urls: readonly string[];
  /** The URLs that the peer reports, if they differ from the configuration. */
  #hinted: readonly string[] = [];
  #turn = 0;
  #session: PeerSession | undefined;
  /** Set while the peer has admitted this member, so that messages can be sent. */
  #stream: Stream | undefined;
  #activeSince: number | undefined;
  #flushDue = false;
  #blocked = false;
  #dropping = false;
  #failures = 0;
  #told: string | undefined;
  #toldRefusal: Refusal | undefined;
  #closed = false;
  readonly #closing = new AbortController();
  /** Aborted to end the pause before the next attempt. */
  #retry = new AbortController();

  constructor({ id, peerUrls }: Peer, ports: LinkPorts) {
    this.id = id;
    this.#urls = peerUrls;
    this.#counts = ports.traffic.forPeer(id);
    this.#ports = { ...ports, onRoundTrip: (ms) => this.#counts.roundTrips.observe(ms / 1000) };
    this.#running = this.#run();
  }

  /** Clock.monotonicMs() since which messages can be sent. */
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
    const all = [...this.#urls, ...this.#hinted];
    return all[this.#turn % all.length];
  }

  moveTo(urls: readonly string[]): void {
    if (urls.join() === this.#urls.join()) return;
    // The configuration may be an old one from a log that is being replayed, so remember the peer's current URL.
    const now = this.session?.url;
    this.#hinted = [...this.#hinted, ...(now === undefined ? [] : [now])].filter(
      (url) => !urls.includes(url),
    );
    this.#urls = urls;
    // When a connection ends, the next URL is tried: make that the first of the new ones.
    this.#turn = now === undefined ? 0 : urls.length + this.#hinted.length - 1;
    this.#session?.destroy();
    this.retryNow();
  }

  /** The peer sent a hello with the URLs at which it can be reached. */
  hint({ peerUrls }: Hello): void {
    this.#hinted = peerUrls.filter((url) => !this.#urls.includes(url));
    this.retryNow();
  }

  /** Reconnects without waiting for the next scheduled attempt. */
  retryNow(): void {
    this.#retry.abort();
  }

  push(message: Message): void {
    const { limits, encoder, host, log } = this.#ports;
    const prepared = encoder.prepare(message);
    const { bytes } = prepared;
    if (bytes > limits.receiveBytes) {
      log.error(
        { peer: host.memberName(this.id), bytes },
        `a message of ${bytes} bytes exceeds the limit of ${limits.receiveBytes} and is not sent`,
      );
    } else if (
      this.#outbox.push(prepared, this.#stream === undefined ? limits.unconnectedBytes : limits.queueBytes)
    ) {
      this.#flushSoon();
      return;
    }
    this.#counts.sendFailures++;
    // Reported once, until a message can be sent again.
    if (!this.#dropping) host.unreachable(this.id);
    this.#dropping = true;
  }

  /** Discards the queue. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#outbox.clear();
    this.#closing.abort();
    this.#session?.destroy();
    this.retryNow();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { clock, limits } = this.#ports;
    // Never in the caller's turn, because the caller may be about to connect.
    await clock.yield();
    while (!this.#closed) {
      const url = this.url;
      const failure =
        url === undefined ? new Error('the member has no peer URL') : await this.#connected(url);
      const wasActive = this.#activeSince !== undefined;
      this.#stream = undefined;
      this.#activeSince = undefined;
      this.#session?.destroy();
      this.#session = undefined;
      if (this.#closed) return;
      this.#counts.sendFailures++;
      // Before the host hears of it, who may close this link at once.
      this.#retry = new AbortController();
      this.#lost(url, failure, wasActive);
      const delayMs = backoffMs(this.#failures++, limits.reconnectBackoff, this.#ports.random);
      await sleep(clock, delayMs, this.#retry.signal);
    }
  }

  /** Connects and keeps the connection open; resolves with the reason why it ended. */
  async #connected(url: string): Promise<Error | undefined> {
    const { clock, limits, host } = this.#ports;
    let timer: Timer | undefined;
    let direct: DirectConnection | undefined;
    try {
      const session = await dial(url, this.#ports, limits.handshakeMs, this.#closing.signal);
      this.#session = session;
      if (this.#closed) return undefined;
      timer = clock.schedule(limits.handshakeMs, () => session.destroy(new Error('the handshake timed out')));
      const call = session.call(PeerService.messages);
      const { hello, ticket } = await handshake(call, this.id, host).catch((error: unknown) => {
        throw session.failure ?? error;
      });
      timer.cancel();
      direct = await this.#connectDirectly(url, ticket);
      // The call shows when the peer ends the stream, and the connection would only follow.
      direct?.onceClosed(() => call.cancel());
      if (!call.isClosed) this.#opened(url, direct ?? call);
      this.hint(hello);
      return (await call.ended) ?? session.failure;
    } catch (error) {
      return error instanceof Error ? error : new Error(messageOf(error));
    } finally {
      timer?.cancel();
      direct?.destroy();
    }
  }

  /** Something between the members may only let HTTP/2 through. Then the call carries the messages, at a higher cost. */
  #connectDirectly(url: string, ticket: string): Promise<DirectConnection | undefined> {
    const { limits, log, host } = this.#ports;
    return connectDirectly(url, ticket, this.#ports, limits, this.#closing.signal).catch((error: unknown) => {
      log.debug({ peer: host.memberName(this.id), url }, `no direct connection: ${messageOf(error)}`);
      return undefined;
    });
  }

  #opened(url: string, stream: Stream): void {
    const { clock, log, host } = this.#ports;
    this.#stream = stream;
    this.#activeSince = clock.monotonicMs();
    this.#failures = 0;
    this.#told = undefined;
    this.#toldRefusal = undefined;
    this.#blocked = false;
    log.info({ peer: host.memberName(this.id), url }, 'connected to a member');
    this.flush();
  }

  #lost(url: string | undefined, failure: Error | undefined, wasActive: boolean): void {
    const { log, host } = this.#ports;
    const peer = host.memberName(this.id);
    if (!this.#outbox.isEmpty || wasActive) host.unreachable(this.id);
    this.#outbox.clear();
    this.#dropping = false;
    this.#turn++;
    if (failure instanceof HandshakeRejectedError) {
      // Reported once for consecutive identical refusals: the host logs it, or stops.
      if (failure.refusal !== this.#toldRefusal) host.onRejected(this.id, failure.refusal);
      this.#toldRefusal = failure.refusal;
    }
    const why = failure === undefined ? 'the member closed the connection' : messageOf(failure);
    // Log each reason once, not every attempt.
    const told = `${url ?? ''} ${why}`;
    const severity = wasActive || (told !== this.#told && !isStarting(failure)) ? 'warn' : 'debug';
    if (wasActive) log[severity]({ peer, url }, `lost connection to a member: ${why}`);
    else log[severity]({ peer, url }, `can't connect to a member: ${why}`);
    this.#told = told;
  }

  /** Messages sent in the same turn go out in one write. */
  #flushSoon(): void {
    if (this.#flushDue || this.#blocked || this.#stream === undefined) return;
    this.#flushDue = true;
    queueMicrotask(() => {
      this.#flushDue = false;
      this.flush();
    });
  }

  /** Sends what is queued, as far as the peer reads it. */
  flush(): void {
    const stream = this.#stream;
    const { encoder, limits } = this.#ports;
    while (stream !== undefined && !stream.isClosed && !this.#blocked && !this.#outbox.isEmpty) {
      this.#dropping = false;
      const frame = encoder.encode(this.#outbox.take(limits.batchBytes));
      this.#counts.sentBytes += frame.length;
      if (stream.write(frame)) continue;
      this.#blocked = true;
      stream.onceDrained(() => {
        if (stream !== this.#stream) return;
        this.#blocked = false;
        this.#session?.markAlive();
        this.flush();
      });
    }
  }
}

/** Whether the failure is normal while a cluster is starting. */
function isStarting(failure: Error | undefined): boolean {
  return failure instanceof HandshakeRejectedError && failure.refusal === Refusal.STARTING;
}
