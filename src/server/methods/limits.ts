/** Limits for client requests. Where a comment begins with a name, that is etcd's flag. */
export interface ApiLimits {
  /** max-txn-ops: limits the number of compares, of success and of failure operations in a transaction. */
  readonly maxTxnOps: number;
  /** max-request-bytes: limits the encoded size of a request that changes something. */
  readonly maxRequestBytes: number;
  /** Unsent bytes of one watch stream's responses above which delivery pauses. */
  readonly watchBufferBytes: number;
  /** Maximum number of watchers on one watch stream. */
  readonly maxWatchersPerStream: number;
  /** Maximum number of concurrent keep-alives on one stream; above it, reading pauses. */
  readonly maxKeepAlivesInFlight: number;
}

/** Allowance for gRPC framing in addition to max-request-bytes, as in etcd. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

export const DEFAULT_API_LIMITS: ApiLimits = {
  maxTxnOps: 128,
  maxRequestBytes: 1.5 * 1024 * 1024,
  watchBufferBytes: 1024 * 1024,
  maxWatchersPerStream: 100_000,
  maxKeepAlivesInFlight: 64,
};

/** The largest gRPC message that is accepted, in bytes (2 MiB by default). */
export function maxReceiveBytes(limits: ApiLimits): number {
  return limits.maxRequestBytes + GRPC_OVERHEAD_BYTES;
}
