import { messageOf } from '../../../lib/index.js';
import { orAborted } from '../change-signal.js';
import type { KeyStore, Reading } from '../relisting.js';
import type { Subtree } from '../source.js';
import { cleanKey } from '../subtree.js';
import type { TlsProvider } from '../tls.js';
import { RedisLink, type RedisSpec } from './connection.js';

/** Number of keys that one SCAN step examines, and that are read at a time. */
const STEP = 1_000;
const MAX_KEYS = 5_000_000;

/**
 * Redis as confd reads it: a string is a key, and a hash is a directory of its fields; other types are ignored. With a
 * separator other than `/`, `app:port` is the key `/app/port`. Changes are detected through keyspace notifications, if
 * the server sends them (redis.io/docs/latest/develop/pubsub/keyspace-notifications).
 */
export class RedisStore implements KeyStore {
  readonly name = 'redis';
  readonly nodes: string;
  readonly #spec: RedisSpec;
  readonly #tls: TlsProvider | undefined;
  /** Reads share this connection until one of them fails. The next read then opens another. */
  #link: Promise<RedisLink> | undefined;
  #disconnects = 0;
  #current = 0;

  constructor(spec: RedisSpec, tls?: TlsProvider) {
    this.#tls = tls;
    this.#spec = spec;
    this.nodes = spec.nodes.join(', ');
  }

  get disconnects(): number {
    return this.#disconnects;
  }

  async read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading> {
    this.#link ??= this.#connect(signal);
    const opening = this.#link;
    try {
      return await orAborted(this.#readFrom(await opening, subtrees, watch), signal);
    } catch (error) {
      this.#disconnects++;
      if (this.#link === opening) this.#link = undefined;
      opening.then(
        (link) => link.destroy(),
        () => undefined,
      );
      throw signal.aborted ? error : new Error(inWords(error), { cause: error });
    }
  }

  async close(): Promise<void> {
    const link = await this.#link?.catch(() => undefined);
    this.#link = undefined;
    link?.destroy();
  }

  async #readFrom(link: RedisLink, subtrees: readonly Subtree[], watch: boolean): Promise<Reading> {
    // Subscribes before reading, so that changes during the read are noticed.
    const watched = watch && (await link.subscribe(subtrees.map((subtree) => this.#patternOf(subtree))));
    const before = link.changes.count;
    const keys = new Map<string, string>();
    for (const subtree of subtrees) {
      const name = this.#nameOf(subtree);
      if (subtree !== '') await this.#readKeys(link, [name], keys);
      const below = subtree === '' ? '*' : `${escaped(name + this.#spec.separator)}*`;
      for await (const names of link.scan(below, STEP)) {
        await this.#readKeys(link, names, keys);
        if (keys.size > MAX_KEYS) throw new Error(`more than ${MAX_KEYS} keys: set narrower keys`);
      }
    }
    const how =
      watch && !watched
        ? ', polled: it sends no keyspace notifications (CONFIG SET notify-keyspace-events KEA)'
        : '';
    return {
      keys,
      where: link.node + how,
      changed: watched ? (until) => link.changes.after(before, until) : undefined,
    };
  }

  async #readKeys(link: RedisLink, names: readonly string[], keys: Map<string, string>): Promise<void> {
    for (const [name, value] of await link.values(names)) {
      const key = this.#keyOf(name);
      if (typeof value === 'string') keys.set(key, value);
      else for (const [field, text] of value) keys.set(cleanKey(`${key}/${field}`), text);
    }
  }

  async #connect(signal: AbortSignal): Promise<RedisLink> {
    const { nodes } = this.#spec;
    const failures: string[] = [];
    let last: unknown;
    for (let tried = 0; tried < nodes.length; tried++) {
      const node = nodes[this.#current] ?? '';
      try {
        return await RedisLink.open(node, this.#spec, await this.#tls?.(), signal);
      } catch (error) {
        if (signal.aborted) throw error;
        last = error;
        failures.push(`${node}: ${inWords(error)}`);
        this.#current = (this.#current + 1) % nodes.length;
      }
    }
    throw new Error(failures.join('; '), { cause: last });
  }

  /** Returns the name of a key in Redis. */
  #nameOf(key: string): string {
    const { separator } = this.#spec;
    return separator === '/' ? key : key.replace(/^\//, '').replaceAll('/', separator);
  }

  #keyOf(name: string): string {
    return cleanKey(`/${name.replaceAll(this.#spec.separator, '/')}`);
  }

  /** Returns a pattern for all Redis keys that may belong to a subtree. */
  #patternOf(subtree: Subtree): string {
    return subtree === '' ? '*' : `${escaped(this.#nameOf(subtree))}*`;
  }
}

/** Escapes a name for MATCH and PSUBSCRIBE, whose patterns are globs. */
function escaped(name: string): string {
  return name.replace(/[\\*?[\]^]/g, '\\$&');
}

function inWords(error: unknown): string {
  const message = messageOf(error);
  if (/^(?:NOAUTH|WRONGPASS|NOPERM)/.test(message)) {
    return `${message}: give --password, and --username where it isn't "default"`;
  }
  if (/ECONNREFUSED|ENOENT/.test(message)) {
    return 'nothing listens there: start redis, or name another with --node';
  }
  return message;
}
