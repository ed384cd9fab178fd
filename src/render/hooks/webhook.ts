import { hash } from 'node:crypto';
import { messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, HttpResponse, SendHttp } from '../../lib/io/index.ts';
import { decodeText } from '../../lib/text/index.ts';
import { type Header, type Hook, parseHeader, type Webhook } from '../confdir/index.ts';
import { eventJson } from './event.ts';
import { type Environment, proxyFor } from './https-proxy.ts';
import type { HookInput } from './input.ts';
import type { RunResult } from './report.ts';

/** The number of bytes that are read of a response. */
const EXCERPT_BYTES = 1_024;
/** Shorter texts are no secrets, and would be found in any response. */
const MIN_SECRET_LENGTH = 4;
/** How long status 409 is taken to mean that the receiver is still busy with an earlier request for the same change. */
const MAX_CONFLICT_MS = 300_000;
const MAX_RETRY_AFTER_MS = 900_000;

export interface WebhookDeps {
  readonly send: SendHttp;
  /** Resolves with undefined if there is no such file. */
  readonly readFile: (path: string) => Promise<Buffer | undefined>;
  readonly clock: Clock;
  readonly env: Environment;
  /** Distinguishes the store from others with the same origin. Undefined if other hosts may have to arrive at the same IDs. */
  readonly installationId?: string | undefined;
}

/** Posts the changes of one hook to its URL. */
export class WebhookClient {
  readonly #deps: WebhookDeps;
  /** The IDs of the events and gaps that have been sent, so that a repetition has the same ID. */
  readonly #ids = new WeakMap<object, string>();
  #sequence = 0;
  /** Set while the responses have status 409: the first change of their requests, and Clock.monotonicMs() at the first. */
  #conflict: { readonly id: string; readonly sinceMs: number } | undefined;

  constructor(deps: WebhookDeps) {
    this.#deps = deps;
  }

