import type { LiveEvent } from '../events.js';
import { KEYS, PATHS } from './event-view.js';
import { WatchHub, type WatchHubPorts } from './watch-hub.js';

/** The two ways to watch the store: by key, and by path as the v2 API does. */
export class WatchHubs {
  readonly keys: WatchHub;
  readonly paths: WatchHub;

  constructor(ports: Omit<WatchHubPorts, 'view'>) {
    this.keys = new WatchHub({ ...ports, view: KEYS });
    this.paths = new WatchHub({ ...ports, view: PATHS });
  }

  /** The oldest revision whose history synced watchers still need; undefined if they need none. */
  get oldestNeeded(): number | undefined {
    const keys = this.keys.oldestNeeded;
    const paths = this.paths.oldestNeeded;
    return keys === undefined || paths === undefined ? (keys ?? paths) : Math.min(keys, paths);
  }

  /** `whole` is what watchers of paths see instead of the events; if there are none, watchers of keys see it too. */
  commit(revision: number, events: readonly LiveEvent[], whole: LiveEvent | undefined): void {
    const wholes = whole === undefined ? events : [whole];
    this.keys.commit(revision, events.length === 0 ? wholes : events);
    this.paths.commit(revision, wholes);
  }

  restored(previousRevision: number): void {
    this.keys.restored(previousRevision);
    this.paths.restored(previousRevision);
  }

  stop(): void {
    this.keys.stop();
    this.paths.stop();
  }
}
