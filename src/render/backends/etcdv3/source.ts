import {
  Client,
  type ClientOptions,
  type UserCredentials,
  type WatchEnd,
  type WatchHandle,
} from '../../../client/index.js';
import {
  type Backoff,
  backoffMs,
  byteStringToUtf8,
  ConfetdError,
  codeOf,
  type KeyRange,
  mapConcurrently,
  messageOf,
  storeOrigin,
  toBytes,
} from '../../../lib/index.js';
import { sleep, unlessAborted } from '../../../lib/io/index.js';
import { bytesOf } from '../../../lib/text/index.js';
import { KVService, RangeRequest } from '../../../proto/generated/etcd_rpc.js';
import {
  configuredBackoff,
  type History,
  type Pair,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourcePosition,
  type SourceSubscription,
  Subscriptions,
  type Subtree,
} from '../source.js';
import { keyRanges, spanningRange } from '../subtree.js';
import { decodePage, type PairsPage } from './decode.js';
import { MAX_CONCURRENT_RANGES, WatchPosition } from './position.js';

/** etcd's notation for the newest revision. */
const NEWEST = 0;
const RANGE_PAIRS = { ...KVService.range, responseDeserialize: decodePage };
/** Used when there are no subtrees: a read that finds nothing still returns the revision. */
const NO_KEY: KeyRange = { key: '\0', end: '' };
/** Chosen by measurement: for each page, etcd walks the whole remaining range to count it. */
const PAGE_SIZE = 25_000;
/** Longer than it takes to detect a hung member, so that time remains to try the next one. */
const REQUEST_TIMEOUT_MS = 15_000;
const MAX_READ_ATTEMPTS = 10;
const WATCH_BACKOFF: Backoff = { initialMs: 50, maxMs: 5_000 };

export interface EtcdV3Options extends ClientOptions {
  /** Maximum number of pairs per request; 25,000 by default. */
  readonly pageSize?: number;
  /** Delay before a broken watch is restored, and the maximum to which it is doubled; 50 ms and 5 s by default. */
  readonly initialRetryMs?: number;
  readonly maxRetryMs?: number;
}

/** The keys of a cluster with etcd's v3 API, which is either etcd or a remote confetd. */
export class EtcdV3Source implements Source {
  readonly name = 'etcdv3';
  readonly canResume = true;
  readonly history: History;
  readonly #cluster: Cluster;
  readonly #subscriptions = new Subscriptions();

