import type { Log } from '../../../lib/io/index.js';

/** Tracks whether the WAL or the state is waiting for disk space, and logs it. */
export class DiskMonitor {
  readonly #directory: string;
  readonly #log: Log;
  #isWalFull = false;
  #isStateFull = false;

  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#log = log;
  }

  get isFull(): boolean {
    return this.#isWalFull || this.#isStateFull;
  }

  /** Called when there is no disk space for the next WAL segment, and when there is again. */
  onWalFull(full: boolean, walDirectory: string): void {
    this.#isWalFull = full;
    this.#report(full, 'the next WAL segment', walDirectory);
  }

  /** Called when the state can't be written for lack of disk space, and when it can be again. */
  onStateFull(full: boolean): void {
    this.#isStateFull = full;
    this.#report(full, 'the state', this.#directory);
  }

  /** Called when a write of the state has been in progress for `seconds`. */
  onStalled(seconds: number): void {
    this.#log.warn(
      { directory: this.#directory, seconds },
      'the disk takes very long to write the state: writes wait for it',
    );
  }

  #report(full: boolean, subject: string, directory: string): void {
    const fields = { directory };
    if (full) {
      this.#log.error(
        fields,
        `the disk is too full for ${subject}: writes wait until there is space (nothing acknowledged is lost)`,
      );
    } else {
      this.#log.info(fields, `there is space for ${subject} again`);
    }
  }
}
