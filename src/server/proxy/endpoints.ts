import type { Clock, Log, Random, Timer } from '../../lib/io/index.ts';

/** A member that has sent nothing for this long when a client cancels or times out is deprioritized. */
export const UNRESPONSIVE_MS = 1_000;

export interface EndpointsDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The client URLs of the members, and which of them can be used. */
export class Endpoints {
  readonly #deps: EndpointsDeps;
  readonly #failureWaitMs: number;
  #all: readonly string[] = [];
  /** The members that have failed, each with the timer after which it is tried again. */
  readonly #failed = new Map<string, Timer>();
  /** Resolves when the first refresh of the member list has ended, successfully or not. */
  readonly initialized: Promise<void>;
  /** Must be called after each refresh of the member list. */
  markInitialized: () => void = () => undefined;
  /** Called when no member is left that could be used. */
  onExhausted: () => void = () => undefined;

  /** `failureWaitMs`: how long a member that failed isn't used. */
  constructor(failureWaitMs: number, deps: EndpointsDeps) {
    this.#failureWaitMs = failureWaitMs;
    this.#deps = deps;
    this.initialized = new Promise((resolve) => (this.markInitialized = resolve));
  }

  get all(): readonly string[] {
    return this.#all;
  }

  /**
   * The usable URLs in the order in which to try them. The order is stable, so that a client doesn't alternate between
   * members and read older data than before.
   */
  get available(): readonly string[] {
    return this.#failed.size === 0 ? this.#all : this.#all.filter((url) => !this.#failed.has(url));
  }

  /** The message for clients when no member is available. */
  get unavailableReason(): string {
    return this.#all.length === 0
      ? 'this proxy knows no member of the cluster yet'
      : `this proxy can't reach any member: ${this.#all.join(', ')}`;
  }

  /** Replaces the URLs. Those that remain keep their failure state. */
  replace(urls: readonly string[]): void {
    const next = [...new Set(urls)];
    if (next.length === this.#all.length && next.every((url) => this.#all.includes(url))) return;
    for (const url of this.#failed.keys()) if (!next.includes(url)) this.#recover(url);
    this.#all = this.#shuffled(next);
    this.#deps.log.info({}, `proxy: the members serve clients at ${next.join(', ') || '(none)'}`);
  }

  markFailed(url: string, reason: string): void {
    if (!this.#all.includes(url) || this.#failed.has(url)) return;
    const { clock, log } = this.#deps;
    this.#failed.set(
      url,
      clock.schedule(this.#failureWaitMs, () => this.#recover(url)),
    );
    log.warn({}, `proxy: ${reason}; not using this member for ${this.#failureWaitMs / 1000} s`);
    if (this.available.length === 0) this.onExhausted();
  }

  /** Moves a member to the end of the order, because it accepts connections but serves no requests. */
  deprioritize(url: string): void {
    if (this.#all.includes(url)) this.#all = [...this.#all.filter((other) => other !== url), url];
  }

  close(): void {
    for (const url of this.#failed.keys()) this.#recover(url);
  }

  #recover(url: string): void {
    this.#failed.get(url)?.cancel();
    this.#failed.delete(url);
  }

  /** Spreads the proxies of many hosts over the members. */
  #shuffled(urls: readonly string[]): readonly string[] {
    const { random } = this.#deps;
    return urls
      .map((url) => ({ url, rank: random.float() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ url }) => url);
  }
}
