import { expect, test } from 'vitest';
import { decide, type ServiceFacts, timeOfCheck } from '../../../../src/services/plan/decide.ts';

const main = { pid: 7, parent: 1, group: 7, program: 'web', started: 1 };
const update = { needsCheck: false, isLikelyToFail: false, run: async () => ({ ok: true, text: '' }) };
const without = (state: 'stopped' | 'crashed') => ({
  state,
  reason: '',
  unit: undefined,
  exitedPid: undefined,
});
const RUNNING: ServiceFacts = {
  lookup: { state: 'running', main, hasPidFile: true },
  isCrashLooping: false,
  shouldRun: false,
  undoesRestart: false,
  hasRestartRole: false,
  restartable: [],
  update: undefined,
  isReloadSafe: false,
};

test.each<[Partial<ServiceFacts>, string]>([
  [{}, 'reload before'],
  [{ isReloadSafe: true, restartable: ['same'] }, 'reload beside'],
  [{ update }, 'update fallback'],
  [{ update: { ...update, needsCheck: true } }, 'update before'],
  [{ update: { ...update, isLikelyToFail: true } }, 'update before'],
  [{ update, isCrashLooping: true }, 'restart before'],
  [{ update, hasRestartRole: true }, 'restart before'],
  [{ undoesRestart: true }, 'restart before'],
  [{ isReloadSafe: true, restartable: ['same', 'incompatible'] }, 'restart before'],
  [{ restartable: ['unknown'] }, 'restart before'],
  [{ lookup: without('crashed'), isReloadSafe: true }, 'start before'],
  [{ lookup: without('stopped'), hasRestartRole: true }, 'none before'],
  [{ lookup: without('stopped'), shouldRun: true }, 'start before'],
])('%j: %s', (facts, expected) => {
  const action = decide({ ...RUNNING, ...facts });
  expect(`${action.type} ${timeOfCheck(action)}`).toBe(expected);
});
