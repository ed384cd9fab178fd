import type { KeyObject } from 'node:crypto';
import { errors, jwtVerify, SignJWT } from 'jose';
import { ConfetdError } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import type { TokenOwner, TokenProvider } from './tokens.js';

/** Maximum number of tokens whose signature isn't checked again. */
const MAX_KNOWN = 10_000;

export interface JwtOptions {
  readonly clock: Clock;
  /** As in the header of tokens: `RS256`, `ES256`, `EdDSA`, … */
  readonly algorithm: string;
  readonly verifyWith: KeyObject;
  /** Without it, the member accepts tokens but makes none. */
  readonly signWith: KeyObject | undefined;
  readonly ttlMs: number;
}

interface KnownToken extends TokenOwner {
  readonly endMs: number;
}

/**
 * Signed tokens with etcd's claims, so that members of both kinds accept each other's. They are valid until they expire,
 * or until users or roles change.
 */
export class JwtTokens implements TokenProvider {
  readonly #options: JwtOptions;
  readonly #known = new Map<string, KnownToken>();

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
    const known = this.#known.get(token);
    if (known === undefined) return this.#verify(token);
    if (this.#options.clock.wallMs() < known.endMs) return known;
    this.#known.delete(token);
    return undefined;
  }

  /** The log doesn't make these tokens valid. */
  add(): void {}

  /** A change of users makes a new revision, and that ends all tokens. */
  invalidate(): void {}

  async #verify(token: string): Promise<TokenOwner | undefined> {
    const { clock, algorithm, verifyWith } = this.#options;
    try {
      const currentDate = new Date(clock.wallMs());
      const { payload } = await jwtVerify(token, verifyWith, { algorithms: [algorithm], currentDate });
      const { username, revision, exp = Number.POSITIVE_INFINITY } = payload;
      if (typeof username !== 'string' || typeof revision !== 'number') return undefined;
      const holder = { user: username, revision, endMs: exp * 1000 };
      if (this.#known.size >= MAX_KNOWN) this.#known.clear();
      this.#known.set(token, holder);
      return holder;
    } catch (error) {
      if (error instanceof errors.JOSEError) return undefined;
      throw error;
    }
  }
}
