import { type Entry, type FleetApi, toEntry } from '../../../../src/fleet/api.ts';
import { slotsOf, waitingOf } from '../../../../src/fleet/queue/keys.ts';
import { RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';

/** The slots that are held, and the number of waiting entries. */
export async function readQueue(
  api: Pick<FleetApi, 'range'>,
  prefix: string,
): Promise<{ readonly slots: readonly Entry[]; readonly waiting: number }> {
  const [slots, waiting] = await Promise.all([
    api.range(RangeRequest.fromPartial(slotsOf(prefix))),
    api.range(RangeRequest.fromPartial({ ...waitingOf(prefix), countOnly: true })),
  ]);
  return { slots: slots.kvs.filter(({ lease }) => lease !== 0n).map(toEntry), waiting: waiting.count };
}
