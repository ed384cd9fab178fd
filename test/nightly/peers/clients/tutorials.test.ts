import { describe, expect, test } from 'vitest';
import { sessions, testSessions } from '../../../compat/tutorials/session-tests.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';

test('test/compat/tutorials/README.md has all 52 items', () => {
  const numbers = sessions.flatMap(({ items }) => items.map(({ number }) => number));
  expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: 52 }, (_, at) => at + 1));
});

describe.runIf(canEnterMachine())("the tutorials' commands with confetctl", () => testSessions(sessions));
