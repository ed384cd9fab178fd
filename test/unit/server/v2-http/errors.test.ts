import { expect, test } from 'vitest';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { keyErrorReply } from '../../../../src/server/v2-http/errors.ts';

test('a password for a user who has none is a failed login, not an error of the server', () => {
  expect(keyErrorReply(etcdError('noPassword')).status).toBe(401);
});

test('a failed login is told apart from other errors with the same code', () => {
  for (const name of ['userEmpty', 'authFailed'] as const)
    expect(keyErrorReply(etcdError(name)).status, name).toBe(401);
  expect(keyErrorReply(etcdError('emptyKey')).status).toBe(400);
  expect(keyErrorReply(etcdError('tooManyRequests')).status).toBe(500);
});
