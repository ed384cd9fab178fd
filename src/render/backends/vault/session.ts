import { readFile } from 'node:fs/promises';
import { formatDuration } from '../../../lib/index.js';
import { type Log, withDeadline } from '../../../lib/io/index.js';
import { fieldsOf, parseJson } from '../../../lib/text/index.js';
import { ChangeSignal } from '../change-signal.js';
import { encoded, type HttpAnswer, type HttpNodes, type HttpRequest } from '../http-nodes.js';
import { type PollPorts, READ_TIMEOUT_MS, retryMs } from '../polling.js';
import type { RelistOptions } from '../relisting.js';
import type { SourceTiming } from '../source.js';
import type { TlsFiles } from '../tls.js';

export interface VaultSpec extends RelistOptions {
  readonly type: 'vault';
  /** The URLs of the nodes. They are tried in order. */
  readonly nodes: readonly string[];
  readonly login: VaultLogin;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
}

/** Vault's auth methods (developer.hashicorp.com/vault/docs/auth). `path` is where the method is mounted. */
export type VaultLogin =
  /** The token is empty if a Vault agent adds its own. */
  | { readonly type: 'token'; readonly token: string }
  | { readonly type: 'app-role'; readonly path: string; readonly roleId: string; readonly secretId: string }
  | { readonly type: 'app-id'; readonly path: string; readonly appId: string; readonly userId: string }
  | { readonly type: 'github'; readonly path: string; readonly token: string }
  | { readonly type: 'userpass'; readonly path: string; readonly username: string; readonly password: string }
  | { readonly type: 'kubernetes'; readonly path: string; readonly role: string; readonly jwtFile: string }
  | { readonly type: 'cert'; readonly path: string };

export type VaultPorts = PollPorts & { readonly log: Log };

/** Limits for the delay between two renewals. The longer one is far below the maximum of a timer. */
const MIN_RENEWAL_MS = 250;
const MAX_RENEWAL_MS = 3_600_000;

/** The token for Vault: logs in, sends requests with it, and renews it (developer.hashicorp.com/vault/api-docs/auth/token). */
export class VaultSession {
  readonly #http: HttpNodes;
  readonly #spec: VaultSpec;
  readonly #ports: VaultPorts;
  /** Signals each new token. */
  readonly #logins = new ChangeSignal();
  #token: string | undefined;

  constructor(http: HttpNodes, spec: VaultSpec, ports: VaultPorts) {
    this.#http = http;
    this.#spec = spec;
    this.#ports = ports;
  }

  /** Whether there is a token that a new login could replace. */
  get isReplaceable(): boolean {
    return this.#token !== undefined && this.#spec.login.type !== 'token';
  }

