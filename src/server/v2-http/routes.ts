import type { Clock } from '../../lib/io/index.ts';
import type { Route } from '../http/router.ts';
import type { MethodTable } from '../methods/table.ts';
import { messageReply } from './errors.ts';
import { EventBatcher } from './key-watch.ts';
import { keysRoute } from './keys.ts';
import { machinesRoute, membersRoute } from './members.ts';
import { statsRoutes } from './stats.ts';

/** Rejects the administration of users. With status 501, etcd's clients would hide the message. */
const AUTH_ROUTE: Route = {
  path: '/v2/auth/',
  verbs: ['GET', 'PUT', 'DELETE'],
  serve: async () =>
    messageReply(
      410,
      'users and roles are managed through the v3 API: use the commands user, role and auth with ETCDCTL_API=3',
    ),
};

/** etcd's v2 API. */
export function v2Routes({ V2, Cluster, headers, limits }: MethodTable, clock: Clock): Route[] {
  const { clusterId } = headers;
  // The number of open watches, for `/v2/stats/store`.
  const waiting = { clients: 0 };
  return [
    keysRoute({
      methods: V2,
      headers,
      clock,
      waiting,
      batcher: new EventBatcher(clock),
      maxRequestBytes: limits.maxRequestBytes,
    }),
    membersRoute({ v2: V2, cluster: Cluster, clusterId }),
    machinesRoute(V2),
    ...statsRoutes(V2, clock, waiting),
    AUTH_ROUTE,
  ];
}
