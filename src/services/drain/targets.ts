import { isIP } from 'node:net';
import { canonicalHost, Mutex, type ServerAddress } from '../../lib/index.ts';
import { unlessAborted, withDeadline } from '../../lib/io/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';

/** The IP addresses of host names. The list is empty for a name that can't be resolved. */
export type Lookups = ReadonlyMap<string, readonly string[]>;

const LOOKUP_TTL_MS = 10_000;
const MAX_LOOKUPS = 4_096;
/** For all names of one drain. */
const REQUESTED_TIMEOUT_MS = 30_000;

/**
 * Whether a server's address is `0.0.0.0` or `::`, which no connection has as its peer. nginx then connects to the loopback
 * address, and HAProxy to whichever address of this host the client has connected to.
 */
function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || canonicalHost(host) === '::';
}

/** Resolves host names as this host does. The results are kept for a while, because a drain polls. */
export class Resolver {
  readonly #os: Pick<OperatingSystem, 'sockets' | 'clock'>;
  readonly #lookups = new Map<string, Promise<readonly string[]>>();
  readonly #requested = new Mutex();
  #expiresAtMs = 0;

  constructor(os: Pick<OperatingSystem, 'sockets' | 'clock'>) {
    this.#os = os;
  }

  /** Empty if the name can't be resolved. */
  async addresses(name: string): Promise<readonly string[]> {
    if (isUnspecified(name)) return this.#os.sockets.ownAddresses().map(canonicalHost);
    if (isIP(name) !== 0) return [canonicalHost(name)];
    const nowMs = this.#os.clock.monotonicMs();
    if (nowMs >= this.#expiresAtMs || this.#lookups.size >= MAX_LOOKUPS) {
      this.#lookups.clear();
      this.#expiresAtMs = nowMs + LOOKUP_TTL_MS;
    }
    const lookup = this.#lookups.getOrInsertComputed(name, () => this.#os.sockets.resolve(name));
    return (await lookup).map(canonicalHost);
  }

  /**
   * Resolves the names that a drain has given. Node.js runs only two lookups at once, so those of all drains take turns,
   * and slow ones leave room for the names in a configuration. The result lacks the names that had no answer in time.
   */
  lookUp(names: readonly string[]): Promise<Lookups> {
    return withDeadline(this.#os.clock, REQUESTED_TIMEOUT_MS, undefined, async (signal) => {
      const lookups = new Map<string, readonly string[]>();
      for (const name of names) {
        const turn = this.#requested.run(() => (signal.aborted ? undefined : this.addresses(name)));
        const addresses = await unlessAborted(turn, signal);
        if (addresses === undefined) break;
        lookups.set(name, addresses);
      }
      return lookups;
    });
  }
}

/** The servers that are being drained. */
export class Targets {
  /** All of their IP addresses. */
  readonly peers: readonly ServerAddress[];
  readonly #resolver: Resolver;

  constructor(peers: readonly ServerAddress[], resolver: Resolver) {
    this.peers = peers;
    this.#resolver = resolver;
  }

  /**
   * Those of the peers that a server of a configuration stands for. The port 0 stands for any. Undefined if that isn't
   * known, because its name can't be resolved.
   */
  async match({ host, port }: ServerAddress): Promise<readonly ServerAddress[] | undefined> {
    // Such a server of a transparent proxy stands for the client's own destination.
    if (port === 0 && isUnspecified(host)) return [];
    const onPort = this.peers.filter((peer) => port === 0 || peer.port === port);
    if (onPort.length === 0) return [];
    const addresses = await this.#resolver.addresses(host);
    return addresses.length === 0 ? undefined : onPort.filter((peer) => addresses.includes(peer.host));
  }

  async includes(server: ServerAddress): Promise<boolean> {
    return ((await this.match(server)) ?? []).length > 0;
  }
}
