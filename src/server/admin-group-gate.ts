import type { Socket } from 'node:net';
import { type Clock, type Log, rateLimitedLog } from '../lib/io/index.ts';
import type { AdminGroup } from './authorization/admin-group.ts';
import { isPageToken, presentedPageToken } from './authorization/page-token.ts';
import { exempt, restrict, restrictionMessage } from './authorization/restricted-callers.ts';
import { endWithError } from './grpc/response.ts';
import { Status } from './grpc/status.ts';
import type { HttpHandler } from './http/messages.ts';
import { isMonitoring, isPageFile } from './http/public-paths.ts';
import { json, send } from './http/response.ts';
import type { ServeStream } from './http2/stream.ts';

/** Whether the cluster requires its clients to log in. */
export interface Authentication {
  readonly isEnabled: boolean;
  /** The listener may also be called if nothing has changed. */
  onChange(listener: () => void): unknown;
  /**
   * For implementations whose `isEnabled` may be stale: resolves when it is current, and keeps it current until the
   * socket closes.
   */
  track?(socket: Socket): Promise<void>;
}

interface GateOptions {
  /** Without one, as with `--admin-group '*'`, every client is served. */
  readonly adminGroup?: Pick<AdminGroup, 'denial'> | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** Logs a denial, which names the account, because a program that is locked out may not show it to anybody. */
export function refusalLogger({ log, clock }: GateOptions): (reason: string) => void {
  const limited = rateLimitedLog(log, clock);
  return (reason) => limited.warn({}, `refused a request: ${reason.replace(/^confetd: /, '')}`);
}

const HEALTH_METHOD = /^\/grpc\.health\.v1\.Health\/\w+$/;

/**
 * Enforces `--admin-group` on a client port, in front of all protocols. While authentication is disabled, local Unix
 * accounts outside that group ("restricted" clients) get only health, metrics and the files of the web page, which
 * contain no data. A denied request ends its connection, so the client's next attempt is checked anew, when its account
 * may have joined the group.
 */
export class AdminGroupGate {
  readonly #group: Pick<AdminGroup, 'denial'> | undefined;
  readonly #authentication: Authentication | undefined;
  readonly #restricted = new Set<Socket>();
  readonly #logRefusal: (reason: string) => void;

  /** Without `authentication`, authentication counts as disabled. */
  constructor(options: GateOptions, authentication?: Authentication) {
    this.#group = options.adminGroup;
    this.#logRefusal = refusalLogger(options);
    this.#authentication = authentication;
    if (this.#group === undefined || authentication === undefined) return;
    let wasEnabled = authentication.isEnabled;
    authentication.onChange(() => {
      // The open streams and unfinished requests of these clients were authorized by permissions that are no longer
      // checked.
      if (wasEnabled && !authentication.isEnabled) for (const socket of this.#restricted) socket.destroy();
      wasEnabled = authentication.isEnabled;
    });
  }

  /**
   * Checks the account behind a new connection, and must resolve before any of its requests is served. A denied
   * connection is marked as restricted, but stays open for health checks.
   */
  readonly admit = async (socket: Socket): Promise<boolean> => {
    const denial = await this.#group?.denial(socket);
    if (socket.destroyed) return false;
    if (denial === undefined) return true;
    restrict(socket, denial);
    this.#restricted.add(socket);
    socket.on('close', () => this.#restricted.delete(socket));
    await this.#authentication?.track?.(socket);
    return true;
  };

  grpc(serve: ServeStream): ServeStream {
    if (this.#group === undefined) return serve;
    return (stream) => {
      const details = this.#denial(stream.socket);
      if (details === undefined || HEALTH_METHOD.test(stream.headers.path)) serve(stream);
      else {
        this.#logRefusal(details);
        endWithError(stream, { code: Status.PERMISSION_DENIED, details });
        stream.drainConnection();
      }
    };
  }

  /** A request with `pageToken`, from the link that --demo prints, is served whatever its account is. */
  http(serve: HttpHandler, pageToken?: string): HttpHandler {
    if (this.#group === undefined) return serve;
    return (request, response) => {
      const denial = this.#denial(request.socket);
      const hasLink = denial !== undefined && isPageToken(pageToken, presentedPageToken(request.headers));
      if (hasLink) exempt(request);
      if (denial === undefined || hasLink || isMonitoring(request) || isPageFile(request)) {
        serve(request, response);
        return;
      }
      this.#logRefusal(denial);
      const message =
        pageToken === undefined
          ? denial
          : `${denial}. In a browser, open the link that --demo has printed at this start`;
      const reply = json(403, { error: message, message, code: Status.PERMISSION_DENIED });
      send(response, { ...reply, headers: { Connection: 'close' } });
    };
  }

  #denial(socket: object): string | undefined {
    return this.#authentication?.isEnabled === true ? undefined : restrictionMessage(socket);
  }
}
