import * as v from 'valibot';
import { diagnoseTlsFailure, type UserCredentials } from '../client/index.ts';
import { ConfetdError, FailoverOrder, messageOf, systemCode, withoutBrackets } from '../lib/index.ts';
import { type Clock, DeadlineError, type HttpResponse } from '../lib/io/index.ts';
import { HttpTransport } from '../lib/net/index.ts';
import { parseJson } from '../lib/text/index.ts';
import type { FindNodes } from './srv.ts';
import { nodeTlsOptions, type TlsProvider } from './tls.ts';

export interface NodeRequest {
  /** GET by default. */
  readonly method?: 'GET' | 'POST';
  /** The path and query on the node, such as `/v1/kv/a`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Whether a working node may stay silent until the deadline. */
  readonly isLongPoll?: boolean;
  /** Returns a reason if a response means that the next node should be tried. Any status 5xx means that too. */
  readonly failoverReason?: (response: NodeResponse) => string | undefined;
}

export interface NodeResponse extends HttpResponse {
  /** The `host:port` of the node that responded. */
  readonly node: string;
}

export interface HttpNodesOptions {
  /** The URL scheme for nodes that have none. */
  readonly scheme: string;
  readonly clock: Clock;
  readonly tls: TlsProvider | undefined;
  /** Limits each connection attempt; 5 s by default. */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * For servers that never close idle connections by themselves: an open connection reveals a restart between two
   * requests. By default, an idle connection is closed after `dialTimeoutMs`.
   */
  readonly keepIdleConnections?: boolean;
  /** Asked for the present nodes after a request that no node has answered. */
  readonly findNodes?: FindNodes | undefined;
}

const MAX_RESPONSE_BYTES = 256 << 20;
const DIAL_TIMEOUT_MS = 5_000;

const SYSTEM_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens there',
  ENOTFOUND: 'no such host',
  ECONNRESET: 'the connection was reset',
};

/**
 * Failover between the nodes of one store: requests go to the node that responded last, and to the next if it fails.
 */
export class HttpNodes {
  readonly #nodes: FailoverOrder<URL>;
  readonly #transport: HttpTransport;
  readonly #options: HttpNodesOptions;
  #failovers = 0;
  #isUnanswered = false;

