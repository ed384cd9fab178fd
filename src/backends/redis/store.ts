import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import { withoutUserinfo } from '../../lib/text/index.ts';
import { READ_TIMEOUT_MS } from '../read-loops.ts';
import type { KeyStore, Listing } from '../relisting.ts';
import type { DeletionCause, Subtree } from '../source.ts';
import type { FindNodes } from '../srv.ts';
import { cleanKey } from '../subtree.ts';
import type { TlsProvider } from '../tls.ts';
import { isStarting, orAborted, RedisConnection, type RedisSpec } from './connection.ts';
import type { ServerState } from './server-state.ts';

/** Number of keys that one SCAN step examines, and that are read at a time. */
const SCAN_COUNT = 1_000;
const MAX_KEYS = 5_000_000;
/** How often a listing is repeated because keys have changed meanwhile. The limit lets a busy server through. */
const MAX_REPEATS = 3;
/** How often the server's state is checked between two listings, and the shortest interval of polling. */
const CHECK_INTERVAL_MS = 2_000;
/** The pause between two polls is this many times as long as a listing, which limits the load on a large database. */
const POLL_PAUSE_FACTOR = 20;
/** The keyspace notifications that say why a key is gone. FLUSHALL sends none. */
const DELETIONS: ReadonlyMap<string | undefined, DeletionCause> = new Map([
  ['del', 'deleted'],
  ['hdel', 'deleted'],
  ['expired', 'expired'],
]);

/**
 * Redis as confd reads it: a string is a key, and a hash is a directory of its fields; other types are ignored. With a
 * separator other than `/`, `app:port` is the key `/app/port`. Changes are detected through keyspace notifications
 * (redis.io/docs/latest/develop/pubsub/keyspace-notifications), and by polling unless those are known to be complete.
 *
 * A listing can have half of a transaction if the keys change during four reads in a row, or if the reads take more than
 * a quarter of `--read-timeout`. A daemon then reads again. A small database for the keys alone makes that unlikely.
 */
export class RedisStore implements KeyStore {
  readonly name = 'redis';
  readonly nodes: string;
  readonly #spec: RedisSpec;
  readonly #clock: Clock;
  readonly #findNodes: FindNodes | undefined;
  readonly #tls: TlsProvider | undefined;
  /** Reads share this connection until one of them fails. The next read then opens another. */
  #connection: Promise<RedisConnection> | undefined;
  #disconnects = 0;
  #current = 0;

  constructor(spec: RedisSpec, clock: Clock, tls?: TlsProvider, findNodes?: FindNodes) {
    this.#clock = clock;
    this.#findNodes = findNodes;
    this.#tls = tls;
    this.#spec = spec;
    this.nodes = spec.nodes.map(withoutUserinfo).join(', ');
  }

  get disconnects(): number {
    return this.#disconnects;
  }

