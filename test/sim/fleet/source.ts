import {
  type History,
  type KeyUpdate,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  Subscriptions,
} from '../../../src/backends/source.ts';
import { keyRanges, spanningRange } from '../../../src/backends/subtree.ts';
import { byteStringToUtf8 } from '../../../src/lib/bytes.ts';
import { type Clock, sleep } from '../../../src/lib/io/clock.ts';
import type { StoreEvent } from '../../../src/store/mvcc/types.ts';
import { rangeRequest } from '../clients/requests.ts';
import type { ClusterApi } from './api.ts';

const MAX_LAG_MS = 800;
const RETRY_MS = 500;

/** The keys of a directory, as a host outside of the cluster gets them: a snapshot, then a watch of the directory. */
export class KeySource implements Source {
  readonly name = 'simulated';
  readonly history: History = {
    loadAt: (_subtrees, revision) => this.#read(revision),
    deletedAt: () => Promise.resolve(undefined),
    // Keys are never lost here, so a deletion needs no proof.
    isOwnMember: true,
  };
  readonly #directory: string;
  readonly #api: ClusterApi;
  readonly #clock: Clock;
  readonly #subscriptions = new Subscriptions();

  constructor(directory: string, api: ClusterApi, clock: Clock) {
    this.#directory = directory;
    this.#api = api;
    this.#clock = clock;
  }

  load(): Promise<Snapshot> {
    return this.#read(0);
  }

  /** 0 is the newest revision. */
  async #read(revision: number): Promise<Snapshot> {
    const { key, end } = spanningRange(keyRanges([this.#directory]));
    const { header, kvs } = await this.#api.range({ ...rangeRequest(key, end), revision });
    const pairs = kvs.map((kv) => ({
      key: kv.key.toString(),
      value: kv.value.toString(),
      modRevision: kv.modRevision,
    }));
    return { origin: 'sim', revision: revision || (header?.revision ?? 0), pairs };
  }

  subscribe(_subtrees: readonly string[], listener: SourceListener): SourceSubscription {
    return this.#subscriptions.start((signal) => this.#follow(listener, signal));
  }

  async close(): Promise<void> {
    await this.#subscriptions.close();
  }

  async #follow(listener: SourceListener, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const snapshot = await this.load().catch(() => undefined);
      if (signal.aborted) return;
      if (snapshot === undefined) await sleep(this.#clock, RETRY_MS, signal);
      else {
        listener.snapshot(snapshot);
        await this.#watch(snapshot, listener, signal);
      }
    }
  }

  /** Resolves when the keys have to be loaded again. */
  #watch(snapshot: Snapshot, listener: SourceListener, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      let delivered = snapshot.revision;
      const publish = (revision: number, changes: readonly KeyUpdate[]) => {
        if (signal.aborted || revision <= delivered) return;
        delivered = revision;
        listener.changes({ revision, changes, committedAtMs: undefined });
      };
      const watch = this.#api.follow({
        range: spanningRange(keyRanges([this.#directory])),
        from: delivered + 1,
        maxLagMs: MAX_LAG_MS,
        deliver: ({ revision, events }) => publish(revision, events.map(toChange)),
        progress: (revision) => publish(revision, []),
        compacted: resolve,
      });
      const end = () => {
        watch.close();
        resolve();
      };
      signal.addEventListener('abort', end, { once: true });
    });
  }
}

function toChange({ type, kv }: StoreEvent): KeyUpdate {
  const key = byteStringToUtf8(kv.key);
  const { modRevision } = kv;
  return type === 'put'
    ? { type, pair: { key, value: kv.value.toString(), modRevision } }
    : { type, key, modRevision };
}
