import { ConfetdError, deferAsync } from '../../lib/index.ts';
import { unlessAborted } from '../../lib/io/index.ts';
import type {
  History,
  Pair,
  Snapshot,
  Source,
  SourceListener,
  SourceSubscription,
  Subtree,
} from '../source.ts';
import type { FeedMessage, FeedRequest } from './feed.ts';

interface Subscriber {
  readonly listener: SourceListener;
  /** Called if the revision can't be read. */
  readonly onRejected: (reason: string) => void;
  /** Pairs of the snapshot that is being received. */
  pairs: Pair[];
}

export interface EmbeddedSourceOptions {
  readonly post: (request: FeedRequest) => void;
}

/**
 * The keys of this process's own member, as seen from the renderer's worker thread. The main thread's `FeedServer`
 * sends them over a message port.
 */
export class EmbeddedSource implements Source {
  readonly name = 'embedded';
  readonly canResume = true;
  /** It doesn't search for the revision of a deletion. */
  readonly history: History = {
    isOwnMember: true,
    loadAt: (subtrees, revision, signal) => this.load(subtrees, signal, revision),
    deletedAt: () => Promise.resolve(undefined),
  };
  readonly #options: EmbeddedSourceOptions;
  readonly #subscribers = new Map<number, Subscriber>();
  #lastId = 0;

  constructor(options: EmbeddedSourceOptions) {
    this.#options = options;
  }

  /** Loads the snapshot at `revision`; 0 means the newest one. */
  async load(subtrees: readonly Subtree[], signal: AbortSignal, revision = 0): Promise<Snapshot> {
    let subscription: SourceSubscription | undefined;
    let reason = 'the member of this process has not responded';
    const failure = (message: string) => new ConfetdError('source', `embedded: ${message}`);
    const loaded = new Promise<Snapshot>((resolve, reject) => {
      const disconnected = (message: string): void => {
        reason = message;
      };
      const listener = { snapshot: resolve, changes: () => {}, disconnected, connected: () => {} };
      subscription = this.#subscribe(subtrees, listener, revision, (message) => reject(failure(message)));
    });
    await using _ = deferAsync(async () => await subscription?.close());
    const snapshot = await unlessAborted(loaded, signal);
    if (snapshot === undefined) throw failure(reason);
    return snapshot;
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    return this.#subscribe(subtrees, listener, 0, () => {});
  }

  #subscribe(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    revision: number,
    onRejected: Subscriber['onRejected'],
  ): SourceSubscription {
    const id = ++this.#lastId;
    this.#subscribers.set(id, { listener, onRejected, pairs: [] });
    this.#options.post({ type: 'subscribe', id, subtrees, revision, resumeFrom: listener.resumeFrom?.() });
    return {
      close: () => {
        if (this.#subscribers.delete(id)) this.#options.post({ type: 'close', id });
        return Promise.resolve();
      },
    };
  }

  /** Handles a message from the feed server. */
  receive(message: FeedMessage): void {
    const { id } = message;
    const subscriber = this.#subscribers.get(id);
    // The message was in flight when the subscription was closed, so no acknowledgement is expected.
    if (subscriber === undefined) return;
    switch (message.type) {
      case 'restart':
        subscriber.pairs = [];
        return;
      case 'pairs':
        for (const pair of message.pairs) subscriber.pairs.push(pair);
        this.#options.post({ type: 'ack', id });
        return;
      case 'snapshot': {
        const { pairs } = subscriber;
        subscriber.pairs = [];
        const { origin, revision, currentRevision } = message;
        subscriber.listener.snapshot({ origin, revision, currentRevision, pairs });
        return;
      }
      case 'rejected':
        subscriber.onRejected(message.reason);
        return;
      case 'newest':
        subscriber.listener.newest?.(message.revision);
        return;
      case 'changes':
        subscriber.listener.changes(message.batch);
        this.#options.post({ type: 'ack', id });
        return;
      case 'connected':
        subscriber.listener.connected('the member of this process');
        return;
      case 'disconnected':
        subscriber.listener.disconnected(message.reason, message.sinceMs, undefined, message.isCorrupt);
    }
  }

  close(): Promise<void> {
    for (const id of this.#subscribers.keys()) this.#options.post({ type: 'close', id });
    this.#subscribers.clear();
    return Promise.resolve();
  }
}
