import type { ClientDuplexStream } from '@grpc/grpc-js';
import { backoffMs, ConfetdError, etcdMessage, isSameHistory, messageOf } from '../lib/index.js';
import { sleep } from '../lib/io/index.js';
import {
  KVService,
  RangeRequest,
  WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../proto/generated/etcd_rpc.js';
import type { Connection } from './connection.js';
import { callError } from './errors.js';
import type { Pool } from './pool.js';

export interface WatchOptions {
  readonly key: Buffer;
  /** Empty selects only the key; `"\0"` selects every key from `key` on. */
  readonly rangeEnd: Buffer;
  /** 0 means now. */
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
   * The newest revision and term already seen in that cluster. If the cluster no longer has them, its history went
   * back.
   */
  readonly seen?: { readonly revision: number; readonly raftTerm: number };
}

export type WatchEnd =
  /** The next revision has been compacted; the keys must be loaded again. */
  | { readonly kind: 'compacted'; readonly reason: string; readonly response: WatchResponse }
  /** Another cluster responded, or this one's history went back because it was restored from a backup. */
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
   * Reports the server's revision. Only if {@link WatchOptions.progressNotify} is set have all events up to it been
   * delivered.
   */
  progress?(response: WatchResponse): void;
  /** The stream broke and is being reopened with backoff. Called once per outage. */
  lost?(reason: string): void;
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
  #busy: Promise<void> = Promise.resolve();
  #progressWanted = false;
  #nextRevision: number;
  #clusterId: bigint | undefined;
  #seen: { readonly revision: number; readonly raftTerm: number };
  #lost = false;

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
    if (this.#stream === undefined) this.#progressWanted = true;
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
        const end = (await this.#wentBack(connection)) ?? (await this.#follow(connection));
        if (!signal.aborted) this.#listener.ended(end);
        return;
      } catch (error) {
        if (signal.aborted) return;
        if (connection !== undefined) this.#pool.next(connection);
        if (!this.#lost) {
          this.#lost = true;
          this.#listener.lost?.(messageOf(error));
        }
        // A stream that lasted for a while was healthy, so the next attempt may follow quickly.
        if (clock.monotonicMs() - startMs > STEADY_MS) attempt = 0;
        await sleep(clock, backoffMs(attempt, { initialMs: 50, maxMs: 5_000 }, random), signal);
      }
    }
  }

  /**
   * Checks before resuming whether the server still belongs to the same cluster and has all of its earlier history. A
   * lagging member responds only after it has caught up with its leader, and a member without a leader rejects the
   * read.
   */
  async #wentBack(connection: Connection): Promise<WatchEnd | undefined> {
    if (this.#clusterId === undefined) return undefined;
    // Reads a key of the watched range, for which the user must have permission anyway.
    const { key } = this.#options;
    const request = RangeRequest.fromPartial({ key: key.length > 0 ? key : ANY_KEY, keysOnly: true });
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
    const isSame = seen.raftTerm === 0 || isSameHistory(seen.raftTerm, raftTerm);
    if (isSame && revision >= seen.revision && raftTerm >= seen.raftTerm) {
      // Only terms of reads are compared, because a member that was cut off stamps its events with ever higher terms.
      this.#seen = { ...seen, raftTerm };
      return undefined;
    }
    return {
      kind: 'replaced',
      reason: `the cluster went back to revision ${revision} (term ${raftTerm}) from ${seen.revision} (term ${seen.raftTerm})`,
    };
  }

  /** Follows one stream until the watch ends; rejects if only the stream ended. */
  async #follow(connection: Connection): Promise<WatchEnd> {
    await this.#busy;
    this.#abort.signal.throwIfAborted();
    const { clock, requestTimeoutMs } = this.#pool.options;
    const { key, rangeEnd, prevKv = false, progressNotify = false } = this.#options;
    const startRevision = this.#nextRevision;
    const endpoint = connection.endpoint.text;
    const stream = connection.duplex(WatchService.watch);
    this.#stream = stream;
    return await new Promise((resolve, reject) => {
      const fail = (error: ConfetdError): void => {
        patience.cancel();
        if (this.#stream === stream) this.#dropStream();
        reject(error);
      };
      // A proxy may keep the connection alive although the server is down.
      const late = `${endpoint} did not begin the watch within ${requestTimeoutMs / 1000}s`;
      const patience = clock.schedule(requestTimeoutMs, () =>
        fail(new ConfetdError('deadline_exceeded', late)),
      );
      stream.on('data', (response: WatchResponse) => {
        if (this.#stream !== stream) return;
        patience.cancel();
        const end = this.#endIn(response);
        if (end !== undefined) {
          this.#dropStream();
          resolve(end);
        } else if (response.created) this.#created(response, endpoint);
        else if (response.events.length === 0) this.#progress(response);
        else this.#events(response);
      });
      stream.on('error', (error: Error) => fail(callError(error, endpoint)));
      stream.on('end', () => fail(new ConfetdError('unavailable', `${endpoint} ended the watch`)));
      const value = WatchCreateRequest.fromPartial({ key, rangeEnd, prevKv, progressNotify, startRevision });
      stream.write({ requestUnion: { $case: 'createRequest', value } });
    });
  }

  #dropStream(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    // Discards responses that have already been received.
    stream?.resume();
  }

  /** Undefined unless the response ends the watch. */
  #endIn(response: WatchResponse): WatchEnd | undefined {
    const { header, canceled, compactRevision, cancelReason } = response;
    if (header !== undefined && header.clusterId !== 0n) {
      this.#clusterId ??= header.clusterId;
      if (header.clusterId !== this.#clusterId) return otherCluster(header.clusterId, this.#clusterId);
    }
    if (!canceled) return undefined;
    if (compactRevision !== 0) return { kind: 'compacted', reason: COMPACTED, response };
    return { kind: 'cancelled', reason: cancelReason, response };
  }

  #created(response: WatchResponse, endpoint: string): void {
    this.#lost = false;
    // The watch started at the current revision; after a break it must resume from there.
    if (this.#nextRevision === 0) this.#nextRevision = (response.header?.revision ?? 0) + 1;
    if (this.#progressWanted) {
      this.#progressWanted = false;
      this.requestProgress();
    }
    this.#listener.created?.(response, endpoint);
  }

  #progress(response: WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    // A response to requestProgress has no watch ID, and etcd may send it ahead of pending events.
    if (this.#options.progressNotify === true && response.watchId !== NO_WATCH) this.#reached(revision);
    this.#listener.progress?.(response);
  }

  #events(response: WatchResponse): void {
    const from = this.#nextRevision;
    // Skips events that the server repeats.
    const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= from);
    if (events.length === 0) return;
    this.#reached(events.at(-1)?.kv?.modRevision ?? 0);
    const taken = this.#listener.events({ ...response, events });
    if (taken === undefined) return;
    const stream = this.#stream?.pause();
    const goOn = (): void => void stream?.resume();
    this.#busy = taken.then(goOn, goOn);
  }

  /** Records that everything up to a revision has been delivered. */
  #reached(revision: number): void {
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    this.#seen = { ...this.#seen, revision: Math.max(this.#seen.revision, revision) };
  }
}

const COMPACTED = etcdMessage('compacted');
const ANY_KEY = Buffer.of(0);
const NO_WATCH = -1n;
const STEADY_MS = 5_000;

function otherCluster(found: bigint, wanted: bigint): WatchEnd {
  return {
    kind: 'replaced',
    reason: `another cluster answers: ${found.toString(16)} instead of ${wanted.toString(16)}`,
  };
}
