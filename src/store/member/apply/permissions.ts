import type { Request } from '../../../proto/generated/member.ts';
import {
  Accesses,
  type AccessPolicy,
  ANONYMOUS,
  type AuthRules,
  type NextLeaseKey,
  type Principal,
  recheckPermission,
  requirePermission,
} from '../../auth/index.ts';
import { changeAccesses } from '../../v2/index.ts';
import type { RequestKind } from '../log/entry-codec.ts';

type Permissions = {
  readonly [Kind in RequestKind as Kind['$case']]: AccessPolicy<Kind['value']>;
};

/**
 * Authorizes requests again when they are applied, like etcd's auth applier: users and roles may have changed since the
 * API authorized a request, and so may the keys of its leases. Depends only on the replicated state, so all members
 * agree.
 */
export class ApplyAuthorizer {
  readonly #authRules: AuthRules;
  readonly #permissions: Permissions;

  constructor(authRules: AuthRules, nextLeaseKey: NextLeaseKey) {
    const accesses = new Accesses(nextLeaseKey);
    this.#authRules = authRules;
    this.#permissions = {
      range: accesses.range,
      put: accesses.put,
      deleteRange: accesses.deleteRange,
      txn: accesses.txn,
      compaction: 'root',
      leaseGrant: 'user',
      leaseRevoke: accesses.leaseWrite,
      alarm: 'root',
      memberAttributes: 'root',
      clusterVersion: 'root',
      v2: changeAccesses,
      auth: 'root',
    };
  }

  /** Throws etcd's error if the request isn't permitted any more. */
  authorize(kind: RequestKind, origin: Request['origin']): void {
    if (!this.#authRules.isEnabled || origin?.byMember === true) return;
    const principal = toClientPrincipal(origin);
    const permission = this.#permissions[kind.$case] as AccessPolicy<RequestKind['value']>;
    if (dependsOnLeases(kind)) requirePermission(this.#authRules, principal.user, permission, kind.value);
    else recheckPermission(this.#authRules, principal, permission, kind.value);
  }
}

/** The client that a log entry records as its origin. */
function toClientPrincipal(origin: Request['origin']): Principal {
  if (origin === undefined) return ANONYMOUS;
  const { user, certificate, authRevision } = origin;
  return { user, certificate, authRevision, isInternal: false };
}

/** Whether the keys that a request touches depend on the state. */
function dependsOnLeases(kind: RequestKind): boolean {
  if (kind.$case === 'put') return kind.value.lease !== 0n;
  return kind.$case === 'leaseRevoke' || kind.$case === 'txn';
}
