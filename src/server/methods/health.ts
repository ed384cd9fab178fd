import { ConfetdError, etcdError, messageOf } from '../../lib/index.ts';
import { type Clock, withTimeout } from '../../lib/io/index.ts';
import { AlarmRequest, RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import {
  type HealthCheckRequest,
  type HealthCheckResponse,
  HealthCheckResponse_ServingStatus as Status,
} from '../../proto/generated/grpc_health.ts';
import { alarmName } from '../../proto/index.ts';
import { INTERNAL_PRINCIPAL } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import { healthCounter } from './health-counter.ts';
import {
  type MemberGate,
  type Method,
  method,
  type ServerStreamHandler,
  type StreamMethod,
} from './method.ts';

/** How long a check waits for a linearizable read. */
const READ_INDEX_TIMEOUT_MS = 1_000;
const ANY_KEY = RangeRequest.fromPartial({
  key: Buffer.from('\0'),
  limit: 1,
  keysOnly: true,
  serializable: true,
});

export interface Health {
  readonly healthy: boolean;
  /** Set only if unhealthy. */
  readonly reason?: string;
}

/** The result of one check. */
export interface CheckResult {
  readonly name: string;
  /** Undefined if the check was successful. */
  readonly failure: string | undefined;
}

/** Rejects with the reason if the check fails. */
type Check = (member: MemberService, clock: Clock) => Promise<unknown>;

const CHECKS = {
  serializable_read: readAnyKey,
  linearizable_read: linearizableRead,
  data_corruption: async (member) => {
    const active = await activeAlarms(member);
    if (active.includes('CORRUPT')) throw new ConfetdError('data_loss', 'alarm activated: CORRUPT');
  },
  non_learner: async ({ isLearner }) => {
    if (isLearner) throw new ConfetdError('failed_precondition', 'not supported for learner');
  },
} as const satisfies Record<string, Check>;

type CheckName = keyof typeof CHECKS;

const LIVEZ: readonly CheckName[] = ['serializable_read'];
const READYZ: readonly CheckName[] = [
  'non_learner',
  'data_corruption',
  'serializable_read',
  'linearizable_read',
];

type CheckMethod = Method<URLSearchParams, readonly CheckResult[]>;

/**
 * etcd's `/livez` and `/readyz`, which run all of their checks except those in `?exclude=`, and a path for each single
 * check.
 */
export function checkPaths(member: MemberService, clock: Clock) {
  const only = (name: CheckName): CheckMethod =>
    method({ permission: 'none', run: async () => [await runCheck(name, member, clock)] });
  const all = (names: readonly CheckName[]): CheckMethod =>
    method({
      permission: 'none',
      run: (query) => {
        const excluded = query.getAll('exclude');
        const included = names.filter((name) => !excluded.includes(name));
        return Promise.all(included.map((name) => runCheck(name, member, clock)));
      },
    });
  return {
    '/livez': all(LIVEZ),
    '/livez/serializable_read': only('serializable_read'),
    '/readyz': all(READYZ),
    '/readyz/data_corruption': only('data_corruption'),
    '/readyz/linearizable_read': only('linearizable_read'),
    '/readyz/non_learner': only('non_learner'),
    '/readyz/serializable_read': only('serializable_read'),
  };
}

/**
 * etcd's `/health`. A member is unhealthy with an active alarm, in a stall, without a leader, or if no quorum responds.
 * `?exclude=` ignores an alarm, and `?serializable=true` checks only this member.
 */
export function memberHealth(
  member: MemberService,
  clock: Clock,
  registry: Registry | undefined,
): Method<URLSearchParams, Health> {
  const count = registry && healthCounter(registry);
  return method({
    permission: 'none',
    run: async (query) => {
      const health = await checkHealth(member, clock, query);
      count?.(health.healthy);
      return health;
    },
  });
}

async function checkHealth(member: MemberService, clock: Clock, query: URLSearchParams): Promise<Health> {
  const excluded = query.getAll('exclude');
  const alarm = (await activeAlarms(member)).find((active) => !excluded.includes(active));
  if (alarm !== undefined) return { healthy: false, reason: `ALARM ${alarm}` };
  const isLocal = query.get('serializable') === 'true';
  if (!isLocal && member.stallCause !== undefined) return { healthy: false, reason: member.stallCause };
  if (!isLocal && member.leader === 0n) return { healthy: false, reason: 'RAFT NO LEADER' };
  const { failure } = await runCheck(isLocal ? 'serializable_read' : 'linearizable_read', member, clock);
  return failure === undefined ? { healthy: true } : { healthy: false, reason: `RANGE ERROR:${failure}` };
}

async function runCheck(name: CheckName, member: MemberService, clock: Clock): Promise<CheckResult> {
  try {
    await CHECKS[name](member, clock);
    return { name, failure: undefined };
  } catch (error) {
    return { name, failure: messageOf(error) };
  }
}

async function linearizableRead(member: MemberService, clock: Clock): Promise<void> {
  if (member.stallCause !== undefined) throw new ConfetdError('unavailable', member.stallCause);
  if (member.leader === 0n) throw etcdError('noLeader');
  const responded = member.linearizable().then(() => true);
  if ((await withTimeout(clock, READ_INDEX_TIMEOUT_MS, responded)) === undefined)
    throw new ConfetdError('unavailable', `no quorum responded within ${READ_INDEX_TIMEOUT_MS} ms`);
  await readAnyKey(member);
}

/** Reads with the member's own permissions: health checks need no user, and the result isn't revealed. */
function readAnyKey(member: MemberService): Promise<unknown> {
  return member.range(ANY_KEY, INTERNAL_PRINCIPAL);
}

async function activeAlarms(member: MemberService): Promise<readonly string[]> {
  const { alarms } = await member.alarm(AlarmRequest.fromPartial({}));
  return alarms.map(({ alarm }) => alarmName(alarm));
}

/** gRPC's health service. */
export interface HealthMethods {
  readonly check: Method<HealthCheckRequest, HealthCheckResponse>;
  readonly watch: StreamMethod<
    HealthCheckRequest,
    ServerStreamHandler<HealthCheckRequest, HealthCheckResponse>
  >;
}

/**
 * As in etcd, the server as a whole is serving as long as it responds, whatever the state of the cluster: clients must
 * not leave a member because of an election. Calls of `watch` end when the member stops.
 */
export function healthMethods(gate: MemberGate): HealthMethods {
  return {
    check: method({
      permission: 'none',
      run: async ({ service }) => {
        if (service === '') return { status: Status.Serving };
        throw new ConfetdError('not_found', 'unknown service');
      },
    }),
    watch: gate.stream({
      permission: 'none',
      learner: true,
      run: async function* ({ service }, _caller, signal) {
        yield { status: service === '' ? Status.Serving : Status.ServiceUnknown };
        await new Promise((_, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason));
          if (signal.aborted) reject(signal.reason);
        });
      },
    }),
  };
}
