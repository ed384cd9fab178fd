import { messageOf } from '../../lib/index.js';
import type { Clock, Log, Timer } from '../../lib/io/index.js';
import type { Endpoints } from './endpoints.js';
import { askForMembers, type Senders } from './member-urls.js';
import type { SavedCluster, SavedPeers } from './saved-peers.js';

/** How often to ask while no member can be used, and while one of them hasn't published its client URLs. */
const URGENT_MS = 1_000;
const INCOMPLETE_MS = 5_000;

/** Where to find the members. */
export interface KnownPeers extends Partial<SavedCluster> {
  /** The last known peer URLs of the members. */
  readonly peerUrls: readonly string[];
  /**
   * The configured peer URLs, used if none of `peerUrls` answers, which may have been saved long ago. They must lead to
   * the same cluster.
   */
  readonly initial: readonly string[];
}

export interface MembershipPorts extends Senders {
  readonly clock: Clock;
  readonly log: Log;
  readonly saved: Pick<SavedPeers, 'write'>;
  /** Whether a client URL leads back to this proxy. */
  readonly isSelf: (clientUrl: string, signal: AbortSignal) => Promise<boolean>;
}

/** Keeps the endpoints up to date while members are added, removed and replaced. */
export class Membership {
  readonly #endpoints: Endpoints;
  readonly #refreshMs: number;
  readonly #ports: MembershipPorts;
  readonly #abort = new AbortController();
  readonly #initial: readonly string[];
  #peerUrls: readonly string[];
  #clusterId: string | undefined;
  #saved = '';
  #isComplete = true;
  #timer: Timer | undefined;
  #asking: Promise<void> | undefined;
  /** The last failure that was logged. */
  #trouble = '';

  constructor(
    { peerUrls, initial, clusterId }: KnownPeers,
    endpoints: Endpoints,
    refreshMs: number,
    ports: MembershipPorts,
  ) {
    this.#peerUrls = peerUrls;
    this.#initial = initial;
    this.#clusterId = clusterId;
    this.#endpoints = endpoints;
    endpoints.exhausted = () => this.#schedule();
    this.#refreshMs = refreshMs;
    this.#ports = ports;
  }

  /** Asks the members now and from then on regularly. Never rejects. */
  readonly refresh = (): Promise<void> => {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
      this.#endpoints.haveAsked();
      this.#schedule();
    });
    return this.#asking;
  };

  async close(): Promise<void> {
    this.#abort.abort();
    this.#timer?.cancel();
    await this.#asking;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#abort.signal.aborted) return;
    const isUrgent = this.#endpoints.available.length === 0;
    const mostMs = isUrgent ? URGENT_MS : this.#isComplete ? Infinity : INCOMPLETE_MS;
    const delayMs = Math.min(mostMs, this.#refreshMs);
    this.#timer = this.#ports.clock.schedule(Math.max(delayMs, MIN_MS), () => void this.refresh());
  }

  async #ask(): Promise<void> {
    const { log, isSelf } = this.#ports;
    const { signal } = this.#abort;
    try {
      const { peerUrls, clientUrls, isComplete, clusterId } = await askForMembers(
        this.#peerUrls,
        this.#ports,
        signal,
      ).catch((error) => {
        if (this.#initial.every((url) => this.#peerUrls.includes(url))) throw error;
        return askForMembers(this.#initial, this.#ports, signal, this.#clusterId);
      });
      const others: string[] = [];
      await Promise.all(
        clientUrls.map(async (url) => {
          if (this.#endpoints.all.includes(url) || !(await isSelf(url, signal))) others.push(url);
          else this.#warn(`${url} leads to this proxy: ${NOT_LOCAL}`);
        }),
      );
      if (signal.aborted) return;
      this.#endpoints.replace(others);
      this.#peerUrls = peerUrls;
      this.#clusterId = clusterId ?? this.#clusterId;
      this.#isComplete = isComplete;
      if (others.length === clientUrls.length) this.#trouble = '';
      await this.#save();
    } catch (error) {
      if (signal.aborted) return;
      this.#warn(`no member names the others: ${messageOf(error)}`);
      if (this.#endpoints.all.length > 0) log.debug({}, 'proxy: the known members stay in use');
    }
  }

  async #save(): Promise<void> {
    const [peerUrls, clusterId] = [this.#peerUrls, this.#clusterId];
    const contents = [clusterId, ...[...peerUrls].sort()].join();
    if (contents === this.#saved) return;
    try {
      await this.#ports.saved.write({ peerUrls, clusterId });
      this.#saved = contents;
    } catch (error) {
      this.#warn(`can't save the list of members: ${messageOf(error)}`);
    }
  }

  /** Logs a problem once, not at each attempt. */
  #warn(sentence: string): void {
    if (sentence === this.#trouble) return;
    this.#trouble = sentence;
    this.#ports.log.warn({}, `proxy: ${sentence}`);
  }
}

const MIN_MS = 100;
const NOT_LOCAL =
  'start the members with an --advertise-client-urls that other hosts can reach, not with localhost';
