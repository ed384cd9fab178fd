import { type FSWatcher, lstatSync, watch } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../attempt.ts';
import type { Clock, Timer } from '../io/clock.ts';

/** After this many events of other entries, the directory isn't watched for a moment. */
const MAX_OTHER_EVENTS = 100;
const PAUSE_MS = 500;

/**
 * Reports when one entry of a directory may have been created, deleted or replaced, or can no longer be watched.
 *
 * Node.js can watch a directory only for all events, including each write to any file in it, and runs nothing else
 * while events keep arriving. So the watch pauses in a busy directory, and the entry is compared after the pause.
 * @throws A Node.js system error if the directory can't be watched.
 */
export function watchEntry(
  directory: string,
  name: string,
  clock: Pick<Clock, 'schedule'>,
  onEvent: () => void,
): { close(): void } {
  const path = join(directory, name);
  let version = versionOf(path);
  let watcher = start();
  let pause: Timer | undefined;

  function start(): FSWatcher {
    let otherEvents = 0;
    return watch(directory, (_type, changed) => {
      if (changed === null || changed === name) onEvent();
      else if (++otherEvents === MAX_OTHER_EVENTS) {
        watcher.close();
        pause = clock.schedule(PAUSE_MS, resume);
      }
    }).on('error', onEvent);
  }

  function resume(): void {
    const before = version;
    try {
      watcher = start();
      version = versionOf(path);
      if (version === before) return;
    } catch {
      // The caller finds the reason when it watches the directory again.
    }
    onEvent();
  }

  return {
    close: () => {
      pause?.cancel();
      watcher.close();
    },
  };
}

/** Includes the time of the last change, because an entry that is recreated may get the same inode. */
function versionOf(path: string): string {
  const stats = attempt(() => lstatSync(path));
  return stats === undefined ? 'missing' : `${stats.dev}:${stats.ino}:${stats.ctimeMs}`;
}
