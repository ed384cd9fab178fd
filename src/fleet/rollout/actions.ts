import type { PauseOrigin } from '../../lib/text/index.ts';
import { type Rollout, rolloutState } from './list.ts';
import { inCluster, type RolloutRecord } from './record.ts';

export type RolloutAction = 'pause' | 'resume' | 'abort' | 'now';

const UNTESTED = { state: 'running', passed: [] } as const;

/** Returns the record after an operator's action. `store` is from the header of the response that had the rollout. */
export function afterAction(
  { record: stored, changing, waiting }: Rollout,
  action: RolloutAction,
  store: { readonly clusterId: bigint; readonly revision: number },
  origin: PauseOrigin,
): RolloutRecord {
  const { revision } = store;
  const before = inCluster(stored, store.clusterId.toString(16));
  const { templates, definitions, phase } = before;
  const state = rolloutState(before);
  // The last change has reached the running hosts, so the action is about the next one, or about one that no host has begun.
  const isOver = (state === 'running' || state === 'open') && changing.length + waiting.length === 0;
  const record = isOver ? { ...before, edits: [], good: { revision, templates, definitions } } : before;
  switch (action) {
    case 'pause':
      return { ...record, pause: origin, ...(state === 'open' && { phase: UNTESTED }) };
    case 'abort':
      return { ...record, pause: undefined, phase: { state: 'aborted' } };
    case 'resume': {
      const goesOn = phase.state === 'testing' || phase.state === 'running';
      return { ...record, pause: undefined, rejected: [], phase: goesOn ? phase : UNTESTED };
    }
    case 'now':
      return { ...record, revision, pause: undefined, rejected: [], phase: { state: 'open' } };
  }
}
