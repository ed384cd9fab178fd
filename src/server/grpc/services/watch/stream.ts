import type { ServiceDefinition } from '@grpc/grpc-js';
import {
  ConfetdError,
  etcdMessage,
  FROM_KEY_END,
  GRPC_STATUS,
  type SliceBudget,
  type Sliced,
  toByteString,
} from '../../../../lib/index.ts';
import {
  WatchCreateRequest_FilterType as Filter,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
  WatchService,
} from '../../../../proto/generated/etcd_rpc.ts';
import type { WatchSpec } from '../../../../store/mvcc/index.ts';
import { maxReceiveBytes } from '../../../methods/limits.ts';
import type { StreamMethods } from '../../../methods/method.ts';
import type { OpenStream, StreamCall, StreamContext, StreamHandler } from '../../call.ts';
import { codeName, toGrpcStatus } from '../../status.ts';
import { EventCache } from './encoding.ts';
import { PROGRESS_INTERVAL_MS, WatchProgress } from './progress.ts';
import { type SubscriptionOwner, WatchOutput, WatchSubscription } from './subscription.ts';
import { Throttle } from './throttle.ts';

/** The watch_id of responses that belong to no watcher. */
const NO_WATCHER = -1n;

/** Cancellation reasons in watch responses, with etcd's texts. */
const WATCH_RANGE_EMPTY = 'mvcc: watcher range is empty';
const WATCH_ID_DUPLICATE = 'mvcc: duplicate watch ID provided on the WatchStream';
const WATCH_COMPACTED = etcdMessage('compacted');

/** Checks the caller's permission for each request of one stream. */
type Authorization = ReturnType<StreamMethods['watch']>;
/** Creates a watcher in the store. The stream gets this function only for a request that is permitted. */
type CreateWatcher = Awaited<ReturnType<Authorization['authorize']>>;

/** Objects shared by all streams of a server. */
interface WatchStreamDeps {
  readonly context: StreamContext;
  readonly events: EventCache;
  readonly throttle: Throttle;
  readonly progressIntervalMs: number;
}

export interface WatchStreamOptions {
  /** Interval of progress notifications; by default etcd's ten minutes. */
  readonly progressIntervalMs?: number | undefined;
}

/** etcdserverpb.Watch; the stream encodes its responses itself. */
export const WATCH_DEFINITION = {
  watch: {
    ...WatchService.watch,
    responseSerialize: (encoded: Buffer) => encoded,
    responseDeserialize: (encoded: Buffer) => encoded,
  },
} satisfies ServiceDefinition;

export function watchHandler(
  method: StreamMethods['watch'],
  context: StreamContext,
  options: WatchStreamOptions,
): OpenStream<WatchRequest, Buffer> {
  const deps: WatchStreamDeps = {
    context,
    events: new EventCache(),
    throttle: new Throttle(context.clock),
    progressIntervalMs: options.progressIntervalMs ?? PROGRESS_INTERVAL_MS,
  };
  return (call) => new WatchStream(deps, call, method);
}

/** One Watch call: handles its requests in order, owns its watchers, and bounds its unsent responses. */
class WatchStream implements SubscriptionOwner, StreamHandler<WatchRequest> {
  readonly output: WatchOutput;
  readonly events: EventCache;
  readonly throttle: Throttle;
  readonly #context: StreamContext;
  readonly #call: StreamCall<Buffer>;
  readonly #progress: WatchProgress;
  readonly #subscriptions = new Map<bigint, WatchSubscription>();
  /** The IDs of watchers that a compaction has ended. As in etcd, they are taken until the client cancels them. */
  readonly #compactedIds = new Set<bigint>();
  /** Subscriptions that are paused by backpressure, the longest-waiting first. */
  readonly #stalled = new Set<WatchSubscription>();
  /** Subscriptions with buffered events, which the next microtask flushes. */
  #dirty: WatchSubscription[] = [];
  /** Resolves when the long revisions so far have been sent. */
  #longRevisions = Promise.resolve();
  /** Continues a long revision that waits for the client. */
  #onReady = (): void => {};
  #nextId = 0n;
  #ended = false;
  readonly #authorization: Authorization | undefined;

