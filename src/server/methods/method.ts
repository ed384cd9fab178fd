import {
  ConfetdError,
  defer,
  etcdError,
  type SliceBudget,
  type Sliced,
  type Thenable,
} from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { LeaderRequest, LeaderResponse } from '../../proto/generated/etcd_election.ts';
import type {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  RangeRequest,
  RangeStreamResponse,
  SnapshotRequest,
  SnapshotResponse,
} from '../../proto/generated/etcd_rpc.ts';
import {
  type AccessPolicy,
  ANONYMOUS,
  ANONYMOUS_CALLER,
  type Caller,
  type Principal,
  requirePermission,
} from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import type { Watcher, WatchSink, WatchSpec } from '../../store/mvcc/index.ts';
import { Authorizer } from '../authorization/authorizer.ts';
import { denyIfRestricted } from '../authorization/restricted-callers.ts';
import { LeaderLossMonitor } from './leader-loss.ts';
import { OpenStreams } from './open-streams.ts';

/** The common part of every entry in the method table. */
interface MethodSpec<Request, Run> {
  readonly permission: AccessPolicy<Request>;
  readonly run: Run;
}

/** For protocols whose callers may have no credentials. */
interface GuestOption {
  /** The user that such callers act as, if that user exists. */
  readonly guest?: string;
}

export interface UnarySpec<Request, Response>
  extends MethodSpec<
    Request,
    (request: Request, principal: Principal, caller: Caller) => Thenable<Response>
  > {
  /** Validates the request without reading any state, and throws etcd's errors. */
  readonly check?: (request: Request) => void;
  /**
   * Authorizes the caller after a linearizable read, so that the permissions are current even if this member lags
   * behind. Required for requests that affect the whole cluster, but are neither authorized again when their Raft entry
   * is applied, nor after a read.
   */
  readonly linearizableAuth?: boolean;
}

/**
 * A method that may block indefinitely. If the caller disconnects or the method can't continue, `signal` is aborted,
 * with the error for the caller as its reason.
 */
type BlockingSpec<Request, Response> = MethodSpec<
  Request,
  (request: Request, caller: Caller, signal: AbortSignal) => Promise<Response>
>;

/** Selects the requests that a learner also serves; by default none. */
interface LearnerOption<Selector> {
  readonly learner?: Selector;
}

/**
 * A method as protocols use it, with all checks before the handler built in. Throws or rejects with ConfetdErrors. For
 * a caller that requires a leader, it fails immediately if there is none.
 */
export interface Method<Request, Response> {
  (request: Request, caller?: Caller): Thenable<Response>;
  readonly permission: AccessPolicy<Request>;
}

/** A streaming method: opened once, then called with each message of the client. */
export interface StreamMethod<Request, Handler> {
  (caller: Caller, stream: StreamEvents): StreamAuthorization<Request, Handler>;
  readonly permission: AccessPolicy<Request>;
}

/** Callbacks through which the server interrupts an open stream. */
export interface StreamEvents {
  /**
   * The stream can't continue: the member is stopping, a required leader is missing, or the user has been deleted or
   * has a new password.
   */
  end(reason: ConfetdError): void;
  /**
   * Users or roles have changed: the stream must cancel every request for which {@link StreamAuthorization.denial} now
   * returns an error. It must yield whenever `slice`, its budget of work for one iteration of the event loop, is used
   * up.
   */
  reauthorize?(slice: SliceBudget): Sliced<void>;
}

/** Checks the caller's permission for the requests of one open stream. */
export interface StreamAuthorization<Request, Handler> {
  /**
   * Authorizes one request of the stream, and returns the handler for it. The result is a promise only if authorization
   * must wait.
   * @throws etcd's errors for missing or invalid credentials, and `permission_denied`.
   */
  authorize(request: Request): Handler | Promise<Handler>;
  /** Checks a request that was authorized earlier. Returns the error if it is no longer permitted. */
  denial(request: Request): ConfetdError | undefined;
  /** Must be called however the stream ended. */
  close(): void;
}

/** Creates a method that is available in any state of the cluster. It does not check `permission`. */
export function method<Request, Response>(spec: UnarySpec<Request, Response>): Method<Request, Response> {
  const invoke = (request: Request, caller = ANONYMOUS_CALLER): Thenable<Response> => {
    spec.check?.(request);
    return spec.run(request, ANONYMOUS, caller);
  };
  return Object.assign(invoke, { permission: spec.permission });
}

