import { readFile } from 'node:fs/promises';
import type { Login } from '../../../client/index.js';
import { ConfetdError, messageOf } from '../../../lib/index.js';
import { type Clock, withDeadline } from '../../../lib/io/index.js';
import { byteText, fieldsOf, parseJson } from '../../../lib/text/index.js';
import { basicAuthorization, encoded, type HttpAnswer, HttpNodes } from '../http-nodes.js';
import type { KeyStore, Reading, RelistOptions, Version } from '../relisting.js';
import type { SourceTiming, Subtree } from '../source.js';
import { cleanKey, inSubtree, textPrefix } from '../subtree.js';
import type { TlsFiles, TlsProvider } from '../tls.js';

export interface ConsulSpec extends RelistOptions {
  readonly type: 'consul';
  /** Each node is `host:port` or a URL. They are tried in order. */
  readonly nodes: readonly string[];
  /** The URL scheme for nodes that have none. */
  readonly scheme: string;
  readonly token: string;
  /** A file whose content, unless it is empty, replaces `token`. */
  readonly tokenFile?: string;
  /** Only Consul Enterprise has namespaces and partitions. */
  readonly namespace?: string;
  readonly partition?: string;
  readonly basicAuth?: Login;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
}

/** Maximum number of concurrent blocking queries; for more subtrees, the whole store is watched with one query. */
const MAX_WAITING = 32;
/** Wait time of blocking queries. Consul may add up to a sixteenth; no response after that counts as an error. */
const WAIT = '55s';
const SILENCE_MS = 70_000;

/** Maximum number of keys for which one read checks that they were deleted and not hidden by an ACL. */
const MAX_PROBES = 16;

interface Listing {
  readonly subtree: Subtree;
  readonly index: number;
  /** The values by the keys' names in Consul. */
  readonly pairs: ReadonlyMap<string, string>;
  readonly node: string;
  /** Whether keys were left out because of an ACL. Consul says so since 1.11, but not to anonymous clients. */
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
  /** The keys of the last listing of each subtree that had any. */
  readonly #known = new Map<Subtree, readonly string[]>();

