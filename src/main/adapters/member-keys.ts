import type { KeyChange, LocalMember } from '../../fleet/index.ts';
import { byteStringToUtf8, ConfetdError, etcdMessage, toByteString } from '../../lib/index.ts';
import { byteText } from '../../lib/text/index.ts';
import { MemberListRequest } from '../../proto/generated/etcd_rpc.ts';
import { INTERNAL_PRINCIPAL } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import type { StoreEvent } from '../../store/mvcc/index.ts';

/**
 * Lets host reports, hooks and rollouts use this process's member as their store. The requests are internal, so
 * they need no credentials.
 */
export function memberKeys(member: MemberService): LocalMember {
  return {
    memberList: () => member.memberList(MemberListRequest.fromPartial({ linearizable: false })),
    hasUsers: async () => (await member.users.status()).enabled,
    onClusterChange: (listener) => member.onHealthChange(listener),
    range: (request) => member.range(request, INTERNAL_PRINCIPAL),
    txn: async (request) => await member.txn(request, INTERNAL_PRINCIPAL),
    leaseGrant: (request) => member.leases.grant(request, INTERNAL_PRINCIPAL),
    leaseRevoke: (request) => member.leases.revoke(request, INTERNAL_PRINCIPAL),
    leaseKeepAlive: async (id) => {
      // A host that receives no changes must not look alive to the others, nor keep its locks.
      if (member.stallCause !== undefined) throw new ConfetdError('unavailable', member.stallCause);
      return await member.leases.keepAlive(id);
    },
    watch({ key, rangeEnd }, { revision }, listener) {
      const range = { key: toByteString(key), end: toByteString(rangeEnd) };
      let isClosed = false;
      // The store calls its watchers while it applies an entry, so they must not call it back at once.
      const later = (task: () => void): void => queueMicrotask(() => isClosed || task());
      const watcher = member.watch(
        { ...range, startRevision: revision + 1, noPut: false, noDelete: false },
        {
          deliver: ({ events }) => {
            const changes = events.map(toKeyChange);
            later(() => listener.changes(changes));
            return true;
          },
          compacted: () => later(() => listener.ended(etcdMessage('compacted'))),
        },
      );
      return {
        close: () => {
          isClosed = true;
          watcher.cancel();
        },
      };
    },
  };
}

export function toKeyChange({ type, kv }: StoreEvent): KeyChange {
  const { lease, createRevision, modRevision } = kv;
  const key = byteStringToUtf8(kv.key);
  const entry = { key, value: byteText(kv.value), lease, createRevision, modRevision };
  return { key, entry: type === 'put' ? entry : undefined };
}
