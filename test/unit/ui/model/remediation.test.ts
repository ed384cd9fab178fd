import { expect, test } from 'vitest';
import { findRemediation, remediationCommands } from '../../../../src/ui/model/remediation.js';

test.each([
  ['failed', { code: 'CheckFailed' }, { action: 'retry' }],
  ['failed', { code: 'Unspecified' }, { action: 'retry' }],
  ['blocked', { code: 'Modified' }, { action: 'accept', label: 'Restore the file' }],
  ['blocked', { code: 'SourceBehind' }, { action: 'accept', label: 'Write anyway' }],
  ['blocked', { code: 'SourceChanged' }, { action: 'accept' }],
  ['blocked', { code: 'KeysMissing' }, { action: 'accept' }],
  ['paused', { code: 'Paused' }, { action: 'resume', appliesToAll: false }],
  ['paused', { code: 'Paused', all: true }, { action: 'resume', appliesToAll: true }],
] as const)('the remediation of a file that is %s with %j', (badge, reason, remediation) => {
  expect(findRemediation({ badge, reason: { ...reason, message: '' } })).toMatchObject(remediation);
});

test.each(['TooFewKeys', 'RolloutHalted', 'GroupBlocked'] as const)(
  '%s has none, whatever its message says',
  (code) => {
    const reason = { code, message: 'run confetctl render accept /a' };
    expect(findRemediation({ badge: 'blocked', reason })).toBeUndefined();
  },
);

test('commands for other hosts quote their paths, and are limited in number', () => {
  const accept = { action: 'accept', label: '', appliesToAll: false } as const;
  expect(remediationCommands(accept, ['/a', "/it's $HOME", '--all'])).toEqual([
    'confetctl render accept /a',
    "confetctl render accept '/it'\\''s $HOME'",
    'confetctl render accept -- --all',
  ]);
  expect(remediationCommands(accept, ['/a', '/b', '/c', '/d'])).toEqual(['confetctl render status']);
  expect(remediationCommands({ ...accept, action: 'retry' }, ['/a', '/b'])).toEqual([
    'confetctl render retry',
  ]);
  expect(remediationCommands({ ...accept, action: 'resume', appliesToAll: true }, ['/a'])).toEqual([
    'confetctl render resume',
  ]);
});
