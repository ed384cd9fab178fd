import { expect, test } from 'vitest';
import { keyErrorAnswer } from '../../../../src/server/v2-http/errors.js';
import { noPasswordError } from '../../../../src/store/auth/passwords.js';

test('a password for a user who has none is a failed log-in, not an error of the server', () => {
  expect(keyErrorAnswer(noPasswordError()).status).toBe(401);
});
