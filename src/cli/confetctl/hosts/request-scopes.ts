import {
  grantedScopes,
  hasPermissions,
  type RequestKind,
  SHARED_SCOPE,
  scopePrefix,
} from '../../../fleet/index.ts';
import { mapConcurrently } from '../../../lib/index.ts';
import { AuthService } from '../../../proto/generated/etcd_rpc.ts';
import { storeUser } from '../invocation/author.ts';
import type { Invocation } from '../invocation/command.ts';

const CONCURRENT_ROLES = 8;

/**
 * Returns the scopes in which the user may write a request, or none. If the shared scope isn't allowed, the user's roles
 * name the others: both confetd and etcd show users their own roles.
 */
export async function writableScopes(invocation: Invocation, kind: RequestKind): Promise<readonly string[]> {
  const shared = { read: [], readwrite: [scopePrefix(kind, SHARED_SCOPE)] };
  if (await hasPermissions(await invocation.client(), shared)) return [SHARED_SCOPE];
  const name = await storeUser(invocation);
  if (name === undefined) return [];
  const { roles } = await invocation.call(AuthService.userGet, { name }, 'read');
  const granted = await mapConcurrently(roles, CONCURRENT_ROLES, (role) =>
    invocation.call(AuthService.roleGet, { role }, 'read'),
  );
  return grantedScopes(
    kind,
    granted.flatMap(({ perm }) => perm),
  );
}