  constructor(deps: WatchStreamDeps, call: StreamCall<Buffer>, method: StreamMethods['watch']) {
    const { context } = deps;
    this.#context = context;
    this.#call = call;
    this.events = deps.events;
    this.throttle = deps.throttle;
    this.output = new WatchOutput(call, context.limits.watchBufferBytes);
    this.#progress = new WatchProgress(context.clock, deps.progressIntervalMs, {
      subscriptions: () => this.#subscriptions.values(),
      revision: () => context.headers.revision,
      send: (subscription) => this.#respond({ watchId: subscription?.spec.id ?? NO_WATCHER }),
    });
    try {
      this.#authorization = method(call.caller, {
        end: (reason) => this.#fail(reason),
        reauthorize: (slice) => this.#reauthorize(slice),
      });
    } catch (error) {
      this.#fail(error);
    }
  }

  onMessage({ requestUnion }: WatchRequest): void {
    if (this.#ended || this.#authorization === undefined) return;
    try {
      if (requestUnion?.$case === 'createRequest')
        this.#authorizeAndCreate(requestUnion.value, this.#authorization);
      else if (requestUnion?.$case === 'cancelRequest') this.#cancel(requestUnion.value.watchId);
      else if (requestUnion?.$case === 'progressRequest') this.#progress.request();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** The watchers continue: a client that has no more requests still expects their events. */
  onHalfClose(): void {}

  onReady(): void {
    this.#onReady();
    if (this.output.hasDrained()) this.#resumeStalled();
  }

  onCancel(): undefined {
    if (this.#ended) return;
    this.#ended = true;
    this.#onReady();
    this.#authorization?.close();
    this.#progress.stop();
    this.#stalled.clear();
    for (const subscription of this.#subscriptions.values()) {
      subscription.discard();
      subscription.watcher?.cancel();
    }
    this.#subscriptions.clear();
  }

  /**
   * Cancels the watchers that the client isn't permitted to have any more. Yields to the event loop when `slice` is
   * used up.
   */
  *#reauthorize(slice: SliceBudget): Sliced<void> {
    for (const subscription of this.#subscriptions.values()) {
      const denial = this.#authorization?.denial(subscription.spec.watch);
      if (denial !== undefined) {
        subscription.flush();
        this.#remove(subscription);
        this.#respond({ watchId: subscription.spec.id, canceled: true, cancelReason: cancelReason(denial) });
      }
      if (slice.consume(1)) yield;
    }
  }

  header(revision: number): Buffer {
    return this.#context.headers.encoded(revision);
  }

  scheduleFlush(subscription: WatchSubscription): void {
    this.#dirty.push(subscription);
    if (this.#dirty.length > 1) return;
    queueMicrotask(() => {
      const subscriptions = this.#dirty;
      this.#dirty = [];
      for (const pending of subscriptions) pending.flush();
      // If everything was sent without queuing, no other event would resume the subscriptions that found the output full.
      this.onReady();
    });
  }

  onStalled(subscription: WatchSubscription): void {
    this.#stalled.add(subscription);
  }

  sendInSlices(subscription: WatchSubscription, slices: Sliced<void>): void {
    this.#longRevisions = this.#longRevisions
      .then(() => this.#runSlices(subscription, slices))
      .catch((error: unknown) => this.#fail(error));
  }

  async #runSlices(subscription: WatchSubscription, slices: Sliced<void>): Promise<void> {
    const isCancelled = (): boolean => this.#subscriptions.get(subscription.spec.id) !== subscription;
    do {
      await this.#context.clock.yield();
      while (!this.#ended && this.output.isCongested) {
        await new Promise<void>((resolve) => {
          this.#onReady = resolve;
        });
      }
      // A revision whose first fragment is out is completed even for a cancelled watcher.
      if (this.#ended || (isCancelled() && !this.output.isBetweenFragments)) return;
    } while (slices.next().done !== true);
    if (!isCancelled()) this.#stalled.add(subscription);
    this.#resumeStalled();
  }

  onCompacted(subscription: WatchSubscription, compactRevision: number): void {
    if (this.#subscriptions.get(subscription.spec.id) !== subscription) return;
    this.#remove(subscription);
    this.#compactedIds.add(subscription.spec.id);
    // No revision, as in etcd: a client that resumed after the current one would skip the missing events.
    const header = this.#context.headers.at(0);
    this.#respond({ header, watchId: subscription.spec.id, canceled: true, compactRevision });
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.onCancel();
    this.#call.end(toGrpcStatus(error, this.#context.log));
  }

  #authorizeAndCreate(request: WatchCreateRequest, authorization: Authorization): void {
    if (request.startRevision < 0) {
      this.#rejectCreate(WATCH_COMPACTED);
      return;
    }
    const spec: WatchSpec = {
      key: request.key.length === 0 ? '\0' : toByteString(request.key),
      end: toByteString(request.rangeEnd),
      startRevision: request.startRevision,
      noPut: request.filters.includes(Filter.Noput),
      noDelete: request.filters.includes(Filter.Nodelete),
    };
    const reject = (error: unknown): void => {
      if (error instanceof ConfetdError) this.#rejectCreate(cancelReason(error));
      else this.#fail(error);
    };
    let createWatcher: CreateWatcher | Promise<CreateWatcher>;
    try {
      createWatcher = authorization.authorize(spec);
    } catch (error) {
      reject(error);
      return;
    }
    if (!(createWatcher instanceof Promise)) {
      this.#create(request, spec, createWatcher);
      return;
    }
    this.#call.pause();
    // Later requests wait until the client is authenticated, so that they are handled in order.
    void createWatcher
      .then((handler) => {
        if (!this.#ended) this.#create(request, spec, handler);
      })
      .catch(reject)
      .finally(() => this.#call.resume());
  }

  #rejectCreate(reason: string): void {
    if (this.#ended) return;
    this.#respond({ watchId: NO_WATCHER, created: true, canceled: true, cancelReason: reason });
  }

  #create(request: WatchCreateRequest, spec: WatchSpec, createWatcher: CreateWatcher): void {
    const reason = this.#validateCreate(request, spec);
    if (reason !== undefined) {
      this.#rejectCreate(reason);
      return;
    }
    const id = request.watchId === 0n ? this.#allocateId() : request.watchId;
    const subscription = new WatchSubscription(
      {
        id,
        watch: spec,
        prevKv: request.prevKv,
        progressNotify: request.progressNotify,
        fragmentBytes: request.fragment ? maxReceiveBytes(this.#context.limits) : 0,
      },
      this,
    );
    this.#subscriptions.set(id, subscription);
    // Sent first, so that the watcher's events follow it.
    this.#respond({ watchId: id, created: true });
    const watcher = createWatcher(spec, subscription);
    if (this.#subscriptions.get(id) !== subscription) return;
    subscription.watcher = watcher;
    if (request.progressNotify) this.#progress.startNotifications();
  }

  #isTaken(id: bigint): boolean {
    return this.#subscriptions.has(id) || this.#compactedIds.has(id);
  }

  #allocateId(): bigint {
    while (this.#isTaken(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #validateCreate({ watchId }: WatchCreateRequest, { key, end }: WatchSpec): string | undefined {
    if (end !== '' && end !== FROM_KEY_END && key >= end) return WATCH_RANGE_EMPTY;
    if (watchId !== 0n && this.#isTaken(watchId)) return WATCH_ID_DUPLICATE;
    const { maxWatchersPerStream } = this.#context.limits;
    if (this.#subscriptions.size + this.#compactedIds.size < maxWatchersPerStream) return undefined;
    return `etcdserver: too many watchers on one stream (at most ${maxWatchersPerStream})`;
  }

  #cancel(id: bigint): void {
    const subscription = this.#subscriptions.get(id);
    if (subscription !== undefined) {
      subscription.flush();
      this.#remove(subscription);
    } else if (!this.#compactedIds.delete(id)) {
      return;
    }
    this.#respond({ watchId: id, canceled: true });
  }

  #remove(subscription: WatchSubscription): void {
    this.#subscriptions.delete(subscription.spec.id);
    this.#stalled.delete(subscription);
    subscription.watcher?.cancel();
  }

  /** Sends a response without events, by default with the store's current revision. */
  #respond(fields: Partial<WatchResponse>): void {
    const header = this.#context.headers.now();
    this.output.send(WatchResponse.encode(WatchResponse.fromPartial({ header, ...fields })).finish());
  }

  #resumeStalled(): void {
    if (this.#ended) return;
    const waiting = [...this.#stalled];
    this.#stalled.clear();
    for (const [index, subscription] of waiting.entries()) {
      if (this.output.full) {
        // The remaining subscriptions keep their place in the queue.
        for (const later of waiting.slice(index)) this.#stalled.add(later);
        return;
      }
      subscription.watcher?.resume();
    }
  }
}

/** Formats the error that denies a watch in the form that etcd's clients recognize. */
function cancelReason(error: ConfetdError): string {
  return `rpc error: code = ${codeName(GRPC_STATUS[error.code])} desc = ${error.message}`;
}
