import type { Clock, Timer } from './clock.ts';

export interface KeepAliveLimits {
  /** How long a peer may be idle before it is pinged; 0 disables pings. */
  readonly intervalMs: number;
  /** How long it may take to respond. */
  readonly timeoutMs: number;
}

/**
 * Pings an idle peer, and reports a timeout if it doesn't respond: after a power failure or in a broken network, no
 * packet signals the end of a connection.
 */
export class KeepAlive {
  readonly #clock: Clock;
  readonly #limits: KeepAliveLimits;
  readonly #ping: () => void;
  readonly #onTimeout: () => void;
  #hasActivity = false;
  #isPingPending = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: KeepAliveLimits, ping: () => void, onTimeout: () => void) {
    this.#clock = clock;
    this.#limits = limits;
    this.#ping = ping;
    this.#onTimeout = onTimeout;
    if (limits.intervalMs > 0) this.#scheduleCheck();
  }

  /** Records that the peer has sent something. */
  onActivity(): void {
    this.#hasActivity = true;
    if (this.#isPingPending) this.#scheduleCheck();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#isPingPending = false;
  }

  #scheduleCheck(): void {
    this.stop();
    this.#hasActivity = false;
    const { intervalMs, timeoutMs } = this.#limits;
    this.#timer = this.#clock.schedule(intervalMs, () => {
      if (this.#hasActivity) {
        this.#scheduleCheck();
        return;
      }
      this.#isPingPending = true;
      this.#timer = this.#clock.schedule(timeoutMs, () => void this.#onPingTimeout());
      this.#ping();
    });
  }

  async #onPingTimeout(): Promise<void> {
    // If this process was suspended, the response may have arrived without having been read.
    await this.#clock.yield();
    if (this.#isPingPending) this.#onTimeout();
  }
}
