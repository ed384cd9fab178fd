import { watch } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isOnRemoteMount, watchEntry } from '../../lib/fs/index.ts';
import { systemCode } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';

/** As on Linux. */
const MAX_LINKS = 40;

/**
 * Reports when a path may have come to name something else: one of the directories or links that lead to it has been
 * created, deleted or replaced. A watch on the path itself stays with the old file or directory. After an event, the
 * route may be another one, so it takes a new instance. A directory that can't be watched is left out.
 */
export class PathEvents {
  readonly #clock: Clock;
  readonly #onEvent: () => void;
  readonly #watchers: { close(): void }[] = [];

  constructor(clock: Clock, onEvent: () => void) {
    this.#clock = clock;
    this.#onEvent = onEvent;
  }

  /** Watches the route to a path as far as it exists, and the file or the entries of the directory at its end. */
  async add(path: string): Promise<void> {
    // Other hosts' changes cause no events there, and adding a watch would block this thread while the mount hangs.
    if (isOnRemoteMount(path)) return;
    const names = resolve(path).split('/');
    let directory = '/';
    let links = 0;
    for (let name = names.shift(); name !== undefined && links <= MAX_LINKS; name = names.shift()) {
      if (name === '..') directory = dirname(directory);
      if (['', '.', '..'].includes(name)) continue;
      // The watch comes first, so that a change after the link has been read is reported.
      if (!this.#watch(directory, name)) return;
      const entry = join(directory, name);
      const target = await readlink(entry).catch(() => undefined);
      if (target === undefined) directory = entry;
      else {
        links++;
        names.unshift(...target.split('/'));
        if (target.startsWith('/')) directory = '/';
      }
    }
    this.#watch(directory, undefined);
  }

  close(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  /** Watches one entry of a directory, or all of them. Returns false if the directory doesn't exist. */
  #watch(directory: string, name: string | undefined): boolean {
    try {
      this.#watchers.push(
        name === undefined
          ? watch(directory, this.#onEvent).on('error', this.#onEvent)
          : watchEntry(directory, name, this.#clock, this.#onEvent),
      );
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) return false;
    }
    return true;
  }
}
