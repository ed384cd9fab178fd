import type { Log } from '../../../lib/io/index.ts';

/** What a member writes: its log, its state, a snapshot that the leader sends, and its reserve. */
type Part = 'wal' | 'state' | 'snapshot' | 'reserve';

const SUBJECTS: Readonly<Record<Part, string>> = {
  wal: 'the next WAL segment',
  state: 'the state',
  snapshot: "the leader's snapshot",
  reserve: 'the reserve',
};

/** Tracks what is waiting for disk space, and logs it. */
export class DiskMonitor {
  readonly #directory: string;
  #walDirectory: string;
  readonly #log: Log;
  readonly #full = new Set<Part>();

  constructor(directory: string, log: Log, walDirectory = directory) {
    this.#directory = directory;
    this.#walDirectory = walDirectory;
    this.#log = log;
  }

  get isFull(): boolean {
    return this.#full.size > 0;
  }

  directoryOf(part: Part): string {
    return part === 'wal' ? this.#walDirectory : this.#directory;
  }

  /** Names the disk that has no space for `part`, or by default for any part. Undefined if there is space. */
  describeFull(part = [...this.#full][0]): string | undefined {
    if (part === undefined || !this.#full.has(part)) return undefined;
    return `the disk of ${this.directoryOf(part)} is full, or its quota is exceeded`;
  }

  /** Called when there is no disk space for the next WAL segment, and when there is again. */
  onWalFull(full: boolean, walDirectory: string): void {
    this.#walDirectory = walDirectory;
    this.setFull('wal', full);
  }

  /** Called when a write of the state has been in progress for `seconds`. */
  onStalled(seconds: number): void {
    this.#log.warn(
      { directory: this.#directory, seconds },
      'the disk takes very long to write the state: writes wait for it',
    );
  }

  /** Called when a part lacks disk space, and when it no longer does or is no longer needed. */
  setFull(part: Part, full: boolean): void {
    if (full === this.#full.has(part)) return;
    const fields = { directory: this.directoryOf(part) };
    const subject = SUBJECTS[part];
    if (full) {
      this.#full.add(part);
      const effect = part === 'reserve' ? 'puts are refused' : 'writes wait';
      this.#log.error(
        fields,
        `the disk is too full for ${subject}: ${effect} until there is space (nothing acknowledged is lost)`,
      );
    } else {
      this.#full.delete(part);
      this.#log.info(fields, `there is space for ${subject} again`);
    }
  }
}
