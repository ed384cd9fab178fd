import { type Stats, statSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import type { Clock } from '../io/clock.ts';
import { stat } from './fs-promises.ts';
import { isOnRemoteMount } from './mounts/isolate.ts';

/** Number of paths that are examined in one turn of the event loop. */
const SLICE = 64;
/** A `stat` takes a few microseconds, so this interval for each path keeps the comparisons below 0.5% of a processor. */
const INTERVAL_PER_PATH_MS = 2;
const MIN_INTERVAL_MS = 2_000;
const MAX_INTERVAL_MS = 10_000;

type Version = Pick<Stats, 'dev' | 'ino' | 'size' | 'mtimeMs' | 'ctimeMs'>;

/**
 * What some paths have led to at one time, with all links followed. A comparison finds the changes that cause no event in
 * their directories: a write through another name or mount, or by another host, a switched link, and a new mount. A
 * directory differs when it has gained or lost an entry.
 */
export class PathVersions {
  readonly #clock: Pick<Clock, 'yield'>;
  readonly #versions = new Map<string, Version | undefined>();

  constructor(clock: Pick<Clock, 'yield'>) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#versions.size;
  }

  /** How often to call {@link hasChanged}. */
  get intervalMs(): number {
    return Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, this.size * INTERVAL_PER_PATH_MS));
  }

  /** Must be called before the path is read. Resolves with undefined if it leads nowhere. */
  async add(path: string): Promise<Stats | undefined> {
    if (this.size % SLICE === SLICE - 1) await this.#clock.yield();
    const stats = await statOf(path);
    this.set(path, stats);
    return stats;
  }

  /** Like {@link add}, for a caller that has examined the path already. */
  set(path: string, stats: Version | undefined): void {
    // `Stats` takes several times as much memory.
    const version = stats && {
      dev: stats.dev,
      ino: stats.ino,
      size: stats.size,
      mtimeMs: stats.mtimeMs,
      ctimeMs: stats.ctimeMs,
    };
    this.#versions.set(path, version);
  }

  /** Never rejects. */
  async hasChanged(): Promise<boolean> {
    let count = 0;
    for (const [path, version] of this.#versions) {
      if (++count % SLICE === 0) await this.#clock.yield();
      if (!isSame(version, await statOf(path))) return true;
    }
    return false;
  }
}

/**
 * Synchronous, because the thread pool would take ten times the processor time, except on a mount that may hang. Callers
 * examine one path at a time, so that such a mount can't take all threads of the pool, which also syncs the WAL.
 */
function statOf(path: string): Stats | undefined | Promise<Stats | undefined> {
  if (isOnRemoteMount(path)) return stat(path).catch(() => undefined);
  return attempt(() => statSync(path, { throwIfNoEntry: false }));
}

function isSame(one: Version | undefined, other: Version | undefined): boolean {
  return (
    one?.dev === other?.dev &&
    one?.ino === other?.ino &&
    one?.size === other?.size &&
    one?.mtimeMs === other?.mtimeMs &&
    one?.ctimeMs === other?.ctimeMs
  );
}