/**
 * Creates a method that is `usual`, and has its permission, except for the callers for which `exceptionFor` returns
 * another. For example, root on the local socket may get a variant that needs no login.
 */
export function withExceptions<Request, Response>(
  usual: Method<Request, Response>,
  exceptionFor: (caller: Caller) => Method<Request, Response> | undefined,
): Method<Request, Response> {
  const invoke = (request: Request, caller = ANONYMOUS_CALLER): Thenable<Response> =>
    (exceptionFor(caller) ?? usual)(request, caller);
  return Object.assign(invoke, { permission: usual.permission });
}

type GateMember = Pick<
  MemberService,
  'isLearner' | 'leader' | 'authRules' | 'authenticator' | 'linearizable' | 'onHealthChange'
>;

/**
 * Creates the methods of a member. Like a chain of gRPC interceptors, it runs these checks before each handler, in this
 * order: whether a learner may serve the request, whether there is a leader if the caller requires one, validation, and
 * authorization (see {@link Authorizer}).
 */
export class MemberGate {
  readonly #member: GateMember;
  readonly #authorizer: Authorizer;
  readonly #leaderLoss: LeaderLossMonitor;
  readonly #streams: OpenStreams;
  readonly #unsubscribe: () => void;

  constructor(member: GateMember, clock: Clock, electionTimeoutMs: number) {
    this.#member = member;
    this.#authorizer = new Authorizer(member);
    this.#leaderLoss = new LeaderLossMonitor(member, clock, electionTimeoutMs);
    this.#streams = new OpenStreams(clock);
    this.#unsubscribe = member.authRules.onChange(() => {
      if (member.authRules.isEnabled) void this.#streams.reauthorize();
    });
  }

  /**
   * Creates a unary method. Every put and range passes through it, so without authentication and TLS it allocates
   * nothing.
   */
  method<Request, Response>(
    spec: UnarySpec<Request, Response> & LearnerOption<(request: Request) => boolean> & GuestOption,
  ): Method<Request, Response> {
    const { permission, check, learner, guest = '', linearizableAuth, run } = spec;
    const member = this.#member;
    const { authRules } = member;
    const runAs = (request: Request, principal: Principal, caller: Caller): Thenable<Response> => {
      // As late as possible: authentication may have been disabled while the request was waiting.
      if (!authRules.isEnabled) denyIfRestricted(caller);
      return run(request, principal, caller);
    };
    const authorizeAndRun = (request: Request, caller: Caller): Thenable<Response> => {
      if (permission === 'none') return runAs(request, ANONYMOUS, caller);
      if (!authRules.isEnabled)
        return runAs(request, this.#authorizer.unauthenticatedPrincipal(caller), caller);
      const { credentials } = caller;
      // The requests that a learner serves are those that need no quorum.
      const isLocal = learner?.(request) === true;
      const principal = this.#authorizer.authorize({ credentials, permission, request, guest, isLocal });
      return principal instanceof Promise
        ? principal.then(async (identified) => await runAs(request, identified, caller))
        : run(request, principal, caller);
    };
    const invoke = (request: Request, caller = ANONYMOUS_CALLER): Thenable<Response> => {
      if (member.isLearner && !learner?.(request)) throw etcdError('learnerUnsupported');
      if (caller.requiresLeader && member.leader === 0n) throw etcdError('noLeader');
      check?.(request);
      if (linearizableAuth)
        return member.linearizable().then(async () => await authorizeAndRun(request, caller));
      return authorizeAndRun(request, caller);
    };
    return Object.assign(invoke, { permission });
  }

  /** Creates a unary method that may block indefinitely. Like a stream, it ends when the member stops. */
  blocking<Request, Response>(spec: BlockingSpec<Request, Response>): Method<Request, Response> {
    const open = this.stream(spec);
    const invoke = async (request: Request, caller = ANONYMOUS_CALLER): Promise<Response> => {
      const abort = new AbortController();
      const end = (reason: ConfetdError) => abort.abort(reason);
      const stream = open(caller, { end });
      using _ = defer(() => stream.close());
      caller.onDisconnect?.(() => end(new ConfetdError('cancelled', 'confetd: the client has disconnected')));
      const run = await stream.authorize(request);
      return await run(request, caller, abort.signal);
    };
    return Object.assign(invoke, { permission: spec.permission });
  }

  /** Creates a streaming method. Its open streams are authorized again whenever users or roles change. */
  stream<Request, Handler>({
    permission,
    learner = false,
    guest = '',
    run,
  }: MethodSpec<Request, Handler> & LearnerOption<boolean> & GuestOption): StreamMethod<Request, Handler> {
    const open = (caller: Caller, events: StreamEvents): StreamAuthorization<Request, Handler> => {
      const { requiresLeader } = caller;
      if (this.#member.isLearner && !learner) throw etcdError('learnerUnsupported');
      if (requiresLeader && this.#member.leader === 0n) throw etcdError('noLeader');
      const untrack = requiresLeader
        ? this.#leaderLoss.track(() => events.end(etcdError('noLeader')))
        : undefined;
      const { authRules } = this.#member;
      const authorizer = this.#authorizer;
      let principal = ANONYMOUS;
      /** Changes whenever the user gets a new password. */
      let passwordTag = '';
      const setPrincipal = (identified: Principal): void => {
        principal = identified;
        passwordTag = authRules.passwordTag(identified.user);
      };
      /** A stream that was opened before authentication was enabled identifies its caller at the first check. */
      const currentUser = (): string => {
        if (principal.user === '') setPrincipal(authorizer.identifySync(caller.credentials));
        return principal.user;
      };
      const remove = this.#streams.add({
        end: () => events.end(etcdError('stopped')),
        *reauthorize(slice) {
          const user = currentUser();
          const isValid = authRules.allows(user, []) && authRules.passwordTag(user) === passwordTag;
          if (user !== '' && !isValid) events.end(etcdError('invalidAuthToken'));
          else if (events.reauthorize !== undefined) yield* events.reauthorize(slice);
        },
      });
      const checkedHandler = (): Handler => {
        if (!authRules.isEnabled && permission !== 'none') denyIfRestricted(caller);
        return run;
      };
      const onAuthorized = (identified: Principal): Handler => {
        setPrincipal(identified);
        return checkedHandler();
      };
      return {
        authorize: (request) => {
          if (!authRules.isEnabled || permission === 'none') return checkedHandler();
          const { credentials } = caller;
          const identified = authorizer.authorize({
            credentials,
            permission,
            request,
            guest,
            isLocal: learner,
          });
          return identified instanceof Promise ? identified.then(onAuthorized) : onAuthorized(identified);
        },
        denial: (request) =>
          authRules.isEnabled && permission !== 'none'
            ? catchDenial(() => requirePermission(authRules, currentUser(), permission, request))
            : undefined,
        close: () => {
          untrack?.();
          remove();
        },
      };
    };
    return Object.assign(open, { permission });
  }

  /** Ends every stream, including any that are opened later. */
  endStreams(): void {
    this.#unsubscribe();
    this.#leaderLoss.stop();
    this.#streams.endAll();
  }
}

