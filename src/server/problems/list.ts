import { abridgeProblems } from '../../grading/index.ts';
import type { Problem } from '../../proto/generated/render.ts';
import { problemOf } from './reasons.ts';

/** Looks for the problems that don't come from the renderer: those of the member, and of the daemon's certificates. */
export type OwnProblems = () => Promise<readonly Problem[]>;

/** What the renderer has last said. `outage` is why it says nothing now. */
export interface RendererProblems {
  readonly problems: readonly Problem[];
  readonly outage?: string | undefined;
}

/** The daemon's one list, for its status and its metrics. `renderer` is undefined if the daemon has none. */
export function joinProblems(own: readonly Problem[], renderer: RendererProblems | undefined): Problem[] {
  const { problems = [], outage } = renderer ?? {};
  const down = outage === undefined ? [] : [problemOf('RendererDown', { detail: outage })];
  return abridgeProblems([...own, ...down, ...problems]);
}
