import type { Clock } from '../io/clock.js';
import type { Log } from '../io/log.js';
import type { MemberService } from '../member/types.js';
import { pathRoutes } from './http/path-routes.js';
import { httpRouter } from './http/router.js';
import { PATH_WORDS } from './http/words.js';
import { peerPaths } from './methods/paths.js';
import type { ApiVersions } from './methods/versions.js';
import { ClientListener, type Http2Service, type ListenerLimits, type Upgrade } from './port/listener.js';
import type { ListenerTls } from './port/tls.js';

const MAX_BODY_BYTES = 64 * 1024;

export interface PeerApiOptions {
  /** The service that members offer each other, from GrpcNetwork. */
  readonly service: Http2Service & { readonly upgrade: Upgrade };
  readonly clock: Clock;
  readonly log: Log;
  readonly versions: ApiVersions;
  /** For https:// URLs. */
  readonly tls?: () => Promise<ListenerTls>;
  readonly listener?: Partial<ListenerLimits>;
}

/**
 * The API for other members: their gRPC service, the member list and the version of this member. It listens before the
 * member exists, because members query each other before they start.
 */
export class PeerApi extends ClientListener {
  readonly #attached: { member?: MemberService };

  constructor({ service, clock, log, versions, tls, listener: limits = {} }: PeerApiOptions) {
    const attached: { member?: MemberService } = {};
    const paths = peerPaths(versions, () => attached.member);
    super({
      grpc: service,
      upgrade: (request, socket, head) => service.upgrade(request, socket, head),
      http: httpRouter(pathRoutes(paths, PATH_WORDS), { maxBodyBytes: MAX_BODY_BYTES, log }),
      clock,
      log,
      tls,
      limits,
    });
    this.#attached = attached;
  }

  /** Makes the member available to requests. */
  attach(member: MemberService): void {
    this.#attached.member = member;
  }
}
