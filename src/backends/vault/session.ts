import * as v from 'valibot';
import { readSmallFile } from '../../lib/fs/index.ts';
import { type Backoff, backoffMs, formatDuration } from '../../lib/index.ts';
import { type Log, sleep, withDeadline } from '../../lib/io/index.ts';
import { decodeText } from '../../lib/text/index.ts';
import { ChangeSignal } from '../change-signal.ts';
import {
  encodePath,
  type HttpNodes,
  lenient,
  type NodeRequest,
  type NodeResponse,
  parseBody,
} from '../http-nodes.ts';
import { READ_TIMEOUT_MS, type RetryDeps, retryDelayMs } from '../read-loops.ts';
import type { RelistOptions } from '../relisting.ts';
import { whileUnreachable } from '../retry.ts';
import type { SourceTiming } from '../source.ts';
import type { SrvSpec } from '../srv.ts';
import type { TlsFiles } from '../tls.ts';

export interface VaultSpec extends RelistOptions {
  readonly type: 'vault';
  /** The URLs of the nodes. They are tried in order. */
  readonly nodes: readonly string[];
  readonly srv?: SrvSpec;
  readonly login: VaultAuth;
  /** Whether there are other backends, to which the paths outside of Vault's KV engines are left. */
  readonly isLayer?: boolean;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
}

/** Vault's auth methods (developer.hashicorp.com/vault/docs/auth). `path` is where the method is mounted. */
export type VaultAuth =
  /** The token is empty if a Vault agent adds its own. */
  | { readonly type: 'token'; readonly token: string }
  | { readonly type: 'app-role'; readonly path: string; readonly roleId: string; readonly secretId: string }
  | { readonly type: 'app-id'; readonly path: string; readonly appId: string; readonly userId: string }
  | { readonly type: 'github'; readonly path: string; readonly token: string }
  | { readonly type: 'userpass'; readonly path: string; readonly username: string; readonly password: string }
  | { readonly type: 'kubernetes'; readonly path: string; readonly role: string; readonly jwtFile: string }
  | { readonly type: 'cert'; readonly path: string };

export type VaultDeps = RetryDeps & { readonly log: Log };

/** The parts of Vault's responses that concern tokens and errors. Durations are in seconds. */
const AUTH_RESPONSE = v.object({
  auth: v.object({ client_token: lenient(v.string()), lease_duration: lenient(v.number()) }),
});
const LOOKUP_RESPONSE = v.object({ data: v.object({ ttl: v.number() }) });
const ERROR_RESPONSE = v.object({ errors: v.array(lenient(v.string())) });

/** Limits for the delay between two renewals. The upper one keeps it far below the maximum delay of a timer. */
const MIN_RENEWAL_MS = 250;
const MAX_RENEWAL_MS = 3_600_000;
/** The default of Vault's own client. */
const REQUEST_ATTEMPTS = 3;
/** For a request that exceeds a quota. Those usually count requests per second. */
const QUOTA_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };

/**
 * The token for Vault: logs in, sends requests with it, and renews it
 * (developer.hashicorp.com/vault/api-docs/auth/token).
 */
export class VaultSession {
  readonly #http: HttpNodes;
  readonly #spec: VaultSpec;
  readonly #deps: VaultDeps;
  /** Signals each new token. */
  readonly #tokenChanges = new ChangeSignal();
  #token: string | undefined;

  constructor(http: HttpNodes, spec: VaultSpec, deps: VaultDeps) {
    this.#http = http;
    this.#spec = spec;
    this.#deps = deps;
  }

  /** Whether there is a token that a new login could replace. */
  get canLogInAgain(): boolean {
    return this.#token !== undefined && this.#spec.login.type !== 'token';
  }

