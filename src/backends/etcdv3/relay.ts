// A daemon has one client for its cluster. It is in the main thread, where no render delays the renewal of a lease, and
// the renderer's thread uses it through a relay. Pages of keys stay encoded, so that the renderer's thread decodes them.
import { addAbortListener } from 'node:events';
import type { WatchEnd, WatchHandle, WatchListener, WatchOptions } from '../../client/index.ts';
import { asBuffer, ConfetdError, codeOf, defer, Mutex, messageOf } from '../../lib/index.ts';
import type {
  RangeRequest,
  RangeResponse,
  StatusResponse,
  WatchResponse,
} from '../../proto/generated/etcd_rpc.ts';
import type { ClusterClient, RangeOptions } from './client.ts';

/** Limit for the messages of one watch that haven't been acknowledged; later notices are sent together. */
const MAX_UNACKNOWLEDGED_MESSAGES = 64;
/** With more unacknowledged bytes, a watch reads nothing from the server until all have been acknowledged. */
const MAX_UNACKNOWLEDGED_BYTES = 8 * 1024 * 1024;
/** Estimated size of an event in addition to its key and value. */
const EVENT_OVERHEAD_BYTES = 512;

/** One call of a {@link WatchListener}. */
export type WatchNotice =
  | { readonly type: 'created'; readonly response: WatchResponse; readonly endpoint: string }
  | { readonly type: 'events' | 'progress'; readonly response: WatchResponse }
  | { readonly type: 'lost'; readonly reason: string }
  | { readonly type: 'ended'; readonly end: WatchEnd };

/** The methods of the main thread. The caller chooses the `id` of each read and watch. */
export interface RelayMethods {
  /** Must have resolved before any other call. Rejects if the backend's settings can't be used. */
  openCluster(): Promise<void>;
  range(id: number, request: Partial<RangeRequest>, requireLeader: boolean): Promise<RangeResponse>;
  encodedRange(id: number, request: Partial<RangeRequest>, requireLeader: boolean): Promise<Uint8Array>;
  watch(id: number, options: WatchOptions): void;
  requestProgress(id: number): void;
  clusterStatus(endpoint: string): Promise<StatusResponse>;
  /** Aborts a read, which then rejects, or closes a watch. */
  cancel(id: number, reason?: string): void;
}

export interface RelayServerDeps {
  readonly client: () => Promise<ClusterClient>;
  /** Calls {@link RelayedClient.receive} in the other thread. */
  readonly deliver: (id: number, notices: readonly WatchNotice[]) => Promise<void>;
}

/** The main thread's end of the relay. */
export class RelayServer {
  readonly #deps: RelayServerDeps;
  /** Cancels a read or a watch, by its ID. */
  readonly #active = new Map<number, (reason?: string) => void>();
  readonly #watches = new Map<number, WatchHandle>();
  #client: ClusterClient | undefined;

  readonly methods: RelayMethods = {
    openCluster: async () => {
      this.#client = await this.#deps.client();
    },
    range: (id, request, requireLeader) =>
      this.#read(id, (signal) => this.#requireClient().range(request, { signal, requireLeader })),
    encodedRange: (id, request, requireLeader) =>
      this.#read(id, (signal) => this.#requireClient().encodedRange(request, { signal, requireLeader })),
    watch: (id, options) => {
      const outbox = new Outbox((notices) => this.#deps.deliver(id, notices));
      const handle = this.#requireClient().watch(
        { ...options, key: asBuffer(options.key), rangeEnd: asBuffer(options.rangeEnd) },
        {
          created: (response, endpoint) => void outbox.add({ type: 'created', response, endpoint }),
          events: (response) => outbox.add({ type: 'events', response }, estimateBytes(response)),
          progress: (response) => void outbox.add({ type: 'progress', response }),
          lost: (reason) => void outbox.add({ type: 'lost', reason }),
          ended: (end) => void outbox.add({ type: 'ended', end }),
        },
      );
      this.#active.set(id, () => handle.close());
      this.#watches.set(id, handle);
    },
    requestProgress: (id) => this.#watches.get(id)?.requestProgress(),
    clusterStatus: (endpoint) => this.#requireClient().status(endpoint),
    cancel: (id, reason) => {
      this.#active.get(id)?.(reason);
      this.#active.delete(id);
      this.#watches.delete(id);
    },
  };

  constructor(deps: RelayServerDeps) {
    this.#deps = deps;
  }

  /** Cancels all reads and watches. The client stays open, because it has other users. */
  close(): void {
    for (const id of this.#active.keys()) this.methods.cancel(id);
  }

  #requireClient(): ClusterClient {
    if (this.#client === undefined) throw new ConfetdError('internal', 'the cluster was not opened');
    return this.#client;
  }

  async #read<Result>(id: number, read: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const abort = new AbortController();
    this.#active.set(id, (reason = 'cancelled') => abort.abort(new ConfetdError('cancelled', reason)));
    using _ = defer(() => this.#active.delete(id));
    return await read(abort.signal);
  }
}

/** Sends the notices of one watch in order, with flow control. */
class Outbox {
  readonly #send: (notices: readonly WatchNotice[]) => Promise<void>;
  #unsent: WatchNotice[] = [];
  #unsentBytes = 0;
  #messagesInFlight = 0;
  #bytesInFlight = 0;
  #onDrained = (): void => {};