function catchDenial(check: () => void): ConfetdError | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof ConfetdError) return error;
    throw error;
  }
}

/** Returns a signal that aborts when the caller disconnects. */
export function untilDisconnect(caller: Caller): AbortSignal {
  const gone = new AbortController();
  caller.onDisconnect?.(() => gone.abort());
  return gone.signal;
}

/**
 * The methods of a generated service. A method added to the service causes a compile error until the table has an entry
 * for it.
 */
export type ServiceMethods<Service> = {
  readonly [Name in keyof Service]: Name extends keyof StreamMethods
    ? StreamMethods[Name]
    : Service[Name] extends {
          requestDeserialize(bytes: Buffer): infer Request;
          responseDeserialize(bytes: Buffer): infer Response;
        }
      ? Method<Request, Response>
      : never;
};

/** Responds to one request with any number of messages. Throws the signal's reason when it is aborted. */
export type ServerStreamHandler<Request, Response> = (
  request: Request,
  caller: Caller,
  signal: AbortSignal,
) => AsyncIterable<Response>;

/** The streaming methods, with the type of their client messages. */
export interface StreamMethods {
  readonly watch: StreamMethod<WatchSpec, (spec: WatchSpec, sink: WatchSink) => Watcher>;
  readonly leaseKeepAlive: StreamMethod<
    LeaseKeepAliveRequest,
    (request: LeaseKeepAliveRequest) => Promise<LeaseKeepAliveResponse>
  >;
  readonly rangeStream: StreamMethod<RangeRequest, ServerStreamHandler<RangeRequest, RangeStreamResponse>>;
  readonly snapshot: StreamMethod<SnapshotRequest, ServerStreamHandler<SnapshotRequest, SnapshotResponse>>;
  readonly observe: StreamMethod<LeaderRequest, ServerStreamHandler<LeaderRequest, LeaderResponse>>;
}
