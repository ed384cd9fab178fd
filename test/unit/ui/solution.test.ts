import { expect, test } from 'vitest';
import { commandsFor, solutionFor } from '../../../src/ui/model/solution.js';

test('what a button does follows from the reason that a host has reported', () => {
  expect(solutionFor('bad', 'Config check failed: exit 1')).toMatchObject({ what: 'retry' });
  expect(solutionFor('hand', 'edited by hand, and left unchanged')).toMatchObject({ what: 'accept' });
  expect(solutionFor('held', 'source is behind; run confetctl render accept /a')).toMatchObject({
    what: 'accept',
  });
  expect(solutionFor('held', 'paused: confetctl render resume /a ends it')).toMatchObject({
    what: 'resume',
    isForAll: false,
  });
  expect(solutionFor('held', 'paused until noon: confetctl render resume ends it')).toMatchObject({
    what: 'resume',
    isForAll: true,
  });
  expect(solutionFor('held', '0 of at least 3 entries (min_entries)')).toBeUndefined();
  expect(solutionFor('held', '`confetctl rollout resume web` continues it')).toBeUndefined();
});

test('commands for other hosts quote their paths, and are few', () => {
  const accept = { what: 'accept', label: '', isForAll: false } as const;
  expect(commandsFor(accept, ['/a', "/it's $HOME", '--all'])).toEqual([
    'confetctl render accept /a',
    "confetctl render accept '/it'\\''s $HOME'",
    'confetctl render accept -- --all',
  ]);
  expect(commandsFor(accept, ['/a', '/b', '/c', '/d'])).toEqual(['confetctl render status']);
  expect(commandsFor({ ...accept, what: 'retry' }, ['/a', '/b'])).toEqual(['confetctl render retry']);
  expect(commandsFor({ ...accept, what: 'resume', isForAll: true }, ['/a'])).toEqual([
    'confetctl render resume',
  ]);
});