  constructor(send: (notices: readonly WatchNotice[]) => Promise<void>) {
    this.#send = send;
  }

  /** If it returns a promise, no more events may be added until that has resolved. */
  add(notice: WatchNotice, bytes = 0): Promise<void> | undefined {
    this.#unsent.push(notice);
    this.#unsentBytes += bytes;
    void this.#flush();
    if (bytes === 0 || this.#unsentBytes + this.#bytesInFlight <= MAX_UNACKNOWLEDGED_BYTES) return undefined;
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  async #flush(): Promise<void> {
    while (this.#unsent.length > 0 && this.#messagesInFlight < MAX_UNACKNOWLEDGED_MESSAGES) {
      const [notices, bytes] = [this.#unsent, this.#unsentBytes];
      [this.#unsent, this.#unsentBytes] = [[], 0];
      this.#messagesInFlight++;
      this.#bytesInFlight += bytes;
      // This fails only if the thread exits, which closes the watch.
      await this.#send(notices).catch(() => {});
      this.#messagesInFlight--;
      this.#bytesInFlight -= bytes;
    }
    if (this.#messagesInFlight === 0) this.#onDrained();
  }
}

type RelayPort = Omit<RelayMethods, 'openCluster'>;

/** The end of the relay in the renderer's thread. */
export class RelayedClient implements ClusterClient {
  readonly #port: RelayPort;
  readonly #watches = new Map<number, { readonly listener: WatchListener; readonly mutex: Mutex }>();
  #lastId = 0;

  constructor(port: RelayPort) {
    this.#port = port;
  }

  range(request: Partial<RangeRequest>, options: RangeOptions): Promise<RangeResponse> {
    return this.#read(options, (id, requireLeader) => this.#port.range(id, request, requireLeader));
  }

  async encodedRange(request: Partial<RangeRequest>, options: RangeOptions): Promise<Buffer> {
    return asBuffer(
      await this.#read(options, (id, requireLeader) => this.#port.encodedRange(id, request, requireLeader)),
    );
  }

  watch(options: WatchOptions, listener: WatchListener): WatchHandle {
    const id = ++this.#lastId;
    this.#watches.set(id, { listener, mutex: new Mutex() });
    this.#port.watch(id, options);
    return { requestProgress: () => this.#port.requestProgress(id), close: () => this.#closeWatch(id) };
  }

  status(endpoint: string): Promise<StatusResponse> {
    return this.#port.clusterStatus(endpoint);
  }

  /** Passes notices to the listener of a watch, after all earlier ones. Resolves when it has processed them. */
  async receive(id: number, notices: readonly WatchNotice[]): Promise<void> {
    const watch = this.#watches.get(id);
    await watch?.mutex.run(async () => {
      for (const notice of notices) {
        if (!this.#watches.has(id)) return;
        const processed = notify(watch.listener, notice);
        if (processed !== undefined) await processed.catch(() => {});
      }
    });
  }

  close(): void {
    for (const id of this.#watches.keys()) this.#closeWatch(id);
  }

  #closeWatch(id: number): void {
    if (this.#watches.delete(id)) this.#port.cancel(id);
  }

  /** An aborted read waits for the main thread's error, which names the endpoints that have failed. */
  async #read<Result>(
    { signal, requireLeader = false }: RangeOptions,
    call: (id: number, requireLeader: boolean) => Promise<Result>,
  ): Promise<Result> {
    const id = ++this.#lastId;
    const result = call(id, requireLeader);
    const cancel = (): void =>
      this.#port.cancel(id, codeOf(signal.reason) === undefined ? undefined : messageOf(signal.reason));
    if (signal.aborted) cancel();
    using _ = signal.aborted ? undefined : addAbortListener(signal, cancel);
    return await result;
  }
}

function notify(listener: WatchListener, notice: WatchNotice): Promise<void> | undefined {
  if (notice.type === 'events') return listener.events(notice.response);
  if (notice.type === 'created') listener.created?.(notice.response, notice.endpoint);
  else if (notice.type === 'lost') listener.lost?.(notice.reason);
  else if (notice.type === 'ended') listener.ended(notice.end);
  else listener.progress?.(notice.response);
  return undefined;
}

function estimateBytes({ events }: WatchResponse): number {
  let bytes = 0;
  for (const { kv } of events)
    bytes += (kv?.key.length ?? 0) + (kv?.value.length ?? 0) + EVENT_OVERHEAD_BYTES;
  return bytes;
}
