import type { Socket } from 'node:net';
import { type Clock, type Log, rateLimitedLog, withTimeout } from '../lib/io/index.ts';
import type { MemberService } from '../store/index.ts';
import type { AdminGroup } from './authorization/admin-group.ts';
import { type BrowserPolicy, enforceBrowserPolicy } from './http/browser-policy.ts';
import type { OutgoingResponse } from './http/messages.ts';
import { PATH_FORMATTERS, pathRoutes } from './http/path-routes.ts';
import { send, text } from './http/response.ts';
import { httpRouter } from './http/router.ts';
import { type Http2Service, Listener, type ListenerLimits, type Upgrade } from './listener/listener.ts';
import type { ListenerTls } from './listener/tls-files.ts';
import { peerPaths } from './methods/http-paths.ts';
import type { ApiVersions } from './methods/versions.ts';

const MAX_BODY_BYTES = 64 * 1024;
/** How long a rejected connection has to show that it is more than a probe of the port. */
const FIRST_BYTES_MS = 1_000;

/**
 * When a single-member cluster rejects a request to its peer port, this header contains its client URLs,
 * percent-encoded and separated by commas.
 */
export const CLIENT_URLS_HEADER = 'confetd-client-urls';

export interface PeerApiOptions {
  /** The service that members offer each other, from GrpcNetwork. */
  readonly service: Http2Service & { readonly upgrade: Upgrade };
  readonly clock: Clock;
  readonly log: Log;
  readonly versions: ApiVersions;
  /** For https:// URLs. */
  readonly tls?: () => Promise<ListenerTls>;
  /** Who may connect from this host without authentication; if undefined, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  readonly listener?: Partial<ListenerLimits>;
}

/**
 * The API for other members: their gRPC service, the member list and the version of this member. It listens before the
 * member exists, because members query each other before they start. A single-member cluster rejects all requests.
 */
export class PeerApi extends Listener {
  readonly #attached: { member?: MemberService };

  constructor({
    service,
    clock,
    log,
    versions,
    tls,
    adminGroup,
    browsers,
    listener: limits = {},
  }: PeerApiOptions) {
    const attached: { member?: MemberService } = {};
    const paths = peerPaths(versions, () => attached.member);
    const router = httpRouter(pathRoutes(paths, PATH_FORMATTERS), { maxBodyBytes: MAX_BODY_BYTES, log });
    super({
      grpc: service,
      upgrade: (request, socket, head) => service.upgrade(request, socket, head),
      admit: adminGroup && admitPeers(adminGroup, clock, rateLimitedLog(log, clock)),
      http: enforceBrowserPolicy((request, response) => {
        const clientUrls = attached.member?.singleMemberClientUrls;
        if (clientUrls === undefined) router(request, response);
        else rejectAsSingleMember(response, clientUrls);
      }, browsers),
      clock,
      log,
      tls,
      // A member that rejects this one's certificate just closes the connection.
      warnsOfAborts: true,
      limits,
    });
    this.#attached = attached;
  }

  /** Makes the member available to requests. */
  attach(member: MemberService): void {
    this.#attached.member = member;
  }
}

/** A peer is not subject to users and roles, so the group applies here even while authentication is enabled. */
function admitPeers(group: AdminGroup, clock: Clock, log: Log): (socket: Socket) => Promise<boolean> {
  return async (socket) => {
    const reason = await group.denial(socket);
    if (reason === undefined) return true;
    // A health check that only connects and closes has no owner any more, and deserves no warning.
    const sends = new Promise<boolean>((resolve) => {
      socket.once('data', () => resolve(true)).once('end', () => resolve(false));
    });
    if (await withTimeout(clock, FIRST_BYTES_MS, sends))
      log.warn({ reason }, 'rejected a connection to the peer port (--admin-group)');
    return false;
  };
}

/** A proxy knows only the peer URL, so the response includes the client URLs. */
function rejectAsSingleMember(response: OutgoingResponse, clientUrls: readonly string[]): void {
  response.on('error', () => {});
  send(response, {
    ...text(403, 'this member has no peers, so its peer port serves nobody: use its client port\n'),
    headers: { [CLIENT_URLS_HEADER]: clientUrls.map(encodeURIComponent).join(), Connection: 'close' },
  });
}
