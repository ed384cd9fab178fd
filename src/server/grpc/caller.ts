import { Socket } from 'node:net';
import type { Caller, Credentials } from '../../store/auth/index.js';
import { REQUIRE_AUTHENTICATION, restrictionOf } from '../authorization/restricted-callers.js';
import { commonNameOf } from '../http/caller.js';
import type { Http2Stream } from '../http2/stream.js';

/** Added by confetd's proxy, by etcd's JSON gateway and by the usual reverse proxies. */
const FORWARDING_HEADERS = ['via', 'grpcgateway-accept', 'forwarded', 'x-forwarded-for'];

/** The client of a gRPC call. */
export class GrpcCaller implements Caller {
  readonly #stream: Http2Stream;
  #left: (() => void) | undefined;

  constructor(stream: Http2Stream) {
    this.#stream = stream;
  }

  get requiresLeader(): boolean {
    return this.#stream.headers.get('hasleader') === 'true';
  }

  get address(): string {
    const { socket } = this.#stream;
    return socket instanceof Socket ? (socket.remoteAddress ?? '') : '';
  }

  /** Undefined for requests through a proxy: the account would be that of the proxy. */
  async account(): Promise<number | undefined> {
    if (FORWARDING_HEADERS.some((name) => this.#stream.headers.get(name) !== undefined)) return undefined;
    const { socket } = this.#stream;
    if (!(socket instanceof Socket)) return undefined;
    // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
    const { socketOwner } = await import('../../lib/node/socket-owner.js');
    const owner = socketOwner(socket);
    return owner.kind === 'local' ? owner.uid : undefined;
  }

  get restriction(): string | undefined {
    const { socket, headers } = this.#stream;
    return restrictionOf(socket, headers.get(REQUIRE_AUTHENTICATION));
  }

  get credentials(): Credentials {
    const { headers } = this.#stream;
    const sent = headers.get('token') ?? headers.get('authorization') ?? '';
    // python-etcd3 sends its token twice over TLS; like etcd, this reads the first one. The usual token isn't copied: V8
    // would have to hash it again to find its user.
    const end = sent.indexOf(',');
    return { token: end === -1 ? sent : sent.slice(0, end), certificate: this.certificate };
  }

  /** Empty for requests through a proxy or the JSON gateway of another server: the certificate would be theirs. */
  get certificate(): string {
    const name = commonNameOf(this.#stream.socket);
    if (name === '') return name;
    const { headers } = this.#stream;
    const isOwn = headers.get('via') === undefined && headers.get('grpcgateway-accept') === undefined;
    return isOwn ? name : '';
  }

  onDisconnect(left: () => void): void {
    if (this.#stream.isOver) left();
    else this.#left = left;
  }

  /** To be called when the client has left, or its deadline has passed. */
  leave(): void {
    this.#left?.();
  }
}
