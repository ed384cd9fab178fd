import { once } from 'node:events';
import type { ClientOptions, UserCredentials } from '../../client/index.ts';
import {
  type Backoff,
  backoffMs,
  ConfetdError,
  codeOf,
  etcdMessage,
  messageOf,
  TEMPLATES_DIRECTORY,
} from '../../lib/index.ts';
import { sleep, unlessAborted } from '../../lib/io/index.ts';
import { bytesOf } from '../../lib/text/index.ts';
import {
  configuredBackoff,
  type History,
  isRestoredSince,
  type RestoreDeps,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  Subscriptions,
  type Subtree,
} from '../source.ts';
import { outermostSubtrees } from '../subtree.ts';
import type { ClusterClient } from './client.ts';
import { WatchPosition } from './position.ts';
import { ProgressRequests } from './progress-requests.ts';
import {
  type ClusterSnapshot,
  type ReadDeps,
  readAt,
  readAtPosition,
  readNewest,
  readResumed,
} from './read.ts';
import type { RestoreDetector } from './restores.ts';
import { rangeFields } from './spans.ts';

const WATCH_BACKOFF: Backoff = { initialMs: 50, maxMs: 5_000 };
/** Limit for one subscription. Each watcher costs a stream, and a read for each change that another one reports. */
const MAX_WATCHERS = 64;
const MAX_NAMED_SUBTREES = 10;
const NO_LEADER_ADVICE = '; keys can be read only while a majority of the members runs: see confetctl status';

export interface EtcdV3Options extends Pick<ClientOptions, 'endpoints' | 'credentials' | 'clock' | 'random'> {
  /** Has the same endpoints and credentials, and is closed with the source. */
  readonly client: ClusterClient;
  /** Maximum number of pairs per request; 25,000 by default. */
  readonly pageSize?: number;
  /** Delay before a broken watch is restored, and the maximum to which it is doubled; 50 ms and 5 s by default. */
  readonly initialRetryMs?: number;
  readonly maxRetryMs?: number;
  /** Called for each page of a load, unless a load that failed had got as far. */
  readonly onProgress?: (() => void) | undefined;
}

/** The keys of a cluster with etcd's v3 API, which is either etcd or a remote confetd. */
export class EtcdV3Source implements Source {
  readonly name = 'etcdv3';
  readonly canResume = true;
  readonly history: History;
  readonly #cluster: EtcdV3Options;
  readonly #subscriptions = new Subscriptions();
  #restores: Promise<RestoreDetector> | undefined;
  /** The last load, unless it was checked for a restore at once. */
  #unchecked: { readonly subtrees: readonly Subtree[]; readonly snapshot: Snapshot } | undefined;
  /** The most pages that a load has received before it failed. */
  #pagesBeforeFailure = 0;

  constructor(options: EtcdV3Options) {
    this.#cluster = options;
    this.history = {
      loadAt: (subtrees, revision, signal) => this.#loadAt(subtrees, revision, signal),
      deletedAt: (key, from, to, signal) => this.#deletedAt(key, from, to, signal),
    };
  }

  detectRestores(deps: RestoreDeps): void {
    this.#restores = this.#createDetector(deps);
  }

