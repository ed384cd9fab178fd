import { ConfetdError, toByteString } from '../../../lib/index.ts';
import type { ElectionService, LeaderKey, LeaderResponse } from '../../../proto/generated/etcd_election.ts';
import type { Caller } from '../../../store/auth/index.ts';
import { toRpcKeyValue } from '../../../store/mvcc/index.ts';
import type { MemberGate, ServiceMethods } from '../method.ts';
import type { ResponseHeaders } from '../response-headers.ts';
import { WaitQueue, type WaitQueueDeps, waiterRange, watchBatches } from './wait-queue.ts';

interface ElectionDeps extends WaitQueueDeps {
  readonly headers: ResponseHeaders;
}

/** etcd's service for elections: the candidate that is first in the queue of a name leads. */
export function electionMethods(
  deps: ElectionDeps,
  gate: MemberGate,
): ServiceMethods<typeof ElectionService> {
  return {
    campaign: gate.blocking({
      permission: 'user',
      run: async ({ name, lease, value }, caller, signal) => {
        const queue = new WaitQueue(deps, name, caller);
        const waiter = await queue.enqueue(lease, value);
        const { key, revision: rev, previous } = waiter;
        try {
          // A client that campaigns again with the same lease may proclaim another value.
          const changed = previous !== undefined && !previous.equals(value);
          if (changed && (await queue.setValue(waiter, value)) === undefined) throw notLeader();
          if ((await queue.waitUntilFirst(waiter, signal)) === undefined) throw notLeader();
          return { header: waiter.header, leader: { name, key, rev, lease: waiter.lease } };
        } catch (error) {
          await queue.abandon(waiter);
          throw error;
        }
      },
    }),
    proclaim: gate.blocking({
      permission: 'user',
      run: async ({ leader, value }, caller) => {
        const { name, key, rev } = requireLeaderKey(leader);
        const header = await new WaitQueue(deps, name, caller).setValue({ key, revision: rev }, value);
        if (header === undefined) throw notLeader();
        return { header };
      },
    }),
    leader: gate.blocking({
      permission: 'user',
      run: async ({ name }, caller) => {
        const { header, kv } = await new WaitQueue(deps, name, caller).first();
        if (kv === undefined) throw new ConfetdError('unknown', 'election: no leader');
        return { header, kv };
      },
    }),
    observe: gate.stream({
      permission: ({ name }) => [{ ...waiterRange(name), access: 'read' }],
      run: ({ name }, caller, signal) => observeLeaders(deps, name, caller, signal),
    }),
    resign: gate.blocking({
      permission: 'user',
      run: async ({ leader }, caller) => {
        const { name, key, rev } = requireLeaderKey(leader);
        const { header } = await new WaitQueue(deps, name, caller).remove({ key, revision: rev });
        return { header };
      },
    }),
  };
}

/**
 * Yields the current leader, each value that it proclaims, and every later leader. A leader that resigns quickly may be
 * missed.
 */
async function* observeLeaders(
  deps: ElectionDeps,
  name: Buffer,
  caller: Caller,
  signal: AbortSignal,
): AsyncGenerator<LeaderResponse, void> {
  const { member, headers } = deps;
  const queue = new WaitQueue(deps, name, caller);
  for (;;) {
    const { header, kv } = await queue.first();
    signal.throwIfAborted();
    const filters = { startRevision: (header?.revision ?? 0) + 1, noPut: false, noDelete: false };
    if (kv === undefined) {
      for await (const _ of watchBatches(
        member,
        { ...waiterRange(name), ...filters, noDelete: true },
        signal,
      ))
        break;
      continue;
    }
    yield { header, kv };
    const leaderWatch = { key: toByteString(kv.key), end: '', ...filters };
    for await (const { revision, events } of watchBatches(member, leaderWatch, signal)) {
      const [event] = events;
      if (event === undefined || event.type === 'delete') break;
      yield { header: headers.at(revision), kv: toRpcKeyValue(event.kv) };
    }
  }
}

function requireLeaderKey(leader: LeaderKey | undefined): LeaderKey {
  if (leader !== undefined) return leader;
  throw new ConfetdError('unknown', '"leader" field must be provided');
}

function notLeader(): ConfetdError {
  return new ConfetdError('unknown', 'election: not leader');
}
