import {
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
  type MethodDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import {
  AuthService,
  CompactionRequest,
  DeleteRangeRequest,
  KVService,
  LeaseGrantRequest,
  type LeaseKeepAliveResponse,
  LeaseService,
  PutRequest,
  RangeRequest,
  type TxnRequest,
  WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../../../src/proto/generated/etcd_rpc.ts';

/** The response to a request, or its gRPC error status. Comparable with toEqual. */
export type Outcome<R> = { readonly response: R } | { readonly code: number; readonly details: string };

type Fields<Request> = { readonly [Key in keyof Request]?: Request[Key] };

/** A plain gRPC client that bypasses confetd's own client, and so has no retries and no defaults. */
export class Rpc {
  readonly #client: Client;
  readonly #watchStreams: WatchStream[] = [];
  /** Sent with each call that is given none. */
  readonly #metadata = new Metadata();

  constructor(endpoint: string) {
    this.#client = new Client(endpoint, credentials.createInsecure(), {
      'grpc.enable_channelz': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
    });
  }

  outcome<Q, R>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Q, R>,
    request: Q,
    metadata = this.#metadata,
  ): Promise<Outcome<R>> {
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        { deadline: Date.now() + 15_000 },
        (error: ServiceError | null, response?: R) => {
          if (error !== null) resolve({ code: error.code, details: error.details });
          else resolve({ response: response as R });
        },
      );
    });
  }

  /** Returns the response. Throws if the call fails. */
  async call<Q, R>(method: MethodDefinition<Q, R>, request: Q): Promise<R> {
    const outcome = await this.outcome(method, request);
    if ('response' in outcome) return outcome.response;
    throw new Error(`${method.path}: ${outcome.code} ${outcome.details}`);
  }

  /** Returns the error status as `CODE DETAILS`. Throws if the call succeeds. */
  async callError<Q, R>(method: MethodDefinition<Q, R>, request: Q): Promise<string> {
    const outcome = await this.outcome(method, request);
    if ('response' in outcome) throw new Error(`${method.path} was not rejected`);
    return `${outcome.code} ${outcome.details}`;
  }

  /** Makes all later calls as this user. */
  async logIn(name: string, password: string): Promise<void> {
    const { token } = await this.call(AuthService.authenticate, { name, password });
    this.#metadata.set('token', token);
  }

  put(key: string, value = '', overrides: Fields<PutRequest> = {}) {
    return this.call(KVService.put, put(key, value, overrides));
  }

  range(key: string, overrides: Fields<RangeRequest> = {}) {
    return this.call(KVService.range, range(key, overrides));
  }

  del(key: string, overrides: Fields<DeleteRangeRequest> = {}) {
    return this.call(
      KVService.deleteRange,
      DeleteRangeRequest.fromPartial({ key: bytes(key), ...overrides }),
    );
  }

  txn(request: Fields<TxnRequest>) {
    return this.call(KVService.txn, { compare: [], success: [], failure: [], ...request });
  }

  compact(revision: number, physical = false) {
    return this.call(KVService.compact, CompactionRequest.fromPartial({ revision, physical }));
  }

  grant(TTL: number, ID = 0n) {
    return this.call(LeaseService.leaseGrant, LeaseGrantRequest.fromPartial({ TTL, ID }));
  }

  revoke(ID: bigint) {
    return this.call(LeaseService.leaseRevoke, { ID });
  }

  /** Renews a lease once, on a new stream. */
  keepAlive(ID: bigint): Promise<LeaseKeepAliveResponse> {
    const { path, requestSerialize, responseDeserialize } = LeaseService.leaseKeepAlive;
    return new Promise((resolve, reject) => {
      const stream = this.#client.makeBidiStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        this.#metadata,
      );
      stream.on('error', reject);
      stream.once('data', (response: LeaseKeepAliveResponse) => {
        resolve(response);
        stream.end();
      });
      stream.write({ ID });
    });
  }

  async revision(): Promise<number> {
    return (await this.range('x')).header?.revision ?? 0;
  }

  /** Opens a new watch stream. */
  watchStream(metadata = this.#metadata): WatchStream {
    const { path, requestSerialize, responseDeserialize } = WatchService.watch;
    const watchStream = new WatchStream(
      this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata),
    );
    this.#watchStreams.push(watchStream);
    return watchStream;
  }

  close(): void {
    for (const watchStream of this.#watchStreams) watchStream.cancel();
    this.#client.close();
  }
}

/** A watch stream that records every response. */
export class WatchStream {
  readonly responses: WatchResponse[] = [];
  readonly #stream: ClientDuplexStream<WatchRequest, WatchResponse>;
  #waiters = new Set<() => void>();
  #endError: Error | undefined;

  constructor(stream: ClientDuplexStream<WatchRequest, WatchResponse>) {
    this.#stream = stream;
    stream.on('data', (response: WatchResponse) => {
      this.responses.push(response);
      this.#notifyWaiters();
    });
    stream.on('error', (error) => {
      this.#endError = error;
      this.#notifyWaiters();
    });
    stream.on('end', () => {
      this.#endError ??= new Error('the server ended the watch stream');
      this.#notifyWaiters();
    });
  }

  create(fields: Fields<WatchCreateRequest> & { readonly key: Buffer }): void {
    const value = WatchCreateRequest.fromPartial(fields);
    this.#stream.write({ requestUnion: { $case: 'createRequest', value } });
  }

  /** Creates a watch and returns its `created` response. A stream responds to create requests in order. */
  async created(fields: Fields<WatchCreateRequest> & { readonly key: Buffer }): Promise<WatchResponse> {
    const before = this.responses.filter(({ created }) => created).length;
    this.create(fields);
    return this.waitFor(() => this.responses.filter(({ created }) => created)[before]);
  }

  stop(watchId: bigint): void {
    this.#stream.write({ requestUnion: { $case: 'cancelRequest', value: { watchId } } });
  }

  progress(): void {
    this.#stream.write({ requestUnion: { $case: 'progressRequest', value: {} } });
  }

  /** Tells the server that no more requests follow. */
  halfClose(): void {
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.cancel();
  }

  /** Returns the events that one watch has received so far. */
  events(watchId: bigint) {
    return this.responses.filter((response) => response.watchId === watchId).flatMap(({ events }) => events);
  }

  /** Resolves with the first defined result of `find`. Rejects when the stream ends or the timeout expires. */
  waitFor<T>(find: () => T | undefined, timeoutMs = 10_000): Promise<T> {
    return new Promise((resolve, reject) => {
      const done = (finish: () => void): void => {
        clearTimeout(timer);
        this.#waiters.delete(poll);
        finish();
      };
      const poll = (): void => {
        const found = find();
        if (found !== undefined) done(() => resolve(found));
        else if (this.#endError !== undefined) done(() => reject(this.#endError));
      };
      const timer = setTimeout(
        () =>
          done(() =>
            reject(new Error(`timed out after ${timeoutMs} ms and ${this.responses.length} responses`)),
          ),
        timeoutMs,
      );
      this.#waiters.add(poll);
      poll();
    });
  }

  #notifyWaiters(): void {
    for (const poll of [...this.#waiters]) poll();
  }
}

/** Encodes a key or value as Latin-1: one byte per character. */
export function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

export function put(key: string, value = '', overrides: Fields<PutRequest> = {}): PutRequest {
  return PutRequest.fromPartial({ key: bytes(key), value: bytes(value), ...overrides });
}

export function range(key: string, overrides: Fields<RangeRequest> = {}): RangeRequest {
  return RangeRequest.fromPartial({ key: bytes(key), ...overrides });
}
