import { createHash } from 'node:crypto';
import type { Clock, Random } from '../../lib/io/index.js';
import type { GrantedToken, TokenLog, TokenOwner, TokenProvider } from './tokens.js';

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const LENGTH = 16;
const TOKEN = /^([A-Za-z]{16})\.(\d{1,16})$/;
/** Beyond this number, the first one of a user ends when he gets another. */
const MAX_TOKENS_OF_USER = 10_000;
/** Beyond this number in all, those that have been unused for longest end early, until this share is left. */
const MAX_TOKENS = 50_000;
const KEPT_SHARE = 0.9;

interface Token extends TokenOwner {
  readonly index: number;
  /** Where it is: its digest, or its text once it has been used here. */
  name: string;
  usedMs: number;
}

export interface SimpleTokensOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** How long an unused token stays valid. */
  readonly ttlMs: number;
}

/**
 * etcd's simple tokens: random letters, a dot, and the index of the log entry that made them valid on all members. They
 * end when this member restarts; clients then log in again.
 */
export class SimpleTokens implements TokenProvider {
  readonly #options: SimpleTokensOptions;
  /** Tokens that haven't been used here, by the digest of their letters. */
  readonly #unused = new Map<string, Token>();
  /** The others, by their text, so that it isn't hashed for each request. */
  readonly #used = new Map<string, Token>();
  /** By user, in the order of the log. */
  readonly #tokensOf = new Map<string, Set<Token>>();

  constructor(options: SimpleTokensOptions) {
    this.#options = options;
  }

  async issue(user: string, authRevision: number, log: TokenLog): Promise<string> {
    const { random } = this.#options;
    let letters = '';
    while (letters.length < LENGTH) letters += LETTERS[Math.floor(random.float() * LETTERS.length)];
    const index = await log.grant({ user, tokenDigest: digestOf(letters), authRevision });
    return `${letters}.${index}`;
  }

  add({ digest, user, index }: GrantedToken): void {
    const usedMs = this.#options.clock.monotonicMs();
    const tokens = this.#tokensOf.get(user) ?? new Set();
    const [oldest] = tokens;
    if (oldest !== undefined && tokens.size >= MAX_TOKENS_OF_USER) this.#remove(oldest);
    if (this.#size >= MAX_TOKENS) this.#makeRoom(usedMs);
    const token = { user, index, usedMs, name: digest.toString('latin1') };
    this.#unused.set(token.name, token);
    this.#tokensOf.set(user, tokens.add(token));
  }

  find(token: string, log: TokenLog): TokenOwner | undefined | Promise<TokenOwner | undefined> {
    const known = this.#used.get(token);
    if (known !== undefined) return this.#use(known);
    const [, letters = '', digits] = TOKEN.exec(token) ?? [];
    if (Number(digits) > log.appliedIndex) return log.linearizable().then(() => this.#first(token, letters));
    return letters === '' ? undefined : this.#first(token, letters);
  }

  invalidate(user: string | undefined): void {
    this.#end((token) => user === undefined || token.user === user);
  }

  get #size(): number {
    return this.#unused.size + this.#used.size;
  }

  #end(isOver: (token: Token) => boolean): void {
    for (const tokens of [this.#unused, this.#used])
      for (const token of tokens.values()) if (isOver(token)) this.#remove(token);
  }

  #remove(token: Token): void {
    const { name, user } = token;
    this.#unused.delete(name);
    this.#used.delete(name);
    const tokens = this.#tokensOf.get(user);
    tokens?.delete(token);
    if (tokens?.size === 0) this.#tokensOf.delete(user);
  }

  #first(text: string, letters: string): TokenOwner | undefined {
    const digest = digestOf(letters).toString('latin1');
    // Another request may have used it while this one waited for the log.
    const token = this.#unused.get(digest) ?? this.#used.get(text);
    if (token === undefined || text !== `${letters}.${token.index}`) return undefined;
    this.#unused.delete(digest);
    token.name = text;
    this.#used.set(text, token);
    return this.#use(token);
  }

  #use(token: Token): TokenOwner | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - token.usedMs <= this.#options.ttlMs) {
      token.usedMs = nowMs;
      return token;
    }
    this.#remove(token);
    return undefined;
  }

  #makeRoom(nowMs: number): void {
    for (let idleMs = this.#options.ttlMs; this.#size > KEPT_SHARE * MAX_TOKENS; idleMs /= 4)
      this.#end(({ usedMs }) => nowMs - usedMs >= idleMs);
  }
}

function digestOf(letters: string): Buffer {
  return createHash('sha256').update(letters).digest();
}
