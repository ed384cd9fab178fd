import { ConfetdError } from '../../../lib/index.js';
import { unlessAborted } from '../../../lib/io/index.js';
import type { Pair, Snapshot, Source, SourceListener, SourceSubscription, Subtree } from '../source.js';
import type { FeedMessage, FeedRequest } from './feed.js';

interface Follower {
  readonly listener: SourceListener;
  /** Called if the revision can't be read. */
  readonly refused: (reason: string) => void;
  /** Pairs of the snapshot that is being received. */
  pairs: Pair[];
}

export interface EmbeddedSourceOptions {
  readonly post: (request: FeedRequest) => void;
}

/**
 * The keys of this process's own member, as seen from the worker: it receives the feed server's messages over a message
 * port.
 */
export class EmbeddedSource implements Source {
  readonly name = 'embedded';
  readonly #options: EmbeddedSourceOptions;
  readonly #followers = new Map<number, Follower>();
  #lastId = 0;

  constructor(options: EmbeddedSourceOptions) {
    this.#options = options;
  }

  /** `revision`: that of the snapshot; 0 for the newest one. */
  async load(subtrees: readonly Subtree[], signal: AbortSignal, revision = 0): Promise<Snapshot> {
    let following: SourceSubscription | undefined;
    let reason = 'the member of this process has not responded';
    const failure = (why: string) => new ConfetdError('source', `embedded: ${why}`);
    const loaded = new Promise<Snapshot>((resolve, reject) => {
      const lost = (why: string): void => {
        reason = why;
      };
      const listener = { snapshot: resolve, changes: () => {}, disconnected: lost, connected: () => {} };
      following = this.#follow(subtrees, listener, revision, (why) => reject(failure(why)));
    });
    try {
      const snapshot = await unlessAborted(loaded, signal);
      if (snapshot === undefined) throw failure(reason);
      return snapshot;
    } finally {
      await following?.close();
    }
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    return this.#follow(subtrees, listener, 0, () => {});
  }

  #follow(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    revision: number,
    refused: Follower['refused'],
  ): SourceSubscription {
    const id = ++this.#lastId;
    this.#followers.set(id, { listener, refused, pairs: [] });
    this.#options.post({ type: 'follow', id, subtrees, revision });
    return {
      close: () => {
        if (this.#followers.delete(id)) this.#options.post({ type: 'close', id });
        return Promise.resolve();
      },
    };
  }

  /** Handles a message from the feed server. */
  receive(message: FeedMessage): void {
    const { id } = message;
    const follower = this.#followers.get(id);
    // The message was in flight when the following was closed, so no acknowledgement is expected.
    if (follower === undefined) return;
    switch (message.type) {
      case 'restart':
        follower.pairs = [];
        return;
      case 'pairs':
        for (const pair of message.pairs) follower.pairs.push(pair);
        this.#options.post({ type: 'ack', id });
        return;
      case 'snapshot': {
        const { pairs } = follower;
        follower.pairs = [];
        follower.listener.snapshot({ origin: message.origin, revision: message.revision, pairs });
        return;
      }
      case 'refused':
        follower.refused(message.reason);
        return;
      case 'newest':
        follower.listener.newest?.(message.revision);
        return;
      case 'changes':
        follower.listener.changes(message.batch);
        this.#options.post({ type: 'ack', id });
        return;
      case 'found':
        follower.listener.connected('the member of this process');
        return;
      case 'lost':
        follower.listener.disconnected(message.reason, message.sinceMs);
    }
  }

  close(): Promise<void> {
    for (const id of this.#followers.keys()) this.#options.post({ type: 'close', id });
    this.#followers.clear();
    return Promise.resolve();
  }
}
