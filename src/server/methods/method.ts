import type { SliceBudget, Sliced, Thenable } from '../../lib/index.js';
import { ConfetdError, etcdError } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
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
import {
  type AccessPolicy,
  ANONYMOUS,
  ANONYMOUS_CALLER,
  type Author,
  requirePermission,
} from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import type { Watcher, WatchSink, WatchSpec } from '../../store/mvcc/index.js';
import { Authorizer } from '../authorization/authorizer.js';
import { denyIfRestricted } from '../authorization/restricted-callers.js';
import { LeaderLoss } from './leader-loss.js';
import { OpenStreams } from './open-streams.js';

/** The common part of every entry in the method table. */
interface MethodSpec<Request, Run> {
  readonly permission: AccessPolicy<Request>;
  readonly run: Run;
}

/** For protocols whose callers may have no credentials. */
interface ServesGuests {
  /** The user of such callers, if he exists. */
  readonly guest?: string;
}

export interface UnarySpec<Request, Response>
  extends MethodSpec<Request, (request: Request, author: Author, caller: Caller) => Thenable<Response>> {
  /** Throws etcd's errors for requests that can be refused without any state. */
  readonly check?: (request: Request) => void;
  /**
   * Judges the caller by everything that the cluster has agreed on, even if this member lags behind. For requests that
   * neither pass through the log nor are judged again after a linearizable read, but concern the whole cluster.
   */
  readonly linearizableAuth?: boolean;
}

/**
 * A method that may take any length of time. If the caller leaves or the method can't continue, `signal` is aborted,
 * with the error for the caller as its reason.
 */
type BlockingSpec<Request, Response> = MethodSpec<
  Request,
  (request: Request, caller: Caller, signal: AbortSignal) => Promise<Response>
>;

/** Selects the requests that a learner serves as well; by default none. */
interface LearnerServes<Which> {
  readonly learner?: Which;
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
export interface StreamMethod<Request, Ask> {
  (caller: Caller, stream: StreamEvents): AuthorizedStream<Request, Ask>;
  readonly permission: AccessPolicy<Request>;
}

/** What happens to a stream from outside. */
export interface StreamEvents {
  /**
   * It can't continue: the member stops, a required leader is missing, or its user has been deleted or has another
   * password.
   */
  end(reason: ConfetdError): void;
  /** Users or roles have changed: whatever {@link AuthorizedStream.refusal} refuses now must end. */
  reauthorize?(pace: SliceBudget): Sliced<void>;
}

export interface AuthorizedStream<Request, Ask> {
  /**
   * Returns the function that makes this request, if the caller may make it. Throws or rejects with etcd's errors.
   * Returns a promise only if it must wait.
   */
  admit(request: Request): Ask | Promise<Ask>;
  /** Why the caller may not make a request that was admitted before; undefined if it is still permitted. */
  refusal(request: Request): ConfetdError | undefined;
  /** Must be called however the stream ended. */
  close(): void;
}

/** A method that is available in any state of the cluster. */
export function method<Request, Response>(row: UnarySpec<Request, Response>): Method<Request, Response> {
  const ask = (request: Request, caller = ANONYMOUS_CALLER): Thenable<Response> => {
    row.check?.(request);
    return row.run(request, ANONYMOUS, caller);
  };
  return Object.assign(ask, { permission: row.permission });
}

type GateMember = Pick<MemberService, 'isLearner' | 'leader' | 'rules' | 'authenticator' | 'linearizable'>;

/** Creates methods whose availability depends on the member's role in the cluster, and on who calls them. */
export class MemberGate {
  readonly #member: GateMember;
  readonly #admission: Authorizer;
  readonly #leaderLoss: LeaderLoss;
  readonly #streams: OpenStreams;
  readonly #forgetRules: () => void;