  /** `origin` is that of the source, if it has a history. Never rejects, and quotes no secret. */
  async post(
    { name, batch, timeoutMs, patterns, subtrees }: Hook,
    webhook: Webhook,
    input: HookInput,
    origin: string | undefined,
    signal: AbortSignal,
  ): Promise<RunResult> {
    const { send, clock, env } = this.#deps;
    const url = new URL(webhook.url);
    const startMs = clock.monotonicMs();
    const result = (is: RunResult['is'], outcome: string, output = ''): RunResult => ({
      is,
      outcome,
      output,
      durationMs: clock.monotonicMs() - startMs,
    });
    let route = url.origin;
    try {
      const own = [...webhook.headers, ...(await this.#readHeaders(webhook.headersFile))];
      const changes = this.#changesOf(input, origin, patterns ?? subtrees).map((change) => ({
        hook: name,
        ...change,
      }));
      const body = JSON.stringify(batch ? changes : changes[0]);
      const headers = {
        'content-type': 'application/json',
        'user-agent': 'confetd',
        ...(!batch && { 'idempotency-key': changes[0]?.id ?? '' }),
        ...Object.fromEntries(own),
      };
      const proxy = proxyFor(url, env);
      if (proxy !== undefined) route += ` through the proxy ${proxy.origin}`;
      const request = {
        method: 'POST',
        url,
        proxy,
        headers,
        body,
        timeoutMs,
        excerptBytes: EXCERPT_BYTES,
      } as const;
      const response = await send(request, signal);
      if (response === undefined)
        return {
          ...result('failed', `no response from ${route} within ${timeoutMs / 1_000}s`),
          isUnfinished: true,
        };
      const { status, text } = response;
      const redirect = status >= 300 && status < 400 ? ', a redirect, which is never followed' : '';
      const outcome = `HTTP ${status} from ${route}${redirect}`;
      const is = this.#meaningOf(status, changes);
      return {
        ...result(is, outcome, withoutSecrets(text, url, own)),
        retryAfterMs: retryAfterMs(response, clock),
      };
    } catch (error) {
      // A receiver that closes the connection without reading the body can't get its status 413 across.
      const isUnfinished = systemCode(error) === 'EPIPE' || systemCode(error) === 'ECONNRESET';
      return { ...result('failed', `can't post to ${route}: ${messageOf(error)}`), isUnfinished };
    }
  }

  /**
   * A redirect or a client error would recur with the same request, except for a timeout (408), a rate limit (429),
   * and for a while a conflict (409).
   */
  #meaningOf(status: number, changes: readonly { readonly id: string }[]): RunResult['is'] {
    const [id = '', nowMs] = [changes[0]?.id, this.#deps.clock.monotonicMs()];
    const sinceMs = this.#conflict?.id === id ? this.#conflict.sinceMs : nowMs;
    this.#conflict = status === 409 && nowMs - sinceMs < MAX_CONFLICT_MS ? { id, sinceMs } : undefined;
    if (status >= 200 && status < 300) return 'succeeded';
    if (status === 413 && changes.length > 1) return 'tooLarge';
    const isTemporary = status === 408 || status === 429 || this.#conflict !== undefined;
    return status >= 300 && status < 500 && !isTemporary ? 'refused' : 'failed';
  }

  /** The file is read for each request, so that a token can be replaced. */
  async #readHeaders(path: string | undefined): Promise<readonly Header[]> {
    if (path === undefined) return [];
    const content = await this.#deps.readFile(path);
    if (content === undefined) throw new Error(`headers_file ${path} doesn't exist`);
    return decodeText(content, path)
      .split('\n')
      .flatMap((line, index) => {
        if (line.trim() === '') return [];
        const header = parseHeader(line);
        if (typeof header === 'string') throw new Error(`${path}:${index + 1} ${header}`);
        return [header];
      });
  }

  /**
   * Installations with the same settings have the same origin, so an ID also depends on the value that was written or
   * deleted. The ID of a gap depends on the hook's `keys`, because several hooks may share a receiver.
   */
  #changesOf(
    input: HookInput,
    origin: string | undefined,
    keys: readonly string[],
  ): readonly { readonly id: string }[] {
    const { events, gap } = input;
    const changes = events.map((event) => ({
      id: this.#idOf(event, origin, event.modRevision, [
        event.type,
        event.key,
        event.type === 'put' ? event.value : (event.previous ?? ''),
      ]),
      ...eventJson(event),
    }));
    if (gap === undefined) return changes;
    const id = this.#idOf(gap, origin, gap.revision, ['gap', gap.cause, ...keys.toSorted()]);
    const gapEvent = { id, type: 'gap', ...gap };
    return [...changes, gapEvent];
  }

  /**
   * With a history, an ID is the same on all hosts and after a restart. Without one, nothing is repeated after a
   * restart, but revisions may recur.
   */
  #idOf(subject: object, origin: string | undefined, revision: number, parts: readonly string[]): string {
    return this.#ids.getOrInsertComputed(subject, () => {
      const { clock, installationId = '' } = this.#deps;
      const place =
        origin !== undefined && revision > 0
          ? [origin + installationId, revision]
          : [clock.wallMs(), this.#sequence++];
      return hash('sha256', JSON.stringify([place, parts])).slice(0, 32);
    });
  }
}

/** The header `Retry-After` has a number of seconds or a date. Returns 0 if it is missing or invalid. */
function retryAfterMs({ headers }: HttpResponse, clock: Clock): number {
  const text = String(headers['retry-after'] ?? '');
  const ms = Number.isNaN(Number(text)) ? Date.parse(text) - clock.wallMs() : Number(text) * 1_000;
  return ms > 0 ? Math.min(ms, MAX_RETRY_AFTER_MS) : 0;
}

/** A response may quote its request, and any part of the URL but its origin may be a secret. */
function withoutSecrets(text: string, url: URL, headers: readonly Header[]): string {
  const { username, password, pathname, search, searchParams } = url;
  const credentials = [username, password].map(decodeURIComponent);
  const secrets = [
    ...headers.flatMap(([, value]) => value.split(' ')),
    ...(username + password === '' ? [] : [Buffer.from(credentials.join(':')).toString('base64')]),
    ...[...credentials, pathname, pathname.split('/').at(-1) ?? '', search, ...searchParams.values()],
  ];
  // Replace the longest first: a secret that contains a shorter one would no longer be found after that was replaced.
  return secrets
    .filter(({ length }) => length >= MIN_SECRET_LENGTH)
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), text);
}
