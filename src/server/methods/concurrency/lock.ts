import { ConfetdError } from '../../../lib/index.js';
import type { LockService } from '../../../proto/generated/etcd_lock.js';
import { DeleteRangeRequest } from '../../../proto/generated/etcd_rpc.js';
import type { MemberGate, ServiceMethods } from '../method.js';
import { passedOn, Queue, type QueueParts } from './wait-queue.js';

const NO_VALUE = Buffer.alloc(0);

/** etcd's service for locks: the client that is first in the queue of a name holds the lock. */
export function lockMethods(parts: QueueParts, gate: MemberGate): ServiceMethods<typeof LockService> {
  return {
    lock: gate.waiting({
      permission: 'user',
      run: async ({ name, lease }, caller, signal) => {
        const queue = new Queue(parts, name, caller);
        const place = await queue.enter(lease, NO_VALUE);
        try {
          const header = await queue.untilFirst(place, signal);
          if (header === undefined) throw new ConfetdError('unknown', 'mutex: session is expired');
          // The client would not know that it holds the lock.
          signal.throwIfAborted();
          return { header, key: place.key };
        } catch (error) {
          await queue.giveUp(place);
          throw error;
        }
      },
    }),
    unlock: gate.waiting({
      permission: 'user',
      run: async ({ key }, caller) => {
        const request = DeleteRangeRequest.fromPartial({ key });
        const { header } = await passedOn(() => parts.KV.deleteRange(request, caller));
        return { header };
      },
    }),
  };
}