  constructor(member: GateMember, clock: Clock, electionTimeoutMs: number) {
    this.#member = member;
    this.#admission = new Authorizer(member);
    this.#leaderLoss = new LeaderLoss(member, clock, electionTimeoutMs);
    this.#streams = new OpenStreams(clock);
    this.#forgetRules = member.rules.onChange(() => {
      if (member.rules.isEnabled) void this.#streams.reauthorize();
    });
  }

  /** Every put and range passes through here, so without authentication and TLS it allocates nothing. */
  method<Request, Response>(
    row: UnarySpec<Request, Response> & LearnerServes<(request: Request) => boolean> & ServesGuests,
  ): Method<Request, Response> {
    const { permission, check = nothingToCheck, learner = never, guest = '', linearizableAuth, run } = row;
    const member = this.#member;
    const { rules } = member;
    const runAs = (request: Request, author: Author, caller: Caller): Thenable<Response> => {
      // As late as possible: authentication may have been disabled while the request was waiting.
      if (!rules.isEnabled) denyIfRestricted(caller);
      return run(request, author, caller);
    };
    const admitted = (request: Request, caller: Caller): Thenable<Response> => {
      if (permission === 'none') return runAs(request, ANONYMOUS, caller);
      if (!rules.isEnabled) return runAs(request, this.#admission.withoutUser(caller.certificate), caller);
      const { credentials } = caller;
      // What a learner serves needs no agreement of the cluster.
      const isLocal = learner(request);
      const author = this.#admission.admit({ credentials, permission, request, guest, isLocal });
      return author instanceof Promise
        ? author.then(async (found) => await runAs(request, found, caller))
        : run(request, author, caller);
    };
    const ask = (request: Request, caller = ANONYMOUS_CALLER): Thenable<Response> => {
      if (member.isLearner && !learner(request)) throw etcdError('learnerUnsupported');
      if (caller.requiresLeader && member.leader === 0n) throw etcdError('noLeader');
      check(request);
      if (linearizableAuth) return member.linearizable().then(async () => await admitted(request, caller));
      return admitted(request, caller);
    };
    return Object.assign(ask, { permission });
  }

  /** A method that may take any length of time. */
  waiting<Request, Response>(row: BlockingSpec<Request, Response>): Method<Request, Response> {
    const open = this.stream(row);
    const ask = async (request: Request, caller = ANONYMOUS_CALLER): Promise<Response> => {
      const ending = new AbortController();
      const end = (reason: ConfetdError) => ending.abort(reason);
      const admitted = open(caller, { end });
      try {
        caller.onDisconnect?.(() => end(new ConfetdError('cancelled', 'confetd: the client has left')));
        const run = await admitted.admit(request);
        return await run(request, caller, ending.signal);
      } finally {
        admitted.close();
      }
    };
    return Object.assign(ask, { permission: row.permission });
  }

  stream<Request, Ask>({
    permission,
    learner = false,
    guest = '',
    run,
  }: MethodSpec<Request, Ask> & LearnerServes<boolean> & ServesGuests): StreamMethod<Request, Ask> {
    const open = (caller: Caller, events: StreamEvents): AuthorizedStream<Request, Ask> => {
      const { requiresLeader } = caller;
      if (this.#member.isLearner && !learner) throw etcdError('learnerUnsupported');
      if (requiresLeader && this.#member.leader === 0n) throw etcdError('noLeader');
      const untrack = requiresLeader
        ? this.#leaderLoss.track(() => events.end(etcdError('noLeader')))
        : undefined;
      const { rules } = this.#member;
      const admission = this.#admission;
      let author = ANONYMOUS;
      let passwordTag = '';
      const recognize = (found: Author): void => {
        author = found;
        passwordTag = rules.passwordTag(found.user);
      };
      /** Streams that were opened without authentication find out who their caller is when they are judged. */
      const userNow = (): string => {
        if (author.user === '') recognize(admission.identifyNow(caller.credentials));
        return author.user;
      };
      const remove = this.#streams.add({
        end: () => events.end(etcdError('stopped')),
        *reauthorize(pace) {
          const user = userNow();
          const isKnown = rules.allows(user, []) && rules.passwordTag(user) === passwordTag;
          if (user !== '' && !isKnown) events.end(etcdError('invalidAuthToken'));
          else if (events.reauthorize !== undefined) yield* events.reauthorize(pace);
        },
      });
      const allowed = (): Ask => {
        if (!rules.isEnabled && permission !== 'none') denyIfRestricted(caller);
        return run;
      };
      const admitted = (found: Author): Ask => {
        recognize(found);
        return allowed();
      };
      return {
        admit: (request) => {
          if (!rules.isEnabled || permission === 'none') return allowed();
          const { credentials } = caller;
          const found = admission.admit({ credentials, permission, request, guest, isLocal: learner });
          return found instanceof Promise ? found.then(admitted) : admitted(found);
        },
        refusal: (request) =>
          rules.isEnabled && permission !== 'none'
            ? refusalOf(() => requirePermission(rules, userNow(), permission, request))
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
    this.#forgetRules();
    this.#leaderLoss.stop();
    this.#streams.endAll();
  }
}

function refusalOf(judge: () => void): ConfetdError | undefined {
  try {
    judge();
    return undefined;
  } catch (error) {
    if (error instanceof ConfetdError) return error;
    throw error;
  }
}

function nothingToCheck(): void {}

function never(): boolean {
  return false;
}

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
