import type { TurnRequest } from '../../../src/render/engine/ports/rollout.js';

export const LIMIT_MS = 60_000;
/** A host that has received all changes. */
export const REQUEST: TurnRequest = {
  rollout: 'web',
  revision: 5,
  seen: 99,
  since: 0,
  subtrees: ['/web'],
  count: 1,
  lacksChange: true,
  parallel: 1,
  limitMs: LIMIT_MS,
};