  /** Sends a request with the token. Logs in first if there is none. */
  async get(path: string, signal: AbortSignal): Promise<HttpAnswer> {
    if (this.#token === undefined) await this.logIn(signal);
    return await this.#send({ path }, this.#token, signal);
  }

  /** Asks Vault about the token: 200 if it is valid, 403 if it isn't or lacks the default policy. */
  lookUp(signal: AbortSignal): Promise<HttpAnswer> {
    return this.get('/v1/auth/token/lookup-self', signal);
  }

  /** Gets a new token. Rejects with Vault's reason if the login is refused. */
  async logIn(signal: AbortSignal): Promise<void> {
    const { login } = this.#spec;
    this.#token = login.type === 'token' ? login.token : await this.#newToken(login, signal);
    this.#logins.tell();
  }

  /** Renews each token when half of its TTL has passed, until the signal aborts. Never rejects. */
  async keepAlive(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#ports;
    const { timing } = this.#spec;
    let renewed = { logins: 0, ttlMs: 0 };
    await this.#logins.after(0, signal);
    for (let failures = 0; !signal.aborted; ) {
      const logins = this.#logins.count;
      let delayMs: number;
      try {
        const previousMs = renewed.logins === logins ? renewed.ttlMs : 0;
        const ttlMs = await withDeadline(clock, timing?.readTimeoutMs ?? READ_TIMEOUT_MS, signal, (bounded) =>
          this.#renew(previousMs, bounded),
        );
        renewed = { logins, ttlMs };
        failures = 0;
        delayMs =
          ttlMs === 0 ? MAX_RENEWAL_MS : Math.min(MAX_RENEWAL_MS, Math.max(MIN_RENEWAL_MS, ttlMs / 2));
      } catch {
        // Vault is down or sealed, which the next read reports.
        delayMs = retryMs(random, failures++, timing);
      }
      await withDeadline(clock, delayMs, signal, (due) => this.#logins.after(logins, due));
    }
  }

  /**
   * Returns the new TTL in milliseconds, or 0 if the token can't be renewed. Warns if it is going to expire, unless a
   * read can log in again then. `previousMs` is the result of the last renewal, or 0.
   */
  async #renew(previousMs: number, signal: AbortSignal): Promise<number> {
    const request = { method: 'POST', path: '/v1/auth/token/renew-self', body: {} } as const;
    const answer = await this.#send(request, this.#token, signal);
    if (![200, 400, 403].includes(answer.status)) throw new Error(errorText(answer));
    const ttlMs = millisecondsOf(fieldsOf(bodyOf(answer).auth).lease_duration);
    if (this.isReplaceable || (ttlMs > 0 && ttlMs >= previousMs)) return ttlMs;
    const leftMs = ttlMs || millisecondsOf(fieldsOf(bodyOf(await this.lookUp(signal)).data).ttl);
    if (leftMs > 0) {
      const reason = ttlMs > 0 ? 'it reaches its maximum TTL' : `it can't be renewed (${errorText(answer)})`;
      this.#ports.log.warn(
        {},
        `the token for vault expires in ${formatDuration(leftMs)}, because ${reason}: use a periodic token, or log in with --auth-type`,
      );
    }
    return ttlMs;
  }

  async #newToken(
    login: Exclude<VaultLogin, { readonly type: 'token' }>,
    signal: AbortSignal,
  ): Promise<string> {
    const name = login.type === 'userpass' ? `/${encodeURIComponent(login.username)}` : '';
    const path = `/v1/auth/${encoded(login.path)}/login${name}`;
    const answer = await this.#send(
      { method: 'POST', path, body: await credentials(login) },
      undefined,
      signal,
    );
    const token = fieldsOf(bodyOf(answer).auth).client_token;
    if (answer.status !== 200 || typeof token !== 'string') {
      throw new Error(`the login with --auth-type ${login.type} is refused: ${errorText(answer)}`);
    }
    return token;
  }

  #send(request: HttpRequest, token: string | undefined, signal: AbortSignal): Promise<HttpAnswer> {
    const headers = {
      ...this.#spec.headers,
      'x-vault-request': 'true',
      ...(token && { 'x-vault-token': token }),
    };
    return this.#http.send({ ...request, headers }, signal);
  }
}

function millisecondsOf(seconds: unknown): number {
  return typeof seconds === 'number' ? seconds * 1000 : 0;
}

async function credentials(login: Exclude<VaultLogin, { readonly type: 'token' }>): Promise<object> {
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
      return { role: login.role, jwt: (await readFile(login.jwtFile, 'utf8')).trim() };
    case 'cert':
      return {};
  }
}

export function bodyOf({ text }: HttpAnswer): Readonly<Record<string, unknown>> {
  return fieldsOf(parseJson(text));
}

/** Extracts Vault's error messages, which never contain a secret. */
export function errorText(answer: HttpAnswer): string {
  const { errors } = bodyOf(answer);
  const list = Array.isArray(errors) ? errors.filter((error) => typeof error === 'string') : [];
  return list.length > 0
    ? `${answer.status}: ${list.join(', ').replace(/\s+/g, ' ').trim()}`
    : String(answer.status);
}