  /** Sends a request with the token. Logs in first if there is none. */
  async get(
    path: string,
    signal: AbortSignal,
    failoverReason?: NodeRequest['failoverReason'],
  ): Promise<NodeResponse> {
    if (this.#token === undefined) await this.logIn(signal);
    return await this.#send({ path, ...(failoverReason && { failoverReason }) }, this.#token, signal);
  }

  /** Looks up the token. The status is 200 if it is valid, 403 if it isn't or lacks the default policy. */
  lookUp(signal: AbortSignal): Promise<NodeResponse> {
    return this.get('/v1/auth/token/lookup-self', signal);
  }

  /** Gets a new token. Rejects with Vault's reason if the login fails. */
  async logIn(signal: AbortSignal): Promise<void> {
    const { login } = this.#spec;
    this.#token = login.type === 'token' ? login.token : await this.#newToken(login, signal);
    this.#tokenChanges.notify();
  }

  /** Renews each token when half of its TTL has passed, until the signal aborts. Never rejects. */
  async keepAlive(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    const { timing } = this.#spec;
    let renewed = { tokenCount: 0, ttlMs: 0 };
    await this.#tokenChanges.after(0, signal);
    for (let failures = 0; !signal.aborted;) {
      const tokenCount = this.#tokenChanges.count;
      let delayMs: number;
      try {
        const previousMs = renewed.tokenCount === tokenCount ? renewed.ttlMs : 0;
        const ttlMs = await this.#renew(previousMs, signal);
        renewed = { tokenCount, ttlMs };
        failures = 0;
        delayMs =
          ttlMs === 0 ? MAX_RENEWAL_MS : Math.min(MAX_RENEWAL_MS, Math.max(MIN_RENEWAL_MS, ttlMs / 2));
      } catch {
        // Vault is down or sealed, which the next read reports.
        delayMs = retryDelayMs(random, failures++, timing);
      }
      await withDeadline(clock, delayMs, signal, (deadline) =>
        this.#tokenChanges.after(tokenCount, deadline),
      );
    }
  }

  /**
   * Returns the new TTL in milliseconds, or 0 if the token can't be renewed. Warns if it is going to expire, unless a
   * read can log in again then. `previousMs` is the result of the last renewal, or 0.
   */
  async #renew(previousMs: number, signal: AbortSignal): Promise<number> {
    const request = { method: 'POST', path: '/v1/auth/token/renew-self', body: {} } as const;
    const response = await this.#send(request, this.#token, signal);
    if (![200, 400, 403].includes(response.status)) throw new Error(describeError(response));
    const ttlMs = (parseBody(AUTH_RESPONSE, response)?.auth.lease_duration ?? 0) * 1000;
    if (this.canLogInAgain || (ttlMs > 0 && ttlMs >= previousMs)) return ttlMs;
    const remainingMs =
      ttlMs || (parseBody(LOOKUP_RESPONSE, await this.lookUp(signal))?.data.ttl ?? 0) * 1000;
    if (remainingMs > 0) {
      const reason =
        ttlMs > 0 ? 'it reaches its maximum TTL' : `it can't be renewed (${describeError(response)})`;
      this.#deps.log.warn(
        {},
        `the token for vault expires in ${formatDuration(remainingMs)}, because ${reason}: use a periodic token, or log in with --auth-type`,
      );
    }
    return ttlMs;
  }

  async #newToken(
    login: Exclude<VaultAuth, { readonly type: 'token' }>,
    signal: AbortSignal,
  ): Promise<string> {
    const name = login.type === 'userpass' ? `/${encodeURIComponent(login.username)}` : '';
    const path = `/v1/auth/${encodePath(login.path)}/login${name}`;
    const response = await this.#send(
      { method: 'POST', path, body: await credentials(login) },
      undefined,
      signal,
    );
    const token = parseBody(AUTH_RESPONSE, response)?.auth.client_token;
    if (response.status !== 200 || token === undefined) {
      throw responseError(`the login with --auth-type ${login.type} was rejected`, response);
    }
    return token;
  }

  /** Each request has its own attempts and timeouts, so that one failure doesn't start a long listing over. */
  #send(request: NodeRequest, token: string | undefined, signal: AbortSignal): Promise<NodeResponse> {
    const headers = {
      ...this.#spec.headers,
      'x-vault-request': 'true',
      ...(token && { 'x-vault-token': token }),
    };
    const failoverReason = (response: NodeResponse): string | undefined =>
      response.status >= 500 ? describeError(response) : request.failoverReason?.(response);
    const timing = { loadAttempts: REQUEST_ATTEMPTS, ...this.#spec.timing };
    const attempt = (): Promise<NodeResponse> =>
      withDeadline(this.#deps.clock, timing.readTimeoutMs ?? READ_TIMEOUT_MS, signal, (deadline) =>
        this.#sendWithinQuota({ ...request, headers, failoverReason }, deadline),
      );
    return whileUnreachable(attempt, timing, this.#deps, signal);
  }

  /** Repeats a request while a quota refuses it. Returns the refusal if the signal aborts meanwhile. */
  async #sendWithinQuota(request: NodeRequest, signal: AbortSignal): Promise<NodeResponse> {
    const { clock, random } = this.#deps;
    for (let refusals = 0; ; refusals++) {
      const response = await this.#http.send(request, signal);
      if (response.status !== 429) return response;
      await sleep(clock, backoffMs(refusals, QUOTA_BACKOFF, random), signal);
      if (signal.aborted) return response;
    }
  }
}

async function credentials(login: Exclude<VaultAuth, { readonly type: 'token' }>): Promise<object> {
  switch (login.type) {
    case 'app-role':
      return { role_id: login.roleId, secret_id: login.secretId };
    case 'app-id':
      return { app_id: login.appId, user_id: login.userId };
    case 'github':
      return { token: login.token };
    case 'userpass':
      return { password: login.password };
    case 'kubernetes':
      // Read for every login, because Kubernetes renews the token.
      return { role: login.role, jwt: decodeText(await readSmallFile(login.jwtFile), login.jwtFile).trim() };
    case 'cert':
      return {};
  }
}

/** The error for a request that Vault has refused. */
export function responseError(context: string, response: NodeResponse): Error {
  return new Error(`${context}: ${describeError(response)}`);
}

/** Formats the status and Vault's error messages, which never contain a secret. */
export function describeError(response: NodeResponse): string {
  const errors = parseBody(ERROR_RESPONSE, response)?.errors.filter((error) => error !== undefined) ?? [];
  return errors.length > 0
    ? `${response.status}: ${errors.join(', ').replace(/\s+/g, ' ').trim()}`
    : String(response.status);
}
