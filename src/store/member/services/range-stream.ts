import type { RangeRequest, RangeResponse } from '../../../proto/generated/etcd_rpc.js';
import type { RangeQuery, RangeResult } from '../../mvcc/index.js';
import { revisionHeader, toRangeQuery, toRangeResponse, toRpcKeyValue } from '../apply/convert.js';

/** Bytes of keys and values after which a part ends: few enough to be converted and encoded within a millisecond or two. */
const PART_BYTES = 64 * 1024;

/**
 * Reads a range at one revision, in parts. Each one is read when the caller asks for it, so nothing is held for a slow
 * one; if the revision is compacted meanwhile, the next part fails with `out_of_range`. As in etcd, only the last part
 * has a header, `more` and the count.
 */
export async function* readInParts(
  request: RangeRequest,
  read: (query: RangeQuery) => RangeResult | Promise<RangeResult>,
): AsyncGenerator<RangeResponse, void> {
  const query: RangeQuery = { ...toRangeQuery(request), order: 'none', target: 'key' };
  if (query.countOnly) {
    yield toRangeResponse(await read(query));
    return;
  }
  let { key, revision } = query;
  let header = revisionHeader(0);
  for (let sent = 0; ; ) {
    const limit = query.limit > 0 ? query.limit - sent : 0;
    const part = await read({ ...query, key, revision, limit, maxBytes: PART_BYTES, skipCount: true });
    if (sent === 0) header = revisionHeader(part.revision);
    if (revision <= 0) revision = part.revision;
    sent += part.kvs.length;
    const kvs = part.kvs.map(toRpcKeyValue);
    const last = part.kvs.at(-1);
    if (last !== undefined) key = `${last.key}\0`;
    if (part.more && sent !== query.limit) {
      yield { header: undefined, kvs, more: false, count: 0 };
      continue;
    }
    const rest = part.more ? (await read({ ...query, key, revision, limit: 0, countOnly: true })).count : 0;
    yield { header, kvs, more: part.more, count: sent + rest };
    return;
  }
}
