import { Socket } from 'node:net';
import { Mutex } from '../../lib/index.ts';
import { type Clock, withTimeout } from '../../lib/io/index.ts';
import { type ConnectionOwner, importSocketOwner } from '../../lib/linux/index.ts';

/** Added by confetd's proxy, by etcd's JSON gateway and by the usual reverse proxies. */
export const FORWARDING_HEADERS = ['via', 'grpcgateway-accept', 'forwarded', 'x-forwarded-for'];

/** How long connections wait for the name service (NSS). The user ID then stands for the name. */
const LOOKUP_TIMEOUT_MS = 1_000;
/** How long a name is cached. The ID of a deleted account may be given to another one. */
const CACHE_MS = 10_000;
const MAX_CACHED_NAMES = 1_000;

export interface ConnectionAccountsDeps {
  readonly clock: Clock;
  readonly socketOwner: (socket: Socket) => Promise<ConnectionOwner>;
  /** Must not reject. */
  readonly accountName: (uid: number) => Promise<string>;
}

interface CachedName {
  readonly name: Promise<string | undefined>;
  readonly expiresAtMs: number;
}

const accountNames = new WeakMap<object, string>();

/** The connections that root has made to the local socket. */
export const localRootConnections = new WeakSet<object>();

/** What {@link ConnectionAccounts.identify} has found; undefined for a client on another host. */
export function accountNameOf(socket: object): string | undefined {
  return accountNames.get(socket);
}

/** Asks the kernel for the Unix user ID of a connection's client; undefined for a client on another host. */
export async function accountOf(socket: unknown): Promise<number | undefined> {
  if (!(socket instanceof Socket)) return undefined;
  const { socketOwner } = await importSocketOwner();
  const owner = socketOwner(socket);
  return owner.kind === 'local' ? owner.uid : undefined;
}

/**
 * Finds the Unix accounts of local clients, for the history. The kernel is asked once for each connection, so a client
 * can't claim another account, and a request needs no system call.
 */
export class ConnectionAccounts {
  readonly #deps: ConnectionAccountsDeps;
  readonly #cache = new Map<number, CachedName>();
  /** One lookup runs at a time: a name service that hangs must not occupy the threads that write to the disk. */
  readonly #mutex = new Mutex();

  constructor(deps: ConnectionAccountsDeps) {
    this.#deps = deps;
  }

  /** Must resolve before any request of a new connection is served. Never rejects. */
  async identify(socket: Socket): Promise<void> {
    const owner = await this.#deps.socketOwner(socket).catch(() => undefined);
    if (owner?.kind === 'local')
      accountNames.set(socket, (await this.#nameOf(owner.uid)) ?? String(owner.uid));
  }

  #nameOf(uid: number): Promise<string | undefined> | undefined {
    const { clock, accountName } = this.#deps;
    const nowMs = clock.monotonicMs();
    for (const [id, { expiresAtMs }] of this.#cache) if (expiresAtMs <= nowMs) this.#cache.delete(id);
    if (this.#cache.has(uid) || this.#cache.size >= MAX_CACHED_NAMES) return this.#cache.get(uid)?.name;
    const lookup = this.#mutex.run(() => accountName(uid));
    const name = withTimeout(clock, LOOKUP_TIMEOUT_MS, lookup);
    // A lookup in progress doesn't expire, so one that hangs isn't repeated.
    this.#cache.set(uid, { name, expiresAtMs: Number.POSITIVE_INFINITY });
    void lookup.then(() =>
      this.#cache.set(uid, { name: lookup, expiresAtMs: clock.monotonicMs() + CACHE_MS }),
    );
    return name;
  }
}
