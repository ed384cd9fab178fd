import { ConfetdError } from '../../lib/index.ts';
import {
  type AccessPolicy,
  ANONYMOUS,
  type Caller,
  type Credentials,
  type Principal,
  requirePermission,
} from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';

type Member = Pick<MemberService, 'authRules' | 'authenticator' | 'linearizable'>;

/** A request whose caller hasn't been authenticated yet. */
export interface AccessRequest<Request> {
  readonly credentials: Credentials;
  readonly permission: AccessPolicy<Request>;
  readonly request: Request;
  /** The user that callers without credentials act as; empty for none. */
  readonly guest: string;
  /** Whether the request is served from local state. If so, it is also denied from local state, without a quorum. */
  readonly isLocal: boolean;
}

/**
 * Authenticates the caller of a request, and checks the permission that the method table requires for it against the
 * cluster's users and roles. `MemberGate` (methods/method.ts) calls this before each handler, whatever the protocol.
 * Writes are checked again when they are applied, because permissions may change in between.
 */
export class Authorizer {
  readonly #member: Member;
  #lastUnauthenticated = ANONYMOUS;

  constructor(member: Member) {
    this.#member = member;
  }

  /**
   * Returns the authorized user. The result is a promise only if authentication must wait, for example to verify a
   * password, or if the local permissions deny the request and may be stale.
   * @throws etcd's errors for missing or invalid credentials, and `permission_denied`.
   */
  authorize<Request>(access: AccessRequest<Request>): Principal | Promise<Principal> {
    const { credentials, guest } = access;
    const principal = this.#member.authenticator.identify(credentials);
    if (principal instanceof Promise)
      return principal.then((identified) => this.#checkPermission(identified, access));
    return this.#checkPermission(
      principal.user === '' && guest !== '' ? { ...principal, user: guest } : principal,
      access,
    );
  }

  /**
   * Returns the principal of a request while authentication is disabled. Consecutive requests of a client usually get the
   * same object, because the member encodes each object only once.
   */
  unauthenticatedPrincipal({ certificate, accountName: account }: Caller): Principal {
    if (certificate === '' && account === undefined) return ANONYMOUS;
    const last = this.#lastUnauthenticated;
    if (certificate !== last.certificate || account !== last.account)
      this.#lastUnauthenticated = { ...ANONYMOUS, certificate, account };
    return this.#lastUnauthenticated;
  }

  /**
   * Identifies the caller of a stream that was opened before authentication was enabled. Returns the anonymous principal
   * if the credentials are invalid or can't be verified synchronously.
   */
  identifySync(credentials: Credentials): Principal {
    try {
      const principal = this.#member.authenticator.identify(credentials);
      if (!(principal instanceof Promise)) return principal;
      // The client will reconnect, and its credentials are verified then.
      principal.catch(() => {});
    } catch (error) {
      if (!(error instanceof ConfetdError)) throw error;
    }
    return ANONYMOUS;
  }

  #checkPermission<Request>(
    principal: Principal,
    access: AccessRequest<Request>,
  ): Principal | Promise<Principal> {
    const { authRules } = this.#member;
    const { permission, request, isLocal } = access;
    try {
      requirePermission(authRules, principal.user, permission, request);
    } catch (error) {
      if (isLocal || !(error instanceof ConfetdError)) throw error;
      return this.#recheckAfterReadIndex(principal, access);
    }
    return principal.authRevision === authRules.revision
      ? principal
      : { ...principal, authRevision: authRules.revision };
  }

  /** The permission may have been granted through another member a moment ago. */
  async #recheckAfterReadIndex<Request>(
    principal: Principal,
    { permission, request }: AccessRequest<Request>,
  ): Promise<Principal> {
    const { authRules } = this.#member;
    await this.#member.linearizable();
    requirePermission(authRules, principal.user, permission, request);
    return { ...principal, authRevision: authRules.revision };
  }
}
