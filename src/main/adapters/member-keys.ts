import type { LocalMember } from '../../fleet/index.js';
import { byteStringToUtf8, prefixEnd, utf8ToByteString } from '../../lib/index.js';
import { byteText } from '../../lib/text/index.js';
import { MemberListRequest } from '../../proto/generated/etcd_rpc.js';
import { INTERNAL_PRINCIPAL } from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import type { Watcher } from '../../store/mvcc/index.js';

/**
 * Lets host reports, registrations and rollouts use this process's member as their store. The requests are internal, so
 * they need no credentials.
 */
export function memberKeys(member: MemberService): LocalMember {
  return {
    clusterSize: async () =>
      (await member.memberList(MemberListRequest.fromPartial({ linearizable: false }))).members.length,
    onClusterChange: (listener) => member.onHealthChange(listener),
    range: (request) => member.range(request, INTERNAL_PRINCIPAL),
    txn: async (request) => await member.txn(request, INTERNAL_PRINCIPAL),
    leaseGrant: (request) => member.leaseGrant(request, INTERNAL_PRINCIPAL),
    leaseRevoke: (request) => member.leaseRevoke(request, INTERNAL_PRINCIPAL),
    leaseKeepAlive: (id) => member.leaseKeepAlive(id),
    watch(prefix, onPut) {
      const key = utf8ToByteString(prefix);
      const spec = { key, end: prefixEnd(key), startRevision: 0, noPut: false, noDelete: true };
      let watcher: Watcher | undefined;
      const watch = () => {
        watcher = member.watch(spec, {
          deliver: ({ events }) => {
            for (const { kv } of events) onPut(byteStringToUtf8(kv.key), byteText(kv.value));
            return true;
          },
          compacted: () => queueMicrotask(watch),
        });
      };
      watch();
      return { close: () => watcher?.cancel() };
    },
  };
}
