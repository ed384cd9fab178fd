import {
  ConfetdError,
  codeOf,
  type KeyRange,
  mapConcurrently,
  predecessorKey,
  storeOrigin,
  undefinedFor,
} from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { Pair, Snapshot, SourcePosition, Subtree } from '../source.ts';
import { keyRanges } from '../subtree.ts';
import type { ClusterClient } from './client.ts';
import { decodePage, type PairsPage } from './decode.ts';
import type { Fingerprint } from './fingerprint.ts';
import { findSpans, MAX_CONCURRENT_RANGES, mergeRanges, rangeFields, type Span } from './spans.ts';

/** etcd's notation for the newest revision. */
const NEWEST = 0;
/** Used when there are no subtrees: a read that finds nothing still returns the revision. */
const NO_KEY: KeyRange = { key: '\0', end: '' };
/** Chosen by measurement: for each page, etcd walks the whole remaining range to count it. */
const PAGE_SIZE = 25_000;
const MAX_READ_ATTEMPTS = 10;
/** Listing this many names of keys costs about as much as one more request. */
const NAMES_PER_REQUEST = 20;

export interface ReadDeps {
  readonly client: Pick<ClusterClient, 'encodedRange' | 'range'>;
  readonly clock: Clock;
  readonly pageSize?: number;
  readonly onPage?: () => void;
}

export interface ClusterSnapshot {
  readonly snapshot: Snapshot;
  /** Set if restores are looked for. A watch that starts from the snapshot keeps the fingerprint current. */
  readonly fingerprint?: Fingerprint;
  readonly clusterId: bigint;
  readonly raftTerm: number;
  /** Where the pairs are from, and how many are from each span. */
  readonly spans: readonly (Span & { readonly count: number })[];
}

/**
 * Reads subtrees at the newest revision. Starts over if the revision is compacted, or the cluster replaced, during the
 * read.
 */
export async function readNewest(
  deps: ReadDeps,
  subtrees: readonly Subtree[],
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readAt(deps, subtrees, NEWEST, signal);
    } catch (error) {
      if (codeOf(error) !== 'out_of_range' || attempt >= MAX_READ_ATTEMPTS) throw error;
    }
  }
}

/** Reads subtrees at a position. Returns undefined if the cluster's history doesn't contain it. */
export async function readAtPosition(
  deps: ReadDeps,
  subtrees: readonly Subtree[],
  { origin, revision }: SourcePosition,
  signal: AbortSignal,
): Promise<ClusterSnapshot | undefined> {
  const loaded = await readAt(deps, subtrees, revision, signal).catch(undefinedFor('out_of_range'));
  return loaded?.snapshot.origin === origin ? loaded : undefined;
}

/** Reads subtrees at a position, or at the newest revision if the cluster's history doesn't contain it. */
export async function readResumed(
  deps: ReadDeps,
  subtrees: readonly Subtree[],
  from: SourcePosition | undefined,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const newest = await readNewest(deps, subtrees, signal);
  const { origin, revision: currentRevision } = newest.snapshot;
  if (from === undefined || from.revision >= currentRevision) return newest;
  const predecessor = from.origin === origin ? undefined : from.origin;
  if (predecessor !== undefined && !(await continuesFrom(deps, from, signal))) return newest;
  const loaded =
    (await readAtPosition(deps, subtrees, { origin, revision: from.revision }, signal)) ?? newest;
  return { ...loaded, snapshot: { ...loaded.snapshot, currentRevision, predecessor } };
}

/** Whether the cluster was restored from the final snapshot of another store, and that contains the position. */
async function continuesFrom(
  { client }: ReadDeps,
  { origin, revision }: SourcePosition,
  signal: AbortSignal,
): Promise<boolean> {
  const key = Buffer.from(predecessorKey(origin));
  const request = client.range({ key }, { signal, requireLeader: true });
  const kv = (await request.catch(undefinedFor('permission_denied')))?.kvs[0];
  if (kv === undefined) return false;
  // A copy of the key, as by `etcdctl make-mirror`, has a revision that doesn't follow its value.
  const last = kv.modRevision - 1;
  return Buffer.from(kv.value).toString() === String(last) && revision <= last;
}

/**
 * Reads subtrees at one revision, in pages.
 * @throws `out_of_range` if the revision is compacted or in the future, or if another cluster responds to a later page.
 */
export async function readAt(
  { client, clock, pageSize: limit = PAGE_SIZE, onPage }: ReadDeps,
  subtrees: readonly Subtree[],
  requestedRevision: number,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  // Doesn't read from a partitioned member: that could block, or return older data than was seen before.
  const options = { signal, requireLeader: true };
  const call = async (request: Partial<RangeRequest>): Promise<PairsPage> =>
    decodePage(await client.encodedRange(request, options));

  // The revision of the first response applies to all other requests.
  const [{ key } = NO_KEY] = keyRanges(subtrees);
  const { header } = await call({
    ...rangeFields({ key, end: '' }),
    revision: requestedRevision,
    countOnly: true,
  });
  const { clusterId, raftTerm } = header;
  const revision = requestedRevision === NEWEST ? header.revision : requestedRevision;

  function checkCluster(responder: bigint | undefined): void {
    if (responder !== clusterId) throw new ConfetdError('out_of_range', 'another cluster responded');
  }

  async function page(range: KeyRange): Promise<PairsPage> {
    const response = await call({ ...rangeFields(range), limit, revision });
    checkCluster(response.header.clusterId);
    onPage?.();
    return response;
  }

  async function read(range: KeyRange): Promise<Pair[]> {
    const pages: Pair[][] = [];
    let current = await page(range);
    for (let from = current.nextKey; from !== undefined; from = current.nextKey) {
      const next = page({ key: from.toString('latin1'), end: range.end });
      // Decodes this page while the next one is in flight. Yielding first lets that request be sent.
      const decoded = clock.yield().then(current.pairs);
      const [pairs, nextPage] = await Promise.all([decoded, next]);
      pages.push(pairs);
      current = nextPage;
    }
    pages.push(current.pairs());
    return pages.flat();
  }

  /** Many small ranges are merged, which takes the names of the keys between them, but not their values. */
  async function rangesToRead({ bounds, ranges, keysInBounds }: Span): Promise<readonly KeyRange[]> {
    if (keysInBounds === 0) return [];
    const maxNames = Math.min(ranges.length * NAMES_PER_REQUEST, PAGE_SIZE);
    if (ranges.length <= MAX_CONCURRENT_RANGES || keysInBounds > maxNames) return ranges;
    const request = { ...rangeFields(bounds), revision, keysOnly: true, limit: maxNames };
    const response = await client.range(request, options);
    checkCluster(response.header?.clusterId);
    return mergeRanges(
      ranges,
      response.kvs.map(({ key }) => Buffer.from(key).toString('latin1')),
    );
  }

  const found = await findSpans(subtrees, async (range) => {
    const { count } = await client.range({ ...rangeFields(range), revision, countOnly: true }, options);
    return count;
  });
  const parts: Pair[][] = [];
  for (const span of found)
    parts.push((await mapConcurrently(await rangesToRead(span), MAX_CONCURRENT_RANGES, read)).flat());
  return {
    snapshot: { origin: storeOrigin(clusterId, raftTerm), revision, pairs: parts.flat() },
    clusterId,
    raftTerm,
    spans: found.map((span, index) => ({ ...span, count: parts[index]?.length ?? 0 })),
  };
}
