import { etcdError } from '../../lib/index.ts';
import { type Log, silentLog } from '../../lib/io/index.ts';
import type { LoginClient } from './fair-queue.ts';
import type { AuthState } from './state.ts';
import type { AuthProviders, TokenOwner, TokenReplicator } from './tokens.ts';
import { ANONYMOUS, type Authenticator, type Credentials, type Principal } from './types.ts';

/** Optional prefix of a token in the `authorization` header (RFC 6750, section 2.1). */
const BEARER = 'Bearer ';

/** Maximum size of the cache of principals. */
const MAX_CACHED_PRINCIPALS = 10_000;
/** Maximum number of attempts of a login; it is repeated if the auth revision changes while it is in progress. */
const MAX_LOGIN_ATTEMPTS = 10;

export interface MemberAuthenticatorDeps {
  readonly state: AuthState;
  readonly authProviders: AuthProviders;
  readonly replicator: TokenReplicator;
  /** Logs failed authentications. It should be rate-limited, because anyone can cause them at any rate. */
  readonly failureLog?: Log;
}

/** Authenticates callers by token, password or client certificate, in this order of precedence. */
export class MemberAuthenticator implements Authenticator {
  readonly #deps: MemberAuthenticatorDeps;
  readonly #failureLog: Log;
  /** Cache of principals by user, valid for the current auth revision. */
  readonly #principals = new Map<string, Principal>();

  constructor(deps: MemberAuthenticatorDeps) {
    this.#deps = deps;
    this.#failureLog = deps.failureLog ?? silentLog;
    deps.state.onChange(() => this.#principals.clear());
  }

  identify({ token, certificate, login }: Credentials): Principal | Promise<Principal> {
    const { state, authProviders, replicator } = this.#deps;
    if (!state.isEnabled) return certificate === '' ? ANONYMOUS : this.#principal('', certificate);
    if (token !== '') {
      const owner = authProviders.tokens.find(withoutBearer(token), replicator);
      if (owner instanceof Promise) return owner.then((found) => this.#tokenPrincipal(found, certificate));
      return this.#tokenPrincipal(owner, certificate);
    }
    if (login !== undefined) {
      const { user, password, address } = login;
      const verified = this.#verifyPassword({ user, address }, password);
      if (verified === true) return this.#principal(user, certificate);
      return Promise.resolve(verified).then((matches) => {
        if (!matches) throw this.#loginFailed({ user, address });
        return this.#principal(user, certificate);
      });
    }
    return this.#principal(authProviders.acceptsCertificates ? certificate : '', certificate);
  }

  /**
   * Sheds load: returns a promise that rejects with `tooManyRequests` if the client's password queue is full, otherwise
   * undefined. It needs no round trip to the leader, so thousands of guesses cost the cluster nothing. A cached
   * password is never rejected.
   */
  rejectIfOverloaded(client: LoginClient, password: string): Promise<never> | undefined {
    const { state, authProviders } = this.#deps;
    if (!state.isEnabled) return undefined;
    return authProviders.passwords.rejectIfOverloaded(client, state.user(client.user)?.password, password);
  }

  /**
   * Verifies a password and issues a token.
   * @throws etcd's `authNotEnabled`, `authFailed`, `authOldRevision` or `tooManyRequests`.
   */
  async logIn(client: LoginClient, password: string): Promise<string> {
    const { state, authProviders, replicator } = this.#deps;
    for (let attempt = 0; attempt < MAX_LOGIN_ATTEMPTS; attempt++) {
      if (!state.isEnabled) throw etcdError('authNotEnabled');
      const { revision } = state;
      if (!(await this.#verifyPassword(client, password))) throw this.#loginFailed(client);
      const token = await authProviders.tokens.issue(client.user, revision, replicator);
      // If the revision has changed, so may the password since it was verified; the token is then invalid.
      if (state.revision === revision) return token;
    }
    throw etcdError('authOldRevision');
  }

  /** Ends a token with which the user has been identified. */
  logOut(token: string, user: string): Promise<void> {
    const { authProviders, replicator } = this.#deps;
    return authProviders.tokens.revoke(withoutBearer(token), user, replicator);
  }

  #verifyPassword(client: LoginClient, password: string): boolean | Promise<boolean> {
    const user = this.#deps.state.user(client.user);
    if (user?.options?.noPassword === true) throw etcdError('noPassword');
    return this.#deps.authProviders.passwords.check(client, user?.password, password);
  }

  #loginFailed({ user, address }: LoginClient): Error {
    // An unknown name may be a password that was typed in the wrong place.
    if (this.#deps.state.user(user) === undefined)
      this.#failureLog.warn({ address }, 'login failed: there is no such user');
    else this.#failureLog.warn({ user, address }, 'login failed: wrong password');
    return etcdError('authFailed');
  }

  #tokenPrincipal(owner: TokenOwner | undefined, certificate: string): Principal {
    if (owner === undefined) {
      this.#failureLog.info(
        {},
        'rejected a token that has expired, belongs to another cluster, or was issued before a restart: the client must log in again',
      );
      throw etcdError('invalidAuthToken');
    }
    const { user, revision } = owner;
    if (revision !== undefined && revision < this.#deps.state.revision) throw etcdError('authOldRevision');
    return this.#principal(user, certificate);
  }

  #principal(user: string, certificate: string): Principal {
    const cached = this.#principals.get(user);
    if (cached?.certificate === certificate) return cached;
    if (this.#principals.size >= MAX_CACHED_PRINCIPALS) this.#principals.clear();
    const authRevision = user === '' ? 0 : this.#deps.state.revision;
    const principal = { user, certificate, authRevision, isInternal: false };
    this.#principals.set(user, principal);
    return principal;
  }
}

function withoutBearer(token: string): string {
  return token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}
