import { assert, ConfetdError } from '../../lib/index.ts';
import type { Hello, PeerRequest, PeerResponse } from '../../proto/generated/peer.ts';
import { type Message, MessageType } from '../../proto/generated/raft.ts';
import { formatId } from '../cluster/index.ts';
import { unaryCall } from './calls/unary-call.ts';
import { Link, type LinkDeps } from './link.ts';
import { OutgoingSnapshots } from './snapshots/outgoing-snapshots.ts';
import type { IncomingPeerListener, IncomingPeers, Peer, PeerHandler, Transport } from './types.ts';

const MAX_ADVERTISED_URLS = 16;

/** Calls a member over a one-off connection. */
export type OneOffCallFunction = (
  url: string,
  request: PeerRequest,
  timeoutMs: number,
) => Promise<PeerResponse>;

/** A member's connections to the others; each is independent of the rest. */
export class PeerTransport implements Transport, IncomingPeerListener {
  readonly #options: Omit<LinkDeps, 'handler'>;
  #connected: { readonly deps: LinkDeps; readonly snapshots: OutgoingSnapshots } | undefined;
  readonly #callUrl: OneOffCallFunction;
  readonly #incoming: IncomingPeers;
  readonly #links = new Map<bigint, Link>();
  /** The members in #links that aren't in the local configuration, but have completed a handshake. */
  readonly #unlisted = new Set<bigint>();
  #closed = false;

  constructor(options: Omit<LinkDeps, 'handler'>, callUrl: OneOffCallFunction, incoming: IncomingPeers) {
    this.#options = options;
    this.#callUrl = callUrl;
    this.#incoming = incoming;
  }

  /** Attaches the local member; must be called before any other method. */
  connect(handler: PeerHandler): void {
    const deps = { ...this.#options, handler };
    this.#connected = { deps, snapshots: new OutgoingSnapshots(deps) };
  }

  get #deps(): LinkDeps {
    assert(this.#connected !== undefined, 'the network is not connected');
    return this.#connected.deps;
  }

  setPeers(peers: readonly Peer[]): void {
    if (this.#closed) return;
    const listed = new Set(peers.map(({ id }) => id));
    for (const id of this.#links.keys()) {
      if (!listed.has(id) && !this.#unlisted.has(id)) this.#drop(id);
    }
    for (const peer of peers) {
      this.#unlisted.delete(peer.id);
      const link = this.#links.get(peer.id);
      if (link === undefined) this.#links.set(peer.id, new Link(peer, this.#deps));
      else link.setUrls(peer.peerUrls);
    }
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) {
      const link = this.#links.get(message.to);
      if (message.type === MessageType.SNAP) this.#connected?.snapshots.send(message, link?.url);
      else link?.push(message);
    }
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  async call(to: bigint, request: PeerRequest, timeoutMs: number): Promise<PeerResponse> {
    const link = this.#links.get(to);
    const url = link?.url;
    if (link === undefined || url === undefined) {
      throw new ConfetdError('unavailable', `member ${formatId(to)} is unknown`);
    }
    const addressed = { ...request, to, hello: request.hello ?? this.#deps.handler.hello };
    const { session } = link;
    if (session === undefined) return await this.#callUrl(url, addressed, timeoutMs);
    return await unaryCall(session, addressed, this.#deps.clock, timeoutMs);
  }

  activeSince(id: bigint): number | undefined {
    return this.#links.get(id)?.activeSince;
  }

  isResponsive(id: bigint): Promise<boolean> {
    return this.#incoming.isResponsive(id);
  }

  async close(): Promise<void> {
    this.#closed = true;
    const links = [...this.#links.values()];
    this.#links.clear();
    this.#unlisted.clear();
    await Promise.all([this.#connected?.snapshots.close(), ...links.map((link) => link.close())]);
  }

  /**
   * Opens a link to every admitted peer, even one that isn't in the local configuration. The leader may be such a peer:
   * this member learns of its addition only from the entries that it sends, and must be able to respond.
   */
  onPeerConnected(hello: Hello): void {
    if (this.#closed) return;
    const { memberId: id, peerUrls } = hello;
    const link = this.#links.get(id);
    if (link !== undefined) link.onHello({ ...hello, peerUrls: peerUrls.slice(0, MAX_ADVERTISED_URLS) });
    else if (this.#unlisted.size < this.#deps.limits.maxUnlistedPeers && peerUrls.length > 0) {
      this.#unlisted.add(id);
      this.#links.set(id, new Link({ id, peerUrls: peerUrls.slice(0, MAX_ADVERTISED_URLS) }, this.#deps));
    }
  }

  onPeerDisconnected(id: bigint): void {
    if (this.#unlisted.delete(id)) this.#drop(id);
  }

  #drop(id: bigint): void {
    const link = this.#links.get(id);
    this.#links.delete(id);
    void link?.close();
    this.#incoming.disconnect(id);
  }
}
