import type { LeaderRequest, LeaderResponse } from '../../proto/generated/etcd_election.js';
import type {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  RangeRequest,
  RangeStreamResponse,
  SnapshotRequest,
  SnapshotResponse,
} from '../../proto/generated/etcd_rpc.js';
import type { Caller } from '../../store/auth/index.js';
import type { Watcher, WatchSink, WatchSpec } from '../../store/mvcc/index.js';
import type { Method, StreamMethod } from './method.js';

/**
 * The methods of a generated service. A method added to the service causes a compile error until the table has an entry
 * for it.
 */
export type ServiceMethods<Service> = {
  readonly [Name in keyof Service]: Name extends keyof Streams
    ? Streams[Name]
    : Service[Name] extends {
          requestDeserialize(bytes: Buffer): infer Request;
          responseDeserialize(bytes: Buffer): infer Response;
        }
      ? Method<Request, Response>
      : never;
};

/** Responds to one request with any number of messages. Throws the signal's reason when it is aborted. */
export type Messages<Request, Response> = (
  request: Request,
  caller: Caller,
  signal: AbortSignal,
) => AsyncIterable<Response>;

/** The streaming methods, with the type of their client messages. */
export interface Streams {
  readonly watch: StreamMethod<WatchSpec, (spec: WatchSpec, sink: WatchSink) => Watcher>;
  readonly leaseKeepAlive: StreamMethod<
    LeaseKeepAliveRequest,
    (request: LeaseKeepAliveRequest) => Promise<LeaseKeepAliveResponse>
  >;
  readonly rangeStream: StreamMethod<RangeRequest, Messages<RangeRequest, RangeStreamResponse>>;
  readonly snapshot: StreamMethod<SnapshotRequest, Messages<SnapshotRequest, SnapshotResponse>>;
  readonly observe: StreamMethod<LeaderRequest, Messages<LeaderRequest, LeaderResponse>>;
}
