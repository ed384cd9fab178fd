import type { ClientDuplexStream } from '@grpc/grpc-js';
import {
  type Backoff,
  backoffMs,
  ConfetdError,
  etcdMessage,
  firstTermOf,
  isSameHistory,
  messageOf,
} from '../lib/index.ts';
import { sleep } from '../lib/io/index.ts';
import {
  KVService,
  RangeRequest,
  WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../proto/generated/etcd_rpc.ts';
import type { Connection } from './connection.ts';
import { callError } from './errors.ts';
import type { Pool } from './pool.ts';
import { type MonitoredStream, PROBE_TIMEOUT_MS } from './watch-monitor.ts';

export interface WatchOptions {
  readonly key: Buffer;
  /** Empty selects only the key; `"\0"` selects every key from `key` on. */
  readonly rangeEnd: Buffer;
  /** The first revision to deliver; 0 means the one after the current revision. */
  readonly startRevision: number;
  readonly prevKv?: boolean;
  /**
   * Whether the server periodically reports its revision while there are no events: see {@link WatchListener.progress}.
   */
  readonly progressNotify?: boolean;
  /**
   * Expected cluster ID; the watch ends when another cluster responds. If undefined, the first cluster that responds is
   * accepted.
   */
  readonly clusterId?: bigint;
  /**
   * The newest revision and term already seen in that cluster. If the cluster no longer has them, it was restored from a
   * backup.
   */
  readonly seen?: { readonly revision: number; readonly raftTerm: number };
}

export type WatchEnd =
  /** The next revision has been compacted; the keys must be loaded again. */
  | { readonly kind: 'compacted'; readonly reason: string; readonly response: WatchResponse }
  /** Another cluster responded, or this one was restored from a backup. */
  | { readonly kind: 'replaced'; readonly reason: string }
  /** The server rejected the watch. */
  | { readonly kind: 'cancelled'; readonly reason: string; readonly response: WatchResponse };

export interface WatchListener {
  /** The watch was created at an endpoint, for the first time or again after a {@link lost}. */
  created?(response: WatchResponse, endpoint: string): void;
  /**
   * Delivers complete revisions in order, without gaps or duplicates, even if the connection breaks. If it returns a
   * promise, nothing more is delivered or read from the server until that has settled.
   */
  events(response: WatchResponse): Promise<void> | undefined;
  /**
   * Reports the server's revision. All events up to it have been delivered only if
   * {@link WatchOptions.progressNotify} is set.
   */
  progress?(response: WatchResponse): void;
  /** The stream broke and is being reopened with backoff. Called once per outage. */
  lost?(reason: string): void;
  /** The watch can't be resumed. This is the last call. */
  ended(end: WatchEnd): void;
}

export interface WatchHandle {
  /** Requests a call of {@link WatchListener.progress}. */
  requestProgress(): void;
  /** Ends the watch; the listener isn't called any more. */
  close(): void;
}

/** Watches until it is closed or ended. After a broken stream it resumes at the next revision. */
export class ResumingWatch implements WatchHandle {
  readonly #pool: Pool;
  readonly #options: WatchOptions;
  readonly #listener: WatchListener;
  readonly #abort = new AbortController();
  #stream: ClientDuplexStream<WatchRequest, WatchResponse> | undefined;
  /** Resolves when the listener has processed the last events, possibly after their stream has ended. */
  #delivery: Promise<void> = Promise.resolve();
  #endMonitoring: (() => void) | undefined;
  #progressRequested = false;
  #nextRevision: number;
  #clusterId: bigint | undefined;
  #seen: { readonly revision: number; readonly raftTerm: number };
  #isLost = false;

  constructor(pool: Pool, options: WatchOptions, listener: WatchListener) {
    this.#pool = pool;
    this.#options = options;
    this.#listener = listener;
    this.#nextRevision = options.startRevision;
    this.#clusterId = options.clusterId;
    this.#seen = options.seen ?? { revision: 0, raftTerm: 0 };
    void this.#run();
  }

  requestProgress(): void {
    if (this.#stream === undefined) this.#progressRequested = true;
    else this.#stream.write({ requestUnion: { $case: 'progressRequest', value: {} } });
  }

  close(): void {
    this.#abort.abort();
    this.#dropStream();
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#pool.options;
    const { signal } = this.#abort;
    for (let attempt = 0; !signal.aborted; attempt++) {
      let connection: Connection | undefined;
      const startMs = clock.monotonicMs();
      try {
        connection = await this.#pool.ready(this.#pool.options.requestTimeoutMs, signal);
        const end = (await this.#checkHistory(connection)) ?? (await this.#readStream(connection));
        if (!signal.aborted) this.#listener.ended(end);
        return;
      } catch (error) {
        if (signal.aborted) return;
        connection?.discardBadToken(error);
        if (connection !== undefined) this.#pool.failOver(connection);
        if (!this.#isLost) {
          this.#isLost = true;
          this.#listener.lost?.(messageOf(error));
        }
        if (clock.monotonicMs() - startMs > STABLE_STREAM_MS) attempt = 0;
        await sleep(clock, backoffMs(attempt, RECONNECT_BACKOFF, random), signal);
      }
    }
  }

  /**
   * Checks before resuming whether the server still belongs to the same cluster and has all of its earlier history. A
   * lagging member responds only after it has caught up with its leader, and a member without a leader rejects the
   * read.
   */
  async #checkHistory(connection: Connection): Promise<WatchEnd | undefined> {
    if (this.#clusterId === undefined) return undefined;
    // Reads a key of the watched range, for which the user must have permission anyway.
    const { key } = this.#options;
    const request = RangeRequest.fromPartial({ key: key.length > 0 ? key : LOWEST_KEY, keysOnly: true });
    const { header } = await connection.unary(KVService.range, request, {
      timeoutMs: this.#pool.options.requestTimeoutMs,
      signal: this.#abort.signal,
      requireLeader: true,
    });
    if (header === undefined) throw new ConfetdError('unknown', 'the server sent no header');
    if (header.clusterId !== this.#clusterId) return otherCluster(header.clusterId, this.#clusterId);
    const { revision, raftTerm } = header;
    const seen = this.#seen;
    // A linearizable read can't return a lower revision than one seen before, unless the history was replaced.
    // A restore by confetd also shows in the Raft term, which `isSameHistory` checks.
    const isUnrestored = seen.raftTerm === 0 || isSameHistory(seen.raftTerm, raftTerm);
    if (isUnrestored && revision >= seen.revision && raftTerm >= seen.raftTerm) {
      // Only terms of reads are compared, because a partitioned member keeps raising the term in its events.
      this.#seen = { ...seen, raftTerm };
      return undefined;
    }
    return {
      kind: 'replaced',
      reason: `the cluster went back to revision ${revision} (term ${raftTerm}) from ${seen.revision} (term ${seen.raftTerm})`,
    };
  }

  /** Reads one stream until the watch ends. Rejects if the stream breaks, so that the caller resumes. */
  async #readStream(connection: Connection): Promise<WatchEnd> {
    await this.#delivery;
    this.#abort.signal.throwIfAborted();
    const { clock, requestTimeoutMs } = this.#pool.options;
    const { key, rangeEnd, prevKv = false, progressNotify = false } = this.#options;
    const startRevision = this.#nextRevision;
    const endpoint = connection.endpoint.text;
    const stream = connection.duplex(WatchService.watch);
    this.#stream = stream;
    let isCreated = false;
    let fragments: WatchResponse[] = [];
    let onAlive: ((revision?: number) => void) | undefined;
    return await new Promise((resolve, reject) => {
      const fail = (error: ConfetdError): void => {
        responseTimer.cancel();
        if (this.#stream === stream) this.#dropStream();
        reject(error);
      };
      const monitored: MonitoredStream = {
        probe: () =>
          new Promise((answered) => {
            onAlive = answered;
            // The answer can't be read while a slow listener holds up the stream.
            if (stream.isPaused()) answered(undefined);
            else stream.write(PROBE);
          }),
        onSilence: () => {
          this.#pool.discard(connection);
          fail(
            new ConfetdError(
              'unavailable',
              `a watch at ${endpoint} did not respond within ${PROBE_TIMEOUT_MS / 1000}s`,
            ),
          );
        },
      };
      this.#endMonitoring = () => {
        connection.watches.remove(monitored);
        onAlive?.();
      };
      // A proxy may keep the connection alive although the server is down.
      const timeoutMessage = `${endpoint} did not create the watch within ${requestTimeoutMs / 1000}s`;
      const responseTimer = clock.schedule(requestTimeoutMs, () =>
        fail(new ConfetdError('deadline_exceeded', timeoutMessage)),
      );
      stream.on('data', (response: WatchResponse) => {
        if (this.#stream !== stream) return;
        responseTimer.cancel();
        const isProbeAnswer = isCreated && response.created;
        onAlive?.((isProbeAnswer && response.header?.revision) || undefined);
        if (isProbeAnswer) return;
        const end = this.#detectEnd(response);
        if (end !== undefined) {
          this.#dropStream();
          resolve(end);
        } else if (response.created) {
          isCreated = true;
          connection.watches.add(monitored);
          this.#onCreated(response, endpoint);
        } else if (response.events.length === 0) this.#onProgress(response);
        else if (response.fragment) fragments.push(response);
        else {
          this.#onEvents({ ...response, events: [...fragments, response].flatMap(({ events }) => events) });
          fragments = [];
        }
      });
      stream.on('error', (error: Error) => fail(callError(error, endpoint)));
      stream.on('end', () => fail(new ConfetdError('unavailable', `${endpoint} ended the watch`)));
      // Without fragments, the member would hold all previous values of a revision at once, however many it has deleted.
      const fragment = prevKv;
      const value = WatchCreateRequest.fromPartial({
        key,
        rangeEnd,
        prevKv,
        fragment,
        progressNotify,
        startRevision,
      });
      stream.write({ requestUnion: { $case: 'createRequest', value } });
    });
  }

  #dropStream(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    this.#endMonitoring?.();
    stream?.cancel();
    // Discards responses that have already been received.
    stream?.resume();
  }

  /** Returns the reason if the response ends the watch. */
  #detectEnd(response: WatchResponse): WatchEnd | undefined {
    const { header, canceled, compactRevision, cancelReason } = response;
    if (header !== undefined && header.clusterId !== 0n) {
      this.#clusterId ??= header.clusterId;
      if (header.clusterId !== this.#clusterId) return otherCluster(header.clusterId, this.#clusterId);
    }
    if (!canceled) return undefined;
    if (compactRevision !== 0) return { kind: 'compacted', reason: COMPACTED, response };
    return { kind: 'cancelled', reason: cancelReason, response };
  }

  #onCreated(response: WatchResponse, endpoint: string): void {
    this.#isLost = false;
    // No read precedes the first stream. Its term may be that of a partitioned member, so only its history is kept.
    const raftTerm = response.header?.raftTerm ?? 0;
    if (this.#seen.raftTerm === 0 && raftTerm > 0)
      this.#seen = { ...this.#seen, raftTerm: firstTermOf(raftTerm) };
    // The watch started at the current revision; after a reconnect it must resume from there.
    if (this.#nextRevision === 0) this.#nextRevision = (response.header?.revision ?? 0) + 1;
    if (this.#progressRequested) {
      this.#progressRequested = false;
      this.requestProgress();
    }
    this.#listener.created?.(response, endpoint);
  }

  #onProgress(response: WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    // A response to requestProgress has no watch ID, and etcd may send it ahead of pending events.
    if (this.#options.progressNotify === true && response.watchId !== NO_WATCH) this.#markDelivered(revision);
    this.#listener.progress?.(response);
  }

  #onEvents(response: WatchResponse): void {
    // Skips events that the server repeats.
    const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= this.#nextRevision);
    if (events.length === 0) return;
    this.#markDelivered(events.at(-1)?.kv?.modRevision ?? 0);
    const processed = this.#listener.events({ ...response, events });
    if (processed === undefined) return;
    const stream = this.#stream?.pause();
    const resume = (): void => void stream?.resume();
    this.#delivery = processed.then(resume, resume);
  }

  /** Records that everything up to a revision has been delivered. */
  #markDelivered(revision: number): void {
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    this.#seen = { ...this.#seen, revision: Math.max(this.#seen.revision, revision) };
  }
}

const COMPACTED = etcdMessage('compacted');
const LOWEST_KEY = Buffer.of(0);
/**
 * A watch of an empty range, which a server rejects without ending the stream, whatever the user may read. A progress
 * request wouldn't do: etcd drops it for some watches, and its gRPC proxy for all.
 */
const PROBE: WatchRequest = {
  requestUnion: {
    $case: 'createRequest',
    value: WatchCreateRequest.fromPartial({ key: Buffer.from('/'), rangeEnd: Buffer.from('/') }),
  },
};
const NO_WATCH = -1n;
const RECONNECT_BACKOFF: Backoff = { initialMs: 50, maxMs: 5_000 };
/** The backoff is reset after a stream has lasted this long. */
const STABLE_STREAM_MS = 5_000;

function otherCluster(actual: bigint, expected: bigint): WatchEnd {
  return {
    kind: 'replaced',
    reason: `another cluster responds: ${actual.toString(16)} instead of ${expected.toString(16)}`,
  };
}
