import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../proto/generated/etcd_rpc.ts';
import type { StreamMethods } from '../../methods/method.ts';
import type { OpenStream, StreamCall, StreamContext, StreamHandler } from '../call.ts';
import { toGrpcStatus } from '../status.ts';

/** Checks the caller's permission for each request of one stream. */
type Authorization = ReturnType<StreamMethods['leaseKeepAlive']>;

/** Lease.LeaseKeepAlive: responds in the order of the requests, with a limited number of concurrent renewals. */
export function keepAliveHandler(
  method: StreamMethods['leaseKeepAlive'],
  context: StreamContext,
): OpenStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> {
  return (call) => new KeepAliveStream(context, call, method);
}

async function renew(
  request: LeaseKeepAliveRequest,
  authorization: Authorization,
): Promise<LeaseKeepAliveResponse> {
  const handler = await authorization.authorize(request);
  return await handler(request);
}

class KeepAliveStream implements StreamHandler<LeaseKeepAliveRequest> {
  readonly #context: StreamContext;
  readonly #call: StreamCall<LeaseKeepAliveResponse>;
  readonly #authorization: Authorization | undefined;
  /** Settles after the last renewal in flight. Renewals run concurrently; this chain only orders their responses. */
  #tail: Promise<void> = Promise.resolve();
  #inFlight = 0;
  #ended = false;

  constructor(
    context: StreamContext,
    call: StreamCall<LeaseKeepAliveResponse>,
    method: StreamMethods['leaseKeepAlive'],
  ) {
    this.#context = context;
    this.#call = call;
    try {
      this.#authorization = method(call.caller, { end: (reason) => this.#fail(reason) });
    } catch (error) {
      this.#fail(error);
    }
  }

  onMessage(request: LeaseKeepAliveRequest): void {
    if (this.#ended || this.#authorization === undefined) return;
    if (++this.#inFlight >= this.#context.limits.maxKeepAlivesInFlight) this.#call.pause();
    const renewed = renew(request, this.#authorization);
    // Awaited in order below; until then a rejection must not count as unhandled.
    renewed.catch(() => {});
    this.#tail = this.#tail
      .then(() => renewed)
      .then(
        (response) => {
          this.#inFlight--;
          if (this.#ended) return;
          this.#call.send(response);
          this.#call.resume();
        },
        (error: unknown) => this.#fail(error),
      );
  }

  onHalfClose(): void {
    // Requests received before the half-close still get a response.
    void this.#tail.then(() => {
      if (this.#ended) return;
      this.#close();
      this.#call.end();
    });
  }

  onCancel(): Promise<void> | undefined {
    this.#close();
    return this.#inFlight > 0 ? this.#tail : undefined;
  }

  #close(): void {
    this.#ended = true;
    this.#authorization?.close();
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.#close();
    this.#call.end(toGrpcStatus(error, this.#context.log));
  }
}