  async checkLastLoad(deps: RestoreDeps, signal: AbortSignal): Promise<number | undefined> {
    if (this.#unchecked === undefined) return undefined;
    const { subtrees, snapshot } = this.#unchecked;
    const restores = await this.#createDetector(deps);
    try {
      return (await restores.check(subtrees, snapshot, signal)).restoredAt;
    } catch (error) {
      throw this.#failure(messageOf(error), error);
    } finally {
      await restores.close();
    }
  }

  async #createDetector(deps: RestoreDeps): Promise<RestoreDetector> {
    const cluster = this.#cluster;
    // Imported on demand, because a run without a state directory doesn't need it.
    const { RestoreDetector } = await import('./restores.ts');
    return new RestoreDetector({
      ...deps,
      clock: cluster.clock,
      read: async (subtrees, at, signal) =>
        (
          (await readAtPosition(cluster, subtrees, at, signal)) ??
          (await readNewest(cluster, subtrees, signal))
        ).snapshot,
    });
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    try {
      const loaded = await this.#withProgress((deps) => readNewest(deps, subtrees, signal));
      if (this.#restores === undefined) this.#unchecked = { subtrees, snapshot: loaded.snapshot };
      return (await checked(await this.#restores, subtrees, loaded, signal)).snapshot;
    } catch (error) {
      const message = messageOf(error);
      throw this.#failure(explainAuthError(message, subtrees, this.#cluster.credentials) ?? message, error);
    }
  }

  async whileReading(subtrees: readonly Subtree[], task: () => Promise<void>): Promise<void> {
    const release = (await this.#restores)?.retain(subtrees);
    await task().finally(release);
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    let position: WatchPosition | undefined;
    const onWatch = (current: WatchPosition | undefined): void => {
      position = current;
    };
    return {
      ...this.#subscriptions.start((signal) =>
        this.whileReading(subtrees, async () =>
          listAndWatch(this.#cluster, await this.#restores, subtrees, listener, onWatch, signal),
        ),
      ),
      catchUp: (revision, signal) => catchUp(this.#cluster, () => position, revision, signal),
    };
  }

  async #loadAt(subtrees: readonly Subtree[], revision: number, signal: AbortSignal): Promise<Snapshot> {
    try {
      return (await this.#withProgress((deps) => readAt(deps, subtrees, revision, signal))).snapshot;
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

  /** Repeating the pages of a failed load is no progress, or retries that always fail halfway would never time out. */
  async #withProgress(read: (deps: ReadDeps) => Promise<ClusterSnapshot>): Promise<ClusterSnapshot> {
    let pages = 0;
    const onPage = (): void => {
      if (++pages > this.#pagesBeforeFailure) this.#cluster.onProgress?.();
    };
    try {
      return await read({ ...this.#cluster, onPage });
    } catch (error) {
      this.#pagesBeforeFailure = Math.max(this.#pagesBeforeFailure, pages);
      throw error;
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
    const advice = message === etcdMessage('noLeader') ? NO_LEADER_ADVICE : '';
    return new ConfetdError('source', `etcdv3 (${this.#cluster.endpoints.join(', ')}): ${message}${advice}`, {
      cause,
    });
  }

  async close(): Promise<void> {
    await this.#subscriptions.close();
    await (await this.#restores)?.close();
    this.#cluster.client.close();
  }
}

/** Checks for a restore, and adds the result to what was loaded. */
async function checked(
  restores: RestoreDetector | undefined,
  subtrees: readonly Subtree[],
  loaded: ClusterSnapshot,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  if (restores === undefined) return loaded;
  const { restoredAt, fingerprint } = await restores.check(subtrees, loaded.snapshot, signal);
  return { ...loaded, fingerprint, snapshot: { ...loaded.snapshot, restoredAt } };
}

/**
 * Runs one subscription: loads a snapshot, and watches its spans. When a watcher breaks, all of them start again where
 * the listener is. `onWatch` gets the position of each watch, and undefined when it has ended.
 *
 * If one of several watchers lags, a hook can get a key's creation and immediate deletion late. It misses both if the
 * connection or the daemon ends in between, or the backlog outgrows the memory.
 */
async function listAndWatch(
  cluster: EtcdV3Options,
  restores: RestoreDetector | undefined,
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

  /** Returns the state to watch from, and delivers it as a snapshot unless the listener has it already. */
  async function load(previous: WatchPosition | undefined): Promise<ClusterSnapshot> {
    const check = (read: ClusterSnapshot) => checked(restores, subtrees, read, signal);
    // After a restore, the cluster may have the same revisions with other keys. Only the keys themselves show that.
    const same = previous && (await readAtPosition(cluster, subtrees, previous, signal));
    if (same !== undefined && previous?.hasDelivered(same.snapshot.pairs) === true) {
      const resumed = await check(same);
      if (!isRestoredSince(previous, resumed.snapshot)) return resumed;
    }
    const from = listener.resumeFrom?.();
    let loaded = await check(await readResumed(cluster, subtrees, from, signal));
    if (from !== undefined && isRestoredSince(from, loaded.snapshot))
      loaded = await check(await readNewest(cluster, subtrees, signal));
    signal.throwIfAborted();
    listener.snapshot(loaded.snapshot);
    // The read was linearizable, so this is the store's newest revision.
    listener.newest?.(loaded.snapshot.currentRevision ?? loaded.snapshot.revision);
    return loaded;
  }

  /** Watches until a watcher breaks or the subscription is closed, and returns the position that it has reached. */
  async function watch(loaded: ClusterSnapshot): Promise<WatchPosition> {
    const { snapshot, clusterId, raftTerm, spans, fingerprint } = loaded;
    const ended = new AbortController();
    const fail = (reason: string): void => {
      if (!ended.signal.aborted) reportOutage(reason);
      ended.abort();
    };
    const onError = (error: unknown): void => fail(messageOf(error));
    const position: WatchPosition = new WatchPosition(subtrees, loaded, {
      client,
      clock,
      listener: {
        changes: (batch) => {
          if (fingerprint !== undefined) restores?.record(subtrees, position, fingerprint);
          listener.changes(batch);
        },
      },
      onError,
      signal: ended.signal,
    });
    if (spans.length > MAX_WATCHERS) {
      fail(
        `the user's permissions split the keys into more than ${MAX_WATCHERS} ranges to watch: grant read access to a common prefix`,
      );
      return position;
    }
    let uncreated = spans.length;
    const handles = position.watchers.map((watcher) => {
      const handle = client.watch(
        {
          ...rangeFields(watcher.span.bounds),
          startRevision: snapshot.revision + 1,
          progressNotify: true,
          clusterId,
          seen: { revision: snapshot.revision, raftTerm },
        },
        {
          created: ({ header }, endpoint) => {
            const send = (): void => handle.requestProgress();
            const memberId = header?.memberId;
            watcher.progressRequests = new ProgressRequests({ client, clock, endpoint, memberId, send });
            if (--uncreated > 0) return;
            outage = undefined;
            listener.connected(endpoint);
          },
          events: ({ events }) => position.events(watcher, events),
          // Progress notifications advance an idle watch, so that its revision isn't compacted.
          progress: ({ header }) => {
            position.progress(watcher, header?.revision ?? 0);
            watcher.progressRequests?.onResponse();
          },
          lost: fail,
          // A compaction isn't an outage, because the keys can be loaded again.
          ended: ({ kind, reason }) => (kind === 'compacted' ? ended.abort() : fail(reason)),
        },
      );
      return handle;
    });
    onWatch(position);
    // The keys of another subscription may show a restore that these keys don't.
    const onRestore = (): void => ended.abort();
    restores?.listeners.add(onRestore);
    if (restores?.restoredAt === snapshot.restoredAt)
      await unlessAborted(once(ended.signal, 'abort'), signal);
    restores?.listeners.delete(onRestore);
    ended.abort();
    onWatch(undefined);
    for (const handle of handles) handle.close();
    return position;
  }

  let position: WatchPosition | undefined;
  for (let attempt = 0; !signal.aborted; attempt++) {
    try {
      const loaded = await load(position);
      const startMs = clock.monotonicMs();
      position = await watch(loaded);
      if (clock.monotonicMs() - startMs > WATCH_BACKOFF.maxMs) attempt = 0;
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
  { clock, random }: EtcdV3Options,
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
    if (current !== undefined)
      await unlessAborted(
        current.advanceToNewest().catch(() => {}),
        signal,
      );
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

/** Describes the keys that must be readable, with the command that grants access to them. */
function describeAccess(subtrees: readonly Subtree[]): string {
  const [first = '', ...others] = outermostSubtrees(subtrees);
  if (first === '') return 'all keys: confetctl role grant-permission ROLE read --prefix ""';
  const range = `${JSON.stringify(first)} ${JSON.stringify(`${first}0`)}`;
  const named = others.slice(0, MAX_NAMED_SUBTREES);
  if (others.length > named.length) named.push(`${others.length - named.length} more`);
  const more = named.length === 0 ? '' : `, and the same for ${named.join(', ')}`;
  const set = subtrees.some((one) => one.startsWith(TEMPLATES_DIRECTORY))
    ? ', and to its --template-set'
    : '';
  return `the keys of its templates${set}: confetctl role grant-permission ROLE read ${range}${more}`;
}
