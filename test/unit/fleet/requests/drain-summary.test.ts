import { expect, test } from 'vitest';
import { summarizeDrain } from '../../../../src/fleet/requests/drain-summary.ts';

test('a summary keeps the verdict and the codes, but no other text', () => {
  const texts = { message: 'secret', item: 'secret', by: 'secret', rollout: 'secret', host: 'secret' };
  const reason = { code: 'CheckFailed', summary: 'check failed', steps: [{ text: 'secret' }], ...texts };
  const summary = summarizeDrain({
    state: 'pending',
    connections: 2,
    reason: 'secret',
    failure: 'secret',
    downBackends: 'backend secret',
    applied: {
      state: 'failed',
      findings: ['failed'],
      problems: [{ dest: '/etc/db', state: 'failed', reason }],
      warnings: [{ dest: '/etc/web', state: 'warning', reason: { code: 'Unverified', message: 'secret' } }],
    },
  });
  expect(JSON.stringify(summary)).not.toContain('secret');
  expect(summary).toMatchObject({
    state: 'pending',
    reason: '2 connections still open',
    failure: expect.any(String),
    downBackends: 'a backend',
    applied: {
      state: 'failed',
      findings: ['failed'],
      problems: [{ dest: '/etc/db', reason: { code: 'CheckFailed', message: 'check failed' } }],
      warnings: [{ reason: { code: 'Unverified' } }],
    },
  });
});
