import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { fail } from '../grpc/response.js';
import { Status } from '../grpc/status.js';
import { isMonitoring, isPageFile } from '../http/public-paths.js';
import { json, send } from '../http/response.js';
import type { ServeStream } from '../http2/stream.js';
import type { AdminGroup } from './admin-group.js';
import { restrict, restrictionOf } from './restricted-callers.js';

/** Whether the cluster requires its clients to log in. */
export interface Authentication {
  readonly isEnabled: boolean;
  /** The listener may also be called if nothing has changed. */
  onChange(listener: () => void): unknown;
  /** If `isEnabled` may be outdated: resolves when it is current, and keeps it so until the socket closes. */
  track?(socket: Socket): Promise<void>;
}

const HEALTH_METHOD = /^\/grpc\.health\.v1\.Health\/\w+$/;

/**
 * Enforces an {@link AdminGroup} on a client port, in front of all protocols. While authentication is disabled, the
 * clients that the group refuses get only health, metrics and the files of the web page, which contain no data.
 */
export class AdminGroupGate {
  readonly #group: Pick<AdminGroup, 'refusal'> | undefined;
  readonly #authentication: Authentication | undefined;
  readonly #restricted = new Set<Socket>();

  /** Without a group, every client is served. Without `authentication`, it is never enabled. */
  constructor(group: Pick<AdminGroup, 'refusal'> | undefined, authentication?: Authentication) {
    this.#group = group;
    this.#authentication = authentication;
    if (group === undefined || authentication === undefined) return;
    let wasEnabled = authentication.isEnabled;
    authentication.onChange(() => {
      // Their streams and unfinished requests were admitted by permissions, which are no longer checked.
      if (wasEnabled && !authentication.isEnabled) for (const socket of this.#restricted) socket.destroy();
      wasEnabled = authentication.isEnabled;
    });
  }

  /** Must have resolved before a request of the connection is served. Keeps every connection, for health checks. */
  readonly admit = async (socket: Socket): Promise<boolean> => {
    const refusal = await this.#group?.refusal(socket);
    if (socket.destroyed) return false;
    if (refusal === undefined) return true;
    restrict(socket, refusal);
    this.#restricted.add(socket);
    socket.on('close', () => this.#restricted.delete(socket));
    await this.#authentication?.track?.(socket);
    return true;
  };

  grpc(serve: ServeStream): ServeStream {
    if (this.#group === undefined) return serve;
    return (stream) => {
      const details = this.#refusal(stream.socket);
      if (details === undefined || HEALTH_METHOD.test(stream.headers.path)) serve(stream);
      else fail(stream, { code: Status.PERMISSION_DENIED, details });
    };
  }

  http(serve: RequestListener): RequestListener {
    if (this.#group === undefined) return serve;
    return (request, response) => {
      const message = this.#refusal(request.socket);
      if (message === undefined || isMonitoring(request) || isPageFile(request)) {
        serve(request, response);
        return;
      }
      const answer = json(403, { error: message, message, code: Status.PERMISSION_DENIED });
      // The client's next connection is checked again, when its account may have joined the group.
      send(response, { ...answer, headers: { Connection: 'close' } });
    };
  }

  #refusal(socket: object): string | undefined {
    return this.#authentication?.isEnabled === true ? undefined : restrictionOf(socket);
  }
}
