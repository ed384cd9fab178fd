// Reading and writing more keys than fit into one request.

import type { Client } from '../../../client/index.ts';
import { flag } from '../../../lib/flags/index.ts';
import {
  type KeyRange,
  lacksPermission,
  messageOf,
  prefixEnd,
  TEMPLATES_DIRECTORY,
  toBytes,
  utf8ToByteString,
  withoutDirectory,
  withoutReserved,
} from '../../../lib/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { type Compare, Compare_CompareResult } from '../../../proto/generated/etcd_rpc.ts';
import { modifiedAt } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import type { RangeSelector } from '../invocation/arguments.ts';

const PAGE = { minKeys: 1_000, maxKeys: 50_000, bytes: 4 << 20 };
const MAX_KEYS = 1_000_000;

export const MAX_TXN_OPS_FLAG = {
  'max-txn-ops': flag.integer("the store's own --max-txn-ops; 128 allows 4,096 changes in one revision", {
    default: 128,
    min: 1,
  }),
};

/** Returns the directory that a prefix stands for: `/app/` for `/app`. The empty prefix stays empty. */
function directoryOf(prefix: string): string {
  return prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
}

/** Whether a key is the prefix or lies below it. The prefix is a path: `/app` has `/app/port`, but not `/apple`. */
export function isUnder(prefix: string, key: string): boolean {
  return key === prefix || key.startsWith(directoryOf(prefix));
}

/** Returns the ranges of the keys that {@link isUnder} selects, in order, without confetd's own keys. */
export function rangesUnder(prefix: string): readonly RangeSelector[] {
  return keyRangesUnder(prefix).map(toSelector);
}

/** Like {@link rangesUnder}, but also without the stored templates. */
export function dataRangesUnder(prefix: string): readonly RangeSelector[] {
  return keyRangesUnder(prefix)
    .flatMap((range) => withoutDirectory(range, TEMPLATES_DIRECTORY))
    .map(toSelector);
}

function keyRangesUnder(prefix: string): readonly KeyRange[] {
  const [path, directory] = [utf8ToByteString(prefix), utf8ToByteString(directoryOf(prefix))];
  const below: KeyRange = { key: directory || '\0', end: prefixEnd(directory) };
  return (path === directory ? [below] : [{ key: path, end: '' }, below]).flatMap(withoutReserved);
}

export function toSelector({ key, end }: KeyRange): RangeSelector {
  return { key: toBytes(key), rangeEnd: toBytes(end) };
}

/** Explains `permission_denied` for {@link rangesUnder}: roles usually cover `/app/` only. Returns other errors as they are. */
export function explainPrefixDenial(prefix: string, error: unknown): unknown {
  if (!lacksPermission(error) || prefix.endsWith('/')) return error;
  return failure(
    prefix === ''
      ? `${messageOf(error)}: give a prefix that this user may read`
      : `${messageOf(error)}: ${prefix} includes the key of that name; for the keys below it, write ${prefix}/`,
  );
}

export interface RangeContents {
  readonly pairs: readonly KeyValue[];
  readonly revision: number;
}

/** Reads ranges page by page, all at one revision, which it returns; 0 means the newest. */
export async function readPages(
  client: Pick<Client, 'range'>,
  ranges: readonly RangeSelector[],
  { revision = 0, keysOnly = false }: { readonly revision?: number; readonly keysOnly?: boolean },
  onPage: (page: RangeContents) => void | Promise<void>,
): Promise<number> {
  let count = 0;
  for (const { key, rangeEnd } of ranges) {
    let limit = PAGE.minKeys;
    for (let start: Buffer | undefined = key; start !== undefined;) {
      const page = await client.range({ key: start, rangeEnd, revision, limit, keysOnly });
      limit = nextPageSize(page.kvs);
      revision ||= page.header?.revision ?? 0;
      count += page.kvs.length;
      if (count > MAX_KEYS) throw failure(`more than ${MAX_KEYS} keys: use a longer prefix`);
      await onPage({ pairs: page.kvs, revision });
      const last = page.kvs.at(-1);
      start = page.more && last !== undefined ? keyAfter(last.key) : undefined;
    }
  }
  return revision;
}

/** Like {@link readPages}, for a caller that keeps all pairs. */
export async function readRanges(
  client: Pick<Client, 'range'>,
  ranges: readonly RangeSelector[],
  atRevision = 0,
): Promise<RangeContents> {
  const pages: (readonly KeyValue[])[] = [];
  const revision = await readPages(
    client,
    ranges,
    { revision: atRevision },
    ({ pairs }) => void pages.push(pairs),
  );
  return { pairs: pages.flat(), revision };
}

export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}

/** Pages are as large as the sizes seen so far allow, because for each page etcd counts all remaining keys. */
function nextPageSize(previous: readonly KeyValue[]): number {
  const bytes = previous.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
  return Math.max(PAGE.minKeys, Math.min(PAGE.maxKeys, Math.floor((previous.length * PAGE.bytes) / bytes)));
}

/** The condition that no key of a range has been put after a revision. */
export function nonePutAfter(revision: number, { key, rangeEnd }: RangeSelector): Compare {
  return { ...modifiedAt(key, revision + 1), rangeEnd, result: Compare_CompareResult.Less };
}

export interface TransactionLimits {
  readonly maxOps: number;
  readonly maxBytes: number;
}

/** Divides items, in order, into as few transactions as possible. */
export function* splitIntoTransactions<Item>(
  items: Iterable<Item>,
  { maxOps, maxBytes }: TransactionLimits,
  sizeInBytes: (item: Item) => number,
): Generator<Item[], void> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = sizeInBytes(item);
    if (batch.length > 0 && (batch.length >= maxOps || bytes + size > maxBytes)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(item);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Describes the revisions of consecutive transactions, such as `revision 7` or `revisions 7 to 9`. */
export function revisionsText(revisions: readonly number[]): string {
  const [first, last] = [revisions[0], revisions.at(-1)];
  return first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
}
