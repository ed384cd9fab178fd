import type { Login } from '../../../client/index.js';
import { type Clock, withDeadline } from '../../../lib/io/index.js';
import { fieldsOf, parseJson } from '../../../lib/text/index.js';
import { basicAuthorization, encoded, type HttpAnswer, type HttpNodes } from '../http-nodes.js';
import type { KeyStore, Reading, Version } from '../relisting.js';
import type { Subtree } from '../source.js';
import { cleanKey } from '../subtree.js';

/** Error codes of the v2 API. */
const KEY_NOT_FOUND = 100;
const NOT_A_DIRECTORY = 104;
const EVENT_INDEX_CLEARED = 401;

/** A watch has no heartbeat, so after this time without an event the keys are read again, which notices a dead node. */
const SILENCE_MS = 60_000;

export interface EtcdV2Options {
  readonly http: HttpNodes;
  /** The nodes, for messages. */
  readonly nodes: string;
  readonly login: Login | undefined;
  readonly clock: Clock;
  /** Called with the subtrees that don't exist and never have in this process. Rejects if that fails the read. */
  readonly checkMissing: (subtrees: readonly Subtree[], signal: AbortSignal) => Promise<void>;
}

interface Listing {
  readonly subtree: Subtree;
  /** The v2 node with everything below it; undefined if there is none. */
  readonly root: unknown;
  readonly version: Required<Version>;
  readonly node: string;
}

/** The keys of etcd's v2 API (etcd.io/docs/v2.3/api), read as confd 0.16 reads them: recursively, through the quorum. */
export class EtcdV2Store implements KeyStore {
  readonly name = 'etcd';
  readonly nodes: string;
  readonly #options: EtcdV2Options;
  readonly #existed = new Set<Subtree>();

  constructor(options: EtcdV2Options) {
    this.nodes = options.nodes;
    this.#options = options;
  }

  get disconnects(): number {
    return this.#options.http.disconnects;
  }

  async read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading> {
    const listings = await Promise.all(subtrees.map((subtree) => this.#list(subtree, signal)));
    for (const { subtree, root } of listings) {
      // The root directory always exists.
      if ((subtree === '' ? fieldsOf(root).nodes : root) !== undefined) this.#existed.add(subtree);
    }
    const missing = subtrees.filter((subtree) => !this.#existed.has(subtree));
    if (missing.length > 0) await this.#options.checkMissing(missing, signal);
    return {
      keys: keysOf(listings.map(({ root }) => root)),
      versions: new Map(listings.map(({ subtree, version }) => [subtree, version])),
      where: `${listings[0]?.node ?? this.nodes} (v2 API)`,
      changed: watch ? (until) => Promise.race(listings.map((one) => this.#waitFor(one, until))) : undefined,
    };
  }

  close(): Promise<void> {
    this.#options.http.close();
    return Promise.resolve();
  }

  async #list(subtree: Subtree, signal: AbortSignal): Promise<Listing> {
    const answer = await this.#get(subtree, 'quorum=true&recursive=true', signal);
    const { node: root, errorCode } = fieldsOf(parseJson(answer.text));
    if (root === undefined && errorCode !== KEY_NOT_FOUND && errorCode !== NOT_A_DIRECTORY)
      throw this.#failure(subtree, answer);
    const { 'x-etcd-cluster-id': id, 'x-etcd-index': index } = answer.headers;
    return { subtree, root, version: { id: String(id), index: Number(index) || 0 }, node: answer.node };
  }

  /** Resolves when the subtree may have changed. */
  #waitFor({ subtree, version }: Listing, signal: AbortSignal): Promise<void> {
    return withDeadline(this.#options.clock, SILENCE_MS, signal, async (bounded) => {
      const query = `recursive=true&wait=true&waitIndex=${version.index + 1}`;
      try {
        const answer = await this.#get(subtree, query, bounded);
        // The headers are sent at once, so a server that shuts down ends with status 200 and no event.
        if (answer.status === 200 && answer.text.trim() === '')
          throw new Error(`${answer.node} ended the watch`);
        const { action, errorCode } = fieldsOf(parseJson(answer.text));
        if (action === undefined && errorCode !== EVENT_INDEX_CLEARED) throw this.#failure(subtree, answer);
      } catch (error) {
        if (!bounded.aborted) throw error;
      }
    });
  }

  #get(subtree: Subtree, query: string, signal: AbortSignal): Promise<HttpAnswer> {
    const { http, login } = this.#options;
    const path = `/v2/keys${encoded(subtree) || '/'}?${query}`;
    // Each member has its own --enable-v2, and one without a quorum responds with 500.
    const reject = (answer: HttpAnswer): string | undefined => {
      if (lacksV2(answer)) return 'it has no v2 API: start etcd with --enable-v2';
      return answer.status >= 500 ? describe(answer) : undefined;
    };
    return http.send({ path, headers: basicAuthorization(login), reject }, signal);
  }

  #failure(subtree: Subtree, answer: HttpAnswer): Error {
    const { login } = this.#options;
    const what = `${answer.node} can't read ${subtree || '/'} (${describe(answer)})`;
    if (answer.status !== 401 && answer.status !== 403) return new Error(what);
    return new Error(
      login === undefined
        ? `${what}: set --username and --password`
        : `${what}: check --username and --password, and that a v2 role of ${login.username} may read it`,
    );
  }
}

/** Whether a response is from the v2 API, be it an error. */
export function isV2({ headers, text }: HttpAnswer): boolean {
  const { action, errorCode } = fieldsOf(parseJson(text));
  return headers['x-etcd-cluster-id'] !== undefined || action !== undefined || errorCode !== undefined;
}

/** Whether a response to a request for v2 keys says that the server has no such path. */
export function lacksV2(answer: HttpAnswer): boolean {
  return answer.status === 404 && !isV2(answer);
}

export function describe({ status, text }: HttpAnswer): string {
  const { message = text.trim().slice(0, 200) } = fieldsOf(parseJson(text));
  return `status ${status}: ${String(message)}`;
}

/** The values of all nodes that aren't directories. */
function keysOf(roots: readonly unknown[]): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  const pending = [...roots];
  while (pending.length > 0) {
    const { key, value, dir, nodes } = fieldsOf(pending.pop());
    if (Array.isArray(nodes)) for (const child of nodes as readonly unknown[]) pending.push(child);
    else if (typeof key === 'string' && dir !== true)
      keys.set(cleanKey(key), typeof value === 'string' ? value : '');
  }
  return keys;
}
