import { setMaxListeners } from 'node:events';
import { ConfetdError, messageOf } from '../../lib/index.js';
import { type Clock, sleep, withDeadline } from '../../lib/io/index.js';
import { CountedKeys } from './local-revisions.js';
import { type PollPorts, READ_TIMEOUT_MS, retryMs } from './polling.js';
import {
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from './source.js';
import { inSubtree, outermost } from './subtree.js';

/** When a store without revisions is listed again. */
export interface RelistOptions {
  /** The store is listed at least this often. */
  readonly intervalMs: number;
  /** Whether the store is also listed whenever it reports a change. */
  readonly watch: boolean;
}

/** All keys of some subtrees, and a way to learn that they may have changed. */
export interface Reading {
  /** The values by clean key name. */
  readonly keys: ReadonlyMap<string, string>;
  /** The node that responded, and how changes are detected. */
  readonly where: string;
  /**
   * Resolves when a key may have changed since this read began; rejects if that can no longer be known. Undefined if
   * the store doesn't report changes. The caller aborts the signal when it no longer waits.
   */
  readonly changed: ((signal: AbortSignal) => Promise<void>) | undefined;
  /** The version of each subtree that was read, as far as the store tells it. */
  readonly versions?: ReadonlyMap<Subtree, Version>;
}

/** Tells a store in which keys were deleted from one that was replaced or restored. */
export interface Version {
  /** Identifies the data, such as the ID of a cluster or of a mount. */
  readonly id?: string | undefined;
  /** A number that every deletion increases. */
  readonly index?: number;
}

/** A store without revisions, which is reread as a whole. */
export interface KeyStore {
  readonly name: string;
  /** The nodes, for messages. */
  readonly nodes: string;
  /** Increases whenever a connection is lost, also if no read fails because of it. */
  readonly disconnects: number;
  /**
   * Reads all keys of the subtrees. Ends with the signal, and rejects with a readable message. `watch` requests
   * `changed` in the result.
   */
  read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading>;
  /** Keeps the login valid until the signal aborts. Runs while the store is followed, and never rejects. */
  keepAlive?(signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

export interface RelistingSourceOptions extends RelistOptions, PollPorts {
  readonly timing?: SourceTiming | undefined;
}

/**
 * Makes a store without revisions a source: it is reread whenever something may have changed, and the differences
 * become the next revision. Revisions count the changes that this process has seen, from 1. One read may mix values
 * from different times.
 */
export class RelistingSource implements Source {
  readonly name: string;
  readonly #store: KeyStore;
  readonly #options: RelistingSourceOptions;
  readonly #followings = new Subscriptions();
  #isKeptAlive = false;

  constructor(store: KeyStore, options: RelistingSourceOptions) {
    this.name = store.name;
    this.#store = store;
    this.#options = options;
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    const state = new CountedKeys(originOf(this.#store));
    const { keys } = await this.#read(subtrees, false, signal);
    state.adopt(keys);
    return state.snapshot();
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    // One for all followings, until the source is closed.
    if (!this.#isKeptAlive) this.#followings.start(async (signal) => await this.#store.keepAlive?.(signal));
    this.#isKeptAlive = true;
    return this.#followings.start((signal) => this.#follow(subtrees, listener, signal));
  }

  async close(): Promise<void> {
    await this.#followings.close();
    await this.#store.close();
  }

  async #follow(subtrees: readonly Subtree[], listener: SourceListener, signal: AbortSignal): Promise<void> {
    const { clock, random, intervalMs, watch, timing } = this.#options;
    const state = new CountedKeys(originOf(this.#store));
    let told: 'nothing' | 'found' | 'lost' = 'nothing';
    /** The last read, and the store's disconnects when it began; undefined after a failure. */
    let last: { readonly versions: Reading['versions']; readonly disconnects: number } | undefined;
    for (let failures = 0; !signal.aborted; ) {
      try {
        const { disconnects } = this.#store;
        const reading = await this.#read(subtrees, watch, signal);
        if (signal.aborted) return;
        if (told !== 'found') listener.connected(reading.where);
        told = 'found';
        const first = state.revision === 0;
        const changes = state.adopt(reading.keys);
        const deleted = changes.flatMap((change) => (change.type === 'delete' ? [change.key] : []));
        const isContinuous =
          last?.disconnects === this.#store.disconnects &&
          hasAdvanced(last.versions, reading.versions, deleted);
        last = { versions: reading.versions, disconnects };
        if (first || (deleted.length > 0 && !isContinuous)) listener.snapshot(state.snapshot());
        else if (changes.length > 0) {
          listener.changes({ revision: state.revision, changes, committedAtMs: undefined });
        }
        failures = 0;
        await untilChanged(reading, clock, intervalMs, signal).catch((error: unknown) => {
          throw this.#named(error);
        });
        // Changes often come in bursts, and each read fetches all keys from the store.
        await sleep(clock, SETTLE_MS, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (told !== 'lost') listener.disconnected(messageOf(error));
        told = 'lost';
        last = undefined;
        await sleep(clock, retryMs(random, failures++, timing), signal);
      }
    }
  }

  async #read(subtrees: readonly Subtree[], watch: boolean, signal: AbortSignal): Promise<Reading> {
    const { clock, timing } = this.#options;
    try {
      return await withDeadline(clock, timing?.readTimeoutMs ?? READ_TIMEOUT_MS, signal, (bounded) =>
        this.#store.read(outermost(subtrees), watch, bounded),
      );
    } catch (error) {
      throw this.#named(error);
    }
  }

  #named(error: unknown): ConfetdError {
    const { name, nodes } = this.#store;
    return new ConfetdError('source', `${name} (${nodes}): ${messageOf(error)}`, { cause: error });
  }
}

/** Whether each subtree with a deleted key has a later version of the same data. */
function hasAdvanced(
  before: Reading['versions'],
  now: Reading['versions'],
  deleted: readonly string[],
): boolean {
  return [...(now ?? [])].every(([subtree, { id, index = Number.POSITIVE_INFINITY }]) => {
    const previous = before?.get(subtree);
    const isLater = id === previous?.id && index > (previous?.index ?? -1);
    return isLater || !deleted.some((key) => inSubtree(subtree, key));
  });
}

/** Resolves when something may have changed, or when the polling interval has passed. */
async function untilChanged(
  { changed }: Reading,
  clock: Clock,
  intervalMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (changed === undefined) return sleep(clock, intervalMs, signal);
  const abort = new AbortController();
  // A store may wait with one request per subtree.
  setMaxListeners(0, abort.signal);
  const end = (): void => abort.abort();
  signal.addEventListener('abort', end, { once: true });
  try {
    await Promise.race([changed(abort.signal), sleep(clock, intervalMs, abort.signal)]);
  } finally {
    signal.removeEventListener('abort', end);
    abort.abort();
  }
}

/**
 * Must not look like a cluster ID: another process counts revisions from 1 again, which doesn't mean that the history
 * went back.
 */
function originOf({ name, nodes }: KeyStore): string {
  return `${name}:${nodes}`;
}

const SETTLE_MS = 20;
