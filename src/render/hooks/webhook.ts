import { hash } from 'node:crypto';
import { messageOf } from '../../lib/index.js';
import type { Clock, SendHttp } from '../../lib/io/index.js';
import { decodeText } from '../../lib/text/index.js';
import { type Header, type Hook, parseHeader, type Webhook } from '../confdir/index.js';
import { eventJson } from './event.js';
import { type Environment, proxyFor } from './https-proxy.js';
import type { HookInput } from './input.js';
import type { RunResult } from './report.js';

/** The number of bytes that are read of a response. */
const EXCERPT_BYTES = 1_024;
/** Shorter texts are no secrets, and would be found in any response. */
const MIN_SECRET_LENGTH = 4;

export interface WebhookDeps {
  readonly send: SendHttp;
  /** Resolves with undefined if there is no such file. */
  readonly readFile: (path: string) => Promise<Buffer | undefined>;
  readonly clock: Clock;
  readonly env: Environment;
}

/** Posts the changes of one hook to its URL. */
export class WebhookClient {
  readonly #deps: WebhookDeps;
  /** The IDs of the events and gaps that have been sent, so that a repetition has the same ID. */
  readonly #ids = new WeakMap<object, string>();
  #sequence = 0;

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
        return result('failed', `no response from ${route} within ${timeoutMs / 1_000}s`);
      const { status, text } = response;
      const redirect = status >= 300 && status < 400 ? ', a redirect, which is never followed' : '';
      const outcome = `HTTP ${status} from ${route}${redirect}`;
      return result(meaningOf(status), outcome, withoutSecrets(text, url, own));
    } catch (error) {
      return result('failed', `can't post to ${route}: ${messageOf(error)}`);
    }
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
   * Installations with default settings have the same origin, so an ID also depends on the value that was written or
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
    const known = this.#ids.get(subject);
    if (known !== undefined) return known;
    const place =
      origin !== undefined && revision > 0
        ? [origin, revision]
        : [this.#deps.clock.wallMs(), this.#sequence++];
    const id = hash('sha256', JSON.stringify([place, parts])).slice(0, 32);
    this.#ids.set(subject, id);
    return id;
  }
}

/**
 * A redirect or a client error would recur with the same request, except for a timeout (408) and a rate limit (429).
 */
function meaningOf(status: number): RunResult['is'] {
  if (status >= 200 && status < 300) return 'succeeded';
  return status >= 300 && status < 500 && status !== 408 && status !== 429 ? 'refused' : 'failed';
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
