import { codeOf, runInSlices, SliceBudget, type Sliced } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type {
  LeaseService,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../../proto/generated/etcd_rpc.ts';
import { type Accesses, type AccessPolicy, requirePermission } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import { withMessage } from './change-message.ts';
import type { MemberGate, ServiceMethods } from './method.ts';
import type { ResponseHeaders } from './response-headers.ts';
import { checkLeaseGrant } from './validation.ts';

/**
 * Checking the permission for a lease reads some of its keys, which takes several microseconds. After this many checks
 * (one slice of work), the event loop runs other tasks.
 */
const CHECKS_PER_SLICE = 200;

interface LeaseDeps {
  readonly member: MemberService;
  readonly gate: MemberGate;
  readonly headers: ResponseHeaders;
  /** Maps each kind of request to the key ranges for which it needs permission. */
  readonly accesses: Accesses;
  readonly clock: Clock;
}

/** The Lease service. Access to a lease requires permission for its keys. */
export function leaseMethods({
  member,
  gate,
  headers,
  accesses,
  clock,
}: LeaseDeps): ServiceMethods<typeof LeaseService> {
  const { authRules } = member;
  return {
    leaseGrant: gate.method({
      permission: 'user',
      run: async (request, principal) => {
        checkLeaseGrant(request);
        return await member.leases.grant(request, principal);
      },
    }),
    leaseRevoke: gate.method({
      permission: accesses.leaseWrite,
      run: withMessage(member, (request, principal) => member.leases.revoke(request, principal)),
    }),
    leaseKeepAlive: gate.stream({
      permission: accesses.leaseWrite,
      run: async ({ ID }) => {
        const TTL = await member.leases.keepAlive(ID);
        return { header: headers.now(), ID, TTL };
      },
    }),
    leaseTimeToLive: gate.method({
      permission: 'user',
      run: async (request, principal) => {
        const response = await member.leases
          .timeToLive(request)
          .catch((error: unknown) => missingLeaseResponse(request, error, headers));
        if (response.keys.length === 0) return response;
        // The leader's list of keys may be newer than this member's permissions.
        await member.linearizable();
        await runInSlices(requireAll(accesses.listed, response.keys, principal.user), clock);
        return response;
      },
    }),
    leaseLeases: gate.method({
      permission: 'user',
      run: async (_request, principal) => {
        const response = await member.leases.list();
        // As in etcd, the list is for users who may read the keys of all leases.
        await runInSlices(requireAll(accesses.leaseRead, response.leases, principal.user), clock);
        return response;
      },
    }),
  };

  function* requireAll<T>(permission: AccessPolicy<T>, requests: readonly T[], user: string): Sliced<void> {
    if (!authRules.isEnabled) return;
    const slice = new SliceBudget(CHECKS_PER_SLICE);
    for (const request of requests) {
      requirePermission(authRules, user, permission, request);
      if (slice.consume(1)) yield;
    }
  }
}

/** For etcd's clients, a missing lease is a normal response, not an error. */
function missingLeaseResponse(
  { ID }: LeaseTimeToLiveRequest,
  error: unknown,
  headers: ResponseHeaders,
): LeaseTimeToLiveResponse {
  if (codeOf(error) !== 'not_found') throw error;
  return { header: headers.now(), ID, TTL: -1, grantedTTL: 0, keys: [] };
}
