import { ConfetdError, messageOf } from '../../../lib/index.js';
import { withoutUserinfo } from '../../../lib/text/index.js';
import type { KeyStore, Listing } from '../relisting.js';
import type { DeletionCause, Subtree } from '../source.js';
import type { FindNodes } from '../srv.js';
import { cleanKey } from '../subtree.js';
import type { TlsProvider } from '../tls.js';
import { isStarting, orAborted, RedisConnection, type RedisSpec } from './connection.js';

/** Number of keys that one SCAN step examines, and that are read at a time. */
const SCAN_COUNT = 1_000;
const MAX_KEYS = 5_000_000;
/** The keyspace notifications that say why a key is gone. FLUSHALL sends none. */
const DELETIONS: ReadonlyMap<string | undefined, DeletionCause> = new Map([
  ['del', 'deleted'],
  ['hdel', 'deleted'],
  ['expired', 'expired'],
]);

/**
 * Redis as confd reads it: a string is a key, and a hash is a directory of its fields; other types are ignored. With a
 * separator other than `/`, `app:port` is the key `/app/port`. Changes are detected through keyspace notifications, if
 * the server sends them (redis.io/docs/latest/develop/pubsub/keyspace-notifications).
 */
export class RedisStore implements KeyStore {
  readonly name = 'redis';
  readonly nodes: string;
  readonly #spec: RedisSpec;
  readonly #findNodes: FindNodes | undefined;
  readonly #tls: TlsProvider | undefined;
  /** Reads share this connection until one of them fails. The next read then opens another. */
  #connection: Promise<RedisConnection> | undefined;
  #disconnects = 0;
  #current = 0;

  constructor(spec: RedisSpec, tls?: TlsProvider, findNodes?: FindNodes) {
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
    const watched =
      watch && (await connection.subscribe(subtrees.map((subtree) => this.#subtreePattern(subtree))));
    const before = connection.changes.count;
    const keys = new Map<string, string>();
    for (const subtree of subtrees) {
      const name = this.#toRedisKey(subtree);
      if (subtree !== '') await this.#readKeys(connection, [name], keys);
      const below = subtree === '' ? '*' : `${escapeGlob(name + this.#spec.separator)}*`;
      for await (const names of connection.scan(below, SCAN_COUNT)) {
        await this.#readKeys(connection, names, keys);
        if (keys.size > MAX_KEYS) throw new Error(`more than ${MAX_KEYS} keys: set narrower keys`);
      }
    }
    // Notifications have their own connection, so the reason why a key is missing may still be on its way.
    await connection.receiveEvents();
    const pollingSuffix =
      watch && !watched
        ? ', polled: it sends no keyspace notifications (CONFIG SET notify-keyspace-events KEA)'
        : '';
    return {
      keys,
      description: connection.node + pollingSuffix,
      causeOfDeletion: (key) => {
        // The key may be a field of a hash.
        const hash = key.slice(0, key.lastIndexOf('/'));
        const eventOf = (name: string) => connection.eventSince(before, this.#toRedisKey(name));
        return DELETIONS.get(eventOf(key) ?? eventOf(hash));
      },
      changed: watched ? (cancel) => connection.changes.after(before, cancel) : undefined,
    };
  }

  async #readKeys(
    connection: RedisConnection,
    names: readonly string[],
    keys: Map<string, string>,
  ): Promise<void> {
    for (const [name, value] of await connection.values(names)) {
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
        if (signal.aborted) throw error;
        lastError = error;
        failures.push(`${withoutUserinfo(node)}: ${describeError(error)}`);
        this.#current = (this.#current + 1) % nodes.length;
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
