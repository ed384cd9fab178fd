import {
  Accesses,
  type AccessPolicy,
  ANONYMOUS,
  type Author,
  type AuthRules,
  type NextLeaseKey,
  recheckPermission,
  requirePermission,
} from '../../auth/index.js';
import { changeAccesses } from '../../v2/index.js';
import type { RequestKind } from '../log/entry-codec.js';

type Permissions = {
  readonly [Kind in RequestKind as Kind['$case']]: AccessPolicy<Kind['value']>;
};

/**
 * Authorizes requests again when they are applied, like etcd's auth applier: users and roles may have changed since the
 * API admitted a request, and so may the keys of its leases. Depends only on the replicated state, so all members
 * agree.
 */
export class ApplyAuthorizer {
  readonly #rules: AuthRules;
  readonly #permissions: Permissions;

  constructor(rules: AuthRules, nextLeaseKey: NextLeaseKey) {
    const accesses = new Accesses(nextLeaseKey);
    this.#rules = rules;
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
      downgrade: 'root',
      v2: changeAccesses,
      auth: 'root',
    };
  }

  /** Throws etcd's error if the request isn't permitted any more. */
  authorize(kind: RequestKind, author: Author = ANONYMOUS): void {
    if (!this.#rules.isEnabled || author.byMember) return;
    const permission = this.#permissions[kind.$case] as AccessPolicy<RequestKind['value']>;
    if (dependsOnLeases(kind)) requirePermission(this.#rules, author.user, permission, kind.value);
    else recheckPermission(this.#rules, author, permission, kind.value);
  }
}

/** Whether the keys that a request touches depend on the state. */
function dependsOnLeases(kind: RequestKind): boolean {
  if (kind.$case === 'put') return kind.value.lease !== 0n;
  return kind.$case === 'leaseRevoke' || kind.$case === 'txn';
}
