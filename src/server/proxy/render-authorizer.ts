import {
  ALL_KEYS,
  ConfetdError,
  codeOf,
  etcdError,
  FROM_KEY_END,
  isInRange,
  type KeyRange,
  mapConcurrently,
  toByteString,
  USER_HEADER,
  undefinedFor,
} from '../../lib/index.ts';
import { type Clock, withDeadline } from '../../lib/io/index.ts';
import type { Permission } from '../../proto/generated/etcd_auth.ts';
import { AuthService } from '../../proto/generated/etcd_rpc.ts';
import { ANONYMOUS, type Caller, KeyPermissions, type Principal, ROOT } from '../../store/auth/index.ts';
import {
  isOverLoopback,
  isRootOrOwnAccount,
  type RenderRules,
  userRules,
} from '../authorization/render-rules.ts';
import { denyIfRestricted } from '../authorization/restricted-callers.ts';
import { method } from '../methods/method.ts';
import { localRenderAuthorizer, type RenderAuthorizer } from '../methods/render-authorizer.ts';
import { probeAuthentication } from './cluster-authentication.ts';
import type { MemberCalls } from './member-calls.ts';

/** Lists up to `limit` keys of a range, with this host's own credentials. No caller gets the result. */
export type ListKeys = (range: KeyRange, limit: number) => Promise<readonly Buffer[]>;

export interface ProxyAuthorizerDeps {
  readonly calls: Pick<MemberCalls, 'unary'>;
  readonly listKeys: ListKeys;
  /** For {@link localRenderAuthorizer}. */
  readonly hasStoreCredentials: boolean;
  /** Whether accounts outside --admin-group are denied, whatever the cluster says about them. */
  readonly restrictsRender: boolean;
  readonly clock: Clock;
}

/** Shorter than confetctl's timeout, so that it shows the status of the files while the cluster hangs. */
const CLUSTER_TIMEOUT_MS = 4_000;
const MAX_LISTED_RANGES = 256;
const MAX_LISTED_KEYS = 1_000;
const CONCURRENCY = 8;
const RESTRICTED =
  'confetd: this host serves its files and checks only to root and the members of its --admin-group, even with a user: use sudo, or have root add your account to that group';

/** For `local` and `unreachable`, the cluster has said nothing about the caller. */
type Identity = 'local' | 'unreachable' | { readonly user: string; readonly rules: RenderRules };

/**
 * Authorizes as a member does, by asking the cluster about the caller for each request. Root and the daemon's account
 * need no user over loopback. While the cluster doesn't respond, {@link localRenderAuthorizer} decides.
 */
export function proxyRenderAuthorizer(deps: ProxyAuthorizerDeps): RenderAuthorizer {
  const local = localRenderAuthorizer(deps.hasStoreCredentials);
  const known = new WeakMap<Principal, RenderRules>();
  const rulesOf = (principal: Principal) => known.get(principal) ?? local;
  return {
    method(spec) {
      const runLocally = local.method(spec);
      return method({
        ...spec,
        async run(request, _principal, caller) {
          const identity = await identify(caller, deps);
          if (identity === 'unreachable' && spec.linearizableAuth)
            throw new ConfetdError(
              'unavailable',
              "confetd: this proxy can't ask its cluster who may do that",
            );
          if (typeof identity === 'string') return await runLocally(request, caller);
          const principal = { ...ANONYMOUS, user: identity.user };
          known.set(principal, identity.rules);
          return await spec.run(request, principal, caller);
        },
      });
    },
    allows: (principal, subtrees, access) => rulesOf(principal).allows(principal, subtrees, access),
    mayWrite: (principal, keys) => rulesOf(principal).mayWrite(principal, keys),
    authorizeCheck: (principal, keys, caller) => rulesOf(principal).authorizeCheck(principal, keys, caller),
    isUser: (principal, caller) => rulesOf(principal).isUser(principal, caller),
  };
}