  constructor(options: EtcdV3Options) {
    this.#cluster = { ...options, client: new Client({ requestTimeoutMs: REQUEST_TIMEOUT_MS, ...options }) };
    this.history = {
      loadAt: (subtrees, revision, signal) => this.#loadAt(subtrees, revision, signal),
      deletedAt: (key, from, to, signal) => this.#deletedAt(key, from, to, signal),
    };
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    try {
      return (await readNewest(this.#cluster, subtrees, signal)).snapshot;
    } catch (error) {
      const message = messageOf(error);
      throw this.#failure(explainAuthError(message, subtrees, this.#cluster.credentials) ?? message, error);
    }
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    let position: WatchPosition | undefined;
    const onWatch = (current: WatchPosition | undefined): void => {
      position = current;
    };
    return {
      ...this.#subscriptions.start((signal) =>
        listAndWatch(this.#cluster, subtrees, listener, onWatch, signal),
      ),
      catchUp: (revision, signal) => catchUp(this.#cluster, () => position, revision, signal),
    };
  }

  async #loadAt(subtrees: readonly Subtree[], revision: number, signal: AbortSignal): Promise<Snapshot> {
    try {
      return (await readAt(this.#cluster, subtrees, revision, signal)).snapshot;
    } catch (error) {
      if (codeOf(error) !== 'out_of_range') throw this.#failure(messageOf(error), error);
      // Only the newest revision shows whether the requested one is compacted or in the future.
      const { revision: newest } = await this.load([], signal);
      const message =
        revision > newest
          ? `revision ${revision} is in the future: the newest is ${newest}`
          : `revision ${revision} has been compacted: use a later one, up to ${newest}`;
      throw this.#failure(message, error);
    }
  }

  /** Binary search over the revisions, which takes a logarithmic number of small reads. */
  async #deletedAt(key: string, from: number, to: number, signal: AbortSignal): Promise<number | undefined> {
    const existsAt = async (revision: number): Promise<boolean> => {
      const request = { key: bytesOf(key), countOnly: true, revision };
      return (await this.#cluster.client.range(request, { signal })).count > 0;
    };
    try {
      if (!(await existsAt(from))) return undefined;
      let [present, absent] = [from, to];
      while (absent - present > 1) {
        const middle = present + Math.floor((absent - present) / 2);
        if (await existsAt(middle)) present = middle;
        else absent = middle;
      }
      return absent;
    } catch (error) {
      throw this.#failure(messageOf(error), error);
    }
  }

  #failure(message: string, cause: unknown): ConfetdError {
    return new ConfetdError('source', `etcdv3 (${this.#cluster.endpoints.join(', ')}): ${message}`, {
      cause,
    });
  }

  async close(): Promise<void> {
    await this.#subscriptions.close();
    this.#cluster.client.close();
  }
}

/** The connection to a cluster, and the settings of its source. */
interface Cluster extends EtcdV3Options {
  readonly client: Client;
}

interface ClusterSnapshot {
  readonly snapshot: Snapshot;
  readonly clusterId: bigint;
  readonly raftTerm: number;
}

/**
 * Reads subtrees at the newest revision. Starts over if the revision is compacted, or the cluster replaced, during the
 * read.
 */
async function readNewest(
  cluster: Cluster,
  subtrees: readonly Subtree[],
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readAt(cluster, subtrees, NEWEST, signal);
    } catch (error) {
      if (codeOf(error) !== 'out_of_range' || attempt >= MAX_READ_ATTEMPTS) throw error;
    }
  }
}

/** Reads subtrees at a position, or at the newest revision if the cluster's history doesn't contain it. */
async function readResumed(
  cluster: Cluster,
  subtrees: readonly Subtree[],
  from: SourcePosition | undefined,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const newest = await readNewest(cluster, subtrees, signal);
  const { origin, revision: currentRevision } = newest.snapshot;
  if (from?.origin !== origin || from.revision >= currentRevision) return newest;
  try {
    const earlier = await readAt(cluster, subtrees, from.revision, signal);
    return { ...earlier, snapshot: { ...earlier.snapshot, currentRevision } };
  } catch (error) {
    if (codeOf(error) === 'out_of_range') return newest;
    throw error;
  }
}

/**
 * Reads subtrees at one revision, in pages.
 * @throws `out_of_range` if the revision is compacted or in the future, or if another cluster responds to a later page.
 */
async function readAt(
  { client, clock, pageSize: limit = PAGE_SIZE }: Cluster,
  subtrees: readonly Subtree[],
  requestedRevision: number,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const page = ({ key, end }: KeyRange, revision: number): Promise<PairsPage> => {
    const request = RangeRequest.fromPartial({ key: toBytes(key), rangeEnd: toBytes(end), limit, revision });
    // Doesn't read from a partitioned member: that could block, or return older data than was seen before.
    return client.call(RANGE_PAIRS, request, 'read', { signal, requireLeader: true });
  };
  const [first = NO_KEY, ...others] = keyRanges(subtrees);
  // The revision of the first page applies to all others.
  const firstPage = await page(first, requestedRevision);
  const { clusterId, raftTerm } = firstPage.header;
  const revision = requestedRevision === NEWEST ? firstPage.header.revision : requestedRevision;
  const read = async (range: KeyRange, startPage: PairsPage): Promise<Pair[][]> => {
    const pages: Pair[][] = [];
    let current = startPage;
    for (let from = current.nextKey; from !== undefined; from = current.nextKey) {
      const next = page({ key: from.toString('latin1'), end: range.end }, revision);
      // Decodes this page while the next one is in flight. Yielding first lets that request be sent.
      const decoded = clock.yield().then(current.pairs);
      const [pairs, nextPage] = await Promise.all([decoded, next]);
      if (nextPage.header.clusterId !== clusterId)
        throw new ConfetdError('out_of_range', 'another cluster responded');
      pages.push(pairs);
      current = nextPage;
    }
    pages.push(current.pairs());
    return pages;
  };
  const start = { header: firstPage.header, pairs: () => [] };
  const parts = await mapConcurrently(others, MAX_CONCURRENT_RANGES, (range) =>
    read(range, { ...start, nextKey: toBytes(range.key) }),
  );
  const pairs = (await read(first, firstPage)).concat(...parts).flat();
  return { snapshot: { origin: storeOrigin(clusterId, raftTerm), revision, pairs }, clusterId, raftTerm };
}

/**
 * Runs one subscription: loads a snapshot, then watches the range that spans the subtrees, and starts over when the
 * watch can't continue. `onWatch` gets the position of each watch, and undefined when it has ended.
 */
async function listAndWatch(
  cluster: Cluster,
  subtrees: readonly Subtree[],
  listener: SourceListener,
  onWatch: (position: WatchPosition | undefined) => void,
  signal: AbortSignal,
): Promise<void> {
  const { client, clock, random, credentials } = cluster;
  const backoff = configuredBackoff(cluster, WATCH_BACKOFF);
  /** The reason that was reported for the current outage; undefined while the source is connected. */
  let outage: string | undefined;

  function reportOutage(message: string): void {
    const authError = explainAuthError(message, subtrees, credentials);
    const reason = authError ?? message;
    // An outage is reported once, unless it turns into an authorization error, which needs an operator.
    if (reason === outage || (outage !== undefined && authError === undefined)) return;
    outage = reason;
    listener.disconnected(reason, undefined, ETCD_AUTH_ERROR.exec(message)?.[0]);
  }

  /** Resolves with the reason when the watch can't continue, or with undefined if it was closed. */
  async function watch({ snapshot, clusterId, raftTerm }: ClusterSnapshot): Promise<WatchEnd | undefined> {
    if (signal.aborted) return undefined;
    const { revision } = snapshot;
    const position = new WatchPosition(subtrees, snapshot, listener);
    onWatch(position);
    const { key, end } = spanningRange(subtrees);
    let handle: WatchHandle | undefined;
    const ended = new Promise<WatchEnd>((resolve) => {
      handle = client.watch(
        {
          key: toBytes(key),
          rangeEnd: toBytes(end),
          startRevision: revision + 1,
          progressNotify: true,
          clusterId,
          seen: { revision, raftTerm },
        },
        {
          created: (_response, endpoint) => {
            outage = undefined;
            listener.connected(endpoint);
          },
          events: ({ events }) => {
            position.events(events);
          },
          // Progress notifications advance an idle watch, so that its revision isn't compacted.
          progress: ({ header }) => position.progress(header?.revision ?? 0),
          lost: reportOutage,
          ended: resolve,
        },
      );
    });
    const reason = await unlessAborted(ended, signal);
    onWatch(undefined);
    if (reason === undefined) handle?.close();
    return reason;
  }

  for (let attempt = 0; !signal.aborted; attempt++) {
    try {
      const loaded = await readResumed(cluster, subtrees, listener.resumeFrom?.(), signal);
      if (signal.aborted) return;
      listener.snapshot(loaded.snapshot);
      // The read was linearizable, so this is the store's newest revision.
      listener.newest?.(loaded.snapshot.currentRevision ?? loaded.snapshot.revision);
      const startMs = clock.monotonicMs();
      const end = await watch(loaded);
      if (end === undefined) return;
      if (clock.monotonicMs() - startMs > WATCH_BACKOFF.maxMs) attempt = 0;
      // A compaction isn't an outage, because the keys can be loaded again. Any other reason means that the store may
      // have been replaced.
      if (end.kind !== 'compacted') reportOutage(end.reason);
    } catch (error) {
      if (signal.aborted) return;
      reportOutage(messageOf(error));
    }
    await sleep(clock, backoffMs(attempt, backoff, random), signal);
  }
}

/**
 * Implements {@link SourceSubscription.catchUp}. `position` returns the position of the current watch, if there is one.
 */
async function catchUp(
  { client, clock, random }: Cluster,
  position: () => WatchPosition | undefined,
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    // Waits first, because the watch delivers most revisions by itself.
    await sleep(clock, backoffMs(attempt, WATCH_BACKOFF, random), signal);
    const current = position();
    if (signal.aborted || (current?.revision ?? 0) >= revision) return;
    // Errors are ignored here, because the watch reports it if the cluster can't be reached.
    const newest = await current?.unchangedUntil(client, signal).catch(() => undefined);
    if (newest !== undefined && current === position()) current?.progress(newest);
  }
}

