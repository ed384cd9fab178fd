import { byteText } from '../../base/text/byte-text.js';
import { fieldsOf, parseJson } from '../../base/text/json.js';
import type { Clock } from '../../io/clock.js';
import { withDeadline } from '../../io/deadline.js';
import { beginningOf, cleanKey, inSubtree } from '../subtree.js';
import type { LatestTls } from '../tls.js';
import type { Subtree } from '../types.js';
import { encoded, type HttpAnswer, HttpNodes } from './http.js';
import type { KeyStore, Reading } from './reread.js';
import type { RemoteStore } from './spec.js';

type ConsulSpec = Extract<RemoteStore, { readonly type: 'consul' }>;

/** Maximum number of concurrent blocking queries; for more subtrees, the whole store is watched with one query. */
const MAX_WAITING = 32;
/** Wait time of blocking queries. Consul may add up to a sixteenth; no response after that counts as an error. */
const WAIT = '55s';
const SILENCE_MS = 70_000;

interface Listing {
  readonly prefix: string;
  readonly index: number;
  readonly keys: ReadonlyMap<string, string>;
  readonly node: string;
}

/**
 * Consul's KV store over its HTTP API: recursive reads, and blocking queries for changes
 * (developer.hashicorp.com/consul/api-docs/features/blocking). Keys have a leading slash here, but not in Consul.
 */
export class ConsulStore implements KeyStore {
  readonly name = 'consul';
  readonly nodes: string;
  readonly #http: HttpNodes;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #clock: Clock;

  constructor({ nodes, scheme, token, basicAuth, timing }: ConsulSpec, clock: Clock, tls?: LatestTls) {
    this.#clock = clock;
    this.nodes = nodes.join(', ');
    this.#http = new HttpNodes(nodes, scheme, tls, timing?.dialTimeoutMs);
    const login = basicAuth && Buffer.from(`${basicAuth.username}:${basicAuth.password}`).toString('base64');
    this.#headers = {
      ...(token === '' ? {} : { 'x-consul-token': token }),
      ...(login === undefined ? {} : { authorization: `Basic ${login}` }),
    };
  }

  async read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading> {
    const asked = subtrees.length > MAX_WAITING ? [''] : subtrees;
    const listings = await Promise.all(asked.map((subtree) => this.#list(subtree, signal)));
    const keys = new Map<string, string>();
    for (const listing of listings) {
      for (const [key, value] of listing.keys) {
        if (subtrees.some((subtree) => inSubtree(subtree, key))) keys.set(key, value);
      }
    }
    return {
      keys,
      where: listings[0]?.node ?? this.nodes,
      changed: watch ? (until) => Promise.race(listings.map((one) => this.#waitFor(one, until))) : undefined,
    };
  }

  close(): Promise<void> {
    this.#http.close();
    return Promise.resolve();
  }

  /** Resolves when the listing has changed. */
  async #waitFor({ prefix, index }: Listing, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const now = await withDeadline(this.#clock, SILENCE_MS, signal, (bounded) =>
        this.#list(prefix, bounded, index),
      );
      // A lower index counts as a change as well, because the servers were restored or replaced.
      if (now.index !== index) return;
    }
  }

  async #list(subtree: Subtree, signal: AbortSignal, after?: number): Promise<Listing> {
    const prefix = (beginningOf(subtree) ?? subtree).replace(/^\//, '');
    const waiting = after === undefined ? '' : `&index=${after}&wait=${WAIT}`;
    const answer = await this.#http.send(
      { path: `/v1/kv/${encoded(prefix)}?recurse=true${waiting}`, headers: this.#headers },
      signal,
    );
    const { status, text, node } = answer;
    // Consul's documentation says to treat an index below 1 as 1; a query with index 0 wouldn't block.
    const index = Math.max(1, Number(answer.headers['x-consul-index'] ?? 1) || 1);
    // No key begins with the prefix.
    if (status === 404) return { prefix: subtree, index, keys: new Map(), node };
    if (status === 403 || status === 401) {
      throw new Error(
        `${node} denies listing ${JSON.stringify(prefix)} (${text.trim()}): set a token with --auth-token`,
      );
    }
    if (status !== 200)
      throw new Error(`${node} responded with status ${status}: ${text.trim().slice(0, 200)}`);
    return { prefix: subtree, index, keys: pairsOf(answer), node };
  }
}

function pairsOf(answer: HttpAnswer): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  const list = parseJson(answer.text);
  if (!Array.isArray(list)) throw new Error(`${answer.node} did not return a list of keys: is it consul?`);
  for (const item of list as readonly unknown[]) {
    const { Key: key, Value: value } = fieldsOf(item);
    if (typeof key !== 'string') continue;
    const name = cleanKey(`/${key}`);
    // Consul's web interface creates a directory as a key `a/`. If `a` itself exists, it takes precedence.
    if (key.endsWith('/') && keys.has(name)) continue;
    keys.set(name, typeof value === 'string' ? byteText(Buffer.from(value, 'base64')) : '');
  }
  return keys;
}
