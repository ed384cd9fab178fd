import { createHash } from 'node:crypto';
import type { Clock, Random } from '../../lib/io/index.ts';
import type { GrantedToken, TokenOwner, TokenProvider, TokenReplicator } from './tokens.ts';

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const RANDOM_LETTERS = 16;
const TOKEN_PATTERN = /^([A-Za-z]{16})\.(\d{1,16})$/;
/** At this limit, a user's oldest token is evicted when a new one is added. */
const MAX_TOKENS_PER_USER = 10_000;
/** At this limit, the tokens that have been idle longest are evicted until the given fraction of it remains. */
const MAX_TOKENS = 50_000;
const FRACTION_KEPT = 0.9;
/** Never the auth revision while authentication is enabled, so a grant for it ends its token. */
const NO_REVISION = 0;

interface Token extends TokenOwner {
  readonly index: number;
  /** The digest of its letters, as Latin-1. */
  readonly digest: string;
  /** Its map key: the digest at first, and the token's text once it has been used on this member. */
  key: string;
  lastUsedMs: number;
}

export interface SimpleTokensOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** How long an unused token stays valid. */
  readonly ttlMs: number;
}

/**
 * etcd's simple tokens: random letters, a dot, and the index of the log entry that made them valid on all members. They
 * are lost when this member restarts; clients then log in again.
 */
export class SimpleTokens implements TokenProvider {
  readonly #options: SimpleTokensOptions;
  /** Tokens that haven't been used here, by the digest of their letters. */
  readonly #unused = new Map<string, Token>();
  /** Tokens that have been used here, by their text, so that it needn't be hashed for each request. */
  readonly #used = new Map<string, Token>();
  /** By user, in the order of the log. */
  readonly #byUser = new Map<string, Set<Token>>();

  constructor(options: SimpleTokensOptions) {
    this.#options = options;
  }

  async issue(user: string, authRevision: number, replicator: TokenReplicator): Promise<string> {
    const { random } = this.#options;
    let letters = '';
    while (letters.length < RANDOM_LETTERS) letters += LETTERS[Math.floor(random.float() * LETTERS.length)];
    const index = await replicator.grant({ user, tokenDigest: sha256(letters), authRevision });
    return `${letters}.${index}`;
  }

  add({ digest, user, index }: GrantedToken): void {
    const lastUsedMs = this.#options.clock.monotonicMs();
    const tokens = this.#byUser.get(user) ?? new Set();
    const [oldest] = tokens;
    if (oldest !== undefined && tokens.size >= MAX_TOKENS_PER_USER) this.#remove(oldest);
    if (this.#size >= MAX_TOKENS) this.#evictIdle(lastUsedMs);
    const key = digest.toString('latin1');
    const token = { user, index, lastUsedMs, digest: key, key };
    this.#unused.set(token.key, token);
    this.#byUser.set(user, tokens.add(token));
  }

  find(token: string, replicator: TokenReplicator): TokenOwner | undefined | Promise<TokenOwner | undefined> {
    const used = this.#used.get(token);
    if (used !== undefined) return this.#use(used);
    const [, letters = '', digits] = TOKEN_PATTERN.exec(token) ?? [];
    if (Number(digits) > replicator.appliedIndex)
      return replicator.linearizable().then(() => this.#firstUse(token, letters));
    return letters === '' ? undefined : this.#firstUse(token, letters);
  }

  async revoke(token: string, user: string, replicator: TokenReplicator): Promise<void> {
    const tokenDigest = sha256(token.slice(0, RANDOM_LETTERS));
    await replicator.grant({ user, tokenDigest, authRevision: NO_REVISION });
  }

  remove({ digest, user }: Omit<GrantedToken, 'index'>): void {
    const wanted = digest.toString('latin1');
    for (const token of this.#byUser.get(user) ?? []) if (token.digest === wanted) this.#remove(token);
  }

  invalidate(user: string | undefined): void {
    this.#removeWhere((token) => user === undefined || token.user === user);
  }

  get #size(): number {
    return this.#unused.size + this.#used.size;
  }

  #removeWhere(predicate: (token: Token) => boolean): void {
    for (const tokens of [this.#unused, this.#used])
      for (const token of tokens.values()) if (predicate(token)) this.#remove(token);
  }

  #remove(token: Token): void {
    const { key, user } = token;
    this.#unused.delete(key);
    this.#used.delete(key);
    const tokens = this.#byUser.get(user);
    tokens?.delete(token);
    if (tokens?.size === 0) this.#byUser.delete(user);
  }

  #firstUse(text: string, letters: string): TokenOwner | undefined {
    const digest = sha256(letters).toString('latin1');
    // Another request may have used it while this one waited for the log.
    const token = this.#unused.get(digest) ?? this.#used.get(text);
    if (token === undefined || text !== `${letters}.${token.index}`) return undefined;
    this.#unused.delete(digest);
    token.key = text;
    this.#used.set(text, token);
    return this.#use(token);
  }

  #use(token: Token): TokenOwner | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - token.lastUsedMs <= this.#options.ttlMs) {
      token.lastUsedMs = nowMs;
      return token;
    }
    this.#remove(token);
    return undefined;
  }

  #evictIdle(nowMs: number): void {
    for (let idleMs = this.#options.ttlMs; this.#size > FRACTION_KEPT * MAX_TOKENS; idleMs /= 4)
      this.#removeWhere(({ lastUsedMs }) => nowMs - lastUsedMs >= idleMs);
  }
}

function sha256(letters: string): Buffer {
  return createHash('sha256').update(letters).digest();
}