/** etcd's API identifies its errors by their text. */
const ETCD_AUTH_ERROR = /etcdserver: (?:user name is empty|permission denied|authentication failed)/;

/**
 * Returns etcd's message for an authentication or permission error, together with advice on how to fix it. Returns
 * undefined for any other error.
 */
function explainAuthError(
  reason: string,
  subtrees: readonly Subtree[],
  credentials: UserCredentials | undefined,
): string | undefined {
  if (/user name is empty/.test(reason))
    return `the cluster requires a user: set --username and --password (${reason})`;
  if (/authentication failed|invalid auth token/.test(reason) && credentials !== undefined)
    return `the cluster rejected the user ${credentials.username}: check --username and --password (${reason})`;
  if (!/permission denied/.test(reason)) return undefined;
  const user = credentials === undefined ? 'the user of this daemon' : `the user ${credentials.username}`;
  return `${user} needs a role with read access to ${describeAccess(subtrees)} (${reason})`;
}

/** Describes the range that is watched, with the command that grants access to it. */
function describeAccess(subtrees: readonly Subtree[]): string {
  const { key, end } = spanningRange(subtrees);
  if (subtrees.includes('')) return 'all keys: confetctl role grant-permission ROLE read --prefix ""';
  const [from, to] = [key, end].map((bound) => JSON.stringify(byteStringToUtf8(bound)));
  return `the keys of its templates: confetctl role grant-permission ROLE read ${from} ${to}`;
}