  async list(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Listing> {
    this.#connection ??= this.#connect(signal);
    const opening = this.#connection;
    try {
      return await orAborted(this.#readFrom(await opening, subtrees, watch), signal);
    } catch (error) {
      this.#disconnects++;
      if (this.#connection === opening) this.#connection = undefined;
      opening.then(
        (connection) => connection.destroy(),
        () => undefined,
      );
      throw signal.aborted ? error : storeError(describeError(error), error);
    }
  }

  async close(): Promise<void> {
    const connection = await this.#connection?.catch(() => undefined);
    this.#connection = undefined;
    connection?.destroy();
  }

  async #readFrom(
    connection: RedisConnection,
    subtrees: readonly Subtree[],
    watch: boolean,
  ): Promise<Listing> {
    // Subscribes before reading, so that changes during the read are noticed.
    const isSubscribed = await connection.subscribe(subtrees.map((subtree) => this.#subtreePattern(subtree)));
    const startMs = this.#clock.monotonicMs();
    const { keys, state, before } = await this.#scanUntilStable(connection, subtrees, isSubscribed);
    const pollingReason = isSubscribed
      ? state.pollingReason
      : 'it refuses PSUBSCRIBE for keyspace notifications';
    const endMs = this.#clock.monotonicMs();
    const pollAtMs =
      pollingReason === undefined ? Number.POSITIVE_INFINITY : endMs + (endMs - startMs) * POLL_PAUSE_FACTOR;
    return {
      keys,
      versions: new Map(subtrees.map((subtree) => [subtree, { id: state.replicationId }])),
      description:
        watch && pollingReason !== undefined
          ? `${connection.node}, polled: ${pollingReason}`
          : connection.node,
      causeOfDeletion: (key) => {
        // The key may be a field of a hash.
        const hash = key.slice(0, key.lastIndexOf('/'));
        const eventOf = (name: string) => connection.eventSince(before, this.#toRedisKey(name));
        return DELETIONS.get(eventOf(key) ?? eventOf(hash));
      },
      changed: watch
        ? (cancel) =>
            Promise.race([
              connection.changes.after(before, cancel),
              this.#untilStateChanges(connection, state, pollAtMs, cancel),
            ])
        : undefined,
    };
  }

  /**
   * SCAN is no snapshot, and may show half of a transaction. So it is repeated until no key has changed meanwhile, as
   * complete notifications or two equal results show. `state` and `before` are from the beginning of the last scan.
   */
  async #scanUntilStable(
    connection: RedisConnection,
    subtrees: readonly Subtree[],
    isSubscribed: boolean,
  ): Promise<{
    readonly keys: ReadonlyMap<string, string>;
    readonly state: ServerState;
    readonly before: number;
  }> {
    // A further scan must not turn a slow listing into one that times out.
    const lastStartMs = this.#clock.monotonicMs() + (this.#spec.timing?.readTimeoutMs ?? READ_TIMEOUT_MS) / 4;
    let previous: ReadonlyMap<string, string> | undefined;
    let state = await connection.state();
    for (let repeats = 0; ; repeats++) {
      const before = connection.changes.count;
      const keys = await this.#scan(connection, subtrees, state);
      // Notifications have their own connection, so those for this scan may still be on their way.
      const [next] = await Promise.all([connection.state(), connection.receiveEvents()]);
      const isQuiet =
        isSubscribed &&
        state.pollingReason === undefined &&
        connection.changes.count === before &&
        isDeepStrictEqual(state, next);
      const isLast = repeats === MAX_REPEATS || this.#clock.monotonicMs() > lastStartMs;
      if (isQuiet || isLast || isDeepStrictEqual(previous, keys)) return { keys, state, before };
      previous = keys;
      state = next;
    }
  }

  async #scan(
    connection: RedisConnection,
    subtrees: readonly Subtree[],
    state: ServerState,
  ): Promise<ReadonlyMap<string, string>> {
    const keys = new Map<string, string>();
    for (const subtree of subtrees) {
      const name = this.#toRedisKey(subtree);
      if (subtree !== '') await this.#readKeys(connection, [name], state, keys);
      const below = subtree === '' ? '*' : `${escapeGlob(name + this.#spec.separator)}*`;
      for await (const names of connection.scan(below, SCAN_COUNT)) {
        await this.#readKeys(connection, names, state, keys);
        if (keys.size > MAX_KEYS) throw new Error(`more than ${MAX_KEYS} keys: set narrower keys`);
      }
    }
    return keys;
  }

  /** Resolves when the server has left this state, or a poll is due. Rejects if it no longer has the current keys. */
  async #untilStateChanges(
    connection: RedisConnection,
    state: ServerState,
    pollAtMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    do await sleep(this.#clock, CHECK_INTERVAL_MS, signal);
    while (
      !signal.aborted &&
      this.#clock.monotonicMs() < pollAtMs &&
      isDeepStrictEqual(state, await connection.state())
    );
  }

  async #readKeys(
    connection: RedisConnection,
    names: readonly string[],
    state: ServerState,
    keys: Map<string, string>,
  ): Promise<void> {
    for (const [name, value] of await connection.values(names, state)) {
      const key = this.#fromRedisKey(name);
      if (typeof value === 'string') keys.set(key, value);
      else for (const [field, text] of value) keys.set(cleanKey(`${key}/${field}`), text);
    }
  }

  async #connect(signal: AbortSignal): Promise<RedisConnection> {
    const nodes = (await this.#findNodes?.()) ?? this.#spec.nodes;
    const failures: string[] = [];
    let lastError: unknown;
    for (let tried = 0; tried < nodes.length; tried++) {
      const node = nodes[this.#current % nodes.length] ?? '';
      try {
        return await RedisConnection.open(node, this.#spec, await this.#tls?.(), signal);
      } catch (error) {
        this.#current = (this.#current + 1) % nodes.length;
        if (signal.aborted) throw error;
        lastError = error;
        failures.push(`${withoutUserinfo(node)}: ${describeError(error)}`);
      }
    }
    throw storeError(failures.join('; '), lastError);
  }

  /** Returns the name of a key in Redis. */
  #toRedisKey(key: string): string {
    const { separator } = this.#spec;
    return separator === '/' ? key : key.replace(/^\//, '').replaceAll('/', separator);
  }

  #fromRedisKey(name: string): string {
    return cleanKey(`/${name.replaceAll(this.#spec.separator, '/')}`);
  }

  /** Returns a pattern for all Redis keys that may belong to a subtree. */
  #subtreePattern(subtree: Subtree): string {
    return subtree === '' ? '*' : `${escapeGlob(this.#toRedisKey(subtree))}*`;
  }
}

/** Escapes a name for MATCH and PSUBSCRIBE, whose patterns are globs. */
function escapeGlob(name: string): string {
  return name.replace(/[\\*?[\]^]/g, '\\$&');
}

function storeError(message: string, cause: unknown): Error {
  return isStarting(cause)
    ? new ConfetdError('unavailable', message, { cause })
    : new Error(message, { cause });
}

function describeError(error: unknown): string {
  const message = messageOf(error);
  if (/^(?:NOAUTH|WRONGPASS|NOPERM)/.test(message)) {
    return `${message}: give --password, and --username where it isn't "default"`;
  }
  if (/ECONNREFUSED|ENOENT/.test(message)) {
    return 'nothing listens there: start redis, or name another with --node or in --backend';
  }
  return message;
}
