import { ConfetdError } from '../../../src/lib/errors.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import { HandshakeResult, Hello, PeerRequest, PeerResponse } from '../../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../../src/proto/generated/raft.ts';
import type { Peer, PeerHandler, PeerNetwork, Transport } from '../../../src/store/transport/types.ts';
import type { ProcessClock } from '../process-clock.ts';
import { Connection } from './connection.ts';
import { type SimNetwork, unavailable } from './network.ts';
import { sendSnapshot } from './snapshot.ts';

/** One process's view of the network; it ends with the process. */
export class Endpoint implements PeerNetwork, Transport {
  readonly network: SimNetwork;
  readonly process: ProcessClock;
  /** The machine's name, which partitions refer to. */
  readonly machine: string;
  readonly #connections = new Map<bigint, Connection>();
  readonly #transfers = new Set<bigint>();
  #host: PeerHandler | undefined;
  #closed = false;

  constructor(network: SimNetwork, process: ProcessClock, machine: string, urls: readonly string[]) {
    this.network = network;
    this.process = process;
    this.machine = machine;
    for (const url of urls) network.listen(url, this);
  }

  get alive(): boolean {
    return !this.process.dead && !this.#closed;
  }

  /** Undefined before {@link connect}. */
  get host(): PeerHandler | undefined {
    return this.#host;
  }

  get transport(): Transport {
    return this;
  }

  connect(host: PeerHandler): void {
    this.#host = host;
  }

  setPeers(peers: readonly Peer[]): void {
    for (const [id, connection] of this.#connections) {
      if (peers.some((peer) => peer.id === id)) continue;
      connection.close();
      this.#connections.delete(id);
    }
    for (const peer of peers) {
      const known = this.#connections.get(peer.id);
      if (known === undefined) this.#connections.set(peer.id, new Connection(this, peer));
      else known.moveTo(peer.peerUrls);
    }
  }

  send(messages: readonly Message[]): void {
    if (!this.alive) return;
    const batches = new Map<bigint, Message[]>();
    for (const message of messages) {
      this.network.sent(this, message);
      if (message.type === MessageType.SNAP) {
        this.#sendSnapshot(message);
        continue;
      }
      const batch = batches.get(message.to);
      if (batch === undefined) batches.set(message.to, [message]);
      else batch.push(message);
    }
    for (const [to, batch] of batches) this.#connections.get(to)?.send(batch);
  }

  /** Everything has been sent already. */
  flush(): void {}

  #sendSnapshot(message: Message): void {
    const { to } = message;
    const report = (succeeded: boolean) => {
      if (this.alive) this.#host?.snapshotSent(to, succeeded);
    };
    const url = this.#connections.get(to)?.url;
    // Only one transfer at a time: the active one hasn't been reported yet.
    if (url === undefined || this.#transfers.has(to)) {
      void this.process.yield().then(() => report(false));
      return;
    }
    this.#transfers.add(to);
    void sendSnapshot(this, url, message).then((succeeded) => {
      this.#transfers.delete(to);
      report(succeeded);
    });
  }

  call(destination: string | bigint, request: PeerRequest, timeoutMs: number): Promise<PeerResponse> {
    const url = typeof destination === 'string' ? destination : this.#connections.get(destination)?.url;
    if (url === undefined) return Promise.reject(unavailable(`member ${String(destination)} isn't known`));
    const hello = request.hello ?? this.#host?.hello;
    const to = typeof destination === 'bigint' ? destination : request.to;
    return this.#request(url, Buffer.from(PeerRequest.encode({ ...request, hello, to }).finish()), timeoutMs);
  }

  #request(url: string, bytes: Buffer, timeoutMs: number): Promise<PeerResponse> {
    return new Promise((resolve, reject) => {
      const fail = () => {
        timer.cancel();
        reject(unavailable(`no response from ${url}`));
      };
      const timer = this.process.schedule(timeoutMs, fail);
      const target = this.network.listenerAt(url);
      if (target === undefined) {
        this.process.schedule(1, fail);
        return;
      }
      const onResponse = (encoded: Buffer) => {
        timer.cancel();
        const response = PeerResponse.decode(encoded);
        if (response.error === undefined) resolve(response);
        else reject(new ConfetdError(response.error.code as 'unavailable', response.error.message));
      };
      const deliver = () =>
        void target.#handleRequest(bytes).then((encoded) => {
          this.network.send(target, this, () => (encoded === undefined ? fail() : onResponse(encoded)));
        });
      this.network.send(this, target, deliver, { undeliverable: fail });
    });
  }

  /** Undefined if nothing is listening yet. */
  async #handleRequest(bytes: Buffer): Promise<Buffer | undefined> {
    const host = this.#host;
    if (host === undefined) return undefined;
    const request = PeerRequest.decode(bytes);
    const handshake =
      request.kind?.$case === 'describe' ? HandshakeResult.ADMITTED : await this.admit(request);
    const response: PeerResponse =
      handshake === HandshakeResult.ADMITTED
        ? await host.handleCall(request)
        : { handshake, error: rejectionError(handshake), kind: undefined };
    return Buffer.from(PeerResponse.encode(response).finish());
  }

  /** Whether this process admits a caller that wants to reach member `to` (0: any member). */
  async admit({ hello, to }: { hello: Hello | undefined; to: bigint }): Promise<HandshakeResult> {
    const host = this.#host;
    if (host === undefined || hello === undefined) return HandshakeResult.STARTING;
    if (to !== 0n && to !== host.hello.memberId) return HandshakeResult.OTHER_MEMBER;
    const remoteHello = Hello.decode(Hello.encode(hello).finish());
    const handshake = await host.admit(remoteHello);
    if (handshake !== HandshakeResult.ADMITTED) return handshake;
    this.network.admitted(this, remoteHello);
    this.#addPeer(remoteHello);
    return handshake;
  }

  /** Every admitted member can be sent responses, even if its addition hasn't been applied here yet. */
  #addPeer({ memberId: id, peerUrls }: Hello): void {
    if (this.alive && id !== 0n && peerUrls.length > 0 && !this.#connections.has(id))
      this.#connections.set(id, new Connection(this, { id, peerUrls }));
  }

  activeSince(id: bigint): number | undefined {
    return this.#connections.get(id)?.openSince;
  }

  /** A machine runs one process at a time, never two copies. */
  isResponsive(): Promise<boolean> {
    return Promise.resolve(false);
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}

function rejectionError(handshake: HandshakeResult): { code: string; message: string } {
  return { code: 'unavailable', message: `rejected by the peer: ${enumName(HandshakeResult, handshake)}` };
}
