import { expect, test } from 'vitest';
import { describeRegistration } from '../../../../src/fleet/registration/state.ts';

test("another host's value or a failing command can't control the terminal", () => {
  const reason = 'the key has the value "\u009b31m\u007f"';
  expect(describeRegistration({ status: 'conflict', reason })).toBe(
    'not registered: the key has the value "\ufffd31m\ufffd"',
  );
  expect(describeRegistration({ status: 'unhealthy', reason: '\u001b[2J' })).not.toMatch(/\p{Cc}/u);
});
