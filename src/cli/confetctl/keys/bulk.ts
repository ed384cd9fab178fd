import type { Client } from '../../../client/index.js';
import type { RangeResponse } from '../../../proto/generated/etcd_rpc.js';
import type { Selection } from '../arguments.js';

const PAGE_KEYS = 1_000;
/** Limit for the keys and values of one transaction; etcd refuses requests of more than 1.5 MiB. */
const MAX_TXN_BYTES = 1024 * 1024;

/** Reads a range page by page, all at one revision; 0 means the newest. */
export async function* pagesOf(
  client: Pick<Client, 'range'>,
  { key, rangeEnd }: Selection,
  revision = 0,
): AsyncGenerator<RangeResponse['kvs'], void> {
  let [from, at] = [key, revision];
  for (;;) {
    const page = await client.range({ key: from, rangeEnd, revision: at, limit: PAGE_KEYS });
    at ||= page.header?.revision ?? 0;
    yield page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    from = Buffer.concat([last.key, Buffer.of(0)]);
  }
}

/** Divides changes, in order, into as few transactions as possible. */
export function* transactionsOf<Change>(
  changes: Iterable<Change>,
  maxOps: number,
  bytesOf: (change: Change) => number,
): Generator<Change[], void> {
  let part: Change[] = [];
  let bytes = 0;
  for (const change of changes) {
    const size = bytesOf(change);
    if (part.length > 0 && (part.length >= maxOps || bytes + size > MAX_TXN_BYTES)) {
      yield part;
      [part, bytes] = [[], 0];
    }
    part.push(change);
    bytes += size;
  }
  if (part.length > 0) yield part;
}
