import { expect, test } from 'vitest';
import type { ServiceRecord } from '../../../../src/render/model/record.ts';
import { hasMissedFile } from '../../../../src/render/model/service-reasons.ts';
import type { Health, NotInEffect } from '../../../../src/services/types.ts';

const service: ServiceRecord = {
  ...{ name: 'nginx', status: 'active', reason: '', output: '', steps: [], revision: 1, restored: undefined },
  ...{ process: 'reloaded', beganAt: 100, at: 110 },
};
const reloaded = { process: 'reloaded', startedAt: 50 };
const older = { process: 'older', startedAt: 10 };

function hasMissed(health: Partial<Health>, cause?: NotInEffect['cause']): boolean {
  const notInEffect = cause && {
    cause,
    process: 'reloaded',
    reason: '',
    role: '',
    settings: '',
    content: '',
  };
  return hasMissedFile({ service, notInEffect }, { status: 'running', reason: '', ...health });
}

test('a main process has a file if it was reloaded for it, or has started since', () => {
  expect(hasMissed({ main: reloaded })).toBe(false);
  expect(hasMissed({ main: { process: 'restarted', startedAt: 101 } })).toBe(false);
  expect(hasMissed({ main: older })).toBe(true);
});

test('an old master has missed a file if it has started workers again', () => {
  expect(hasMissed({ main: reloaded, oldMaster: { ...older, workersStartedAt: 20 } })).toBe(false);
  expect(hasMissed({ main: reloaded, oldMaster: { ...older, workersStartedAt: 120 } })).toBe(true);
});

test('a file that has waited for a transition is reloaded at its end', () => {
  expect(hasMissed({ status: 'unknown' }, 'transition')).toBe(false);
  expect(hasMissed({ main: reloaded }, 'transition')).toBe(true);
});

test('a file that has waited for another process is reloaded only for a new main process', () => {
  expect(hasMissed({ main: reloaded }, 'holder')).toBe(false);
  expect(hasMissed({ main: { process: 'restarted', startedAt: 101 } }, 'holder')).toBe(true);
  expect(hasMissed({ status: 'crashed' }, 'holder')).toBe(false);
});
