import * as v from 'valibot';
import type { UserCredentials } from '../../client/index.ts';
import { type Clock, withDeadline } from '../../lib/io/index.ts';
import {
  basicAuthorization,
  encodePath,
  type HttpNodes,
  lenient,
  type NodeResponse,
  parseBody,
} from '../http-nodes.ts';
import type { KeyStore, Listing, StoreVersion } from '../relisting.ts';
import type { DeletionCause, Subtree } from '../source.ts';
import { cleanKey, inSubtree } from '../subtree.ts';

/** Error codes of the v2 API. */
const KEY_NOT_FOUND = 100;
const NOT_A_DIRECTORY = 104;
const EVENT_INDEX_CLEARED = 401;

/** A watch has no heartbeat. After this time without an event the keys are listed again, which detects a dead node. */
const WATCH_TIMEOUT_MS = 60_000;

/** A key or directory. Its children stay unparsed here, so that a deep tree needs no recursion. */
const V2_NODE = v.object({
  key: lenient(v.string()),
  value: lenient(v.string()),
  dir: lenient(v.boolean()),
  nodes: lenient(v.array(v.unknown())),
});
type V2Node = v.InferOutput<typeof V2_NODE>;

/** A result has `action` and `node`; an error has `errorCode` and `message`. */
const V2_RESPONSE = v.object({
  action: lenient(v.string()),
  node: lenient(V2_NODE),
  errorCode: lenient(v.number()),
  message: lenient(v.string()),
});

/** The actions of a watch that remove a key or a directory. */
const DELETIONS: ReadonlyMap<string | undefined, DeletionCause> = new Map([
  ['delete', 'deleted'],
  ['compareAndDelete', 'deleted'],
  ['expire', 'expired'],
]);

type V2Event = Pick<v.InferOutput<typeof V2_RESPONSE>, 'action' | 'node'>;

export interface EtcdV2Options {
  readonly http: HttpNodes;
  /** The nodes, for messages. */
  readonly nodes: string;
  readonly credentials: UserCredentials | undefined;
  readonly clock: Clock;
  /** Called with the subtrees that this process has never seen. If it rejects, the listing fails. */
  readonly checkMissing: (subtrees: readonly Subtree[], signal: AbortSignal) => Promise<void>;
}

interface SubtreeListing {
  readonly subtree: Subtree;
  /** The v2 node with everything below it; undefined if there is none. */
  readonly root: V2Node | undefined;
  readonly version: Required<StoreVersion>;
  readonly node: string;
}

