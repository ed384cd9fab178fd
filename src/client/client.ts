import { unlessAborted } from '../lib/io/index.ts';
import type { ClusterViewResponse } from '../proto/generated/cluster_view.ts';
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
  type ResponseHeader,
  type SnapshotResponse,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
  type WatchResponse,
} from '../proto/generated/etcd_rpc.ts';
import type {
  RenderHostResponse,
  RenderRefreshResponse,
  RenderStatusRequest,
  RenderStatusResponse,
  RenderWaitRequest,
  RenderWaitResponse,
} from '../proto/generated/render.ts';
import type { CallOptions, Method } from './connection.ts';
import { parseEndpoint } from './endpoint.ts';
import { type KeepAliveOptions, keepAlive } from './keepalive.ts';
import { type CallKind, type ClientOptions, Pool } from './pool.ts';
import {
  ResumingWatch,
  type WatchEnd,
  type WatchHandle,
  type WatchListener,
  type WatchOptions,
} from './watch.ts';

export interface ChangeMessage {
  readonly text: string;
  /** Called after each request that the store has answered without keeping the message. */
  onNotKept(): Promise<void>;
}

/**
 * A client for etcd's v3 API and confetd's own Render service. Calls reject with a ConfetdError that has the server's
 * message. A read is retried on another endpoint if one is unavailable. A write is never applied twice: after
 * `unavailable` or `deadline_exceeded`, it may or may not have been applied.
 */
export class Client {
  readonly #pool: Pool;
  #message: ChangeMessage | undefined;

  /** For `shared`, see {@link withTimeout}. */
  constructor(options: ClientOptions, shared?: Pool) {
    this.#pool = new Pool(options, shared);
  }

