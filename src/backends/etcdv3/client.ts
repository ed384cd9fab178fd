import type { WatchHandle, WatchListener, WatchOptions } from '../../client/index.ts';
import type { RangeRequest, RangeResponse, StatusResponse } from '../../proto/generated/etcd_rpc.ts';

export interface RangeOptions {
  readonly signal: AbortSignal;
  /** Whether a member without a leader rejects the read immediately instead of letting it wait. */
  readonly requireLeader?: boolean;
}

/**
 * The calls of `Client` that the source uses. In a daemon, the client is in another thread (relay.ts), and keys and
 * values in responses are plain `Uint8Array`s.
 */
export interface ClusterClient {
  range(request: Partial<RangeRequest>, options: RangeOptions): Promise<RangeResponse>;
  encodedRange(request: Partial<RangeRequest>, options: RangeOptions): Promise<Buffer>;
  watch(options: WatchOptions, listener: WatchListener): WatchHandle;
  status(endpoint: string): Promise<StatusResponse>;
  close(): void;
}
