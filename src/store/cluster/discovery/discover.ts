import { type Backoff, backoffMs, ConfetdError } from '../../../lib/index.ts';
import { type Clock, type Log, type SendHttp, sleep } from '../../../lib/io/index.ts';
import { formatId, memberId } from '../identity.ts';
import {
  DiscoveryToken,
  formatRegistration,
  type RegisteredMember,
  type Registrations,
  rejectConflicts,
  TransientError,
} from './token.ts';

/** As in etcd, the first retry follows after 4 s, and the delay doubles. */
const RETRY_BACKOFF: Backoff = { initialMs: 4_000, maxMs: 64_000 };
/** The retries take about 17 minutes in total. */
const MAX_RETRIES = 20;

export type DiscoveryResult =
  /** The initial members, including this one, in the syntax of --initial-cluster. */
  | { readonly kind: 'cluster'; readonly initialCluster: string }
  /** The cluster reached its initial size before this member registered. */
  | { readonly kind: 'full'; readonly members: readonly RegisteredMember[] };

export interface DiscoveryOptions {
  /** URL of the token. It is also the cluster's token, from which the IDs are derived. */
  readonly url: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface DiscoveryDeps {
  readonly send: SendHttp;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when discovery has to wait for more members to register. */
  readonly waiting?: (registered: number, size: number) => void;
}

/**
 * Registers this member with a discovery service and waits until all members have registered. Follows the protocol of
 * etcd 3.4, so the members find each other whichever program runs the service. A member that is already registered,
 * because it was stopped while it was waiting, resumes waiting.
 *
 * @throws `unavailable` if the service is still unreachable after {@link MAX_RETRIES} retries, `usage` if a retry can't
 * help, and the signal's reason if it aborts.
 */
export async function discover(
  options: DiscoveryOptions,
  deps: DiscoveryDeps,
  signal: AbortSignal,
): Promise<DiscoveryResult> {
  const token = new DiscoveryToken(options.url, deps.send, signal);
  const registration = new Registration(options, token, deps);
  return await pollRegistrations((registrations) => registration.next(registrations), token, deps, signal);
}

/**
 * Waits until all initial members have registered and returns them, for a daemon that isn't one of them. Rejects like
 * {@link discover}.
 */
export async function waitForRegisteredMembers(
  url: string,
  deps: DiscoveryDeps,
  signal: AbortSignal,
): Promise<readonly RegisteredMember[]> {
  const token = new DiscoveryToken(url, deps.send, signal);
  const next = async ({ size, members }: Registrations) => {
    if (members.length >= size) return members;
    deps.waiting?.(members.length, size);
    return 'wait';
  };
  return await pollRegistrations(next, token, deps, signal);
}

/**
 * Reads the registrations until `next` returns a result. After `registered` it reads again immediately, and after
 * `wait` when another member may have registered. Retries while the service is unreachable.
 */
async function pollRegistrations<Result>(
  next: (registrations: Registrations) => Promise<'registered' | 'wait' | Result>,
  token: DiscoveryToken,
  deps: DiscoveryDeps,
  signal: AbortSignal,
): Promise<Result> {
  let failures = 0;
  for (;;) {
    signal.throwIfAborted();
    try {
      const registrations = await token.read();
      const step = await next(registrations);
      if (step === 'registered') continue;
      if (step !== 'wait') return step;
      if (!(await token.waitForChange(registrations.index)))
        await sleep(deps.clock, RETRY_BACKOFF.initialMs, signal);
      failures = 0;
    } catch (error) {
      if (!(error instanceof TransientError)) throw error;
      if (failures === MAX_RETRIES) {
        throw new ConfetdError(
          'unavailable',
          `discovery: gave up on ${token.displayUrl} after ${MAX_RETRIES} retries: ${error.message}; start the service, or correct --discovery`,
          { cause: error },
        );
      }
      const delayMs = backoffMs(failures, RETRY_BACKOFF);
      failures++;
      deps.log.warn(
        {},
        `discovery: error connecting to ${token.displayUrl}, retrying in ${delayMs / 1_000} s: ${error.message}`,
      );
      await sleep(deps.clock, delayMs, signal);
    }
  }
}

/** The registration of one member, in idempotent steps. */
class Registration {
  readonly #self: RegisteredMember;
  readonly #token: DiscoveryToken;
  readonly #deps: DiscoveryDeps;
  #hasRegistered = false;
  #loggedCount = 0;

  constructor({ url, name, peerUrls }: DiscoveryOptions, token: DiscoveryToken, deps: DiscoveryDeps) {
    this.#self = { id: formatId(memberId(peerUrls, url)), name, peerUrls };
    this.#token = token;
    this.#deps = deps;
  }

  /** `registered`: this member has registered; `wait`: it is among the members, but others are missing. */
  async next(registrations: Registrations): Promise<'registered' | 'wait' | DiscoveryResult> {
    const { size, members } = registrations;
    const own = members.find(({ id }) => id === this.#self.id);
    if (own === undefined) {
      if (members.length >= size) return { kind: 'full', members };
      await this.#register(members);
      return 'registered';
    }
    this.#check(own, registrations);
    if (members.length === size) {
      this.#deps.log.info(
        {},
        `discovery: found all ${size} members: ${members.map(formatRegistration).join(', ')}`,
      );
      return { kind: 'cluster', initialCluster: members.map(formatRegistration).join() };
    }
    this.#logProgress(registrations);
    return 'wait';
  }

  async #register(members: readonly RegisteredMember[]): Promise<void> {
    // A service that accepts the entry but doesn't list it must not be polled in a tight loop.
    if (this.#hasRegistered) {
      this.#hasRegistered = false;
      throw new TransientError(`it doesn't list the entry ${this.#self.id} of this member`);
    }
    rejectConflicts([...members, this.#self], this.#token.displayUrl);
    await this.#token.register(this.#self.id, formatRegistration(this.#self));
    this.#hasRegistered = true;
  }

  #check(own: RegisteredMember, { members }: Registrations): void {
    const entry = formatRegistration(this.#self);
    if (formatRegistration(own) !== entry) {
      throw new ConfetdError(
        'usage',
        `discovery: ${formatRegistration(own)} is already registered, but this member is ${entry}: give it its own --initial-advertise-peer-urls, or the previous --name`,
      );
    }
    rejectConflicts(members, this.#token.displayUrl);
    if (!this.#hasRegistered) {
      this.#deps.log.warn(
        {},
        `discovery: ${entry} was already registered; if another host has done that, give this one its own --name and --initial-advertise-peer-urls`,
      );
    }
    this.#hasRegistered = true;
  }

  #logProgress({ size, members }: Registrations): void {
    if (members.length === this.#loggedCount) return;
    this.#loggedCount = members.length;
    this.#deps.log.info(
      { members: members.map(formatRegistration).join(' ') },
      `discovery: found ${members.length} of ${size} members, waiting for the others`,
    );
    this.#deps.waiting?.(members.length, size);
  }
}
