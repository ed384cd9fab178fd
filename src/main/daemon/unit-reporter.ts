import type { Clock, Log, Timer } from '../../lib/io/index.ts';
import type { SdNotify } from '../../lib/linux/index.ts';

/** The status line is updated at most this often. */
const UPDATE_DELAY_MS = 1_000;
/** How long the start waits for a source or a network that may be starting at the same time. */
const MAX_UNREACHABLE_MS = 10_000;

/** What the daemon is doing, and what its start is waiting for. */
export interface UnitState {
  /** The line that `systemctl status` shows. */
  readonly status: string;
  /**
   * - `work`: the daemon's own work, which has timeouts of its own.
   * - `unreachable`: something that may never come.
   * - `reload`: a reload, while all files are in place. If the service is ordered after confetd, `systemctl reload`
   *   waits until confetd is ready.
   */
  readonly awaits: 'work' | 'unreachable' | 'reload';
  /** See {@link UnitReporter.show}. */
  readonly errno?: 'EINPROGRESS' | undefined;
}

export interface UnitReporterDeps {
  readonly notify: Pick<SdNotify, 'enabled' | 'status' | 'ready'>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Keeps the status line of the daemon's unit current, and decides when the unit is ready, which starts the services
 * that are ordered after it. Once it is ready, the state is read only after a change. Does nothing outside of systemd.
 */
export class UnitReporter {
  readonly #deps: UnitReporterDeps;
  readonly #startedAtMs: number;
  #phase: 'starting' | 'ready' | 'closed' = 'starting';
  #conflicts: () => readonly string[] = () => [];
  #read: (() => UnitState | Promise<UnitState>) | undefined;
  #shown = '';
  #timer: Timer | undefined;

  constructor(deps: UnitReporterDeps) {
    this.#deps = deps;
    this.#startedAtMs = deps.clock.monotonicMs();
  }

  /** Settings that contradict the data precede every status, and set the unit's StatusErrno. */
  setConflicts(conflicts: () => readonly string[]): void {
    this.#conflicts = conflicts;
  }

  /** Sets where the state comes from; undefined if there is nothing to report. */
  follow(read: (() => UnitState | Promise<UnitState>) | undefined): void {
    this.#read = read;
    this.changed();
  }

  /**
   * Runs a step that precedes the server, and may wait for the network without a limit. Its status is shown only if it
   * is overdue, because confetd-setup takes the first status for a sign that the settings were accepted.
   */
  async waitFor<T>(status: string, step: Promise<T>): Promise<T> {
    const { notify, clock } = this.#deps;
    if (!notify.enabled) return await step;
    const timer = clock.schedule(MAX_UNREACHABLE_MS, () =>
      this.#phase === 'starting' ? this.#giveUp(status) : this.show(status),
    );
    return await step.finally(() => timer.cancel());
  }

  /** The state may have changed. */
  changed(): void {
    if (!this.#deps.notify.enabled || this.#phase === 'closed' || this.#read === undefined) return;
    this.#timer ??= this.#deps.clock.schedule(UPDATE_DELAY_MS, () => {
      this.#timer = undefined;
      void this.#update();
    });
  }

  /** `EINPROGRESS` becomes the unit's StatusErrno until the next status, and makes confetd-setup wait. */
  show(status: string, errno?: 'EINPROGRESS'): void {
    const line = this.#line(status);
    if (line === this.#shown) return;
    this.#shown = line;
    void this.#deps.notify.status(line, errno ?? (this.#conflicts().length > 0 ? 'EINVAL' : undefined));
  }

  ready(status: string): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'ready';
    this.#shown = this.#line(status);
    void this.#deps.notify.ready(this.#shown);
  }

  close(): void {
    this.#phase = 'closed';
    this.#timer?.cancel();
  }

  async #update(): Promise<void> {
    const { clock } = this.#deps;
    const read = this.#read;
    const state = await read?.();
    if (state === undefined || read !== this.#read || this.#phase === 'closed') return;
    const { status, awaits, errno } = state;
    const isOverdue = clock.monotonicMs() - this.#startedAtMs >= MAX_UNREACHABLE_MS;
    if (this.#phase === 'ready') this.show(status, errno);
    else if (awaits === 'reload') this.ready(status);
    else if (awaits === 'unreachable' && isOverdue) this.#giveUp(status);
    else {
      this.show(status, errno);
      // No event says that a wait has lasted too long.
      this.changed();
    }
  }

  #giveUp(status: string): void {
    const message = `systemd no longer waits for confetd, so services start with their previous files: ${status}`;
    this.#deps.log.warn({}, message);
    this.ready(status);
  }

  #line(status: string): string {
    return [...this.#conflicts(), status].join('; ');
  }
}
