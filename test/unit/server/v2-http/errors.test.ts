import { expect, test } from 'vitest';
import { etcdError } from '../../../../src/lib/etcd-errors.js';
import { keyErrorReply } from '../../../../src/server/v2-http/errors.js';

test('a password for a user who has none is a failed log-in, not an error of the server', () => {
  expect(keyErrorReply(etcdError('noPassword')).status).toBe(401);
});
