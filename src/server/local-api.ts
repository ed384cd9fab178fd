import type { Socket } from 'node:net';
import { isTrusted } from '../lib/fs/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { type Clock, type Log, withTimeout } from '../lib/io/index.ts';
import { type ConnectionOwner, importSocketOwner } from '../lib/linux/index.ts';
import { refusalLogger } from './admin-group-gate.ts';
import type { AdminGroup } from './authorization/admin-group.ts';
import { localRootConnections } from './authorization/connection-accounts.ts';
import { RequestBudget } from './connection/request-budget.ts';
import { markAsUnix } from './connection/unix-socket.ts';
import { endWithError } from './grpc/response.ts';
import { toGrpcStatus } from './grpc/status.ts';
import { Http2Server } from './http2/server.ts';
import type { Http2Stream, ServeStream } from './http2/stream.ts';

const SERVED_METHODS = /^\/(?:confetdpb\.(?:Render|ClusterView)\/\w+|etcdserverpb\.Auth\/Authenticate)$/;
/** The renderer has stopped by the time the socket closes, so only its last responses remain to be sent. */
const GRACE_MS = 1_000;

export interface LocalApiOptions {
  /** The group that is admitted besides root and the daemon's account. */
  readonly adminGroup: AdminGroup | undefined;
  /** The handler of the client ports, which applies their rules of access. Throws while the daemon is starting. */
  readonly serve: ServeStream;
  readonly clock: Clock;
  readonly log: Log;
}

/** Serves the connections of the daemon's local socket: the Render and ClusterView services and the login, but no keys. */
export class LocalApi {
  readonly #options: LocalApiOptions;
  readonly #http2: Http2Server;
  readonly #logRefusal: (reason: string) => void;

  constructor(options: LocalApiOptions) {
    const { clock, log } = options;
    this.#options = options;
    this.#logRefusal = refusalLogger(options);
    this.#http2 = new Http2Server({
      serve: (stream) => this.#serve(stream),
      requestBudget: new RequestBudget(),
      clock,
      log,
    });
  }

  async accept(socket: Socket): Promise<void> {
    const owner = (await importSocketOwner()).socketOwner(socket);
    const denial = await this.#denial(socket, owner);
    if (socket.destroyed) return;
    if (owner.kind === 'local' && owner.uid === 0) localRootConnections.add(socket);
    markAsUnix(socket);
    this.#http2.accept(socket, (stream) => {
      if (denial === undefined) return false;
      this.#logRefusal(denial);
      this.#fail(stream, new ConfetdError('permission_denied', denial));
      return true;
    });
  }

  /** Gives active calls a limited time to finish. */
  async drain(): Promise<void> {
    await withTimeout(this.#options.clock, GRACE_MS, this.#http2.drain());
  }

  /** The socket's mode keeps others out, but a session retains a group from which its account has been removed. */
  async #denial(socket: Socket, owner: ConnectionOwner): Promise<string | undefined> {
    const { adminGroup } = this.#options;
    if (adminGroup !== undefined) return await adminGroup.denial(socket);
    // Only Linux tells the account; elsewhere, the mode alone decides.
    if (owner.kind !== 'local' || isTrusted(owner.uid)) return undefined;
    return "confetd: this socket is only for root and the daemon's account: use sudo";
  }

  #serve(stream: Http2Stream): void {
    try {
      if (!SERVED_METHODS.test(stream.headers.path))
        throw new ConfetdError(
          'unimplemented',
          "confetd: this socket only serves the files and hooks of its own host: for keys and other hosts, use the store's endpoints",
        );
      this.#options.serve(stream);
    } catch (error) {
      this.#fail(stream, error);
    }
  }

  #fail(stream: Http2Stream, error: unknown): void {
    endWithError(stream, toGrpcStatus(error, this.#options.log));
  }
}
