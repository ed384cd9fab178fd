import type { KeyObject } from 'node:crypto';
import { errors, jwtVerify, SignJWT } from 'jose';
import * as v from 'valibot';
import { ConfetdError } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { TokenOwner, TokenProvider } from './tokens.ts';

/** Maximum size of the cache of tokens whose signature has been verified. */
const MAX_CACHED_TOKENS = 10_000;

/** The claims that etcd writes. `revision` is the auth revision, and `exp` is in Unix seconds (RFC 7519). */
const Claims = v.object({
  username: v.string(),
  revision: v.number(),
  exp: v.optional(v.number()),
});

export interface JwtOptions {
  readonly clock: Clock;
  /** The `alg` header of a token, such as `RS256`, `ES256` or `EdDSA`. */
  readonly algorithm: string;
  readonly verifyWith: KeyObject;
  /** Without a private key, the member accepts tokens but can't issue them. */
  readonly signWith: KeyObject | undefined;
  readonly ttlMs: number;
}

interface VerifiedToken extends TokenOwner {
  readonly expiresAtMs: number;
}

/**
 * JSON Web Tokens with etcd's claims, so that etcd and confetd accept each other's tokens. A token is valid until it
 * expires or the auth revision changes.
 */
export class JwtTokens implements TokenProvider {
  readonly #options: JwtOptions;
  readonly #verified = new Map<string, VerifiedToken>();

  constructor(options: JwtOptions) {
    this.#options = options;
  }

  async issue(username: string, revision: number): Promise<string> {
    const { clock, algorithm, signWith, ttlMs } = this.#options;
    if (signWith === undefined) {
      throw new ConfetdError(
        'failed_precondition',
        'confetd: this member can only check tokens: --auth-token has no priv-key; log in at another member',
      );
    }
    return await new SignJWT({ username, revision })
      .setProtectedHeader({ alg: algorithm, typ: 'JWT' })
      .setExpirationTime(Math.floor((clock.wallMs() + ttlMs) / 1000))
      .sign(signWith);
  }

  find(token: string): TokenOwner | undefined | Promise<TokenOwner | undefined> {
    const cached = this.#verified.get(token);
    if (cached === undefined) return this.#verify(token);
    if (this.#options.clock.wallMs() < cached.expiresAtMs) return cached;
    this.#verified.delete(token);
    return undefined;
  }

  /** Does nothing: a JWT is valid by its signature, not by a log entry. */
  add(): void {}

  /** Does nothing: a JWT stays valid until it expires. */
  async revoke(): Promise<void> {}

  remove(): void {}

  /** Does nothing: every change to users increases the auth revision, which invalidates all tokens. */
  invalidate(): void {}

  async #verify(token: string): Promise<TokenOwner | undefined> {
    const { clock, algorithm, verifyWith } = this.#options;
    try {
      const currentDate = new Date(clock.wallMs());
      const { payload } = await jwtVerify(token, verifyWith, { algorithms: [algorithm], currentDate });
      if (!v.is(Claims, payload)) return undefined;
      const { username, revision, exp = Number.POSITIVE_INFINITY } = payload;
      const owner = { user: username, revision, expiresAtMs: exp * 1000 };
      if (this.#verified.size >= MAX_CACHED_TOKENS) this.#verified.clear();
      this.#verified.set(token, owner);
      return owner;
    } catch (error) {
      if (error instanceof errors.JOSEError) return undefined;
      throw error;
    }
  }
}
