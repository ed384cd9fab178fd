import type {
  ChangeBatch,
  Snapshot,
  Source,
  SourceListener,
  SourceSubscription,
  Subtree,
} from '../source.ts';
import { subtreesOf, withLayerPrefix } from './layer.ts';
import { LayerStack } from './stack.ts';

type Connection =
  | { readonly is: 'connecting' }
  | { readonly is: 'connected'; readonly description: string }
  | { readonly is: 'lost'; readonly outage: Parameters<SourceListener['disconnected']> };

/**
 * Follows all layers for one listener, which gets nothing while one of them is down.
 *
 * No queue builds up meanwhile. The store is followed only while all other layers are up, and then resumes where it
 * was, so that hooks and the lease guard miss none of its revisions. The other layers have no history anyway: what has
 * changed in them is delivered as a snapshot.
 */
export class LayeredSubscription implements SourceSubscription {
  readonly #sources: readonly Source[];
  readonly #storeIndex: number;
  readonly #subtrees: readonly Subtree[];
  readonly #listener: SourceListener;
  readonly #stack: LayerStack;
  readonly #connections: Connection[];
  readonly #others: readonly SourceSubscription[];
  /** The subscription to the store, while there is one. Aborting mutes it at once. */
  #store: { readonly abort: AbortController; readonly subscription: SourceSubscription } | undefined;
  #closing: Promise<unknown> = Promise.resolve();
  /** Whether the listener lacks something that the stack has. */
  #isBehind = true;
  /** What the store has said about its last snapshot, to repeat it with each merged one. */
  #storeFacts: Pick<Snapshot, 'currentRevision' | 'predecessor'> & { readonly newest?: number } = {};
  #reported: Connection = { is: 'connecting' };
  #isClosed = false;

  /** `storeIndex` is -1 if no layer is a store. */
  constructor(
    sources: readonly Source[],
    storeIndex: number,
    subtrees: readonly Subtree[],
    listener: SourceListener,
  ) {
    this.#sources = sources;
    this.#storeIndex = storeIndex;
    this.#subtrees = subtrees;
    this.#listener = listener;
    this.#stack = new LayerStack(sources.length, storeIndex, subtrees);
    this.#connections = sources.map(() => ({ is: 'connecting' }));
    this.#others = sources.flatMap((source, index) =>
      index === storeIndex
        ? []
        : source.subscribe(subtreesOf(source, subtrees), this.#listenerOf(source, index)),
    );
  }

  async catchUp(revision: number, signal: AbortSignal): Promise<void> {
    await this.#store?.subscription.catchUp?.(revision, signal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#suspendStore();
    await Promise.all([this.#closing, ...this.#others.map((subscription) => subscription.close())]);
  }

  #listenerOf(source: Source, index: number, muted?: AbortSignal): SourceListener {
    const unlessMuted =
      <Args extends unknown[]>(handle: (...args: Args) => void) =>
      (...args: Args): void => {
        if (this.#isClosed || muted?.aborted === true) return;
        handle(...args);
        this.#update();
      };
    return {
      acceptsDenials: this.#listener.acceptsDenials,
      snapshot: unlessMuted((snapshot) => this.#onSnapshot(index, snapshot)),
      changes: unlessMuted((batch) => this.#onChanges(index, batch)),
      newest: unlessMuted((newest) => {
        this.#storeFacts = { ...this.#storeFacts, newest };
        this.#listener.newest?.(newest);
      }),
      connected: unlessMuted((description) => {
        this.#connections[index] = { is: 'connected', description };
      }),
      disconnected: unlessMuted((reason, ...details) => {
        this.#connections[index] = {
          is: 'lost',
          outage: [withLayerPrefix(source, index, reason), ...details],
        };
      }),
    };
  }

  #onSnapshot(index: number, snapshot: Snapshot): void {
    this.#stack.load(index, snapshot);
    this.#isBehind = true;
    if (index !== this.#storeIndex) return;
    this.#storeFacts = { currentRevision: snapshot.currentRevision, predecessor: snapshot.predecessor };
    // A member without a leader counts as lost, but its keys may be rendered.
    this.#deliverSnapshot();
  }

  #onChanges(index: number, batch: ChangeBatch): void {
    const isDelivered = index === this.#storeIndex || this.#areAllUp();
    if (isDelivered && this.#isBehind) this.#deliverSnapshot();
    const merged = this.#stack.apply(index, batch);
    if (isDelivered) this.#listener.changes(merged);
    else this.#isBehind = true;
  }

  #update(): void {
    if (this.#isClosed) return;
    this.#reportConnection();
    const areOthersUp = this.#sources.every((_, index) => index === this.#storeIndex || this.#isUp(index));
    if (!areOthersUp) this.#suspendStore();
    else if (this.#store === undefined) this.#followStore();
    if (this.#isBehind && this.#areAllUp()) this.#deliverSnapshot();
  }

  #isUp(index: number): boolean {
    return this.#connections[index]?.is === 'connected' && this.#stack.isLoaded(index);
  }

  #areAllUp(): boolean {
    return this.#sources.every((_, index) => this.#isUp(index));
  }

  #deliverSnapshot(): void {
    const { newest, ...resumed } = this.#storeFacts;
    this.#isBehind = false;
    const snapshot = this.#stack.snapshot();
    this.#listener.snapshot({ ...snapshot, ...resumed });
    // An earlier revision than that of the snapshot would mean that the store has lost some.
    if (newest !== undefined) this.#listener.newest?.(Math.max(newest, snapshot.revision));
  }

  #followStore(): void {
    const index = this.#storeIndex;
    const source = this.#sources[index];
    if (source === undefined) return;
    const abort = new AbortController();
    const listener = this.#listenerOf(source, index, abort.signal);
    let suspendedAt = this.#stack.isLoaded(index) ? this.#stack.position : undefined;
    // The source may call the listener before `subscribe` returns.
    this.#store = { abort, subscription: { close: () => Promise.resolve() } };
    const subscription = source.subscribe(subtreesOf(source, this.#subtrees), {
      ...listener,
      resumeFrom: () => this.#listener.resumeFrom?.() ?? suspendedAt,
      snapshot: (snapshot) => {
        suspendedAt = undefined;
        listener.snapshot(snapshot);
      },
    });
    this.#store = { abort, subscription };
  }

  #suspendStore(): void {
    if (this.#store === undefined) return;
    this.#store.abort.abort();
    this.#closing = Promise.all([this.#closing, this.#store.subscription.close()]).then(() => undefined);
    this.#store = undefined;
    this.#connections[this.#storeIndex] = { is: 'connecting' };
  }

  /** Reports the lowest layer that is lost, or that all are connected. */
  #reportConnection(): void {
    const lost = this.#connections.find((connection) => connection.is === 'lost');
    const descriptions = this.#connections.flatMap((one) => (one.is === 'connected' ? one.description : []));
    if (lost !== undefined && lost !== this.#reported) {
      this.#reported = lost;
      this.#listener.disconnected(...lost.outage);
    } else if (descriptions.length === this.#sources.length) {
      const description = descriptions.join(' + ');
      if (this.#reported.is === 'connected' && this.#reported.description === description) return;
      this.#reported = { is: 'connected', description };
      this.#listener.connected(description);
    }
  }
}
