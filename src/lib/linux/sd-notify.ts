import { constants } from 'node:os';
import { Mutex } from '../concurrency.ts';
import { messageOf, systemCode } from '../errors.ts';
import { type Clock, sleep, type Timer } from '../io/clock.ts';
import type { Log } from '../io/log.ts';

export interface SdNotifyOptions {
  /**
   * The environment of this process: NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID (sd_notify(3),
   * sd_watchdog_enabled(3)).
   */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  /** The longest time between keep-alives, if it is positive. Never extends systemd's own timeout. */
  readonly intervalMs?: number;
  /** Sends a datagram to a Unix socket. Rejects with a system error: `EAGAIN` if the receiver's queue is full. */
  readonly send: (path: string, text: string) => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
}

/** A message is retried for 5 s while systemd's queue is full, which happens during a boot. */
const MAX_ATTEMPTS = 50;
const RETRY_MS = 100;
/** systemd drops messages of more than 4096 bytes, and a character has up to three. */
const MAX_STATUS_LENGTH = 1_300;
/** Keep-alives are sent after this fraction of the watchdog timeout, as sd_watchdog_enabled(3) recommends. */
const KEEP_ALIVE_FRACTION = 0.5;

/** Reports the state of this process to systemd, as sd_notify(3) does. Does nothing outside of systemd. */
export class SdNotify {
  readonly #options: SdNotifyOptions;
  #timer: Timer | undefined;
  #closed = false;
  #hasWarned = false;
  /** Messages are sent one at a time, so that a retry can't change their order. */
  readonly #mutex = new Mutex();

  constructor(options: SdNotifyOptions) {
    this.#options = options;
  }

  get enabled(): boolean {
    return (this.#options.env.NOTIFY_SOCKET ?? '') !== '';
  }

  /** The watchdog timeout in milliseconds; undefined if there is no watchdog. */
  get watchdogMs(): number | undefined {
    const { env, pid, intervalMs = 0 } = this.#options;
    const microseconds = Number(env.WATCHDOG_USEC);
    const isOurs =
      env.WATCHDOG_PID === undefined || env.WATCHDOG_PID === '' || Number(env.WATCHDOG_PID) === pid;
    if (!this.enabled || !isOurs || !Number.isSafeInteger(microseconds) || microseconds <= 0)
      return undefined;
    const timeoutMs = microseconds / 1000;
    return intervalMs > 0 ? Math.min(timeoutMs, intervalMs / KEEP_ALIVE_FRACTION) : timeoutMs;
  }

  /** Sets the line that `systemctl status` shows, and sets or clears the unit's StatusErrno. */
  status(status: string, errno?: keyof typeof constants.errno): Promise<void> {
    return this.#send(
      `STATUS=${statusLine(status)}`,
      `ERRNO=${errno === undefined ? 0 : constants.errno[errno]}`,
    );
  }

  /** Reports that startup is complete, so that units that are ordered after this one can start. */
  ready(status: string): Promise<void> {
    return this.#send('READY=1', `STATUS=${statusLine(status)}`);
  }

  /** The process is shutting down. */
  stopping(): Promise<void> {
    return this.#send('STOPPING=1');
  }

  /** Sends keep-alives as long as `healthy` resolves with true; does nothing without a watchdog. */
  startWatchdog(healthy: () => Promise<boolean>): void {
    const timeoutMs = this.watchdogMs;
    if (timeoutMs === undefined || this.#closed) return;
    this.#timer = this.#options.clock.schedule(timeoutMs * KEEP_ALIVE_FRACTION, () => {
      void this.#sendKeepAlive(healthy).finally(() => this.startWatchdog(healthy));
    });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  async #sendKeepAlive(healthy: () => Promise<boolean>): Promise<void> {
    const isHealthy = await healthy().catch(() => false);
    if (isHealthy && !this.#closed) await this.#send('WATCHDOG=1');
  }

  #send(...fields: readonly string[]): Promise<void> {
    if (!this.enabled) return Promise.resolve();
    return this.#mutex
      .run(() => this.#sendWithRetries(fields.join('\n')))
      .catch((error: unknown) => {
        if (this.#hasWarned) return;
        this.#hasWarned = true;
        this.#options.log.warn(
          { error: messageOf(error) },
          'the state of this process was not reported to systemd',
        );
      });
  }

  async #sendWithRetries(text: string): Promise<void> {
    const { env, send, clock } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        return await send(env.NOTIFY_SOCKET ?? '', text);
      } catch (error) {
        if (systemCode(error) !== 'EAGAIN' || attempt === MAX_ATTEMPTS) throw error;
      }
      await sleep(clock, RETRY_MS);
    }
  }
}

function statusLine(text: string): string {
  return text.replace(/\s*\n\s*/g, '; ').slice(0, MAX_STATUS_LENGTH);
}
