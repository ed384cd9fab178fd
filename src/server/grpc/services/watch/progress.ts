import type { Clock, Timer } from '../../../../lib/io/index.ts';
import type { WatchSubscription } from './subscription.ts';

/** etcd's interval of progress notifications to idle watchers that requested them. */
export const PROGRESS_INTERVAL_MS = 10 * 60 * 1000;
/** Interval for retrying a progress request that arrived while a watcher was behind. */
const RETRY_MS = 50;

/** The Watch stream whose progress is reported. A subscription is one of its watch IDs. */
export interface ProgressOwner {
  subscriptions(): Iterable<WatchSubscription>;
  /** The store's revision, which a notification reports. */
  revision(): number;
  /** Sends a progress notification; undefined means one for the whole stream (watch_id -1). */
  send(subscription: WatchSubscription | undefined): void;
}

/**
 * Reports the progress of a stream. Clients resume after the revision of a notification, so a revision is reported only
 * after all events up to it have been sent, and never if it precedes a watcher's start.
 */
export class WatchProgress {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #owner: ProgressOwner;
  #interval: Timer | undefined;
  #retry: Timer | undefined;
  #isRequested = false;

  constructor(clock: Clock, intervalMs: number, owner: ProgressOwner) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#owner = owner;
  }

  /** A watcher of the stream has requested notifications. */
  startNotifications(): void {
    this.#interval ??= this.#clock.schedule(this.#intervalMs, () => {
      this.#interval = undefined;
      let hasSubscribers = false;
      for (const subscription of this.#owner.subscriptions()) {
        if (!subscription.spec.progressNotify) continue;
        hasSubscribers = true;
        if (subscription.isIdle && subscription.synced && this.hasStarted(subscription))
          this.#owner.send(subscription);
        subscription.isIdle = true;
      }
      if (hasSubscribers) this.startNotifications();
    });
  }

  /**
   * The client requested progress: responds now, or as soon as all watchers of the stream have caught up. Like etcd,
   * ignores the request if there are no watchers, or if one starts in the future.
   */
  request(): void {
    this.#isRequested = true;
    this.#respondIfSynced();
  }

  stop(): void {
    this.#interval?.cancel();
    this.#retry?.cancel();
    this.#interval = undefined;
    this.#retry = undefined;
    this.#isRequested = false;
  }

  /** False while the store is behind the watcher's start, as after its client has reconnected to a lagging member. */
  hasStarted({ spec }: WatchSubscription): boolean {
    return spec.watch.startRevision <= this.#owner.revision();
  }

  #respondIfSynced(): void {
    if (!this.#isRequested) return;
    const subscriptions = [...this.#owner.subscriptions()];
    // A busy watcher could have deferred events at every attempt.
    for (const subscription of subscriptions) subscription.flush();
    if (subscriptions.length === 0 || !subscriptions.every((each) => this.hasStarted(each))) {
      this.#isRequested = false;
    } else if (subscriptions.every(({ synced }) => synced)) {
      this.#isRequested = false;
      this.#owner.send(undefined);
    } else {
      this.#retry ??= this.#clock.schedule(RETRY_MS, () => {
        this.#retry = undefined;
        this.#respondIfSynced();
      });
    }
  }
}
