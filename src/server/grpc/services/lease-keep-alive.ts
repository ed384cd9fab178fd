import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../proto/generated/etcd_rpc.js';
import type { Streams } from '../../methods/method.js';
import type { OpenStream, StreamCall, StreamContext, StreamHandler } from '../call.js';
import { toGrpcStatus } from '../status.js';

type Admitted = ReturnType<Streams['leaseKeepAlive']>;

/** Lease.LeaseKeepAlive: responds in the order of the requests, with a limited number of concurrent renewals. */
export function keepAlive(
  method: Streams['leaseKeepAlive'],
  context: StreamContext,
): OpenStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> {
  return (call) => new KeepAliveStream(context, call, method);
}

async function renew(request: LeaseKeepAliveRequest, admitted: Admitted): Promise<LeaseKeepAliveResponse> {
  const ask = await admitted.admit(request);
  return await ask(request);
}

class KeepAliveStream implements StreamHandler<LeaseKeepAliveRequest> {
  readonly #context: StreamContext;
  readonly #call: StreamCall<LeaseKeepAliveResponse>;
  readonly #admitted: Admitted | undefined;
  /** Chain of active renewals; each settles after the previous one. */
  #tail: Promise<void> = Promise.resolve();
  #inFlight = 0;
  #ended = false;

  constructor(
    context: StreamContext,
    call: StreamCall<LeaseKeepAliveResponse>,
    method: Streams['leaseKeepAlive'],
  ) {
    this.#context = context;
    this.#call = call;
    try {
      this.#admitted = method(call.caller, { end: (reason) => this.#fail(reason) });
    } catch (error) {
      this.#fail(error);
    }
  }

  request(request: LeaseKeepAliveRequest): void {
    if (this.#ended || this.#admitted === undefined) return;
    if (++this.#inFlight >= this.#context.limits.maxKeepAlivesInFlight) this.#call.pause();
    const renewed = renew(request, this.#admitted);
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

  requestsEnded(): void {
    // Requests received before the half-close still get a response.
    void this.#tail.then(() => {
      if (this.#ended) return;
      this.#close();
      this.#call.end();
    });
  }

  left(): Promise<void> | undefined {
    this.#close();
    return this.#inFlight > 0 ? this.#tail : undefined;
  }

  #close(): void {
    this.#ended = true;
    this.#admitted?.close();
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.#close();
    this.#call.end(toGrpcStatus(error, this.#context.log));
  }
}
