import * as v from 'valibot';
import type { UserCredentials } from '../../client/index.ts';
import { readSmallFile } from '../../lib/fs/index.ts';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { type Clock, sleep, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import { byteText, decodeText, withoutUserinfo } from '../../lib/text/index.ts';
import {
  basicAuthorization,
  describeStatus,
  encodePath,
  HttpNodes,
  lenient,
  type NodeResponse,
  parseBody,
} from '../http-nodes.ts';
import type { KeyStore, Listing, RelistOptions, StoreVersion } from '../relisting.ts';
import type { SourceTiming, Subtree } from '../source.ts';
import { nodeFinder, type SrvSpec } from '../srv.ts';
import { cleanKey, inSubtree, textPrefix } from '../subtree.ts';
import type { TlsFiles, TlsProvider } from '../tls.ts';

export interface ConsulSpec extends RelistOptions {
  readonly type: 'consul';
  /** Each node is `host:port` or a URL. They are tried in order. */
  readonly nodes: readonly string[];
  readonly srv?: SrvSpec;
  /** The URL scheme for nodes that have none. */
  readonly scheme: string;
  readonly token: string;
  /** A file whose content, unless it is empty, replaces `token`. */
  readonly tokenFile?: string;
  /** Only Consul Enterprise has namespaces and partitions. */
  readonly namespace?: string;
  readonly partition?: string;
  readonly basicAuth?: UserCredentials;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
}

/** Maximum number of concurrent blocking queries; for more subtrees, the whole store is watched with one query. */
const MAX_BLOCKING_QUERIES = 32;
/** The `wait` parameter of a blocking query. Consul may add up to a sixteenth, which the timeout allows for. */
const BLOCKING_WAIT = '55s';
const BLOCKING_TIMEOUT_MS = 70_000;
/** The minimum time between two blocking queries for the same keys, in case a server or a cache answers at once. */
const BLOCKING_GAP_MS = 1_000;

/** Maximum number of keys for which one read checks that they were deleted and not hidden by an ACL. */
const MAX_PROBES = 16;

/** The response to a recursive read. A value is in base64, or null if it is empty. */
const KV_ENTRIES = v.array(
  lenient(v.object({ Key: v.string(), Value: lenient(v.string()), Session: lenient(v.string()) })),
);

interface ConsulListing {
  readonly subtree: Subtree;
  readonly index: number;
  /** The values, by the keys' names in Consul. */
  readonly pairs: ReadonlyMap<string, string>;
  /** The clean names of the keys that a session holds, and may delete when it ends. */
  readonly locked: ReadonlySet<string>;
  readonly node: string;
  /** Whether keys were left out because of an ACL. Consul reports this since 1.11, but not to anonymous clients. */
  readonly isFiltered: boolean;
}

/** What tells two listings of a subtree apart. */
interface ListingState {
  readonly node: string;
  /** Goes back after a restore. May stay the same after a change of an ACL, or a recursive delete of a parent. */
  readonly index: number;
  readonly size: number;
}

interface BlockingQuery {
  readonly from: ListingState;
  readonly result: Promise<ListingState>;
}

/**
 * Consul's KV store over its HTTP API: recursive reads, and blocking queries for changes
 * (developer.hashicorp.com/consul/api-docs/features/blocking). Keys have a leading slash here, but not in Consul.
 */
export class ConsulStore implements KeyStore {
  readonly name = 'consul';
  readonly nodes: string;
  readonly filter: string;
  readonly #http: HttpNodes;
  readonly #spec: ConsulSpec;
  readonly #clock: Clock;
  /** The last listing of each subtree that wasn't empty. */
  readonly #known = new Map<Subtree, { readonly names: readonly string[]; readonly isFiltered: boolean }>();
  readonly #blockingQueries = new Map<Subtree, BlockingQuery>();
  readonly #closed = new AbortController();

  constructor(spec: ConsulSpec, clock: Clock, tls?: TlsProvider) {
    const { nodes, scheme, timing } = spec;
    this.#spec = spec;
    this.#clock = clock;
    this.nodes = nodes.map(withoutUserinfo).join(', ');
    this.filter = `partition ${spec.partition ?? ''}, namespace ${spec.namespace ?? ''}`;
    this.#http = new HttpNodes(nodes, {
      scheme,
      clock,
      tls,
      dialTimeoutMs: timing?.dialTimeoutMs,
      keepIdleConnections: true,
      findNodes: nodeFinder(spec.srv, clock),
    });
  }

  get disconnects(): number {
    return this.#http.disconnects;
  }

  async list(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Listing> {
    const listed = subtrees.length > MAX_BLOCKING_QUERIES ? [''] : subtrees;
    const listings = await Promise.all(listed.map((subtree) => this.#listSubtree(subtree, signal)));
    const keys = new Map<string, string>();
    const versions = new Map<Subtree, StoreVersion>();
    for (const listing of listings) {
      for (const subtree of listed === subtrees ? [listing.subtree] : subtrees) {
        const names = [...listing.pairs.keys()].filter((name) => inSubtree(subtree, `/${name}`));
        const index = await this.#checkAccess(subtree, names, listing, signal);
        versions.set(subtree, { index: Math.max(index, listing.index) });
        for (const name of names) {
          const key = cleanKey(`/${name}`);
          // Consul's web interface creates a directory as a key `a/`. If `a` itself exists, it takes precedence.
          if (!(name.endsWith('/') && keys.has(key))) keys.set(key, listing.pairs.get(name) ?? '');
        }
      }
    }
    return {
      keys,
      versions,
      unfiltered: listings.filter(({ isFiltered }) => !isFiltered).map(({ subtree }) => subtree),
      // Consul doesn't say why a key is gone. Between two polls, a session may have acquired any key.
      causeOfDeletion: (key) => {
        if (listings.some(({ locked }) => locked.has(key))) return 'either';
        return watch ? 'deleted' : undefined;
      },
      description: listings[0]?.node ?? this.nodes,
      changed: watch
        ? (cancel) =>
            Promise.race(
              listings.map((listing) => this.#waitForChange(listing.subtree, stateOf(listing), cancel)),
            )
        : undefined,
    };
  }

  close(): Promise<void> {
    this.#closed.abort();
    this.#http.close();
    return Promise.resolve();
  }

  /** Resolves when the subtree has left this state, or when the signal aborts. */
  async #waitForChange(subtree: Subtree, state: ListingState, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const startMs = this.#clock.monotonicMs();
      const current = await unlessAborted(this.#blockingQuery(subtree, state), signal);
      if (current?.index !== state.index || current.size !== state.size) return;
      await sleep(this.#clock, Math.max(0, startMs + BLOCKING_GAP_MS - this.#clock.monotonicMs()), signal);
    }
  }

  /**
   * Joins the subtree's pending query, or starts one. A query outlives its callers, because Consul counts an aborted one
   * against the host's limit of connections until its `wait` ends (github.com/hashicorp/consul/issues/8524).
   */
  #blockingQuery(subtree: Subtree, from: ListingState): Promise<ListingState> {
    const pending = this.#blockingQueries.get(subtree);
    // A query for a higher index would miss changes, and a node that has been left may never answer.
    if (pending?.from.node === from.node && pending.from.index <= from.index) return pending.result;
    const result = withDeadline(this.#clock, BLOCKING_TIMEOUT_MS, this.#closed.signal, (deadline) =>
      this.#listSubtree(subtree, deadline, from.index),
    )
      .then(stateOf)
      .finally(() => {
        if (this.#blockingQueries.get(subtree)?.result === result) this.#blockingQueries.delete(subtree);
      });
    this.#blockingQueries.set(subtree, { from, result });
    return result;
  }

  async #listSubtree(subtree: Subtree, signal: AbortSignal, waitIndex?: number): Promise<ConsulListing> {
    const prefix = consulPrefix(subtree);
    const blocking = waitIndex === undefined ? {} : { index: String(waitIndex), wait: BLOCKING_WAIT };
    const response = await this.#get(prefix, { recurse: 'true', ...blocking }, [401, 403], signal);
    const { status, text, node } = response;
    if (status === 403 || status === 401) {
      throw new Error(
        `${node} denies listing ${JSON.stringify(prefix)} (${text.trim()}): set a token with --auth-token`,
      );
    }
    if (status !== 200 && status !== 404) throw unexpectedStatus(response);
    const listed = status === 200 ? parseBody(KV_ENTRIES, response) : [];
    if (listed === undefined) throw new Error(`${node} did not return a list of keys: is it consul?`);
    const entries = listed.filter((entry) => entry !== undefined);
    const pairs = new Map(
      entries.map(({ Key, Value = '' }) => [Key, byteText(Buffer.from(Value, 'base64'))]),
    );
    const held = entries.filter(({ Session }) => Session !== undefined);
    const locked = new Set(held.map(({ Key }) => cleanKey(`/${Key}`)));
    return { subtree, index: consulIndex(response), pairs, locked, node, isFiltered: isFiltered(response) };
  }

  /**
   * Throws if keys are missing from `names` because the token may not read them. A listing leaves such keys out, and is
   * a 404 if none remain; only a read of a single key is a 403. Returns the index of the whole store if such a read has
   * returned it, otherwise 0.
   */
  async #checkAccess(
    subtree: Subtree,
    names: readonly string[],
    listing: ConsulListing,
    signal: AbortSignal,
  ): Promise<number> {
    const present = new Set(names);
    const known = this.#known.get(subtree);
    const missing = (known?.names ?? []).filter((name) => !present.has(name));
    const step = Math.ceil(missing.length / MAX_PROBES);
    let probes = missing.filter((_name, index) => index % step === 0);
    const prefix = consulPrefix(subtree);
    // The subtree has always been empty, so no denied key is known. Both forms of its name are probed: an ACL rule for
    // the prefix `web/` doesn't cover `web`, and a rule for the key `web` covers nothing else.
    if (names.length === 0 && missing.length === 0)
      probes = prefix === '' ? ['confetd'] : [`${prefix}/`, prefix];
    // Consul redirects or rejects a request for a single key with an odd name, such as `a//b`.
    const responses = await Promise.all(
      probes.map((name) => this.#get(name, {}, [301, 307, 400, 401, 403], signal)),
    );
    const failed = responses.find(({ status }) => status === 401);
    if (failed !== undefined) throw unexpectedStatus(failed);
    const isDenied = responses.map((response) =>
      [200, 404].includes(response.status)
        ? isFiltered(response)
        : response.status === 403 || listing.isFiltered,
    );
    const isNewlyFiltered = listing.isFiltered && known?.isFiltered === false;
    const denied = isNewlyFiltered ? probes : probes.filter((_name, index) => isDenied[index]);
    const hint = 'set a token whose policy allows it, with --auth-token or CONSUL_HTTP_TOKEN_FILE';
    if (missing.length > 0 && denied.length > 0) {
      throw new Error(
        `the token may no longer read ${JSON.stringify(denied[0])}: ${hint}; restart confetd if that is intended`,
      );
    }
    if (denied.length > 0 && denied.length === probes.length)
      throw new Error(`the token may not read the keys under ${JSON.stringify(`/${prefix}`)}: ${hint}`);
    if (names.length > 0) this.#known.set(subtree, { names, isFiltered: listing.isFiltered });
    return Math.max(0, ...responses.filter(({ status }) => status === 404).map(consulIndex));
  }

  /** Only a response with Consul's index or a status in `refusals` counts. Another may come from a proxy. */
  async #get(
    name: string,
    query: Readonly<Record<string, string>>,
    refusals: readonly number[],
    signal: AbortSignal,
  ): Promise<NodeResponse> {
    const { namespace, partition, basicAuth } = this.#spec;
    const token = await readToken(this.#spec);
    const search = new URLSearchParams({
      ...query,
      ...(namespace && { ns: namespace }),
      ...(partition && { partition }),
    }).toString();
    const path = `/v1/kv/${encodePath(name)}${search === '' ? '' : `?${search}`}`;
    const headers = {
      ...(token === '' ? {} : { 'x-consul-token': token }),
      ...basicAuthorization(basicAuth),
    };
    const failoverReason = (response: NodeResponse): string | undefined =>
      response.status >= 500 || refusals.includes(response.status) || !Number.isNaN(consulIndex(response))
        ? undefined
        : `no X-Consul-Index in the response (${describeStatus(response)}): is it consul? Give its address without /v1`;
    return await this.#http.send({ path, headers, failoverReason }, signal);
  }
}

/**
 * Returns the ACL token. The token file is read each time, because tokens are rotated.
 * @throws `usage` if the file can't be read.
 */
export async function readToken({ token, tokenFile }: ConsulSpec): Promise<string> {
  if (tokenFile === undefined) return token;
  try {
    return decodeText(await readSmallFile(tokenFile), tokenFile).trim() || token;
  } catch (error) {
    throw new ConfetdError('usage', `CONSUL_HTTP_TOKEN_FILE ${tokenFile} can't be read: ${messageOf(error)}`);
  }
}

function consulPrefix(subtree: Subtree): string {
  return (textPrefix(subtree) ?? subtree).replace(/^\//, '');
}

function stateOf({ node, index, pairs }: ConsulListing): ListingState {
  return { node, index, size: pairs.size };
}

/** NaN without the header. Consul's documentation says to treat 0 as 1, because a query with index 0 wouldn't block. */
function consulIndex({ headers }: NodeResponse): number {
  return Math.max(1, Number(headers['x-consul-index']));
}

function isFiltered({ headers }: NodeResponse): boolean {
  return headers['x-consul-results-filtered-by-acls'] === 'true';
}

function unexpectedStatus(response: NodeResponse): Error {
  return new Error(`${response.node} responded with ${describeStatus(response)}`);
}
