import { relative } from 'node:path';
import { abbreviateList, formatElapsed, Progress, type StatusStream } from '../../cli/index.js';
import type { Clock } from '../../lib/io/index.js';
import type { SourceSpec } from '../../render/backends/index.js';
import type { Activity } from '../../render/index.js';
import { placesOf } from '../wiring/source-spec.js';

/**
 * The status line on a terminal while a one-shot run or a preview is slow: the backend, the file or the command that it
 * waits for.
 */
export class OnetimeProgress extends Progress {
  #count = 0;
  readonly #begun = new Set<string>();

  /** No status line with `format` `json`, whose output is for a program. */
  constructor(clock: Clock, format: string, stream: StatusStream = process.stderr, env = process.env) {
    super({ stream, clock, env, wanted: format !== 'json' });
  }

  loading(spec: SourceSpec): void {
    const places = abbreviateList(placesOf(spec));
    this.show((elapsedMs) => `waiting for the backend at ${places} for ${formatElapsed(elapsedMs)}`);
  }

  readonly take = (activity: Activity): void => {
    if (!this.enabled) return;
    switch (activity.type) {
      case 'files':
        // With --failure-mode fail-fast, resources are counted one by one.
        this.#count += activity.count;
        return;
      case 'rendering': {
        this.#begun.add(`${activity.revision} ${activity.dest}`);
        const at = `rendering ${this.#begun.size} of ${Math.max(this.#count, this.#begun.size)}`;
        this.show(() => `${at}: ${short(activity.dest)}`);
        return;
      }
      case 'command': {
        const files = abbreviateList(activity.dests.map(short));
        this.show((elapsedMs) => `running ${activity.kind} of ${files} for ${formatElapsed(elapsedMs)}`);
      }
    }
  };
}

function short(dest: string): string {
  const path = relative(process.cwd(), dest);
  return path.startsWith('..') || path === '' ? dest : path;
}
