import { expect, test } from 'vitest';
import { stateText } from '../../../../src/fleet/registration/state-text.js';

test('another host’s value or a failing command can’t control the terminal', () => {
  const reason = 'the key has the value "\u009b31m\u007f"';
  expect(stateText({ status: 'taken', reason })).toBe(
    'not registered: the key has the value "\ufffd31m\ufffd"',
  );
  expect(stateText({ status: 'unhealthy', reason: '\u001b[2J' })).not.toMatch(/\p{Cc}/u);
});
