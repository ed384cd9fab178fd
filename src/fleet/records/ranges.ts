import { RangeRequest, type ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import { rangeOp } from '../../proto/index.ts';
import { type ByteRange, type Entry, type FleetApi, toEntry } from '../api.ts';

export async function readRange(api: Pick<FleetApi, 'range'>, range: ByteRange): Promise<Entry[]> {
  return (await api.range(RangeRequest.fromPartial(range))).kvs.map(toEntry);
}

/** Reads several ranges in one transaction. */
export async function readRanges(
  api: Pick<FleetApi, 'txn'>,
  requests: readonly Partial<RangeRequest>[],
): Promise<{ readonly header: ResponseHeader | undefined; readonly ranges: readonly Entry[][] }> {
  const { header, responses } = await api.txn({ compare: [], success: requests.map(rangeOp), failure: [] });
  const ranges = responses.map(({ response }) =>
    response?.$case === 'responseRange' ? response.value.kvs.map(toEntry) : [],
  );
  return { header, ranges };
}
