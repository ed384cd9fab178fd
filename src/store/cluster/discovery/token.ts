import * as v from 'valibot';
import { ConfetdError, messageOf } from '../../../lib/index.ts';
import type { HttpRequest, HttpResponse, SendHttp } from '../../../lib/io/index.ts';
import { isRecord, parseJson } from '../../../lib/text/index.ts';
import { isPeerUrl } from '../peer-urls.ts';

const REQUEST_TIMEOUT_MS = 5_000;
/** Limits a long poll, so that a silently dropped connection is detected. */
const WAIT_TIMEOUT_MS = 60_000;
/** Far more members than a cluster should have. */
const MAX_SIZE = 1_000;

/** Error codes of etcd's v2 API. */
const KEY_NOT_FOUND = 100;
const NODE_EXISTS = 105;

/** The discovery service is unreachable or temporarily failing, so the request should be retried. */
export class TransientError extends Error {}

/** A member as it is registered under a discovery token. */
export interface RegisteredMember {
  /** Name of its entry: the member ID in hexadecimal. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** The state of a discovery token. */
export interface Registrations {
  /** The initial size of the cluster. */
  readonly size: number;
  /** In the order of their registration. */
  readonly members: readonly RegisteredMember[];
  /** The service's index (X-Etcd-Index) at the time of the response. */
  readonly index: number;
}

const JsonObject = v.custom<Record<string, unknown>>(isRecord);

/** The fields of a v2 node that discovery uses. A missing or malformed field is treated as empty. */
const NODE_FIELDS = {
  key: v.fallback(v.string(), ''),
  value: v.fallback(v.string(), ''),
  createdIndex: v.fallback(v.number(), 0),
  modifiedIndex: v.fallback(v.number(), 0),
};
const ChildNode = v.pipe(JsonObject, v.object(NODE_FIELDS));
const NodeBody = v.object({
  node: v.pipe(
    JsonObject,
    v.object({ ...NODE_FIELDS, nodes: v.fallback(v.array(v.fallback(v.nullable(ChildNode), null)), []) }),
  ),
});
const ErrorBody = v.object({
  errorCode: v.number(),
  message: v.optional(v.unknown()),
  cause: v.optional(v.unknown()),
});

type V2Node = v.InferOutput<typeof ChildNode>;

interface NodeResponse {
  readonly node: V2Node;
  readonly children: readonly V2Node[];
  /** The service's index (X-Etcd-Index) at the time of the response. */
  readonly index: number;
}

interface ErrorResponse {
  readonly errorCode: number;
  readonly message: string;
}

type V2Response = NodeResponse | ErrorResponse;

/**
 * A directory of etcd's v2 API in which the members of a new cluster register. Requests reject with a
 * {@link TransientError} or, if a retry can't help, with `usage`.
 */
export class DiscoveryToken {
  readonly #url: URL;
  readonly #send: SendHttp;
  readonly #signal: AbortSignal;

  /** @throws `usage` if the URL is invalid. */
  constructor(url: string, send: SendHttp, signal: AbortSignal) {
    if (!/^https?:\/\/[^/]+\/+[^/]/.test(url) || !URL.canParse(url)) {
      throw new ConfetdError(
        'usage',
        `--discovery ${url}: expected the URL of a token, such as http://10.0.0.1:2379/v2/keys/discovery/TOKEN`,
      );
    }
    this.#url = new URL(url);
    this.#url.pathname = this.#url.pathname.replace(/\/+$/, '');
    this.#send = send;
    this.#signal = signal;
  }

  /** The URL for messages, without a password. */
  get displayUrl(): string {
    const url = new URL(this.#url);
    url.password = '';
    return url.href;
  }

  async read(): Promise<Registrations> {
    const query = 'quorum=false&recursive=false&sorted=false';
    const config = await this.#request(`/_config/size?${query}`);
    if ('errorCode' in config) throw this.#missingSizeError(config);
    const size = /^\d+$/.test(config.node.value) ? Number(config.node.value) : 0;
    if (size < 1 || size > MAX_SIZE) {
      throw new ConfetdError(
        'usage',
        `discovery: ${this.displayUrl}/_config/size is ${JSON.stringify(config.node.value.slice(0, 100))}: expected the number of members that the cluster begins with`,
      );
    }
    const listing = await this.#request(`?${query}`);
    if ('errorCode' in listing) throw this.#unexpectedResponseError(listing.message);
    const entries = listing.children
      .filter(({ key }) => !baseName(key).startsWith('_'))
      .sort((a, b) => a.createdIndex - b.createdIndex);
    const members = entries.slice(0, size).map(({ key, value }) => this.#parseMember(baseName(key), value));
    return {
      size,
      members,
      index: Math.max(listing.index, ...entries.map(({ createdIndex }) => createdIndex)),
    };
  }

  /** Registers a member and waits until the service lists it. Does nothing if its entry exists. */
  async register(id: string, value: string): Promise<void> {
    const response = await this.#request(`/${id}?prevExist=false`, { method: 'PUT', form: { value } });
    if ('errorCode' in response) {
      if (response.errorCode === NODE_EXISTS) return;
      throw this.#unexpectedResponseError(response.message);
    }
    // A service with several members may serve reads from one that lags behind.
    await this.#wait(`/${id}?recursive=false&wait=true&waitIndex=${response.node.createdIndex}`);
  }

  /** Waits for a registration after the index, or for a limited time. Returns false if the service didn't wait. */
  async waitForChange(index: number): Promise<boolean> {
    const response = await this.#wait(`?recursive=true&wait=true&waitIndex=${index + 1}`);
    if (response === undefined) return true;
    return 'node' in response && response.node.modifiedIndex > index;
  }

  /**
   * Long-polls. A failure is returned instead of thrown, because a proxy may cut off long requests; the next read shows
   * whether the service is really down.
   */
  async #wait(target: string): Promise<V2Response | TransientError | undefined> {
    try {
      return await this.#roundTrip(target, { method: 'GET', timeoutMs: WAIT_TIMEOUT_MS });
    } catch (error) {
      if (error instanceof TransientError) return error;
      throw error;
    }
  }

  async #request(
    target: string,
    request: Pick<HttpRequest, 'method' | 'form'> = { method: 'GET' },
  ): Promise<V2Response> {
    const response = await this.#roundTrip(target, { ...request, timeoutMs: REQUEST_TIMEOUT_MS });
    if (response === undefined) throw new TransientError(`no response in ${REQUEST_TIMEOUT_MS / 1_000} s`);
    return response;
  }

