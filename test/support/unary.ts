import { Client, credentials, status as grpcStatus, Metadata, type MethodDefinition } from '@grpc/grpc-js';

/** The gRPC status of a call that the server rejected or that failed in transit. */
export interface UnaryFailure {
  readonly code: number;
  readonly details: string;
}

export type UnaryResult<R> = { readonly response: R } | UnaryFailure;

/** Creates a channel with a short reconnect backoff, because tests restart its server. */
export function channelTo(endpoint: string): Client {
  return new Client(endpoint, credentials.createInsecure(), {
    'grpc.enable_channelz': 0,
    'grpc.enable_retries': 0,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.initial_reconnect_backoff_ms': 20,
    'grpc.min_reconnect_backoff_ms': 20,
    'grpc.max_reconnect_backoff_ms': 100,
    'grpc.max_receive_message_length': -1,
  });
}

/** Makes a unary call with a deadline. Returns errors instead of rejecting. */
export function unary<Q, R>(
  client: Client,
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Q, R>,
  request: Q,
  timeoutMs: number,
): Promise<UnaryResult<R>> {
  return new Promise((resolve) => {
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      new Metadata(),
      { deadline: Date.now() + timeoutMs },
      (error, response) => {
        if (error !== null) resolve({ code: error.code, details: error.details });
        else if (response === undefined) resolve({ code: grpcStatus.INTERNAL, details: 'an empty response' });
        else resolve({ response });
      },
    );
  });
}
