import { execFile } from 'node:child_process';
import { messageOf } from '../../base/errors.js';
import type { Clock, Timer } from '../clock.js';
import type { Log } from '../log.js';
import { withChildStartLock } from './child-start.js';

export interface SdNotifyOptions {
  /**
   * The environment of this process: NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID (sd_notify(3),
   * sd_watchdog_enabled(3)).
   */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  /** The longest time between keep-alives, if it is positive. Never extends systemd's own timeout. */
  readonly intervalMs?: number;
  readonly clock: Clock;
  readonly log: Log;
}

const TIMEOUT_MS = 5_000;
/** Keep-alives are sent after this fraction of the watchdog timeout, as sd_watchdog_enabled(3) recommends. */
const WATCHDOG_PART = 0.5;

/**
 * Reports the state of this process to systemd. Node can't open datagram sockets, so each message is sent by the
 * program systemd-notify: the unit needs NotifyAccess=all. Does nothing outside of systemd.
 */
export class SdNotify {
  readonly #options: SdNotifyOptions;
  #timer: Timer | undefined;
  #closed = false;
  #failed = false;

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
    return intervalMs > 0 ? Math.min(timeoutMs, intervalMs / WATCHDOG_PART) : timeoutMs;
  }

  /** The first full pass is done: units that are ordered after this one can start. */
  ready(status: string): Promise<void> {
    return this.#send('READY=1', `STATUS=${oneLine(status)}`);
  }

  /** The process is shutting down. */
  stopping(): Promise<void> {
    return this.#send('STOPPING=1');
  }

  /** Sends keep-alives as long as `healthy` resolves with true; does nothing without a watchdog. */
  watch(healthy: () => Promise<boolean>): void {
    const everyMs = this.watchdogMs;
    if (everyMs === undefined || this.#closed) return;
    this.#timer = this.#options.clock.schedule(everyMs * WATCHDOG_PART, () => {
      void this.#look(healthy).finally(() => this.watch(healthy));
    });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  async #look(healthy: () => Promise<boolean>): Promise<void> {
    const isWell = await healthy().catch(() => false);
    if (isWell && !this.#closed) await this.#send('WATCHDOG=1');
  }

  async #send(...fields: readonly string[]): Promise<void> {
    const { env, log } = this.#options;
    if (!this.enabled) return;
    const failure = await new Promise<Error | null>((resolve) => {
      const settings = { env: { ...env }, timeout: TIMEOUT_MS };
      withChildStartLock(() => execFile('systemd-notify', [...fields], settings, (error) => resolve(error)));
    });
    if (failure === null || this.#failed) return;
    this.#failed = true;
    log.warn(
      { error: messageOf(failure) },
      'systemd-notify failed: the state of this process was not reported to systemd',
    );
  }
}

function oneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, '; ');
}
