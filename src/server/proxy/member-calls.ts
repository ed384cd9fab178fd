import {
  ConfetdError,
  codeOfStatus,
  etcdError,
  MESSAGE_HEADER,
  messageOf,
  USER_HEADER,
} from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Caller } from '../../store/auth/index.ts';
import { type CalledMethod, type CallFailure, OutgoingCall } from '../../store/transport/index.ts';
import { REQUIRE_AUTHENTICATION } from '../authorization/restricted-callers.ts';
import { Status } from '../grpc/status.ts';
import { type Endpoints, UNRESPONSIVE_MS } from './endpoints.ts';
import { forwardedToken, type LoopDetector, rejectsEmptyToken } from './headers.ts';
import type { ConnectionPool, MemberConnection } from './member-connections.ts';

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

export const STOPPING = 'confetd: this proxy is stopping';
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

const unchanged = (bytes: Buffer): Buffer => bytes;
/** Makes a method pass on its messages without decoding them. */
export const ENCODED = {
  requestSerialize: unchanged,
  requestDeserialize: unchanged,
  responseSerialize: unchanged,
  responseDeserialize: unchanged,
};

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
    method: CalledMethod<Request, Response>,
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
    let call: OutgoingCall<Buffer, Buffer> | undefined;
    const end = (error?: ConfetdError): void => {
      if (!this.#ends.delete(end)) return;
      signal.removeEventListener('abort', cancel);
      call?.cancel();
      listener.end(error);
    };
    const cancel = (): void => end(new ConfetdError('cancelled', 'confetd: the call was cancelled'));
    this.#ends.add(end);
    signal.addEventListener('abort', cancel);
    const started = this.#deps.connections
      .ready()
      .then((connection) => {
        if (signal.aborted || !this.#ends.has(end)) cancel();
        else if (connection === undefined) end(unavailable(this.#deps.endpoints.unavailableReason));
        else call = this.#start(connection, path, caller, { message: listener.message, end });
      })
      .catch((error: unknown) => end(unavailable(messageOf(error))));
    return {
      send: (bytes) => void started.then(() => call?.request(bytes)),
      finish: () => void started.then(() => call?.end()),
      setPaused: (isPaused) => call?.setPaused(isPaused),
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
    { message, end }: CallListener,
  ): OutgoingCall<Buffer, Buffer> {
    const { endpoints, loopDetector, clock } = this.#deps;
    const token = forwardedToken(caller.credentials.token);
    const startMs = clock.monotonicMs();
    const metadata = {
      via: loopDetector.next(undefined, '2.0'),
      token,
      ...(caller.claimedUser && { [USER_HEADER]: encodeURIComponent(caller.claimedUser) }),
      ...(caller.encodedMessage && { [MESSAGE_HEADER]: caller.encodedMessage }),
      ...(caller.requiresLeader && { hasleader: 'true' }),
      ...(caller.restriction !== undefined && { [REQUIRE_AUTHENTICATION]: 'true' }),
    };
    let isUnavailable = false;
    const call = new OutgoingCall(
      { path, ...ENCODED },
      {
        open: (headers) => {
          const stream = connection.call({ ...headers, ...metadata });
          for (const event of ['response', 'data', 'trailers']) stream.on(event, connection.markReceived);
          return stream;
        },
        maxBytes: MAX_RESPONSE_BYTES,
        onResponse: message,
        errorOf: (failure) => {
          isUnavailable = failure.type === 'status' && failure.status === Status.UNAVAILABLE;
          return errorForCaller(failure, token, connection);
        },
      },
    );
    void call.ended.then((error) => {
      const isUnresponsive =
        connection.lastReceivedMs < startMs && clock.monotonicMs() - startMs >= UNRESPONSIVE_MS;
      if (isUnresponsive || isUnavailable) endpoints.deprioritize(connection.url);
      end(error);
    });
    return call;
  }
}

function errorForCaller(failure: CallFailure, token: string, connection: MemberConnection): ConfetdError {
  if (failure.type === 'incomplete')
    return unavailable(`lost the member during the call: ${connection.failure}`);
  if (failure.type === 'invalidResponse')
    return new ConfetdError('internal', `confetd: the member's response: ${failure.message}`);
  if (rejectsEmptyToken(failure.message, token)) return etcdError('userEmpty');
  return new ConfetdError(codeOfStatus(failure.status), failure.message);
}

function unavailable(reason: string): ConfetdError {
  return new ConfetdError('unavailable', `confetd: ${reason}`);
}