  /** `target` is a path and a query below the token. Resolves with undefined on a timeout. */
  async #roundTrip(target: string, request: Omit<HttpRequest, 'url'>): Promise<V2Response | undefined> {
    const url = new URL(this.#url);
    const [path = '', query = ''] = target.split('?');
    url.pathname += path;
    url.search = query;
    const response = await this.#send({ ...request, url }, this.#signal).catch((error) => {
      this.#signal.throwIfAborted();
      throw new TransientError(messageOf(error), { cause: error });
    });
    return response && this.#parseResponse(response);
  }

  #parseResponse({ status, headers, text }: HttpResponse): V2Response {
    if (status >= 500 || status === 429) throw new TransientError(`it responded with status ${status}`);
    const body = parseJson(text);
    const index = Number(headers['x-etcd-index'] ?? 0);
    const parsed = v.safeParse(NodeBody, body);
    if (parsed.success) {
      const { node } = parsed.output;
      const children = node.nodes.filter((child) => child !== null);
      return { node, children, index: Number.isSafeInteger(index) ? index : 0 };
    }
    const failure = v.safeParse(ErrorBody, body);
    if (failure.success) {
      return { errorCode: failure.output.errorCode, message: JSON.stringify(failure.output).slice(0, 200) };
    }
    throw this.#unexpectedResponseError(`status ${status}, ${JSON.stringify(text.slice(0, 100))}`);
  }

  #missingSizeError({ errorCode, message }: ErrorResponse): ConfetdError {
    if (errorCode !== KEY_NOT_FOUND) return this.#unexpectedResponseError(message);
    return new ConfetdError(
      'usage',
      `discovery: the token ${this.displayUrl} has no size: first set the number of members that the cluster begins with: curl -X PUT ${this.displayUrl}/_config/size -d value=3`,
    );
  }

  #unexpectedResponseError(detail: string): ConfetdError {
    return new ConfetdError(
      'usage',
      `discovery: ${this.displayUrl} responded with ${detail}: expected a directory of etcd's v2 API; compare --discovery with the URL for which you set _config/size, and start an etcd that serves it with --enable-v2`,
    );
  }

  #parseMember(id: string, value: string): RegisteredMember {
    const member = parseRegistration(id, value);
    if (member !== undefined) return member;
    throw new ConfetdError(
      'usage',
      `discovery: ${this.displayUrl}/${id} is ${JSON.stringify(value.slice(0, 100))}: expected NAME=http://HOST:PORT; delete it if it isn't a member: curl -X DELETE ${this.displayUrl}/${id}`,
    );
  }
}

function baseName(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** The value of a member's entry: `NAME=URL`, or `NAME=URL1,NAME=URL2`. */
export function formatRegistration({ name, peerUrls }: Omit<RegisteredMember, 'id'>): string {
  return peerUrls
    .map((url) => `${name}=${url}`)
    .sort()
    .join();
}

/** Parses the value of an entry; undefined if it isn't the entry of one member. */
function parseRegistration(id: string, value: string): RegisteredMember | undefined {
  const pairs = value.split(',').map((pair) => {
    const at = pair.indexOf('=');
    return { name: pair.slice(0, Math.max(0, at)).trim(), url: pair.slice(at + 1).trim() };
  });
  const [{ name } = { name: '' }] = pairs;
  if (name === '' || pairs.some((pair) => pair.name !== name || !isPeerUrl(pair.url))) return undefined;
  return { id, name, peerUrls: pairs.map(({ url }) => url) };
}

/** @throws `usage` if two members have the same name or URL, because they can't form a cluster. */
export function rejectConflicts(members: readonly RegisteredMember[], tokenUrl: string): void {
  for (const [at, member] of members.entries()) {
    const other = members
      .slice(0, at)
      .find(
        ({ name, peerUrls }) => name === member.name || peerUrls.some((url) => member.peerUrls.includes(url)),
      );
    if (other === undefined) continue;
    const [flag, shared] =
      other.name === member.name
        ? ['--name', `the name ${member.name}`]
        : ['--initial-advertise-peer-urls', `the URL ${member.peerUrls.join(', ')}`];
    throw new ConfetdError(
      'usage',
      `discovery: two members have ${shared}: ${formatRegistration(other)} and ${formatRegistration(member)}; give each its own ${flag}, and delete the entry of a member that was started by mistake: curl -X DELETE ${tokenUrl}/${other.id}`,
    );
  }
}