  constructor(spec: ConsulSpec, clock: Clock, tls?: TlsProvider) {
    const { nodes, scheme, timing } = spec;
    this.#spec = spec;
    this.#clock = clock;
    this.nodes = nodes.join(', ');
    this.#http = new HttpNodes(nodes, {
      scheme,
      clock,
      tls,
      dialTimeoutMs: timing?.dialTimeoutMs,
      keepsIdle: true,
    });
  }

  get disconnects(): number {
    return this.#http.disconnects;
  }

  async read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading> {
    const asked = subtrees.length > MAX_WAITING ? [''] : subtrees;
    const listings = await Promise.all(asked.map((subtree) => this.#list(subtree, signal)));
    const keys = new Map<string, string>();
    const versions = new Map<Subtree, Version>();
    for (const listing of listings) {
      for (const subtree of asked === subtrees ? [listing.subtree] : subtrees) {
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
      where: listings[0]?.node ?? this.nodes,
      changed: watch ? (until) => Promise.race(listings.map((one) => this.#waitFor(one, until))) : undefined,
    };
  }

  close(): Promise<void> {
    this.#http.close();
    return Promise.resolve();
  }

  /** Resolves when the listing has changed. */
  async #waitFor({ subtree, index, pairs }: Listing, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const now = await withDeadline(this.#clock, SILENCE_MS, signal, (bounded) =>
        this.#list(subtree, bounded, index),
      );
      // The index goes back after a restore. It may stay after a change of an ACL, or a recursive delete of a parent.
      if (now.index !== index || now.pairs.size !== pairs.size) return;
    }
  }

  async #list(subtree: Subtree, signal: AbortSignal, after?: number): Promise<Listing> {
    const prefix = prefixOf(subtree);
    const waiting = after === undefined ? {} : { index: String(after), wait: WAIT };
    const answer = await this.#get(prefix, { recurse: 'true', ...waiting }, signal);
    const { status, text, node } = answer;
    if (status === 403 || status === 401) {
      throw new Error(
        `${node} denies listing ${JSON.stringify(prefix)} (${text.trim()}): set a token with --auth-token`,
      );
    }
    if (status !== 200 && status !== 404) throw unexpected(answer);
    const pairs = status === 200 ? pairsOf(answer) : new Map<string, string>();
    return { subtree, index: indexOf(answer), pairs, node, isFiltered: isFiltered(answer) };
  }

  /**
   * Fails if keys are missing from `names` because the token may not read them. A listing leaves such keys out, and is
   * a 404 if none remain; only a read of a single key is a 403. Returns the index of the whole store if such a read has
   * shown it, otherwise 0.
   */
  async #checkAccess(
    subtree: Subtree,
    names: readonly string[],
    listing: Listing,
    signal: AbortSignal,
  ): Promise<number> {
    const present = new Set(names);
    const missing = (this.#known.get(subtree) ?? []).filter((name) => !present.has(name));
    const step = Math.ceil(missing.length / MAX_PROBES);
    let probes = missing.filter((_name, at) => at % step === 0);
    const prefix = prefixOf(subtree);
    // Any name will do: a rule for the prefix `web/` doesn't cover `web`, and one for the key `web` nothing else.
    if (names.length === 0 && missing.length === 0)
      probes = prefix === '' ? ['confetd'] : [`${prefix}/`, prefix];
    const answers = await Promise.all(probes.map((name) => this.#get(name, {}, signal)));
    const failed = answers.find(({ status }) => [401, 429, 500, 502, 503, 504].includes(status));
    if (failed !== undefined) throw unexpected(failed);
    const isDenied = answers.map((answer) =>
      [200, 404].includes(answer.status) ? isFiltered(answer) : answer.status === 403 || listing.isFiltered,
    );
    const denied = probes.filter((_name, at) => isDenied[at]);
    const advice = 'set a token whose policy allows it, with --auth-token or CONSUL_HTTP_TOKEN_FILE';
    if (missing.length > 0 && denied.length > 0) {
      throw new Error(
        `the token may no longer read ${JSON.stringify(denied[0])}: ${advice}; restart confetd if that is intended`,
      );
    }
    if (denied.length > 0 && denied.length === probes.length)
      throw new Error(`the token may not read the keys under ${JSON.stringify(`/${prefix}`)}: ${advice}`);
    if (names.length > 0) this.#known.set(subtree, names);
    return Math.max(0, ...answers.filter(({ status }) => status === 404).map(indexOf));
  }

  async #get(
    name: string,
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<HttpAnswer> {
    const { namespace, partition, basicAuth } = this.#spec;
    const token = await readToken(this.#spec);
    const search = new URLSearchParams({
      ...query,
      ...(namespace && { ns: namespace }),
      ...(partition && { partition }),
    }).toString();
    const path = `/v1/kv/${encoded(name)}${search === '' ? '' : `?${search}`}`;
    const headers = {
      ...(token === '' ? {} : { 'x-consul-token': token }),
      ...basicAuthorization(basicAuth),
    };
    return await this.#http.send({ path, headers }, signal);
  }
}

/** Reads the token file each time, because tokens are rotated. Fails with `usage` if it can't be read. */
export async function readToken({ token, tokenFile }: ConsulSpec): Promise<string> {
  if (tokenFile === undefined) return token;
  try {
    return (await readFile(tokenFile, 'utf8')).trim() || token;
  } catch (error) {
    throw new ConfetdError('usage', `CONSUL_HTTP_TOKEN_FILE ${tokenFile} can't be read: ${messageOf(error)}`);
  }
}

function prefixOf(subtree: Subtree): string {
  return (textPrefix(subtree) ?? subtree).replace(/^\//, '');
}

/** Consul's documentation says to treat an index below 1 as 1; a query with index 0 wouldn't block. */
function indexOf({ headers }: HttpAnswer): number {
  return Math.max(1, Number(headers['x-consul-index'] ?? 1) || 1);
}

function isFiltered({ headers }: HttpAnswer): boolean {
  return headers['x-consul-results-filtered-by-acls'] === 'true';
}

function unexpected({ node, status, text }: HttpAnswer): Error {
  return new Error(`${node} responded with status ${status}: ${text.trim().slice(0, 200)}`);
}

function pairsOf(answer: HttpAnswer): ReadonlyMap<string, string> {
  const pairs = new Map<string, string>();
  const list = parseJson(answer.text);
  if (!Array.isArray(list)) throw new Error(`${answer.node} did not return a list of keys: is it consul?`);
  for (const item of list as readonly unknown[]) {
    const { Key: key, Value: value } = fieldsOf(item);
    if (typeof key === 'string')
      pairs.set(key, typeof value === 'string' ? byteText(Buffer.from(value, 'base64')) : '');
  }
  return pairs;
}
