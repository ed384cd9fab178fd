import { formatDuration } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { GoJsonObject } from '../../lib/text/index.ts';
import type { FollowerStatistics, MemberStatistics } from '../../store/index.ts';
import type { V2ActionCounts } from '../../store/v2/index.ts';
import { RAFT_STATES } from '../http/raft-states.ts';
import { json, type Reply } from '../http/response.ts';
import type { Route } from '../http/router.ts';
import type { V2Methods } from '../methods/v2.ts';
import { messageReply } from './errors.ts';
import { goTime } from './event-json.ts';

/** `/v2/stats`: this member's statistics since its start. */
export function statsRoutes(
  methods: V2Methods,
  clock: Clock,
  waiting: { readonly clients: number },
): Route[] {
  const route = (name: string, read: () => Promise<Reply>): Route => ({
    path: `/v2/stats/${name}`,
    verbs: ['GET'],
    serve: read,
  });
  return [
    route('self', async () => json(200, selfStats(await methods.statistics(), clock.wallMs()))),
    route('leader', async () => leaderStats(await methods.statistics())),
    route('store', async () =>
      json(200, { ...storeStats(await methods.actionCounts()), watchers: waiting.clients }),
    ),
  ];
}

function selfStats(stats: MemberStatistics, nowMs: number): GoJsonObject {
  const { name, memberId, role, leader, leaderSinceMs, startedAtMs, received, sent } = stats;
  return {
    name,
    id: memberId.toString(16),
    state: RAFT_STATES[role],
    startTime: goTime(startedAtMs),
    leaderInfo: {
      leader: leader.toString(16),
      uptime: formatDuration(Math.max(0, nowMs - leaderSinceMs)),
      startTime: goTime(leaderSinceMs),
    },
    recvAppendRequestCnt: received.count,
    // As in etcd, the rates are omitted if there is no traffic.
    ...(received.perSecond > 0
      ? { recvPkgRate: received.perSecond, recvBandwidthRate: received.bytesPerSecond }
      : {}),
    sendAppendRequestCnt: sent.count,
    ...(sent.perSecond > 0 ? { sendPkgRate: sent.perSecond, sendBandwidthRate: sent.bytesPerSecond } : {}),
  };
}

function leaderStats({ role, leader, followers }: MemberStatistics): Reply {
  if (role !== 'leader') return messageReply(403, 'not current leader');
  const entries = [...followers].map(([id, follower]) => [id.toString(16), followerStats(follower)] as const);
  return json(200, { leader: leader.toString(16), followers: Object.fromEntries(entries) });
}

function followerStats({ latencyMs, failures, successes }: FollowerStatistics): GoJsonObject {
  return { latency: latencyMs, counts: { fail: failures, success: successes } };
}

/** etcd's names of the counters. */
const COUNTERS = [
  ['get', 'getsSuccess', 'getsFail'],
  ['set', 'setsSuccess', 'setsFail'],
  ['delete', 'deleteSuccess', 'deleteFail'],
  ['update', 'updateSuccess', 'updateFail'],
  ['create', 'createSuccess', 'createFail'],
  ['compareAndSwap', 'compareAndSwapSuccess', 'compareAndSwapFail'],
  ['compareAndDelete', 'compareAndDeleteSuccess', 'compareAndDeleteFail'],
] as const;

function storeStats(actionCounts: V2ActionCounts): GoJsonObject {
  const stats: Record<string, number> = {};
  for (const [action, success, fail] of COUNTERS) {
    stats[success] = actionCounts.get(action)?.succeeded ?? 0;
    stats[fail] = actionCounts.get(action)?.failed ?? 0;
  }
  stats.expireCount = actionCounts.get('expire')?.succeeded ?? 0;
  return stats;
}
