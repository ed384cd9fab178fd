import { constants, type IncomingHttpHeaders } from 'node:http2';
import { unescape as percentDecoded } from 'node:querystring';
import { PassThrough } from 'node:stream';
import { ConfetdError, codeOfStatus, messageOf, USER_HEADER } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { framed, MessageReader } from '../../proto/index.js';
import type { Caller } from '../../store/auth/index.js';
import { REQUIRE_AUTHENTICATION } from '../authorization/restricted-callers.js';
import { Status } from '../grpc/status.js';
import { type Endpoints, UNRESPONSIVE_MS } from './endpoints.js';
import { forwardedToken, type LoopDetector, statusForCaller } from './headers.js';
import type { ConnectionPool, MemberConnection } from './member-connections.js';

export interface MemberCallsDeps {
  readonly connections: Pick<ConnectionPool, 'ready'>;
  readonly endpoints: Endpoints;
  readonly loopDetector: LoopDetector;
  readonly clock: Clock;
}

export interface CallListener {
  readonly message: (bytes: Buffer) => void;
  /** Called once. The error has the member's code and message. */
  readonly end: (error?: ConfetdError) => void;
}

/** A call in progress, with encoded messages. */
export interface MemberCall {
  readonly send: (bytes: Buffer) => void;
  /** Says that no more requests follow. */
  readonly finish: () => void;
  /** Stops or continues reading responses. */
  setPaused(isPaused: boolean): void;
}

interface UnaryMethod<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

export const STOPPING = 'confetd: this proxy is stopping';
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

/**
 * The gRPC calls that a proxy makes itself. Each has the token of the caller for whom it is made, and no other
 * credentials. None is sent twice.
 */
export class MemberCalls {
  readonly #deps: MemberCallsDeps;
  readonly #ends = new Set<CallListener['end']>();

  constructor(deps: MemberCallsDeps) {
    this.#deps = deps;
  }

  /** Rejects with the member's error, with `unavailable`, or with `cancelled` when the signal aborts. */
  async unary<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    caller: Caller,
    signal: AbortSignal,
  ): Promise<Response> {
    const bytes = await new Promise<Buffer>((resolve, reject) => {
      let response: Buffer | undefined;
      const call = this.open(method.path, caller, signal, {
        message: (message) => {
          response = message;
        },
        end: (error) => {
          if (error === undefined && response !== undefined) resolve(response);
          else reject(error ?? unavailable('the member sent no response'));
        },
      });
      call.send(method.requestSerialize(request));
      call.finish();
    });
    return method.responseDeserialize(bytes);
  }

  /** Starts a call, which the signal cancels. The listener is never called before this returns. */
  open(path: string, caller: Caller, signal: AbortSignal, listener: CallListener): MemberCall {
    const requests = new PassThrough();
    let upstream: Upstream | undefined;
    const end = (error?: ConfetdError): void => {
      if (!this.#ends.delete(end)) return;
      signal.removeEventListener('abort', cancel);
      upstream?.close();
      listener.end(error);
    };
    const cancel = (): void => end(new ConfetdError('cancelled', 'confetd: the call was cancelled'));
    this.#ends.add(end);
    signal.addEventListener('abort', cancel);
    this.#deps.connections
      .ready()
      .then((connection) => {
        if (signal.aborted || !this.#ends.has(end)) cancel();
        else if (connection === undefined) end(unavailable(this.#deps.endpoints.unavailableReason));
        else upstream = this.#start(connection, path, caller, requests, { message: listener.message, end });
      })
      .catch((error: unknown) => end(unavailable(messageOf(error))));
    return {
      send: (bytes) => void requests.write(framed(bytes)),
      finish: () => void requests.end(),
      setPaused: (isPaused) => upstream?.setPaused(isPaused),
    };
  }

  /** Ends all calls, because streams would never end by themselves. */
  close(): void {
    for (const end of this.#ends) end(new ConfetdError('unavailable', STOPPING));
  }

  #start(
    connection: MemberConnection,
    path: string,
    caller: Caller,
    requests: PassThrough,
    { message, end }: CallListener,
  ): Upstream {
    const { endpoints, loopDetector, clock } = this.#deps;
    const token = forwardedToken(caller.credentials.token);
    const startMs = clock.monotonicMs();
    const call = connection.call({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      via: loopDetector.next(undefined, '2.0'),
      token,
      ...(caller.claimedUser && { [USER_HEADER]: encodeURIComponent(caller.claimedUser) }),
      ...(caller.requiresLeader && { hasleader: 'true' }),
      ...(caller.restriction !== undefined && { [REQUIRE_AUTHENTICATION]: 'true' }),
    });
    const reader = new MessageReader(MAX_RESPONSE_BYTES);
    let status: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers'])
      call.on(event, (headers: IncomingHttpHeaders) => {
        connection.markReceived();
        status = statusForCaller(headers, token);
      });
    call.on('data', (chunk: Buffer) => {
      connection.markReceived();
      try {
        for (const bytes of reader.read(chunk)) if (!call.destroyed) message(bytes);
      } catch (error) {
        end(new ConfetdError('internal', `confetd: the member's response: ${messageOf(error)}`));
      }
    });
    // One of the next two events follows.
    call.on('error', () => {});
    for (const event of ['end', 'close'])
      call.on(event, () => {
        const code = Number(status['grpc-status'] ?? Status.UNAVAILABLE);
        const lost = `confetd: lost the member during the call: ${connection.failure}`;
        const details = percentDecoded(String(status['grpc-message'] ?? lost));
        end(code === Status.OK ? undefined : new ConfetdError(codeOfStatus(code), details));
      });
    requests.pipe(call);
    return {
      setPaused: (isPaused) => {
        if (isPaused) call.pause();
        else call.resume();
      },
      close: () => {
        const isUnresponsive =
          connection.lastReceivedMs < startMs && clock.monotonicMs() - startMs >= UNRESPONSIVE_MS;
        if (isUnresponsive || Number(status['grpc-status']) === Status.UNAVAILABLE)
          endpoints.deprioritize(connection.url);
        if (call.readableEnded && call.writableEnded) return;
        requests.unpipe(call);
        call.close(constants.NGHTTP2_CANCEL);
        call.destroy();
      },
    };
  }
}

interface Upstream {
  setPaused(isPaused: boolean): void;
  close(): void;
}

function unavailable(reason: string): ConfetdError {
  return new ConfetdError('unavailable', `confetd: ${reason}`);
}
