import type { Clock, Log, Random, Timer } from '../../lib/io/index.js';

export interface EndpointsPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The client URLs of the members, and which of them can be used. */
export class Endpoints {
  readonly #ports: EndpointsPorts;
  readonly #failureWaitMs: number;
  #all: readonly string[] = [];
  /** Members that failed, until they are tried again. */
  readonly #failed = new Map<string, Timer>();
  /** Resolves when the members have been asked for the first time, successfully or not. */
  readonly asked: Promise<void>;
  /** To be called after each attempt to ask the members. */
  haveAsked: () => void = () => undefined;
  /** Called when no member is left that could be used. */
  exhausted: () => void = () => undefined;

  /** `failureWaitMs`: how long a member that failed isn't used. */
  constructor(failureWaitMs: number, ports: EndpointsPorts) {
    this.#failureWaitMs = failureWaitMs;
    this.#ports = ports;
    this.asked = new Promise((resolve) => (this.haveAsked = resolve));
  }

  get all(): readonly string[] {
    return this.#all;
  }

  /** In the order in which they are to be tried. It is stable, so that a client's reads don't go back in time. */
  get available(): readonly string[] {
    return this.#failed.size === 0 ? this.#all : this.#all.filter((url) => !this.#failed.has(url));
  }

  /** Why no member is available; for clients. */
  get trouble(): string {
    return this.#all.length === 0
      ? 'this proxy knows no member of the cluster yet'
      : `this proxy can't reach any member: ${this.#all.join(', ')}`;
  }

  /** Keeps what is known of members that stay. */
  replace(urls: readonly string[]): void {
    const next = [...new Set(urls)];
    if (next.length === this.#all.length && next.every((url) => this.#all.includes(url))) return;
    for (const url of this.#failed.keys()) if (!next.includes(url)) this.#recover(url);
    this.#all = this.#shuffled(next);
    this.#ports.log.info({}, `proxy: the members serve clients at ${next.join(', ') || '(none)'}`);
  }

  failed(url: string, reason: string): void {
    if (!this.#all.includes(url) || this.#failed.has(url)) return;
    const { clock, log } = this.#ports;
    this.#failed.set(
      url,
      clock.schedule(this.#failureWaitMs, () => this.#recover(url)),
    );
    log.warn({}, `proxy: ${reason}; not using this member for ${this.#failureWaitMs / 1000} s`);
    if (this.available.length === 0) this.exhausted();
  }

  /** A member accepts connections, but serves no requests: the others are tried first from now on. */
  avoid(url: string): void {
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
    const { random } = this.#ports;
    return urls
      .map((url) => ({ url, place: random.float() }))
      .sort((a, b) => a.place - b.place)
      .map(({ url }) => url);
  }
}
