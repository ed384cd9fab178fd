import { ConfetdError, toByteString } from '../../../lib/index.js';
import type { ElectionService, LeaderKey, LeaderResponse } from '../../../proto/generated/etcd_election.js';
import type { Caller } from '../../../store/auth/index.js';
import { toRpcKeyValue } from '../../../store/index.js';
import type { MemberGate, ServiceMethods } from '../method.js';
import type { ResponseHeaders } from '../response-headers.js';
import { changes, placesOf, Queue, type QueueParts } from './wait-queue.js';

interface ElectionParts extends QueueParts {
  readonly headers: ResponseHeaders;
}

/** etcd's service for elections: the candidate that is first in the queue of a name leads. */
export function electionMethods(
  parts: ElectionParts,
  gate: MemberGate,
): ServiceMethods<typeof ElectionService> {
  return {
    campaign: gate.waiting({
      permission: 'user',
      run: async ({ name, lease, value }, caller, signal) => {
        const queue = new Queue(parts, name, caller);
        const place = await queue.enter(lease, value);
        const { key, revision: rev, previous } = place;
        try {
          // A client that returns to its candidacy may announce another value.
          const changed = previous !== undefined && !previous.equals(value);
          if (changed && (await queue.change(place, value)) === undefined) throw notLeader();
          if ((await queue.untilFirst(place, signal)) === undefined) throw notLeader();
          return { header: place.header, leader: { name, key, rev, lease: place.lease } };
        } catch (error) {
          await queue.giveUp(place);
          throw error;
        }
      },
    }),
    proclaim: gate.waiting({
      permission: 'user',
      run: async ({ leader, value }, caller) => {
        const { name, key, rev } = given(leader);
        const header = await new Queue(parts, name, caller).change({ key, revision: rev }, value);
        if (header === undefined) throw notLeader();
        return { header };
      },
    }),
    leader: gate.waiting({
      permission: 'user',
      run: async ({ name }, caller) => {
        const { header, kv } = await new Queue(parts, name, caller).first();
        if (kv === undefined) throw new ConfetdError('unknown', 'election: no leader');
        return { header, kv };
      },
    }),
    observe: gate.stream({
      permission: ({ name }) => [{ ...placesOf(name), access: 'read' }],
      run: ({ name }, caller, signal) => leaders(parts, name, caller, signal),
    }),
    resign: gate.waiting({
      permission: 'user',
      run: async ({ leader }, caller) => {
        const { name, key, rev } = given(leader);
        const { header } = await new Queue(parts, name, caller).leave({ key, revision: rev });
        return { header };
      },
    }),
  };
}

/** The current leader, each new value that it announces, and every later leader. Short terms may be missed. */
async function* leaders(
  parts: ElectionParts,
  name: Buffer,
  caller: Caller,
  signal: AbortSignal,
): AsyncGenerator<LeaderResponse, void> {
  const { member, headers } = parts;
  const queue = new Queue(parts, name, caller);
  for (;;) {
    const { header, kv } = await queue.first();
    signal.throwIfAborted();
    const filters = { startRevision: (header?.revision ?? 0) + 1, noPut: false, noDelete: false };
    if (kv === undefined) {
      for await (const _ of changes(member, { ...placesOf(name), ...filters, noDelete: true }, signal)) break;
      continue;
    }
    yield { header, kv };
    const term = { key: toByteString(kv.key), end: '', ...filters };
    for await (const { revision, events } of changes(member, term, signal)) {
      const [event] = events;
      if (event === undefined || event.type === 'delete') break;
      yield { header: headers.at(revision), kv: toRpcKeyValue(event.kv) };
    }
  }
}

function given(leader: LeaderKey | undefined): LeaderKey {
  if (leader !== undefined) return leader;
  throw new ConfetdError('unknown', '"leader" field must be provided');
}

function notLeader(): ConfetdError {
  return new ConfetdError('unknown', 'election: not leader');
}
