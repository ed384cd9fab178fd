import { readFile } from 'node:fs/promises';
import * as v from 'valibot';
import type { UserCredentials } from '../../../client/index.js';
import { ConfetdError, messageOf } from '../../../lib/index.js';
import { type Clock, withDeadline } from '../../../lib/io/index.js';
import { byteText, decodeText, withoutUserinfo } from '../../../lib/text/index.js';
import {
  basicAuthorization,
  encodePath,
  HttpNodes,
  lenient,
  type NodeResponse,
  parseBody,
} from '../http-nodes.js';
import type { KeyStore, Listing, RelistOptions, StoreVersion } from '../relisting.js';
import type { SourceTiming, Subtree } from '../source.js';
import { nodeFinder, type SrvSpec } from '../srv.js';
import { cleanKey, inSubtree, textPrefix } from '../subtree.js';
import type { TlsFiles, TlsProvider } from '../tls.js';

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

/**
 * Consul's KV store over its HTTP API: recursive reads, and blocking queries for changes
 * (developer.hashicorp.com/consul/api-docs/features/blocking). Keys have a leading slash here, but not in Consul.
 */
export class ConsulStore implements KeyStore {
  readonly name = 'consul';
  readonly nodes: string;
  readonly #http: HttpNodes;
  readonly #spec: ConsulSpec;
  readonly #clock: Clock;
  /** The keys of the last listing of each subtree that wasn't empty. */
  readonly #knownKeys = new Map<Subtree, readonly string[]>();

  constructor(spec: ConsulSpec, clock: Clock, tls?: TlsProvider) {
    const { nodes, scheme, timing } = spec;
    this.#spec = spec;
    this.#clock = clock;
    this.nodes = nodes.map(withoutUserinfo).join(', ');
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
      // Consul doesn't say why a key is gone. Between two polls, a session may have acquired any key.
      causeOfDeletion: (key) => {
        if (listings.some(({ locked }) => locked.has(key))) return 'either';
        return watch ? 'deleted' : undefined;
      },
      description: listings[0]?.node ?? this.nodes,
      changed: watch
        ? (cancel) => Promise.race(listings.map((listing) => this.#waitForChange(listing, cancel)))
        : undefined,
    };
  }

  close(): Promise<void> {
    this.#http.close();
    return Promise.resolve();
  }

  /** Resolves when the listing has changed. */
  async #waitForChange({ subtree, index, pairs }: ConsulListing, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const current = await withDeadline(this.#clock, BLOCKING_TIMEOUT_MS, signal, (deadline) =>
        this.#listSubtree(subtree, deadline, index),
      );
      // The index goes back after a restore. It may stay the same after a change of an ACL, or a recursive delete of a
      // parent.
      if (current.index !== index || current.pairs.size !== pairs.size) return;
    }
  }

  async #listSubtree(subtree: Subtree, signal: AbortSignal, waitIndex?: number): Promise<ConsulListing> {
    const prefix = consulPrefix(subtree);
    const blocking = waitIndex === undefined ? {} : { index: String(waitIndex), wait: BLOCKING_WAIT };
    const response = await this.#get(prefix, { recurse: 'true', ...blocking }, signal);
    const { status, text, node } = response;
    if (status === 403 || status === 401) {
      throw new Error(
        `${node} denies listing ${JSON.stringify(prefix)} (${text.trim()}): set a token with --auth-token`,
      );
    }
    if (status !== 200 && status !== 404) throw unexpectedStatus(response);
    const { pairs, locked } = decodePairs(status === 200 ? parseEntries(response) : []);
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
    const missing = (this.#knownKeys.get(subtree) ?? []).filter((name) => !present.has(name));
    const step = Math.ceil(missing.length / MAX_PROBES);
    let probes = missing.filter((_name, index) => index % step === 0);
    const prefix = consulPrefix(subtree);
    // The subtree has always been empty, so no denied key is known. Both forms of its name are probed: an ACL rule for
    // the prefix `web/` doesn't cover `web`, and a rule for the key `web` covers nothing else.
    if (names.length === 0 && missing.length === 0)
      probes = prefix === '' ? ['confetd'] : [`${prefix}/`, prefix];
    const responses = await Promise.all(probes.map((name) => this.#get(name, {}, signal)));
    const failed = responses.find(({ status }) => [401, 429, 500, 502, 503, 504].includes(status));
    if (failed !== undefined) throw unexpectedStatus(failed);
    const isDenied = responses.map((response) =>
      [200, 404].includes(response.status)
        ? isFiltered(response)
        : response.status === 403 || listing.isFiltered,
    );
    const denied = probes.filter((_name, index) => isDenied[index]);
    const hint = 'set a token whose policy allows it, with --auth-token or CONSUL_HTTP_TOKEN_FILE';
    if (missing.length > 0 && denied.length > 0) {
      throw new Error(
        `the token may no longer read ${JSON.stringify(denied[0])}: ${hint}; restart confetd if that is intended`,
      );
    }
    if (denied.length > 0 && denied.length === probes.length)
      throw new Error(`the token may not read the keys under ${JSON.stringify(`/${prefix}`)}: ${hint}`);
    if (names.length > 0) this.#knownKeys.set(subtree, names);
    return Math.max(0, ...responses.filter(({ status }) => status === 404).map(consulIndex));
  }

  async #get(
    name: string,
    query: Readonly<Record<string, string>>,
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
    return await this.#http.send({ path, headers }, signal);
  }
}

/**
 * Returns the ACL token. The token file is read each time, because tokens are rotated.
 * @throws `usage` if the file can't be read.
 */
export async function readToken({ token, tokenFile }: ConsulSpec): Promise<string> {
  if (tokenFile === undefined) return token;
  try {
    return decodeText(await readFile(tokenFile), tokenFile).trim() || token;
  } catch (error) {
    throw new ConfetdError('usage', `CONSUL_HTTP_TOKEN_FILE ${tokenFile} can't be read: ${messageOf(error)}`);
  }
}

function consulPrefix(subtree: Subtree): string {
  return (textPrefix(subtree) ?? subtree).replace(/^\//, '');
}

/** Consul's documentation says to treat an index below 1 as 1; a query with index 0 wouldn't block. */
function consulIndex({ headers }: NodeResponse): number {
  return Math.max(1, Number(headers['x-consul-index'] ?? 1) || 1);
}

function isFiltered({ headers }: NodeResponse): boolean {
  return headers['x-consul-results-filtered-by-acls'] === 'true';
}

function unexpectedStatus({ node, status, text }: NodeResponse): Error {
  const message = `${node} responded with status ${status}: ${text.trim().slice(0, 200)}`;
  // Consul responds with 500 until it has a leader.
  return status >= 500 ? new ConfetdError('unavailable', message) : new Error(message);
}

type Entry = NonNullable<v.InferOutput<typeof KV_ENTRIES>[number]>;

function parseEntries(response: NodeResponse): readonly Entry[] {
  const entries = parseBody(KV_ENTRIES, response);
  if (entries === undefined) throw new Error(`${response.node} did not return a list of keys: is it consul?`);
  return entries.filter((entry) => entry !== undefined);
}

function decodePairs(entries: readonly Entry[]): Pick<ConsulListing, 'pairs' | 'locked'> {
  return {
    pairs: new Map(entries.map(({ Key, Value = '' }) => [Key, byteText(Buffer.from(Value, 'base64'))])),
    locked: new Set(
      entries.filter(({ Session }) => Session !== undefined).map(({ Key }) => cleanKey(`/${Key}`)),
    ),
  };
}
