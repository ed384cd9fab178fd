import { type Backoff, backoffMs } from '../../../src/lib/backoff.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import { HandshakeResult, Hello, MessageBatch } from '../../../src/proto/generated/peer.ts';
import type { Message } from '../../../src/proto/generated/raft.ts';
import type { Peer } from '../../../src/store/transport/types.ts';
import type { Endpoint } from './endpoint.ts';
import { describeMessage, type Stream } from './network.ts';

const MAX_QUEUED_BATCHES = 64;
const HANDSHAKE_MS = 1_000;
const BACKOFF: Backoff = { initialMs: 100, maxMs: 1_500 };
/** Time without any delivery after which a connection counts as broken. */
const IDLE_TIMEOUT_MS = 1_500;

/**
 * A stream of messages from one process to one member. It is reopened whenever it breaks, as long as the member is a
 * peer.
 */
export class Connection {
  readonly #from: Endpoint;
  readonly #id: bigint;
  #urls: readonly string[];
  #url = 0;
  /** The process at the other end, once it has admitted this one. */
  #remote: { readonly endpoint: Endpoint; readonly stream: Stream; readonly sinceMs: number } | undefined;
  #queue: Message[][] = [];
  #attempt = 0;
  #retries = 0;
  #silentSinceMs: number | undefined;
  #closed = false;

  constructor(from: Endpoint, { id, peerUrls }: Peer) {
    this.#from = from;
    this.#id = id;
    this.#urls = peerUrls;
    this.#open();
  }

  get url(): string | undefined {
    return this.#urls[this.#url % this.#urls.length];
  }

  get openSince(): number | undefined {
    return this.#remote?.sinceMs;
  }

  moveTo(urls: readonly string[]): void {
    if (urls.join() === this.#urls.join()) return;
    this.#urls = urls;
    this.#reconnect();
  }

  close(): void {
    this.#closed = true;
    this.#attempt++;
    this.#queue = [];
    this.#remote = undefined;
  }

  send(batch: Message[]): void {
    if (this.#remote !== undefined) this.#write(batch);
    else if (this.#queue.length < MAX_QUEUED_BATCHES) this.#queue.push(batch);
    else this.#from.host?.unreachable(this.#id);
  }

  #write(messages: Message[]): void {
    const remote = this.#remote;
    if (remote === undefined) return;
    const { network, machine } = this.#from;
    const { endpoint } = remote;
    for (const message of messages)
      network.trace.add(machine, `→ ${endpoint.machine} ${describeMessage(message)}`);
    const bytes = Buffer.from(MessageBatch.encode({ hello: undefined, to: 0n, messages }).finish());
    const undeliverable = () => this.#onUndeliverable(remote);
    network.send(
      this.#from,
      endpoint,
      () => {
        if (this.#remote === remote) this.#silentSinceMs = undefined;
        endpoint.host?.receive(MessageBatch.decode(bytes).messages);
      },
      { stream: remote.stream, undeliverable },
    );
  }

  #onUndeliverable(remote: object): void {
    if (this.#remote !== remote) return;
    const now = this.#from.process.monotonicMs();
    this.#silentSinceMs ??= now;
    this.#from.host?.unreachable(this.#id);
    if (!this.#isRemoteAlive() || now - this.#silentSinceMs > IDLE_TIMEOUT_MS) this.#reconnect();
  }

  #isRemoteAlive(): boolean {
    return this.#remote?.endpoint.alive === true;
  }

  #reconnect(): void {
    this.#remote = undefined;
    this.#silentSinceMs = undefined;
    this.#queue = [];
    this.#retry();
  }

  #retry(): void {
    const attempt = ++this.#attempt;
    this.#url++;
    this.#from.process.schedule(backoffMs(this.#retries++, BACKOFF), () => {
      if (attempt === this.#attempt) this.#open();
    });
  }

  /** Both sides check each other's hello before anything else is sent. */
  #open(): void {
    const attempt = ++this.#attempt;
    const { host, process, network } = this.#from;
    const failed = () => {
      if (attempt === this.#attempt && !this.#closed) this.#retry();
    };
    const target = this.url === undefined ? undefined : network.listenerAt(this.url);
    if (target === undefined || host === undefined) {
      // Fail asynchronously, because the caller may be about to connect.
      process.schedule(1, failed);
      return;
    }
    process.schedule(HANDSHAKE_MS, failed);
    const hello = Buffer.from(Hello.encode(host.hello).finish());
    const deliver = () =>
      void target.admit({ hello: Hello.decode(hello), to: this.#id }).then((handshake) => {
        const remoteHello = target.host === undefined ? undefined : Hello.encode(target.host.hello).finish();
        network.send(target, this.#from, () => {
          if (attempt === this.#attempt && !this.#closed)
            void this.#onHandshakeResponse(target, handshake, remoteHello);
        });
      });
    network.send(this.#from, target, deliver, { undeliverable: failed });
  }

  async #onHandshakeResponse(
    target: Endpoint,
    handshake: HandshakeResult,
    remoteHello: Uint8Array | undefined,
  ): Promise<void> {
    const { host, process, network, machine } = this.#from;
    const attempt = ++this.#attempt;
    if (host === undefined) return;
    if (handshake !== HandshakeResult.ADMITTED || remoteHello === undefined) {
      network.trace.add(machine, `rejected by ${target.machine}: ${enumName(HandshakeResult, handshake)}`);
      if (handshake !== HandshakeResult.STARTING) host.onRejected(this.#id, handshake);
      this.#retry();
      return;
    }
    const hello = Hello.decode(remoteHello);
    const verdict = await host.admit(hello);
    if (attempt !== this.#attempt || this.#closed) return;
    if (verdict !== HandshakeResult.ADMITTED) {
      network.trace.add(machine, `rejects ${target.machine}: ${enumName(HandshakeResult, verdict)}`);
      this.#retry();
      return;
    }
    network.admitted(this.#from, hello);
    this.#remote = { endpoint: target, stream: { lastArrivalMs: 0 }, sinceMs: process.monotonicMs() };
    this.#retries = 0;
    const queue = this.#queue;
    this.#queue = [];
    for (const batch of queue) this.#write(batch);
  }
}
