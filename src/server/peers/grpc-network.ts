import { assert, ConfetdError, defer } from '../../lib/index.ts';
import { type Clock, type Log, type Random, rateLimitedLog } from '../../lib/io/index.ts';
import type { PeerRequest, PeerResponse } from '../../proto/generated/peer.ts';
import {
  DEFAULT_PEER_LIMITS,
  dial,
  MessageEncoder,
  type PeerHandler,
  type PeerLimits,
  type PeerNetwork,
  type PeerTls,
  PeerTraffic,
  PeerTransport,
  type Transport,
  unaryCall,
} from '../../store/transport/index.ts';
import { PeerServer } from './peer-server.ts';

export interface GrpcNetworkOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** Adds jitter between connection attempts; there is none without it. */
  readonly random?: Random;
  /** TLS settings for https:// peer URLs. */
  readonly tls?: () => Promise<PeerTls>;
  readonly limits?: Partial<PeerLimits>;
}

/** The production implementation of the network between members: gRPC over HTTP/2 on their peer ports. */
export class GrpcNetwork implements PeerNetwork {
  /** The service for other members; must be passed to the peer port's listener immediately. */
  readonly service: PeerServer;
  readonly traffic = new PeerTraffic();
  readonly #transport: PeerTransport;
  readonly #options: GrpcNetworkOptions;
  readonly #limits: PeerLimits;
  #localMember: PeerHandler | undefined;
  #callsInFlight = 0;

  constructor(options: GrpcNetworkOptions) {
    this.#options = { ...options, log: rateLimitedLog(options.log, options.clock) };
    this.#limits = { ...DEFAULT_PEER_LIMITS, ...options.limits };
    const { clock, log, random, tls } = this.#options;
    const deps = { clock, log, limits: this.#limits, traffic: this.traffic };
    this.service = new PeerServer(deps);
    this.#transport = new PeerTransport(
      { ...deps, random, tls, encoder: new MessageEncoder() },
      (url, request, timeoutMs) => this.call(url, request, timeoutMs),
      this.service,
    );
  }

  /** Makes one call over a connection of its own, which is closed afterwards. */
  async call(url: string, request: PeerRequest, timeoutMs: number): Promise<PeerResponse> {
    const { clock, tls } = this.#options;
    if (this.#callsInFlight >= this.#limits.maxOneOffCalls) {
      throw new ConfetdError('unavailable', `${url}: too many calls to unreachable members are in progress`);
    }
    this.#callsInFlight++;
    using _count = defer(() => this.#callsInFlight--);
    const startMs = clock.monotonicMs();
    const session = await dial(url, { clock, tls, limits: this.#limits }, timeoutMs);
    using _session = defer(() => session.destroy());
    const hello = request.hello ?? this.#localMember?.hello;
    const remainingMs = Math.max(1, timeoutMs - (clock.monotonicMs() - startMs));
    return await unaryCall(session, { ...request, hello }, clock, remainingMs);
  }

  get transport(): Transport {
    return this.#transport;
  }

  connect(localMember: PeerHandler): void {
    assert(this.#localMember === undefined, 'a network can be connected only once');
    this.#localMember = localMember;
    this.#transport.connect(localMember);
    this.service.connect(localMember, this.#transport);
  }
}
