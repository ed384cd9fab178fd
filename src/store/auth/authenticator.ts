import { etcdError } from '../../lib/index.js';
import { type Log, silentLog } from '../../lib/io/index.js';
import type { LoginClient } from './fair-queue.js';
import { noPasswordError } from './passwords.js';
import type { AuthState } from './state.js';
import type { Logins, TokenLog, TokenOwner } from './tokens.js';
import { ANONYMOUS, type Authenticator, type Author, type Credentials } from './types.js';

/** HTTP's way to say that a token follows. */
const BEARER = 'Bearer ';

/** Maximum number of remembered authors. */
const MAX_AUTHORS = 10_000;
/** How often a log-in begins again because users or roles have changed meanwhile. */
const MAX_ATTEMPTS = 10;

export interface MemberAuthenticatorParts {
  readonly state: AuthState;
  readonly logins: Logins;
  readonly log: TokenLog;
  /** Is told of wrong passwords and tokens, which anyone can send at any rate. */
  readonly failureLog?: Log;
}

/** Recognizes callers by their token, their password or their certificate, in this order. */
export class MemberAuthenticator implements Authenticator {
  readonly #parts: MemberAuthenticatorParts;
  readonly #refusals: Log;
  /** Authors by user, at the current revision of users and roles. */
  readonly #authors = new Map<string, Author>();

  constructor(parts: MemberAuthenticatorParts) {
    this.#parts = parts;
    this.#refusals = parts.failureLog ?? silentLog;
    parts.state.onChange(() => this.#authors.clear());
  }

  identify({ token, certificate, login }: Credentials): Author | Promise<Author> {
    const { state, logins, log } = this.#parts;
    if (!state.isEnabled) return certificate === '' ? ANONYMOUS : this.#author('', certificate);
    if (token !== '') {
      const holder = logins.tokens.find(token.startsWith(BEARER) ? token.slice(BEARER.length) : token, log);
      if (holder instanceof Promise) return holder.then((found) => this.#holder(found, certificate));
      return this.#holder(holder, certificate);
    }
    if (login !== undefined) {
      const { user, password, address } = login;
      const right = this.#check({ user, address }, password);
      if (right === true) return this.#author(user, certificate);
      return Promise.resolve(right).then((matches) => {
        if (!matches) throw this.#refuse({ user, address });
        return this.#author(user, certificate);
      });
    }
    return this.#author(logins.acceptsCertificates ? certificate : '', certificate);
  }

  /**
   * Rejects if a log-in would only find that too many others are waiting; otherwise returns undefined. It asks nobody, so
   * that thousands of guesses cost the cluster nothing. A password that was right the last time isn't refused.
   */
  rejectIfOverloaded(client: LoginClient, password: string): Promise<never> | undefined {
    const { state, logins } = this.#parts;
    if (!state.isEnabled) return undefined;
    return logins.passwords.rejectIfOverloaded(client, state.user(client.user)?.password, password);
  }

  /** Checks a password and makes a token. */
  async logIn(client: LoginClient, password: string): Promise<string> {
    const { state, logins, log } = this.#parts;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      if (!state.isEnabled) throw etcdError('authNotEnabled');
      const { revision } = state;
      if (!(await this.#check(client, password))) throw this.#refuse(client);
      const token = await logins.tokens.issue(client.user, revision, log);
      // Otherwise the password may have been changed since it was checked, and the token isn't valid.
      if (state.revision === revision) return token;
    }
    throw etcdError('authOldRevision');
  }

  #check(client: LoginClient, password: string): boolean | Promise<boolean> {
    const user = this.#parts.state.user(client.user);
    if (user?.options?.noPassword === true) throw noPasswordError();
    return this.#parts.logins.passwords.check(client, user?.password, password);
  }

  #refuse({ user, address }: LoginClient): Error {
    // An unknown name may be a password that was typed in the wrong place.
    if (this.#parts.state.user(user) === undefined)
      this.#refusals.warn({ address }, 'refused a log-in: there is no such user');
    else this.#refusals.warn({ user, address }, 'refused a log-in: wrong password');
    return etcdError('authFailed');
  }

  #holder(holder: TokenOwner | undefined, certificate: string): Author {
    if (holder === undefined) {
      this.#refusals.info(
        {},
        'refused a token that has ended, is of another cluster, or is from before a restart: its client must log in again',
      );
      throw etcdError('invalidAuthToken');
    }
    const { user, revision } = holder;
    if (revision !== undefined && revision < this.#parts.state.revision) throw etcdError('authOldRevision');
    return this.#author(user, certificate);
  }

  #author(user: string, certificate: string): Author {
    const known = this.#authors.get(user);
    if (known?.certificate === certificate) return known;
    if (this.#authors.size >= MAX_AUTHORS) this.#authors.clear();
    const authRevision = user === '' ? 0 : this.#parts.state.revision;
    const author = { user, certificate, authRevision, byMember: false };
    this.#authors.set(user, author);
    return author;
  }
}
