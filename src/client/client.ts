import { unlessAborted } from '../lib/io/index.js';
import {
  AlarmRequest,
  type AlarmResponse,
  ClusterService,
  CompactionRequest,
  type CompactionResponse,
  type DefragmentResponse,
  DeleteRangeRequest,
  type DeleteRangeResponse,
  type HashKVResponse,
  KVService,
  LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseRevokeResponse,
  LeaseService,
  MaintenanceService,
  type MemberListResponse,
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type SnapshotResponse,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
  type WatchResponse,
} from '../proto/generated/etcd_rpc.js';
import type { RenderStatusResponse, RenderWaitResponse } from '../proto/generated/render.js';
import type { CallOptions, Method } from './connection.js';
import { parseEndpoint } from './endpoint.js';
import { type KeepAliveOptions, keepAlive } from './keepalive.js';
import { type CallKind, type ClientOptions, Pool } from './pool.js';
import {
  ResumingWatch,
  type WatchEnd,
  type WatchHandle,
  type WatchListener,
  type WatchOptions,
} from './watch.js';

/**
 * A client for etcd's v3 API and confetd's own Render service. Calls reject with a ConfetdError that has the server's
 * message. A read is retried on another endpoint if one is unavailable. A write is never sent twice: after
 * `unavailable` or `deadline_exceeded`, it may or may not have been applied.
 */
export class Client {
  readonly #pool: Pool;

  constructor(options: ClientOptions) {
    this.#pool = new Pool(options);
  }

  range(request: Partial<RangeRequest>, options?: Partial<CallOptions>): Promise<RangeResponse> {
    return this.call(KVService.range, RangeRequest.fromPartial(request), 'read', options);
  }

  /** Uses a linearizable read, so that the revision includes every write that was acknowledged before. */
  async newestRevision(): Promise<number> {
    const { header } = await this.range({ key: Buffer.of(0), keysOnly: true });
    return header?.revision ?? 0;
  }

  put(request: Partial<PutRequest>): Promise<PutResponse> {
    return this.call(KVService.put, PutRequest.fromPartial(request), 'write');
  }

  deleteRange(
    request: Partial<DeleteRangeRequest>,
    options?: Partial<CallOptions>,
  ): Promise<DeleteRangeResponse> {
    return this.call(KVService.deleteRange, DeleteRangeRequest.fromPartial(request), 'write', options);
  }

  txn(request: Partial<TxnRequest>): Promise<TxnResponse> {
    return this.call(KVService.txn, { ...EMPTY_TXN, ...request }, 'write');
  }

  compact(request: Partial<CompactionRequest>, options?: Partial<CallOptions>): Promise<CompactionResponse> {
    return this.call(KVService.compact, CompactionRequest.fromPartial(request), 'write', options);
  }

  leaseGrant(request: Partial<LeaseGrantRequest>): Promise<LeaseGrantResponse> {
    return this.call(LeaseService.leaseGrant, LeaseGrantRequest.fromPartial(request), 'write');
  }

  leaseRevoke(id: bigint): Promise<LeaseRevokeResponse> {
    return this.call(LeaseService.leaseRevoke, { ID: id }, 'write');
  }

  /** Renews the lease until it has expired or the signal aborts: see {@link keepAlive}. */
  keepAlive(options: KeepAliveOptions): Promise<'expired' | 'renewed' | 'stopped'> {
    return keepAlive(this.#pool, options);
  }

  watch(options: WatchOptions, listener: WatchListener): WatchHandle {
    return new ResumingWatch(this.#pool, options, listener);
  }

  /**
   * Watches until the signal aborts or `isLast` is true of a response, and then resolves with undefined; or until the
   * watch ends by itself. Rejects if `isLast` does.
   */
  watchUntil(
    options: WatchOptions,
    signal: AbortSignal,
    isLast: (response: WatchResponse) => Promise<boolean>,
    lost: (reason: string) => void = () => {},
  ): Promise<WatchEnd | undefined> {
    let watching: WatchHandle;
    const ended = new Promise<WatchEnd | undefined>((resolve, reject) => {
      const events = async (response: WatchResponse): Promise<void> => {
        if (await isLast(response).catch(reject)) resolve(undefined);
      };
      watching = this.watch(options, { events, lost, ended: resolve });
    });
    return unlessAborted(ended, signal).finally(() => watching.close());
  }

  memberList(linearizable = true): Promise<MemberListResponse> {
    return this.call(ClusterService.memberList, { linearizable }, 'read');
  }

  alarm(request: Partial<AlarmRequest>): Promise<AlarmResponse> {
    const kind = request.action === undefined || request.action === 0 ? 'read' : 'write';
    return this.call(MaintenanceService.alarm, AlarmRequest.fromPartial(request), kind);
  }

  /** Asks only this endpoint. */
  status(endpoint: string): Promise<StatusResponse> {
    return this.#at(endpoint, MaintenanceService.status, {});
  }

  /** Gives free space of the member at this endpoint back to its disk. */
  defragment(endpoint: string, timeoutMs?: number): Promise<DefragmentResponse> {
    return this.#at(endpoint, MaintenanceService.defragment, {}, timeoutMs);
  }

  /** Asks only this endpoint; revision 0 means the newest. */
  hashKv(endpoint: string, revision: number): Promise<HashKVResponse> {
    return this.#at(endpoint, MaintenanceService.hashKv, { revision });
  }

  /** Downloads a snapshot of the member at this endpoint: in the blobs, etcd's database followed by its SHA-256. */
  async *snapshot(endpoint: string, signal?: AbortSignal): AsyncGenerator<SnapshotResponse, void, undefined> {
    const connection = await this.#pool.connection(parseEndpoint(endpoint));
    await connection.ready(this.#pool.options.requestTimeoutMs, signal);
    yield* connection.stream(MaintenanceService.snapshot, {}, signal);
  }

  async renderStatus(): Promise<RenderStatusResponse> {
    // Imported on demand: sources of keys don't need it, and loading takes milliseconds of a one-shot run.
    const { RenderService } = await import('../proto/generated/render.js');
    return await this.call(RenderService.status, {}, 'read');
  }

  /**
   * Resolves when the renderer of the daemon that responded last has processed everything up to a revision, or after
   * `timeoutMs` on its clock. Isn't retried on other endpoints, because they render the files of other hosts.
   */
  async renderWait(revision: number, timeoutMs: number, key: Buffer): Promise<RenderWaitResponse> {
    const { RenderService } = await import('../proto/generated/render.js');
    const connection = await this.#pool.connection(this.#pool.current);
    await connection.ready(this.#pool.options.requestTimeoutMs);
    // The client waits longer than the daemon, so that the daemon can report what is still pending.
    const bound = { timeoutMs: timeoutMs + this.#pool.options.requestTimeoutMs };
    return await connection.unary(RenderService.wait, { revision, timeoutMs, key, reveal: true }, bound);
  }

  /** Calls any method, optionally with the caller's own codec. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    options: Partial<CallOptions> = {},
  ): Promise<Response> {
    return this.#pool.call(method, request, kind, options);
  }

  /** Closes the client; it can't be used afterwards. */
  close(): void {
    this.#pool.close();
  }

  async #at<Request, Response>(
    endpoint: string,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs = this.#pool.options.requestTimeoutMs,
  ): Promise<Response> {
    const connection = await this.#pool.connection(parseEndpoint(endpoint));
    await connection.ready(timeoutMs);
    return connection.unary(method, request, { timeoutMs });
  }
}

const EMPTY_TXN: TxnRequest = { compare: [], success: [], failure: [] };
