import { Socket } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { TLSSocket } from 'node:tls';
import { MESSAGE_HEADER, USER_HEADER } from '../../lib/index.ts';
import type { Caller, Credentials } from '../../store/auth/index.ts';
import {
  accountNameOf,
  accountOf,
  FORWARDING_HEADERS,
  localRootConnections,
} from '../authorization/connection-accounts.ts';
import { REQUIRE_AUTHENTICATION, restrictionMessage } from '../authorization/restricted-callers.ts';
import { clientAddress } from '../connection/unix-socket.ts';
import { peerCommonName } from '../http/caller.ts';
import type { Http2Stream } from '../http2/stream.ts';

/** The client of a gRPC call. */
export class GrpcCaller implements Caller {
  readonly #stream: Http2Stream;
  #onCancel: (() => void) | undefined;

  constructor(stream: Http2Stream) {
    this.#stream = stream;
  }

  get requiresLeader(): boolean {
    return this.#stream.headers.get('hasleader') === 'true';
  }

  get address(): string {
    const { socket } = this.#stream;
    return socket instanceof Socket ? clientAddress(socket) : '';
  }

  /**
   * Returns the Unix user ID of a local client. Undefined for requests through a proxy: the account would be that of
   * the proxy.
   */
  async account(): Promise<number | undefined> {
    return this.#isForwarded ? undefined : await accountOf(this.#stream.socket);
  }

  get accountName(): string | undefined {
    const name = accountNameOf(this.#stream.socket);
    return name === undefined || this.#isForwarded ? undefined : name;
  }

  get isLocalRoot(): boolean {
    return localRootConnections.has(this.#stream.socket) && !this.#isForwarded;
  }

  get #isForwarded(): boolean {
    return FORWARDING_HEADERS.some((name) => this.#stream.headers.get(name) !== undefined);
  }

  /** The denial message for a local account outside --admin-group; undefined for other callers. */
  get restriction(): string | undefined {
    const { socket, headers } = this.#stream;
    return restrictionMessage(socket, headers.get(REQUIRE_AUTHENTICATION));
  }

  get claimedUser(): string {
    return percentDecoded(this.#stream.headers.get(USER_HEADER) ?? '');
  }

  get encodedMessage(): string | undefined {
    return this.#stream.headers.get(MESSAGE_HEADER);
  }

  get credentials(): Credentials {
    const { headers } = this.#stream;
    const header = headers.get('token') ?? headers.get('authorization') ?? '';
    // python-etcd3 sends its token twice over TLS; like etcd, this reads the first one. The usual token isn't copied: V8
    // would have to hash it again to find its user.
    const end = header.indexOf(',');
    return { token: end === -1 ? header : header.slice(0, end), certificate: this.certificate };
  }

  /**
   * The common name of the client certificate. Empty for requests through a proxy or the JSON gateway of another
   * server: the certificate would be theirs.
   */
  get certificate(): string {
    const name = peerCommonName(this.#stream.socket);
    if (name === '') return name;
    const { headers } = this.#stream;
    const isDirect = headers.get('via') === undefined && headers.get('grpcgateway-accept') === undefined;
    return isDirect ? name : '';
  }

  get hasOwnCertificate(): boolean {
    const { socket } = this.#stream;
    return socket instanceof TLSSocket && socket.authorized && !this.#isForwarded;
  }

  onDisconnect(onCancel: () => void): void {
    if (this.#stream.isClosed) onCancel();
    else this.#onCancel = onCancel;
  }

  /** Must be called when the client has cancelled or disconnected, or the deadline has passed. */
  cancel(): void {
    this.#onCancel?.();
  }
}
