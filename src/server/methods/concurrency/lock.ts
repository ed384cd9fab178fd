import { ConfetdError } from '../../../lib/index.ts';
import type { LockService } from '../../../proto/generated/etcd_lock.ts';
import { DeleteRangeRequest } from '../../../proto/generated/etcd_rpc.ts';
import type { MemberGate, ServiceMethods } from '../method.ts';
import { WaitQueue, type WaitQueueDeps, withUnknownCode } from './wait-queue.ts';

const NO_VALUE = Buffer.alloc(0);

/** etcd's service for locks: the client that is first in the queue of a name holds the lock. */
export function lockMethods(deps: WaitQueueDeps, gate: MemberGate): ServiceMethods<typeof LockService> {
  return {
    lock: gate.blocking({
      permission: 'user',
      run: async ({ name, lease }, caller, signal) => {
        const queue = new WaitQueue(deps, name, caller);
        const waiter = await queue.enqueue(lease, NO_VALUE);
        try {
          const header = await queue.waitUntilFirst(waiter, signal);
          if (header === undefined) throw new ConfetdError('unknown', 'mutex: session is expired');
          // A client that has disconnected would never learn that it holds the lock.
          signal.throwIfAborted();
          return { header, key: waiter.key };
        } catch (error) {
          await queue.abandon(waiter);
          throw error;
        }
      },
    }),
    unlock: gate.blocking({
      permission: 'user',
      run: async ({ key }, caller) => {
        const request = DeleteRangeRequest.fromPartial({ key });
        const { header } = await withUnknownCode(() => deps.KV.deleteRange(request, caller));
        return { header };
      },
    }),
  };
}
