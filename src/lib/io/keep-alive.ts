import type { Clock, Timer } from './clock.js';

export interface KeepAliveLimits {
  /** How long a peer may be silent before it is pinged; 0 for any time. */
  readonly intervalMs: number;
  /** How long it may take to respond. */
  readonly timeoutMs: number;
}

/**
 * Pings a silent peer, and gives it up if it doesn't respond: after a power failure or in a broken network, no packet says
 * that a connection has ended.
 */
export class KeepAlive {
  readonly #clock: Clock;
  readonly #limits: KeepAliveLimits;
  readonly #ping: () => void;
  readonly #lost: () => void;
  #hasHeard = false;
  #isPinged = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: KeepAliveLimits, ping: () => void, lost: () => void) {
    this.#clock = clock;
    this.#limits = limits;
    this.#ping = ping;
    this.#lost = lost;
    if (limits.intervalMs > 0) this.#listen();
  }

  /** To be called whenever the peer has sent something. */
  heard(): void {
    this.#hasHeard = true;
    if (this.#isPinged) this.#listen();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#isPinged = false;
  }

  #listen(): void {
    this.stop();
    this.#hasHeard = false;
    const { intervalMs, timeoutMs } = this.#limits;
    this.#timer = this.#clock.schedule(intervalMs, () => {
      if (this.#hasHeard) {
        this.#listen();
        return;
      }
      this.#isPinged = true;
      this.#timer = this.#clock.schedule(timeoutMs, () => void this.#giveUp());
      this.#ping();
    });
  }

  async #giveUp(): Promise<void> {
    // If this process was suspended, the response may have arrived without having been read.
    await this.#clock.yield();
    if (this.#isPinged) this.#lost();
  }
}
