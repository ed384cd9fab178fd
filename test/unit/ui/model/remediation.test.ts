import { expect, test } from 'vitest';
import { findRemediation, remediationCommands } from '../../../../src/ui/model/remediation.js';

test('the remediation is derived from the reason that a host has reported', () => {
  expect(findRemediation('failed', 'Config check failed: exit 1')).toMatchObject({ action: 'retry' });
  expect(findRemediation('edited', 'edited by hand, and left unchanged')).toMatchObject({ action: 'accept' });
  expect(findRemediation('held', 'source is behind; run confetctl render accept /a')).toMatchObject({
    action: 'accept',
  });
  expect(findRemediation('held', 'paused: confetctl render resume /a ends it')).toMatchObject({
    action: 'resume',
    appliesToAll: false,
  });
  expect(findRemediation('held', 'paused until noon: confetctl render resume ends it')).toMatchObject({
    action: 'resume',
    appliesToAll: true,
  });
  expect(findRemediation('held', '0 of at least 3 entries (min_entries)')).toBeUndefined();
  expect(findRemediation('held', '`confetctl rollout resume web` continues it')).toBeUndefined();
});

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