async function identify(caller: Caller, deps: ProxyAuthorizerDeps): Promise<Identity> {
  const hasToken = caller.credentials.token !== '';
  if (!hasToken) denyIfRestricted(caller);
  if (deps.restrictsRender && caller.restriction !== undefined)
    throw new ConfetdError('permission_denied', RESTRICTED);
  if (!hasToken && isOverLoopback(caller) && (await isRootOrOwnAccount(caller))) return 'local';
  const identity = await withDeadline(deps.clock, CLUSTER_TIMEOUT_MS, undefined, async (signal) => {
    if (!(await probeAuthentication(deps.calls, signal))) {
      denyIfRestricted(caller);
      return { user: '', rules: unlimitedRules(false) };
    }
    if (!hasToken) throw etcdError('userEmpty');
    const user = caller.claimedUser || ROOT;
    return { user, rules: await readRules(user, caller, signal, deps) };
  }).catch(undefinedFor('unavailable', 'cancelled', 'deadline_exceeded'));
  return identity ?? 'unreachable';
}

function unlimitedRules(isEnabled: boolean): RenderRules {
  return userRules({ isEnabled, isRoot: () => true, allows: () => true }, () => true);
}

/** A token doesn't tell whose it is, but the cluster shows a user's roles only to that user and to root. */
async function readRules(
  user: string,
  caller: Caller,
  signal: AbortSignal,
  { calls, listKeys }: ProxyAuthorizerDeps,
): Promise<RenderRules> {
  const { roles } = await calls.unary(AuthService.userGet, { name: user }, caller, signal).catch((error) => {
    if (codeOf(error) !== 'permission_denied') throw error;
    const advice = `a proxy needs the name of the token's user in the header ${USER_HEADER}`;
    throw new ConfetdError('permission_denied', `confetd: permission denied: ${advice}`);
  });
  if (roles.includes(ROOT)) return unlimitedRules(true);
  const granted = await mapConcurrently(roles, CONCURRENCY, (role) =>
    calls.unary(AuthService.roleGet, { role }, caller, signal),
  );
  const permissions = granted.flatMap(({ perm }) => perm);
  const merged = new KeyPermissions(permissions);
  return userRules(
    {
      isEnabled: true,
      isRoot: () => false,
      allows: (_user, accesses) => accesses.every((access) => merged.allows(access)),
    },
    await findAdjacentKeys(permissions, listKeys),
  );
}

/**
 * A file made from `/web` also contains the keys `/web` and `web/…`, which a permission for `/web/` doesn't cover.
 * Returns a function that tells whether a range may have such keys.
 */
async function findAdjacentKeys(
  permissions: readonly Permission[],
  listKeys: ListKeys,
): Promise<(range: KeyRange) => boolean> {
  const ranges = permissions.flatMap(adjacentRanges).slice(0, MAX_LISTED_RANGES);
  const lists = await mapConcurrently(ranges, CONCURRENCY, async (range) => {
    const keys = await listKeys(range, MAX_LISTED_KEYS).catch((error: unknown) => {
      // Then the renderer can't read the range either.
      if (codeOf(error) === 'permission_denied') return [];
      throw codeOf(error) === 'invalid_argument' || codeOf(error) === 'unauthenticated'
        ? new ConfetdError('failed_precondition', "confetd: this proxy can't log in: check its --username")
        : error;
    });
    return { range, keys: keys.map((key) => ({ key: toByteString(key), end: '' })) };
  });
  const complete = lists.filter(({ keys }) => keys.length < MAX_LISTED_KEYS);
  return (asked) =>
    !complete.some(
      ({ range, keys }) => isInRange(asked, range) && !keys.some((key) => isInRange(key, asked)),
    );
}

function adjacentRanges(permission: Permission): readonly KeyRange[] {
  const [key, end] = [toByteString(permission.key), toByteString(permission.rangeEnd)];
  if (!key.startsWith('/')) return [];
  // '0' follows '/' in byte order.
  const withoutSlash = [
    { key: ALL_KEYS.key, end: '/' },
    { key: '0', end: FROM_KEY_END },
  ];
  if (key === '/') return withoutSlash;
  const name = key.replace(/\/$/, '');
  const isWholeName = end === '' || key !== name;
  if (!isWholeName) return end.startsWith('/') ? [{ key: key.slice(1), end: end.slice(1) }] : withoutSlash;
  const subtree = (root: string) => [
    { key: root, end: '' },
    { key: `${root}/`, end: `${root}0` },
  ];
  const missing = subtree(name).filter((range) => range.key !== key);
  return name === '/' ? missing : [...missing, ...subtree(name.slice(1))];
}
