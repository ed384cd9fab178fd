import { toByteString } from '../../lib/index.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import type { V2Request } from '../../proto/generated/member.ts';
import { requirePermission } from '../../store/auth/index.ts';
import type { MemberService, MemberStatistics } from '../../store/index.ts';
import { checkKey, type Watcher } from '../../store/mvcc/index.ts';
import {
  changeAccesses,
  nodeAccesses,
  treeAccesses,
  type V2ActionCounts,
  V2Error,
  type V2Event,
  type V2Query,
  type V2WatchSink,
  type V2WatchSpec,
} from '../../store/v2/index.ts';
import type { MemberGate, Method, StreamMethod } from './method.ts';

/** In etcd, the role with this name applies to callers without credentials; here it is the user with this name. */
const GUEST = 'guest';

/** The methods of etcd's v2 API. Changes of the membership are in the Cluster service. */
export interface V2Methods {
  readonly get: Method<V2Query, V2Event>;
  readonly change: Method<V2Request, V2Event>;
  readonly watch: StreamMethod<V2WatchSpec, (spec: V2WatchSpec, sink: V2WatchSink) => Watcher>;
  /** The members from this member's local state, which may be stale. */
  readonly members: Method<void, readonly Member[]>;
  /** Undefined during an election. */
  readonly leader: Method<void, Member | undefined>;
  /** Whether a member with this ID was removed from the cluster. */
  readonly isRemoved: Method<bigint, boolean>;
  readonly statistics: Method<void, MemberStatistics>;
  /** How often each v2 action (get, set, …) has succeeded and failed. */
  readonly actionCounts: Method<void, V2ActionCounts>;
}

export function v2Methods(member: MemberService, gate: MemberGate): V2Methods {
  const keys = member.v2;
  const members = async () => (await member.memberList({ linearizable: false })).members;
  const unrestricted = { permission: 'none', learner: () => true } as const;
  // These methods require an existing user, but no access to keys.
  const forUsers = { ...unrestricted, permission: () => [], guest: GUEST } as const;
  const { authRules } = member;
  return {
    get: gate.method({
      permission: (query) => nodeAccesses(query),
      guest: GUEST,
      learner: ({ quorum }) => !quorum,
      run: async (query, principal) => {
        const event = await keys.get(query);
        // Only the result shows whether the response reveals the contents of a directory.
        requirePermission(
          authRules,
          principal.user,
          event.node.isDirectory ? treeAccesses : nodeAccesses,
          query,
        );
        return event;
      },
    }),
    change: gate.method({
      permission: changeAccesses,
      guest: GUEST,
      check: ({ path }) => checkKey(toByteString(path)),
      run: (request, principal) => keys.change(request, principal),
    }),
    watch: gate.stream({
      permission: (spec) => (spec.recursive ? treeAccesses(spec) : nodeAccesses(spec)),
      guest: GUEST,
      run: (spec, sink) => {
        const { compactRevision, revision } = member;
        if (spec.startIndex !== 0 && spec.startIndex < compactRevision) {
          const range = `${compactRevision}/${spec.startIndex}`;
          throw new V2Error(401, `the requested history has been cleared [${range}]`, revision);
        }
        return keys.watch(spec, sink);
      },
    }),
    members: gate.method({ ...forUsers, run: members }),
    leader: gate.method({
      ...forUsers,
      run: async () => (await members()).find(({ ID }) => ID === member.leader),
    }),
    isRemoved: gate.method({ ...unrestricted, run: async (id) => member.isRemoved(id) }),
    statistics: gate.method({ ...unrestricted, run: async () => member.statistics() }),
    actionCounts: gate.method({ ...unrestricted, run: async () => keys.counts }),
  };
}
