import { readFileSync, statSync, utimesSync } from 'node:fs';

const inspect = (path: string) => statSync(path, { throwIfNoEntry: false });

/**
 * Finds the files that a command doesn't read, by their access times. It may succeed without examining a file: the main
 * file doesn't include it, or the command asks the running service.
 */
export class ReadWatch {
  readonly #paths: readonly string[];

  constructor(paths: readonly string[]) {
    // A program needn't read an empty file to know its content.
    this.#paths = paths.filter((path) => (inspect(path)?.size ?? 0) > 0);
    for (const path of this.#paths) utimesSync(path, 0, new Date());
  }

  get unread(): readonly string[] {
    return this.#paths.filter((path) => inspect(path)?.atimeMs === 0);
  }

  get hasMissedAll(): boolean {
    return this.#paths.length > 0 && this.unread.length === this.#paths.length;
  }
}

/** False on a mount with `noatime`, and for a file of another account, whose times can't be set. */
export function showsReads(path: string): boolean {
  try {
    const watch = new ReadWatch([path]);
    readFileSync(path);
    return watch.unread.length === 0;
  } catch {
    return false;
  }
}