  /**
   * Returns a client with another timeout and without `connectAdvice`, which uses the connections of this one. Closing
   * either closes both.
   */
  withTimeout(requestTimeoutMs: number): Client {
    const { connectAdvice: _advice, ...options } = this.#pool.options;
    return new Client({ ...options, requestTimeoutMs }, this.#pool);
  }

  /** Returns a client that gives a message to each change of keys, and uses the connections of this one. */
  withMessage(message: ChangeMessage | undefined): Client {
    if (message === undefined) return this;
    const client = new Client(this.#pool.options, this.#pool);
    client.#message = message;
    return client;
  }

  get requestTimeoutMs(): number {
    return this.#pool.options.requestTimeoutMs;
  }

  /** The one that currently receives the calls comes first. */
  get endpoints(): readonly string[] {
    const given = this.#pool.options.endpoints.filter((text) => text.trim() !== '').map(parseEndpoint);
    return [...new Set([this.#pool.current, ...given].map(({ text }) => text))];
  }

  range(request: Partial<RangeRequest>, options?: Partial<CallOptions>): Promise<RangeResponse> {
    return this.call(KVService.range, RangeRequest.fromPartial(request), 'read', options);
  }

  /** Like {@link range}, for a caller that decodes the response itself. */
  encodedRange(request: Partial<RangeRequest>, options?: Partial<CallOptions>): Promise<Buffer> {
    const method = { ...KVService.range, responseDeserialize: (bytes: Buffer) => bytes };
    return this.call(method, RangeRequest.fromPartial(request), 'read', options);
  }

  /** Uses a linearizable read, so that the revision includes every write that was acknowledged before. */
  async newestRevision(): Promise<number> {
    const { header } = await this.range({ key: Buffer.of(0), keysOnly: true });
    return header?.revision ?? 0;
  }

  put(request: Partial<PutRequest>): Promise<PutResponse> {
    return this.#change(KVService.put, PutRequest.fromPartial(request));
  }

  deleteRange(request: Partial<DeleteRangeRequest>): Promise<DeleteRangeResponse> {
    return this.#change(KVService.deleteRange, DeleteRangeRequest.fromPartial(request));
  }

  /** A transaction that can only read is repeated like any read. */
  txn({ compare = [], success = [], failure = [] }: Partial<TxnRequest>): Promise<TxnResponse> {
    const reachable = compare.length === 0 ? success : [...success, ...failure];
    const kind = reachable.every(({ request }) => request?.$case === 'requestRange') ? 'read' : 'write';
    return this.#change(KVService.txn, { compare, success, failure }, kind);
  }

  compact(request: Partial<CompactionRequest>): Promise<CompactionResponse> {
    return this.call(KVService.compact, CompactionRequest.fromPartial(request), 'write');
  }

  leaseGrant(request: Partial<LeaseGrantRequest>): Promise<LeaseGrantResponse> {
    return this.call(LeaseService.leaseGrant, LeaseGrantRequest.fromPartial(request), 'write');
  }

  leaseRevoke(id: bigint): Promise<LeaseRevokeResponse> {
    return this.#change(LeaseService.leaseRevoke, { ID: id });
  }

  /** Renews the lease until it has expired or the signal aborts: see {@link keepAlive}. */
  keepAlive(options: KeepAliveOptions): Promise<'expired' | 'renewed' | 'stopped'> {
    return keepAlive(this.#pool, options);
  }

  /** Starts a watch that resumes after broken connections: see {@link WatchListener}. */
  watch(options: WatchOptions, listener: WatchListener): WatchHandle {
    return new ResumingWatch(this.#pool, options, listener);
  }

  /**
   * Passes each response with events to `isLast`. Resolves with undefined when that returns true or the signal aborts,
   * and with the reason if the watch ends first. Rejects if `isLast` does. `lost` is called once per outage.
   */
  watchUntil(
    options: WatchOptions,
    signal: AbortSignal,
    isLast: (response: WatchResponse) => Promise<boolean>,
    lost: (reason: string) => void = () => {},
  ): Promise<WatchEnd | undefined> {
    let handle: WatchHandle;
    const ended = new Promise<WatchEnd | undefined>((resolve, reject) => {
      const events = async (response: WatchResponse): Promise<void> => {
        if (await isLast(response).catch(reject)) resolve(undefined);
      };
      handle = this.watch(options, { events, lost, ended: resolve });
    });
    return unlessAborted(ended, signal).finally(() => handle.close());
  }

  memberList(linearizable = true): Promise<MemberListResponse> {
    return this.call(ClusterService.memberList, { linearizable }, 'read');
  }

  alarm(request: Partial<AlarmRequest>): Promise<AlarmResponse> {
    const kind = request.action === undefined || request.action === 0 ? 'read' : 'write';
    return this.call(MaintenanceService.alarm, AlarmRequest.fromPartial(request), kind);
  }

  /** The version of etcd that the current endpoint reports. */
  async version(): Promise<string> {
    return (await this.call(MaintenanceService.status, {}, 'read')).version;
  }

  /** Returns the status of the member at this endpoint, without failover. */
  status(endpoint: string): Promise<StatusResponse> {
    return this.callAt(endpoint, MaintenanceService.status, {});
  }

  /** Returns the cluster as the member at this endpoint sees it, without failover. etcd doesn't implement this. */
  async clusterView(endpoint: string): Promise<ClusterViewResponse> {
    const { ClusterViewService } = await import('../proto/generated/cluster_view.ts');
    return await this.callAt(endpoint, ClusterViewService.get, {});
  }

  /** Defragments the database of the member at this endpoint, which returns free space to its file system. */
  defragment(endpoint: string): Promise<DefragmentResponse> {
    return this.callAt(endpoint, MaintenanceService.defragment, {});
  }

  /** Returns the hash of the keys of the member at this endpoint; revision 0 means the newest. */
  hashKv(endpoint: string, revision: number): Promise<HashKVResponse> {
    return this.callAt(endpoint, MaintenanceService.hashKv, { revision });
  }

  /** Downloads a snapshot of the member at this endpoint. The blobs form etcd's database file, followed by its SHA-256. */
  async *snapshot(endpoint: string, signal?: AbortSignal): AsyncGenerator<SnapshotResponse, void, undefined> {
    const connection = await this.#pool.readyAt(parseEndpoint(endpoint), this.requestTimeoutMs, signal);
    yield* connection.stream(MaintenanceService.snapshot, {}, signal);
  }

  /** A daemon that is busy with thousands of files may answer late, so a wait passes its remaining time as `waitMs`. */
  async renderStatus(request: RenderStatusRequest = {}, waitMs = 0): Promise<RenderStatusResponse> {
    // Imported on demand: the renderer's backends don't need it, and loading takes milliseconds of a one-shot run.
    const { RenderService } = await import('../proto/generated/render.ts');
    const { requestTimeoutMs } = this.#pool.options;
    // A daemon that can't be reached gets no extra time.
    await this.#pool.ready(requestTimeoutMs);
    const timeoutMs = Math.ceil(Math.max(waitMs, requestTimeoutMs));
    return await this.call(RenderService.status, request, 'read', { timeoutMs });
  }

  /** The keys that the daemon's sensitive files and hooks may read. */
  async sensitiveSubtrees(): Promise<readonly string[]> {
    return (await this.renderStatus({ onlySensitiveSubtrees: true })).sensitiveSubtrees;
  }

  /** Says which host of the fleet the daemon is. See `RenderHostRequest`. */
  async renderHost(records = false): Promise<RenderHostResponse> {
    const { RenderService } = await import('../proto/generated/render.ts');
    return await this.call(RenderService.host, { records }, 'read');
  }

  /**
   * Resolves when the renderer of the daemon that responded last has processed everything up to a revision, or after
   * `timeoutMs` on its clock. Isn't retried on other endpoints, because they render the files of other hosts.
   */
  async renderWait(
    revision: number,
    timeoutMs: number,
    fields: Partial<Omit<RenderWaitRequest, 'revision' | 'timeoutMs' | 'reveal'>> = {},
  ): Promise<RenderWaitResponse> {
    const { RenderService, RenderWaitRequest } = await import('../proto/generated/render.ts');
    const request = RenderWaitRequest.fromPartial({ ...fields, revision, timeoutMs, reveal: true });
    // The client waits longer than the daemon, so that the daemon can report what is still pending.
    const limitMs = timeoutMs + this.requestTimeoutMs;
    return await this.callAt(this.#pool.current.text, RenderService.wait, request, limitMs);
  }

  /** Asks the daemon at the current endpoint for the newest revision of its source. It gets at least a request's time. */
  async renderRefresh(waitMs: number): Promise<RenderRefreshResponse> {
    const { RenderService } = await import('../proto/generated/render.ts');
    const timeoutMs = Math.ceil(Math.max(waitMs, this.requestTimeoutMs));
    const limitMs = timeoutMs + this.requestTimeoutMs;
    return await this.callAt(this.#pool.current.text, RenderService.refresh, { timeoutMs }, limitMs);
  }

  /** Calls any method, optionally with the caller's own codec. `kind` decides whether the call may be retried. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    options: Partial<CallOptions> = {},
  ): Promise<Response> {
    return this.#pool.call(method, request, kind, options);
  }

  /** Calls any method at one endpoint, without failover. */
  async callAt<Request, Response>(
    endpoint: string,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs = this.requestTimeoutMs,
  ): Promise<Response> {
    const connection = await this.#pool.readyAt(parseEndpoint(endpoint), this.requestTimeoutMs);
    return connection.unary(method, request, { timeoutMs });
  }

  /** Closes the client; it can't be used afterwards. */
  close(): void {
    this.#pool.close();
  }

  async #change<Request, Response extends { readonly header: ResponseHeader | undefined }>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind = 'write',
  ): Promise<Response> {
    const message = this.#message;
    const response = await this.call(method, request, kind, message && { message: message.text });
    if (response.header?.messageKept !== true) await message?.onNotKept();
    return response;
  }
}
