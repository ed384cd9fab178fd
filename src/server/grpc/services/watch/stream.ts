import type { ServiceDefinition } from '@grpc/grpc-js';
import type { SliceBudget, Sliced } from '../../../../lib/index.js';
import { ConfetdError, FROM_KEY_END, toByteString } from '../../../../lib/index.js';
import {
  WatchCreateRequest_FilterType as Filter,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
  WatchService,
} from '../../../../proto/generated/etcd_rpc.js';
import type { WatchSpec } from '../../../../store/mvcc/index.js';
import { maxReceiveBytes } from '../../../methods/limits.js';
import type { Streams } from '../../../methods/method.js';
import type { OpenStream, StreamCall, StreamContext, StreamHandler } from '../../call.js';
import {
  toGrpcStatus,
  WATCH_COMPACTED,
  WATCH_ID_DUPLICATE,
  WATCH_RANGE_EMPTY,
  watchRefusal,
} from '../../status.js';
import { type ChannelPort, WatchChannel, WatchOutput } from './channel.js';
import { EventCache } from './encoding.js';
import { PROGRESS_INTERVAL_MS, WatchProgress } from './progress.js';

/** The watch_id of responses that belong to no watcher. */
const NO_WATCHER = -1n;

type Admitted = ReturnType<Streams['watch']>;
type Watch = Awaited<ReturnType<Admitted['admit']>>;

/** Objects shared by all streams of a server. */
interface WatchShared {
  readonly context: StreamContext;
  readonly events: EventCache;
  readonly progressIntervalMs: number;
}

export interface WatchOptions {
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
  method: Streams['watch'],
  context: StreamContext,
  options: WatchOptions,
): OpenStream<WatchRequest, Buffer> {
  const shared: WatchShared = {
    context,
    events: new EventCache(),
    progressIntervalMs: options.progressIntervalMs ?? PROGRESS_INTERVAL_MS,
  };
  return (call) => new WatchStream(shared, call, method);
}

/** One Watch call: its watchers, its requests in order, and its responses with a size limit. */
export class WatchStream implements ChannelPort, StreamHandler<WatchRequest> {
  readonly output: WatchOutput;
  readonly events: EventCache;
  readonly #context: StreamContext;
  readonly #call: StreamCall<Buffer>;
  readonly #progress: WatchProgress;
  readonly #channels = new Map<bigint, WatchChannel>();
  /** Channels that wait for space, the longest-waiting first. */
  readonly #stalled = new Set<WatchChannel>();
  #dirty: WatchChannel[] = [];
  #nextId = 0n;
  #ended = false;
  readonly #admitted: Admitted | undefined;