  /**
   * Each node is `host:port` or a URL.
   * @throws TypeError if a URL is invalid.
   */
  constructor(nodes: readonly string[], options: HttpNodesOptions) {
    const { scheme, tls, dialTimeoutMs = DIAL_TIMEOUT_MS, keepIdleConnections = false } = options;
    this.#nodes = new FailoverOrder(
      nodes.map((node) => nodeUrl(node, scheme)),
      ({ href }) => href,
    );
    this.#transport = new HttpTransport({
      tls: async () => nodeTlsOptions(await tls?.()),
      idleTimeoutMs: keepIdleConnections ? 0 : dialTimeoutMs,
      maxResponseBytes: MAX_RESPONSE_BYTES,
    });
    this.#options = options;
  }

  /** Increases whenever a node fails, or closes an idle connection, as it does when it restarts. */
  get disconnects(): number {
    return this.#failovers + this.#transport.idleDisconnects;
  }

  /** Rejects with the errors of all nodes if none responds, or with the signal's reason. */
  async send(request: NodeRequest, signal: AbortSignal): Promise<NodeResponse> {
    if (this.#isUnanswered && this.#options.findNodes !== undefined)
      this.#setNodes(await this.#options.findNodes());
    const failures: string[] = [];
    let networkError: unknown;
    let serverError: unknown;
    for (const node of this.#nodes.all) {
      try {
        const response = await this.#sendTo(node, request, signal);
        const reason =
          request.failoverReason?.(response) ??
          (response.status >= 500 ? describeStatus(response) : undefined);
        this.#isUnanswered = reason !== undefined;
        if (reason === undefined) return response;
        failures.push(`${node.host}: ${reason}`);
        if (response.status >= 500) serverError = new ConfetdError('unavailable', reason);
      } catch (error) {
        this.#isUnanswered = true;
        // The time for other nodes is used up, but the next request must not wait for the same one.
        if (signal.reason instanceof DeadlineError && !request.isLongPoll) this.#leave(node);
        if (signal.aborted) throw signal.reason instanceof Error ? signal.reason : error;
        const tlsProblem = await this.#diagnoseTls(node, error);
        if (tlsProblem === undefined) networkError = error;
        failures.push(`${node.host}: ${tlsProblem ?? describeNetworkError(error)}`);
      }
      this.#leave(node);
    }
    const hint = networkError === undefined ? '' : ': start it, or name another with --node or in --backend';
    throw new Error(failures.join('; ') + hint, { cause: networkError ?? serverError });
  }

  close(): void {
    this.#transport.close();
  }

  #leave(node: URL): void {
    this.#failovers++;
    this.#nodes.demote(node);
  }

  #setNodes(nodes: readonly string[] | undefined): void {
    if (nodes === undefined) return;
    const [current] = this.#nodes.all;
    this.#nodes.replace(nodes.map((node) => nodeUrl(node, this.#options.scheme)));
    if (this.#nodes.all[0]?.href !== current?.href) this.#failovers++;
  }

  async #sendTo(node: URL, request: NodeRequest, signal: AbortSignal): Promise<NodeResponse> {
    const { method = 'GET', path, headers = {}, body } = request;
    const response = await this.#transport.roundTrip(
      {
        method,
        url: new URL(`${node.pathname.replace(/\/$/, '')}${path}`, node),
        headers: body === undefined ? headers : { ...headers, 'content-type': 'application/json' },
        body: body === undefined ? undefined : JSON.stringify(body),
        // Only connecting has a timeout, because a long poll gets no response until something changes.
        connectTimeoutMs: this.#options.dialTimeoutMs ?? DIAL_TIMEOUT_MS,
      },
      signal,
    );
    return { ...response, node: node.host };
  }

  /** Describes the problem with a certificate, if that is why a request has failed. */
  async #diagnoseTls({ protocol, hostname, port }: URL, error: unknown): Promise<string | undefined> {
    if (protocol !== 'https:' || systemCode(error) === 'ETIMEDOUT') return undefined;
    const address = { host: withoutBrackets(hostname), port: Number(port || 443) };
    const tls = (await this.#options.tls?.()) ?? { names: { cert: '--client-cert', ca: '--client-ca-keys' } };
    return await diagnoseTlsFailure(address, tls, this.#options.clock, 'http/1.1');
  }
}

/** The status and the beginning of the body, on one line. */
export function describeStatus({ status, text }: HttpResponse): string {
  const excerpt = text.trim().slice(0, 200).replace(/\s+/g, ' ');
  return excerpt === '' ? `status ${status}` : `status ${status}: ${excerpt}`;
}

function describeNetworkError(error: unknown): string {
  const code = systemCode(error) ?? '';
  return SYSTEM_ERROR_MESSAGES[code] ?? (messageOf(error) || code);
}

/** Returns the header for HTTP basic authentication, or no header without credentials. */
export function basicAuthorization(
  credentials: UserCredentials | undefined,
): Readonly<Record<string, string>> {
  if (credentials === undefined) return {};
  return {
    authorization: `Basic ${Buffer.from(`${credentials.username}:${credentials.password}`).toString('base64')}`,
  };
}

/** Percent-encodes each segment of a path, but keeps the slashes. */
export function encodePath(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

/**
 * A schema that reads a missing or malformed value as undefined. A response may come from any version of a store or
 * from a proxy in front of it, and one unexpected field must not hide the others.
 */
export function lenient<Schema extends v.GenericSchema>(schema: Schema) {
  return v.fallback(v.optional(schema), undefined);
}

/** Parses a JSON response. Returns undefined if it isn't JSON or doesn't match the schema. */
export function parseBody<Schema extends v.GenericSchema>(
  schema: Schema,
  { text }: HttpResponse,
): v.InferOutput<Schema> | undefined {
  const result = v.safeParse(schema, parseJson(text));
  return result.success ? result.output : undefined;
}

function nodeUrl(node: string, scheme: string): URL {
  return new URL(/^[a-z]+:\/\//i.test(node) ? node : `${scheme}://${node}`);
}
