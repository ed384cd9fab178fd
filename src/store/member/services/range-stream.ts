import type { RangeRequest, RangeResponse } from '../../../proto/generated/etcd_rpc.ts';
import { type RangeQuery, type RangeResult, toRpcKeyValue } from '../../mvcc/index.ts';
import { revisionHeader, toRangeQuery, toRangeResponse } from '../apply/convert.ts';

/** Bytes of keys and values in one chunk: few enough to be converted and encoded within a millisecond or two. */
const CHUNK_BYTES = 64 * 1024;

/**
 * Reads a range at one revision, in chunks. Each chunk is read on demand, so a slow consumer pins nothing; if the
 * revision is compacted meanwhile, the next chunk fails with `out_of_range`. As in etcd, only the last chunk has a
 * header, `more` and the count.
 */
export async function* streamRange(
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
  for (let sent = 0; ;) {
    const limit = query.limit > 0 ? query.limit - sent : 0;
    const chunk = await read({ ...query, key, revision, limit, maxBytes: CHUNK_BYTES, skipCount: true });
    if (sent === 0) header = revisionHeader(chunk.revision);
    if (revision <= 0) revision = chunk.revision;
    sent += chunk.kvs.length;
    const kvs = chunk.kvs.map(toRpcKeyValue);
    const last = chunk.kvs.at(-1);
    if (last !== undefined) key = `${last.key}\0`;
    if (chunk.more && sent !== query.limit) {
      yield { header: undefined, kvs, more: false, count: 0 };
      continue;
    }
    const remaining = chunk.more
      ? (await read({ ...query, key, revision, limit: 0, countOnly: true })).count
      : 0;
    yield { header, kvs, more: chunk.more, count: sent + remaining };
    return;
  }
}