  constructor(shared: WatchShared, call: StreamCall<Buffer>, method: Streams['watch']) {
    const { context } = shared;
    this.#context = context;
    this.#call = call;
    this.events = shared.events;
    this.output = new WatchOutput(call, context.limits.watchBufferBytes);
    this.#progress = new WatchProgress(context.clock, shared.progressIntervalMs, {
      channels: () => this.#channels.values(),
      send: (channel) => this.#answer({ watchId: channel?.spec.id ?? NO_WATCHER }),
    });
    try {
      this.#admitted = method(call.caller, {
        end: (reason) => this.#fail(reason),
        reauthorize: (pace) => this.#reauthorize(pace),
      });
    } catch (error) {
      this.#fail(error);
    }
  }

  request({ requestUnion }: WatchRequest): void {
    if (this.#ended || this.#admitted === undefined) return;
    try {
      if (requestUnion?.$case === 'createRequest') this.#admit(requestUnion.value, this.#admitted);
      else if (requestUnion?.$case === 'cancelRequest') this.#cancel(requestUnion.value.watchId);
      else if (requestUnion?.$case === 'progressRequest') this.#progress.request();
    } catch (error) {
      this.#fail(error);
    }
  }

  requestsEnded(): void {
    if (this.#ended) return;
    this.left();
    this.#call.end();
  }

  sent(): void {
    if (this.output.hasRoomAgain()) this.#room();
  }

  left(): undefined {
    if (this.#ended) return;
    this.#ended = true;
    this.#admitted?.close();
    this.#progress.stop();
    this.#stalled.clear();
    for (const channel of this.#channels.values()) {
      channel.drop();
      channel.watcher?.cancel();
    }
    this.#channels.clear();
  }

  /** Cancels the watchers that the client isn't permitted to have any more. */
  *#reauthorize(pace: SliceBudget): Sliced<void> {
    for (const channel of this.#channels.values()) {
      const refusal = this.#admitted?.refusal(channel.spec.watch);
      if (refusal !== undefined) {
        channel.flush();
        this.#remove(channel);
        this.#answer({ watchId: channel.spec.id, canceled: true, cancelReason: watchRefusal(refusal) });
      }
      if (pace.consume(1)) yield;
    }
  }

  header(revision: number): Buffer {
    return this.#context.headers.encoded(revision);
  }

  dirty(channel: WatchChannel): void {
    this.#dirty.push(channel);
    if (this.#dirty.length > 1) return;
    queueMicrotask(() => {
      const channels = this.#dirty;
      this.#dirty = [];
      for (const held of channels) held.flush();
      // If everything could be sent at once, nothing else ends the wait of channels that found the output full.
      this.sent();
    });
  }

  stalled(channel: WatchChannel): void {
    this.#stalled.add(channel);
  }

  ended(channel: WatchChannel, compactRevision: number): void {
    if (this.#channels.get(channel.spec.id) !== channel) return;
    this.#remove(channel);
    this.#answer({
      watchId: channel.spec.id,
      canceled: true,
      compactRevision,
      cancelReason: WATCH_COMPACTED,
    });
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.left();
    this.#call.end(toGrpcStatus(error, this.#context.log));
  }

  #admit(request: WatchCreateRequest, admitted: Admitted): void {
    const spec: WatchSpec = {
      key: request.key.length === 0 ? '\0' : toByteString(request.key),
      end: toByteString(request.rangeEnd),
      startRevision: Math.max(request.startRevision, 0),
      noPut: request.filters.includes(Filter.Noput),
      noDelete: request.filters.includes(Filter.Nodelete),
    };
    const refuse = (error: unknown): void => {
      if (error instanceof ConfetdError) this.#refuse(watchRefusal(error));
      else this.#fail(error);
    };
    let watch: Watch | Promise<Watch>;
    try {
      watch = admitted.admit(spec);
    } catch (error) {
      refuse(error);
      return;
    }
    if (!(watch instanceof Promise)) {
      this.#create(request, spec, watch);
      return;
    }
    this.#call.pause();
    // Later requests wait until it is known who the client is.
    void watch
      .then((found) => {
        if (!this.#ended) this.#create(request, spec, found);
      })
      .catch(refuse)
      .finally(() => this.#call.resume());
  }

  #refuse(reason: string): void {
    if (this.#ended) return;
    this.#answer({ watchId: NO_WATCHER, created: true, canceled: true, cancelReason: reason });
  }

  #create(request: WatchCreateRequest, spec: WatchSpec, watch: Watch): void {
    const reason = this.#refusal(request, spec);
    if (reason !== undefined) {
      this.#refuse(reason);
      return;
    }
    const id = request.watchId === 0n ? this.#freeId() : request.watchId;
    const channel = new WatchChannel(
      {
        id,
        watch: spec,
        prevKv: request.prevKv,
        progressNotify: request.progressNotify,
        fragmentBytes: request.fragment ? maxReceiveBytes(this.#context.limits) : 0,
      },
      this,
    );
    this.#channels.set(id, channel);
    // Sent first, so that the watcher's events follow it.
    this.#answer({ watchId: id, created: true });
    const watcher = watch(spec, channel);
    if (this.#channels.get(id) !== channel) return;
    channel.watcher = watcher;
    if (request.progressNotify) this.#progress.notify();
  }

  #freeId(): bigint {
    while (this.#channels.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #refusal({ watchId }: WatchCreateRequest, { key, end }: WatchSpec): string | undefined {
    if (end !== '' && end !== FROM_KEY_END && key >= end) return WATCH_RANGE_EMPTY;
    if (watchId !== 0n && this.#channels.has(watchId)) return WATCH_ID_DUPLICATE;
    const { maxWatchersPerStream } = this.#context.limits;
    if (this.#channels.size < maxWatchersPerStream) return undefined;
    return `etcdserver: too many watchers on one stream (at most ${maxWatchersPerStream})`;
  }

  #cancel(id: bigint): void {
    const channel = this.#channels.get(id);
    if (channel === undefined) return;
    channel.flush();
    this.#remove(channel);
    this.#answer({ watchId: id, canceled: true });
  }

  #remove(channel: WatchChannel): void {
    this.#channels.delete(channel.spec.id);
    this.#stalled.delete(channel);
    channel.watcher?.cancel();
  }

  /** Sends a response without events, with the store's current revision. */
  #answer(fields: Partial<WatchResponse>): void {
    const header = this.#context.headers.now();
    this.output.send(WatchResponse.encode(WatchResponse.fromPartial({ header, ...fields })).finish());
  }

  #room(): void {
    if (this.#ended) return;
    const waiting = [...this.#stalled];
    this.#stalled.clear();
    for (const [index, channel] of waiting.entries()) {
      if (this.output.full) {
        // The remaining channels keep their place in the queue.
        for (const later of waiting.slice(index)) this.#stalled.add(later);
        return;
      }
      channel.watcher?.resume();
    }
  }
}