/**
 * The keys of etcd's v2 API (etcd.io/docs/v2.3/api), read as confd 0.16 reads them: recursively, through the quorum.
 */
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

  async list(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Listing> {
    const listings = await Promise.all(subtrees.map((subtree) => this.#listSubtree(subtree, signal)));
    for (const { subtree, root } of listings) {
      // The root directory always exists.
      if ((subtree === '' ? root?.nodes : root) !== undefined) this.#existed.add(subtree);
    }
    const missing = subtrees.filter((subtree) => !this.#existed.has(subtree));
    if (missing.length > 0) await this.#options.checkMissing(missing, signal);
    /** A watch reports only the first change after a listing. */
    let first: V2Event | undefined;
    return {
      keys: collectKeys(listings.flatMap(({ root }) => root ?? [])),
      versions: new Map(listings.map(({ subtree, version }) => [subtree, version])),
      description: `${listings[0]?.node ?? this.nodes} (v2 API)`,
      changed: watch
        ? async (cancel) => {
            first = await Promise.race(listings.map((listing) => this.#waitForChange(listing, cancel)));
          }
        : undefined,
      causeOfDeletion: (key) =>
        first?.node?.key !== undefined && inSubtree(first.node.key, key)
          ? DELETIONS.get(first.action)
          : 'either',
    };
  }

  close(): Promise<void> {
    this.#options.http.close();
    return Promise.resolve();
  }

  async #listSubtree(subtree: Subtree, signal: AbortSignal): Promise<SubtreeListing> {
    const response = await this.#get(subtree, 'quorum=true&recursive=true', signal);
    const { node: root, errorCode } = parseV2Response(response);
    if (root === undefined && errorCode !== KEY_NOT_FOUND && errorCode !== NOT_A_DIRECTORY)
      throw this.#failure(subtree, response);
    const { 'x-etcd-cluster-id': id, 'x-etcd-index': index } = response.headers;
    return { subtree, root, version: { id: String(id), index: Number(index) || 0 }, node: response.node };
  }

  /** Resolves when the subtree may have changed, with the event if there is one. */
  #waitForChange({ subtree, version }: SubtreeListing, signal: AbortSignal): Promise<V2Event | undefined> {
    return withDeadline(this.#options.clock, WATCH_TIMEOUT_MS, signal, async (deadline) => {
      const query = `recursive=true&wait=true&waitIndex=${version.index + 1}`;
      try {
        const response = await this.#get(subtree, query, deadline, true);
        // The headers are sent at once, so the response of a server that shuts down has status 200 and no event.
        if (response.status === 200 && response.text.trim() === '')
          throw new Error(`${response.node} ended the watch`);
        const { action, node, errorCode } = parseV2Response(response);
        if (action === undefined && errorCode !== EVENT_INDEX_CLEARED) throw this.#failure(subtree, response);
        return { action, node };
      } catch (error) {
        if (!deadline.aborted) throw error;
        return undefined;
      }
    });
  }

  #get(subtree: Subtree, query: string, signal: AbortSignal, isLongPoll = false): Promise<NodeResponse> {
    const { http, credentials } = this.#options;
    const path = `/v2/keys${encodePath(subtree) || '/'}?${query}`;
    // Each member has its own --enable-v2, and one without a quorum responds with 500.
    const failoverReason = (response: NodeResponse): string | undefined => {
      if (lacksV2(response)) return 'it has no v2 API: start etcd with --enable-v2';
      return response.status >= 500 ? describeResponse(response) : undefined;
    };
    return http.send({ path, headers: basicAuthorization(credentials), failoverReason, isLongPoll }, signal);
  }

  #failure(subtree: Subtree, response: NodeResponse): Error {
    const { credentials } = this.#options;
    const message = `${response.node} can't read ${subtree || '/'} (${describeResponse(response)})`;
    if (response.status !== 401 && response.status !== 403) return new Error(message);
    return new Error(
      credentials === undefined
        ? `${message}: set --username and --password`
        : `${message}: check --username and --password, and that a v2 role of ${credentials.username} may read it`,
    );
  }
}

function parseV2Response(response: NodeResponse): v.InferOutput<typeof V2_RESPONSE> {
  return parseBody(V2_RESPONSE, response) ?? {};
}

/** Whether a response, successful or not, comes from the v2 API. */
export function isV2(response: NodeResponse): boolean {
  const { action, errorCode } = parseV2Response(response);
  return (
    response.headers['x-etcd-cluster-id'] !== undefined || action !== undefined || errorCode !== undefined
  );
}

/** Whether the response to a request for v2 keys shows that the server doesn't serve that API. */
export function lacksV2(response: NodeResponse): boolean {
  return response.status === 404 && !isV2(response);
}

export function describeResponse(response: NodeResponse): string {
  const { message = response.text.trim().slice(0, 200) } = parseV2Response(response);
  return `status ${response.status}: ${message}`;
}

/** Returns the values of all nodes that aren't directories. */
function collectKeys(roots: readonly V2Node[]): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  const pending: unknown[] = [...roots];
  while (pending.length > 0) {
    const parsed = v.safeParse(V2_NODE, pending.pop());
    if (!parsed.success) continue;
    const { key, value = '', dir, nodes } = parsed.output;
    if (nodes !== undefined) for (const child of nodes) pending.push(child);
    else if (key !== undefined && dir !== true) keys.set(cleanKey(key), value);
  }
  return keys;
}
