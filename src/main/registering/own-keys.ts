import type { Client, WatchHandle } from '../../client/index.js';
import type { SlotPorts } from '../../fleet/index.js';
import {
  currentProcess,
  type KeysAndLeases,
  ProcessLeases,
  remoteKeys,
  type SlotStore,
  slotStore,
} from '../../fleet/index.js';
import { byteStringToUtf8, prefixEnd, toBytes, utf8ToByteString } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';
import { NodeRandom } from '../../lib/node/index.js';
import { bytesOf, byteText } from '../../lib/text/index.js';
import { Event_EventType } from '../../proto/generated/etcd_kv.js';
import { BY_MEMBER } from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import type { Watcher } from '../../store/mvcc/index.js';

/** What the daemon's own keys need from the store. */
export type OwnKeys = KeysAndLeases & Pick<SlotStore, 'watch'>;

/** The member itself is the author, so this needs no user if authentication is on. */
export function memberKeys(member: MemberService): OwnKeys {
  return {
    range: (request) => member.range(request, BY_MEMBER),
    txn: async (request) => await member.txn(request, BY_MEMBER),
    leaseGrant: (request) => member.leaseGrant(request, BY_MEMBER),
    leaseRevoke: (request) => member.leaseRevoke(request, BY_MEMBER),
    leaseKeepAlive: (id) => member.leaseKeepAlive(id),
    watch(prefix, changed) {
      const key = utf8ToByteString(prefix);
      const spec = { key, end: prefixEnd(key), startRevision: 0, noPut: false, noDelete: true };
      let watcher: Watcher | undefined;
      const watch = () => {
        watcher = member.watch(spec, {
          deliver: ({ events }) => {
            for (const { kv } of events) changed(byteStringToUtf8(kv.key), byteText(kv.value));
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

/** Delay before a watch that was refused is tried again. */
const RETRY_MS = 30_000;

export function clientKeys(client: Client, clock: Clock): OwnKeys {
  return {
    ...remoteKeys(client),
    watch(prefix, changed) {
      const range = { key: bytesOf(prefix), rangeEnd: toBytes(prefixEnd(utf8ToByteString(prefix))) };
      let watching: WatchHandle | undefined;
      let timer: Timer | undefined;
      const watch = () => {
        watching = client.watch(
          { ...range, startRevision: 0 },
          {
            events({ events }) {
              for (const { type, kv } of events)
                if (type === Event_EventType.PUT && kv !== undefined)
                  changed(byteText(kv.key), byteText(kv.value));
              return undefined;
            },
            ended: () => {
              timer = clock.schedule(RETRY_MS, watch);
            },
          },
        );
      };
      watch();
      return {
        close: () => {
          timer?.cancel();
          watching?.close();
        },
      };
    },
  };
}

/** What registrations, reports and rollouts all work with. */
export function ownPorts(keys: OwnKeys, clock: Clock): SlotPorts {
  const random = new NodeRandom();
  const leases = new ProcessLeases(currentProcess(), random.uint32());
  return { store: slotStore(keys), leases, clock, random };
}
