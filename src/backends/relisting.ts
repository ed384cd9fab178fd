import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, messageOf } from '../lib/index.ts';
import { type Clock, sleep, withDeadline } from '../lib/io/index.ts';
import { subtreesToRequest } from './denials.ts';
import { deletionsOf, LocalRevisions } from './local-revisions.ts';
import { READ_TIMEOUT_MS, type Reader, ReadLoops, type RetryDeps, retryDelayMs } from './read-loops.ts';
import {
  type DeletionCause,
  type Denial,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from './source.ts';
import { inSubtree } from './subtree.ts';

/** Changes often come in bursts, and each listing fetches all keys from the store. */
const DEBOUNCE_MS = 20;
/** While a subtree is denied, the store is listed at least this often. */
const DENIAL_RETRY_MS = 10_000;

/** When a store without revisions is listed again. */
export interface RelistOptions {
  /** The store is listed at least this often, unless it is 0. */
  readonly intervalMs: number;
  /** Whether the store is also listed whenever it reports a change. */
  readonly watch: boolean;
}

/** All keys of some subtrees, and a way to learn that they may have changed. */
export interface Listing extends Pick<Snapshot, 'unfiltered' | 'emptyDirectories'> {
  /** The values, by clean key name. */
  readonly keys: ReadonlyMap<string, string>;
  /** The keys to mark with `Pair.isConverted`. */
  readonly converted?: ReadonlySet<string> | undefined;
  /** The keys to mark with `Pair.isPrivate`. */
  readonly private?: ReadonlySet<string> | undefined;
  /** Undefined if all subtrees were read. */
  readonly denials?: readonly Denial[] | undefined;
  /** For messages: the node that responded, and how changes are detected. */
  readonly description: string;
  /**
   * Resolves when a key may have changed since this listing began; rejects if that can no longer be known. Undefined if
   * the store doesn't report changes. The caller aborts the signal when it no longer waits.
   */
  readonly changed: ((signal: AbortSignal) => Promise<void>) | undefined;
  /** Why a key of this listing is missing from the next one; undefined if the store hasn't revealed that. */
  readonly causeOfDeletion?: (key: string) => DeletionCause | undefined;
  /** The version of each subtree that was listed, if the store reports versions. */
  readonly versions?: ReadonlyMap<Subtree, StoreVersion>;
}

/** Distinguishes a store in which keys were deleted from one that was replaced or restored from a backup. */
export interface StoreVersion {
  /** Identifies the data, such as the ID of a cluster or of a mount. */
  readonly id?: string | undefined;
  /** A number that every deletion increases. */
  readonly index?: number;
}

/** A store without revisions, which can only be listed as a whole. */
export interface KeyStore extends Pick<Source, 'mayDeny'>, Pick<Snapshot, 'filter'> {
  readonly name: string;
  /** The nodes, for messages. */
  readonly nodes: string;
  /** Distinguishes the store from others of its kind, if `nodes` doesn't. */
  readonly id?: string;
  /** Whether the store applies the read timeout to each of its requests, so that a listing has none. */
  readonly limitsEachRequest?: boolean;
  /** Increases whenever a connection is lost, even if no request fails because of it. */
  readonly disconnects: number;
  /**
   * Lists all keys of the subtrees; `watch` requests `changed` in the result. Rejects with a message for users, at the
   * latest when the signal aborts.
   */
  list(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Listing>;
  /** Keeps the auth token valid until the signal aborts. Runs from the first subscription on, and never rejects. */
  keepAlive?(signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

export interface RelistingSourceOptions extends RelistOptions, RetryDeps {
  readonly timing?: SourceTiming | undefined;
}

interface ListResult {
  readonly listing: Listing;
  /** The store's `disconnects` when the listing began. */
  readonly disconnects: number;
}

/**
 * Adapts a {@link KeyStore} to a source. The store is listed again whenever something may have changed, and the
 * differences become the next revision (see {@link LocalRevisions}). A listing isn't atomic: it may mix values from
 * different times.
 */
export class RelistingSource implements Source {
  readonly name: string;
  readonly mayDeny: boolean | undefined;
  readonly #store: KeyStore;
  readonly #options: RelistingSourceOptions;
  readonly #subscriptions = new Subscriptions();
  readonly #loops: ReadLoops;
  #isKeptAlive = false;

  constructor(store: KeyStore, options: RelistingSourceOptions) {
    this.name = store.name;
    this.mayDeny = store.mayDeny;
    this.#store = store;
    this.#options = options;
    this.#loops = new ReadLoops(options.clock);
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    const revisions = new LocalRevisions(localOrigin(this.#store), this.#store.filter);
    const listing = await this.#list(subtrees, false, signal);
    revisions.update(listing.keys, listing.converted, listing.private);
    return snapshotOf(revisions, listing);
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    // One keep-alive task serves all subscriptions, until the source is closed.
    if (!this.#isKeptAlive)
      this.#subscriptions.start(async (signal) => await this.#store.keepAlive?.(signal));
    this.#isKeptAlive = true;
    return this.#subscriptions.start((signal) =>
      this.#loops.run(this.#reader(subtrees, listener, signal), listener, signal),
    );
  }

  async refresh(signal: AbortSignal): Promise<boolean> {
    await this.#loops.request(signal);
    return true;
  }

  async close(): Promise<void> {
    await this.#subscriptions.close();
    await this.#store.close();
  }

  #reader(subtrees: readonly Subtree[], listener: SourceListener, signal: AbortSignal): Reader<ListResult> {
    const { clock, random, intervalMs, watch, timing } = this.#options;
    const revisions = new LocalRevisions(localOrigin(this.#store), this.#store.filter);
    let last: ListResult | undefined;
    return {
      read: async () => {
        const { disconnects } = this.#store;
        const listing = await this.#list(subtrees, watch, signal);
        const denial = listing.denials?.find(({ isListOnly }) => !isListOnly);
        if (denial !== undefined && listener.acceptsDenials !== true)
          throw new ConfetdError('source', denial.message);
        return { listing, disconnects };
      },
      describe: ({ listing }) => listing.description,
      deliver: (result, followsOutage) => {
        this.#deliver(result.listing, last, followsOutage, revisions, listener);
        last = result;
      },
      untilDue: ({ listing }, idle) =>
        untilChanged(listing, clock, intervalMs || Number.POSITIVE_INFINITY, idle).catch((error: unknown) => {
          throw this.#sourceError(error);
        }),
      debounceMs: DEBOUNCE_MS,
      retryDelayMs: (failures) => retryDelayMs(random, failures, timing),
    };
  }

  /** Delivers the differences as changes, or a snapshot if what may be read has changed, or the store may have lost keys. */
  #deliver(
    listing: Listing,
    previous: ListResult | undefined,
    followsOutage: boolean,
    revisions: LocalRevisions,
    listener: SourceListener,
  ): void {
    const { denials, unfiltered, emptyDirectories } = listing;
    const changes = revisions.update(listing.keys, listing.converted, listing.private);
    const startsOver =
      previous === undefined ||
      !isDeepStrictEqual([previous.listing.denials, previous.listing.unfiltered], [denials, unfiltered]) ||
      // A new `{}` changes no key, and still releases what was blocked.
      (changes.length === 0 && !isDeepStrictEqual(previous.listing.emptyDirectories, emptyDirectories));
    const last = followsOutage ? undefined : previous;
    const deleted = changes.flatMap((change) => (change.type === 'delete' ? [change.key] : []));
    const isContinuous =
      last?.disconnects === this.#store.disconnects &&
      hasAdvanced(last.listing.versions, listing.versions, deleted);
    const deletions = deletionsOf(changes, (key) => last?.listing.causeOfDeletion?.(key));
    if (startsOver || (deleted.length > 0 && !isContinuous))
      listener.snapshot(snapshotOf(revisions, listing));
    else if (changes.length > 0)
      listener.changes({ revision: revisions.revision, changes, deletions, committedAtMs: undefined });
  }

  async #list(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Listing> {
    const { clock, timing } = this.#options;
    const list = (deadline: AbortSignal): Promise<Listing> =>
      this.#store.list(subtreesToRequest(this, [{ subtrees }]), watch, deadline);
    try {
      if (this.#store.limitsEachRequest) return await list(signal);
      return await withDeadline(clock, timing?.readTimeoutMs ?? READ_TIMEOUT_MS, signal, list);
    } catch (error) {
      throw this.#sourceError(error);
    }
  }

  #sourceError(error: unknown): ConfetdError {
    const { name, nodes } = this.#store;
    return new ConfetdError('source', `${name} (${nodes}): ${messageOf(error)}`, { cause: error });
  }
}

function snapshotOf(revisions: LocalRevisions, { denials, unfiltered, emptyDirectories }: Listing): Snapshot {
  return { ...revisions.snapshot(), denials, unfiltered, emptyDirectories };
}

/** Whether each subtree with a deleted key has a later version of the same data. */
function hasAdvanced(
  before: Listing['versions'],
  current: Listing['versions'],
  deleted: readonly string[],
): boolean {
  return [...(current ?? [])].every(([subtree, { id, index = Number.POSITIVE_INFINITY }]) => {
    const previous = before?.get(subtree);
    const isLater = id === previous?.id && index > (previous?.index ?? -1);
    return isLater || !deleted.some((key) => inSubtree(subtree, key));
  });
}

/** Resolves when something may have changed, or when the polling interval has passed. The caller then aborts the signal. */
async function untilChanged(
  { changed, denials }: Listing,
  clock: Clock,
  intervalMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (denials?.some(({ isListOnly }) => !isListOnly))
    return sleep(clock, Math.min(intervalMs, DENIAL_RETRY_MS), signal);
  if (changed === undefined) return sleep(clock, intervalMs, signal);
  // A store may wait with one request per subtree.
  setMaxListeners(0, signal);
  await Promise.race([changed(signal), sleep(clock, intervalMs, signal)]);
}

/**
 * Returns the `Snapshot.origin` that identifies this store. It must not look like a cluster ID: another process counts
 * revisions from 1 again, which doesn't mean that the history went back.
 */
function localOrigin({ name, nodes, id = nodes }: KeyStore): string {
  return `${name}:${id}`;
}
