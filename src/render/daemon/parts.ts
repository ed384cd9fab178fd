import type { Mirror } from '../../backends/index.ts';
import type { KeyFeed, KeyRetention, Loader, Range, Templates } from '../desired/index.ts';
import type { Policy } from '../model/index.ts';
import type { Controller } from '../reconcile/index.ts';
import type { RenderProgress } from '../status/index.ts';
import type { Assembly, RenderDeps } from '../wiring.ts';
import type { Timers } from './timers.ts';

/** What the renderer of a daemon consists of, and what it has been given. */
export interface DaemonParts extends RenderDeps, Assembly {
  readonly policy: Policy;
  readonly mirror: Mirror;
  readonly retention: KeyRetention;
  readonly feed: KeyFeed;
  readonly templates: Templates;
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
