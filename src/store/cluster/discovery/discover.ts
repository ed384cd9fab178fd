import { ConfetdError } from '../../../lib/index.js';
import type { Log, SendHttp } from '../../../lib/io/index.js';
import { type Clock, sleep } from '../../../lib/io/index.js';
import { formatId, memberId } from '../identity.js';
import { formatRegistration, type RegisteredMember, refuseConflict } from './members.js';
import { DiscoveryToken, type Registrations, TemporaryFailure } from './token.js';

/** As in etcd, the first retry follows after 4 s, and the delay doubles. */
const FIRST_RETRY_MS = 4_000;
const MAX_RETRY_MS = 64_000;
/** Together about 17 minutes. */
const MAX_RETRIES = 20;

/** What a discovery service says about the cluster. */
export type DiscoveryResult =
  /** The members that begin the cluster, including this one, as in --initial-cluster. */
  | { readonly kind: 'cluster'; readonly initialCluster: string }
  /** Others have registered first, as many as the cluster begins with. */
  | { readonly kind: 'full'; readonly members: readonly RegisteredMember[] };

export interface DiscoveryOptions {
  /** URL of the token. It is also the cluster's token, from which the IDs are derived. */
  readonly url: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface DiscoveryPorts {
  readonly send: SendHttp;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when it has to wait until more members register. */
  readonly waiting?: (registered: number, size: number) => void;
}

/**
 * Registers this member with a discovery service and waits until all members have registered. Follows the rules of etcd
 * 3.4, so that the members of a cluster find each other whichever program runs the service. A member that is already
 * registered, because it was stopped while it was waiting, goes on waiting.
 *
 * Retries while the service can't be reached: fails with `unavailable` after {@link MAX_RETRIES} retries, with `usage`
 * if a retry doesn't help, and with the signal's reason if it aborts.
 */
export async function discover(
  options: DiscoveryOptions,
  ports: DiscoveryPorts,
  signal: AbortSignal,
): Promise<DiscoveryResult> {
  const token = new DiscoveryToken(options.url, ports.send, signal);
  const registration = new Registration(options, token, ports);
  return await follow((found) => registration.next(found), token, ports, signal);
}

/**
 * The initial members, for a daemon that isn't one of them. Waits until all have registered; fails
 * like {@link discover}.
 */
export async function waitForRegisteredMembers(
  url: string,
  ports: DiscoveryPorts,
  signal: AbortSignal,
): Promise<readonly RegisteredMember[]> {
  const token = new DiscoveryToken(url, ports.send, signal);
  const next = async ({ size, members }: Registrations) => {
    if (members.length >= size) return members;
    ports.waiting?.(members.length, size);
    return 'wait';
  };
  return await follow(next, token, ports, signal);
}

/**
 * Reads the registrations until `next` has a result: at once after `registered`, and after `wait` when another member may
 * have joined. Retries while the service can't be reached.
 */
async function follow<Result>(
  next: (found: Registrations) => Promise<'registered' | 'wait' | Result>,
  token: DiscoveryToken,
  ports: DiscoveryPorts,
  signal: AbortSignal,
): Promise<Result> {
  let failures = 0;
  for (;;) {
    signal.throwIfAborted();
    try {
      const found = await token.read();
      const step = await next(found);
      if (step === 'registered') continue;
      if (step !== 'wait') return step;
      if (!(await token.changed(found.index))) await sleep(ports.clock, FIRST_RETRY_MS, signal);
      failures = 0;
    } catch (error) {
      if (!(error instanceof TemporaryFailure)) throw error;
      if (failures === MAX_RETRIES) {
        throw new ConfetdError(
          'unavailable',
          `discovery: gave up on ${token.shown} after ${MAX_RETRIES} retries: ${error.message}; start the service, or correct --discovery`,
          { cause: error },
        );
      }
      const delayMs = Math.min(FIRST_RETRY_MS * 2 ** failures, MAX_RETRY_MS);
      failures++;
      ports.log.warn(
        {},
        `discovery: error connecting to ${token.shown}, retrying in ${delayMs / 1_000} s: ${error.message}`,
      );
      await sleep(ports.clock, delayMs, signal);
    }
  }
}

/** The registration of one member, in steps that can be repeated. */
class Registration {
  readonly #self: RegisteredMember;
  readonly #token: DiscoveryToken;
  readonly #ports: DiscoveryPorts;
  #hasRegistered = false;
  #found = 0;

  constructor({ url, name, peerUrls }: DiscoveryOptions, token: DiscoveryToken, ports: DiscoveryPorts) {
    this.#self = { id: formatId(memberId(peerUrls, url)), name, peerUrls };
    this.#token = token;
    this.#ports = ports;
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
      this.#ports.log.info(
        {},
        `discovery: found all ${size} members: ${members.map(formatRegistration).join(', ')}`,
      );
      return { kind: 'cluster', initialCluster: members.map(formatRegistration).join() };
    }
    this.#tell(registrations);
    return 'wait';
  }

  async #register(members: readonly RegisteredMember[]): Promise<void> {
    // A service that accepts the entry but doesn't list it must not be asked without a pause.
    if (this.#hasRegistered) {
      this.#hasRegistered = false;
      throw new TemporaryFailure(`it doesn't list the entry ${this.#self.id} of this member`);
    }
    refuseConflict([...members, this.#self], this.#token.shown);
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
    refuseConflict(members, this.#token.shown);
    if (!this.#hasRegistered) {
      this.#ports.log.warn(
        {},
        `discovery: ${entry} was already registered; if another host has done that, give this one its own --name and --initial-advertise-peer-urls`,
      );
    }
    this.#hasRegistered = true;
  }

  #tell({ size, members }: Registrations): void {
    if (members.length === this.#found) return;
    this.#found = members.length;
    this.#ports.log.info(
      { members: members.map(formatRegistration).join(' ') },
      `discovery: found ${members.length} of ${size} members, waiting for the others`,
    );
    this.#ports.waiting?.(members.length, size);
  }
}
