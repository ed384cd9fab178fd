import type { Mirror } from '../../backends/index.js';
import type { KeyFeed, KeyRetention, Loader, Range } from '../desired/index.js';
import type { Policy } from '../model/index.js';
import type { Controller } from '../reconcile/index.js';
import type { RenderProgress } from '../status/index.js';
import type { Assembly, RenderDeps } from '../wiring.js';
import type { Timers } from './timers.js';

/** What the renderer of a daemon consists of, and what it has been given. */
export interface DaemonParts extends RenderDeps, Assembly {
  readonly policy: Policy;
  readonly mirror: Mirror;
  readonly retention: KeyRetention;
  readonly feed: KeyFeed;
  readonly loader: Loader;
  readonly controller: Controller;
  readonly progress: RenderProgress;
  readonly timers: Timers;
  readonly stopping: AbortSignal;
}

/** The newest revision, as a range. A file that is marked dirty with it is pending for those who wait for that revision. */
export function currentRange({ revision }: Mirror): Range {
  return { from: revision, to: revision };
}
