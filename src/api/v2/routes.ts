import type { Clock } from '../../io/clock.js';
import type { Route } from '../http/route.js';
import type { Methods } from '../methods/methods.js';
import { authRoutes } from './auth.js';
import { Outbox } from './key-watch.js';
import { keysRoute } from './keys.js';
import { machinesRoute, membersRoute } from './members.js';
import { statsRoutes } from './stats.js';

/** etcd's v2 API. */
export function v2Routes({ V2, Cluster, Auth, headers, limits }: Methods, clock: Clock): Route[] {
  const { clusterId } = headers;
  const waiting = { clients: 0 };
  return [
    keysRoute({
      methods: V2,
      headers,
      clock,
      waiting,
      outbox: new Outbox(clock),
      maxRequestBytes: limits.maxRequestBytes,
    }),
    membersRoute({ v2: V2, cluster: Cluster, clusterId }),
    machinesRoute(V2),
    ...statsRoutes(V2, clock, waiting),
    ...authRoutes({ auth: Auth, v2: V2, clusterId }),
  ];
}
