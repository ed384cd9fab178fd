import type { Log } from '../../../lib/io/index.js';

/** Tracks whether the log or the state is waiting for disk space, and logs it. */
export class FullDisk {
  readonly #directory: string;
  readonly #logger: Log;
  #logFull = false;
  #stateFull = false;

  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#logger = log;
  }

  get isFull(): boolean {
    return this.#logFull || this.#stateFull;
  }

  /** Called when there is no disk space for the next WAL segment, and when there is again. */
  log(full: boolean, walDirectory: string): void {
    this.#logFull = full;
    this.#tell(full, 'the next WAL segment', walDirectory);
  }

  /** Called when the state can't be written for lack of disk space, and when it can be again. */
  state(full: boolean): void {
    this.#stateFull = full;
    this.#tell(full, 'the state', this.#directory);
  }

  /** Called when a write of the state has been in progress for `seconds`. */
  stalled(seconds: number): void {
    this.#logger.warn(
      { directory: this.#directory, seconds },
      'the disk takes very long to write the state: writes wait for it',
    );
  }

  #tell(full: boolean, what: string, directory: string): void {
    const where = { directory };
    if (full) {
      this.#logger.error(
        where,
        `the disk is too full for ${what}: writes wait until there is room (nothing acknowledged is lost)`,
      );
    } else {
      this.#logger.info(where, `there is room for ${what} again`);
    }
  }
}
