import type { RolloutReport, SlotRequest } from '../../../../src/render/reconcile/rollout/rollout-slots.ts';

export const LIMIT_MS = 60_000;
const SERVICE = { rollout: 'web', service: 'nginx', templates: ['t1'], definitions: ['d1'] };

export const REQUEST: SlotRequest = {
  ...SERVICE,
  revision: 1,
  observedRevision: 1,
  watchedSince: 1,
  subtrees: ['/web'],
  keyCount: 1,
  hasKeyChange: true,
  edits: [],
  previous: undefined,
  isReadOnly: false,
  isNew: false,
  isInUse: true,
  canTest: true,
  spreadMs: 0,
  parallel: 1,
  limitMs: LIMIT_MS,
};

export const REPORT: RolloutReport = {
  ...SERVICE,
  outcome: undefined,
  isWaiting: false,
  revision: 1,
  behind: [],
};
