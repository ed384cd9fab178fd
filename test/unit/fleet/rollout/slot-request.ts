import type { SlotRequest } from '../../../../src/render/engine/controller/rollout-slots.js';

export const LIMIT_MS = 60_000;
/** A host that has received all changes. */
export const REQUEST: SlotRequest = {
  rollout: 'web',
  revision: 5,
  observedRevision: 99,
  watchedSince: 0,
  subtrees: ['/web'],
  keyCount: 1,
  hasKeyChange: true,
  parallel: 1,
  limitMs: LIMIT_MS,
};
