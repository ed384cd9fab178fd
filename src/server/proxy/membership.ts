import { messageOf } from '../../lib/index.ts';
import type { Clock, Log, Timer } from '../../lib/io/index.ts';
import type { Endpoints } from './endpoints.ts';
import { fetchMembers, type HttpSenders } from './member-urls.ts';
import type { SavedCluster, SavedPeers } from './saved-peers.ts';

/** The refresh interval while no member is available. */
const URGENT_REFRESH_MS = 1_000;
/** The refresh interval while a member hasn't published its client URLs. */
const INCOMPLETE_REFRESH_MS = 5_000;
const MIN_REFRESH_MS = 100;
const ADVERTISE_HINT =
  'start the members with an --advertise-client-urls that other hosts can reach, not with localhost';

/** Where to find the members. */
export interface KnownPeers extends Partial<SavedCluster> {
  /** The last known peer URLs of the members. */
  readonly peerUrls: readonly string[];
  /**
   * The configured peer URLs. They are the fallback if none of `peerUrls` responds, since those may have been saved
   * long ago. They must lead to the same cluster.
   */
  readonly initial: readonly string[];
}

export interface MembershipDeps extends HttpSenders {
  readonly clock: Clock;
  readonly log: Log;
  readonly saved?: Pick<SavedPeers, 'write'>;
  /** Whether a client URL leads back to this proxy. */
  readonly isSelf: (clientUrl: string, signal: AbortSignal) => Promise<boolean>;
}

/** Keeps the endpoints up to date while members are added, removed and replaced. */
export class MembershipTracker {
  readonly #endpoints: Endpoints;
  readonly #refreshMs: number;
  readonly #deps: MembershipDeps;
  readonly #abort = new AbortController();
  readonly #initial: readonly string[];
  #peerUrls: readonly string[];
  #clusterId: string | undefined;
  #saved = '';
  #isComplete = true;
  #timer: Timer | undefined;
  #refreshing: Promise<void> | undefined;
  /** The last failure that was logged. */
  #lastWarning = '';

  constructor(
    { peerUrls, initial, clusterId }: KnownPeers,
    endpoints: Endpoints,
    refreshMs: number,
    deps: MembershipDeps,
  ) {
    this.#peerUrls = peerUrls;
    this.#initial = initial;
    this.#clusterId = clusterId;
    this.#endpoints = endpoints;
    endpoints.onExhausted = () => this.#schedule();
    this.#refreshMs = refreshMs;
    this.#deps = deps;
  }

  /** Refreshes the member list now, and periodically from then on. Never rejects. */
  readonly refresh = (): Promise<void> => {
    this.#refreshing ??= this.#update().finally(() => {
      this.#refreshing = undefined;
      this.#endpoints.markInitialized();
      this.#schedule();
    });
    return this.#refreshing;
  };

  async close(): Promise<void> {
    this.#abort.abort();
    this.#timer?.cancel();
    await this.#refreshing;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#abort.signal.aborted) return;
    const isUrgent = this.#endpoints.available.length === 0;
    const maxDelayMs = isUrgent ? URGENT_REFRESH_MS : this.#isComplete ? Infinity : INCOMPLETE_REFRESH_MS;
    const delayMs = Math.min(maxDelayMs, this.#refreshMs);
    this.#timer = this.#deps.clock.schedule(Math.max(delayMs, MIN_REFRESH_MS), () => void this.refresh());
  }

  async #update(): Promise<void> {
    const { log, isSelf } = this.#deps;
    const { signal } = this.#abort;
    try {
      const { peerUrls, clientUrls, isComplete, clusterId } = await fetchMembers(
        this.#peerUrls,
        this.#deps,
        signal,
      ).catch((error) => {
        if (this.#initial.every((url) => this.#peerUrls.includes(url))) throw error;
        return fetchMembers(this.#initial, this.#deps, signal, this.#clusterId);
      });
      const usable: string[] = [];
      await Promise.all(
        clientUrls.map(async (url) => {
          if (this.#endpoints.all.includes(url) || !(await isSelf(url, signal))) usable.push(url);
          else this.#warn(`${url} leads to this proxy: ${ADVERTISE_HINT}`);
        }),
      );
      if (signal.aborted) return;
      this.#endpoints.replace(usable);
      this.#peerUrls = peerUrls;
      this.#clusterId = clusterId ?? this.#clusterId;
      this.#isComplete = isComplete;
      if (usable.length === clientUrls.length) this.#lastWarning = '';
      await this.#save();
    } catch (error) {
      if (signal.aborted) return;
      this.#warn(`can't fetch the member list: ${messageOf(error)}`);
      if (this.#endpoints.all.length > 0) log.debug({}, 'proxy: the known members stay in use');
    }
  }

  async #save(): Promise<void> {
    const [peerUrls, clusterId] = [this.#peerUrls, this.#clusterId];
    const contents = [clusterId, ...[...peerUrls].sort()].join();
    if (contents === this.#saved) return;
    try {
      await this.#deps.saved?.write({ peerUrls, clusterId });
      this.#saved = contents;
    } catch (error) {
      this.#warn(`can't save the list of members: ${messageOf(error)}`);
    }
  }

  /** Logs a problem once, not at each attempt. */
  #warn(message: string): void {
    if (message === this.#lastWarning) return;
    this.#lastWarning = message;
    this.#deps.log.warn({}, `proxy: ${message}`);
  }
}
