import { expect, test } from 'vitest';
import { StoredLease } from '../../../../src/proto/generated/store.ts';
import { leaseBytes } from '../../../../src/store/mvcc/keys.ts';
import { ttlLease } from '../../../../src/store/mvcc/ttl-leases.ts';
import { expireNode } from '../../../../src/store/v2/delete.ts';
import { entry } from '../mvcc/harness.ts';
import { V2Store } from './harness.ts';

test('a TTL still expires after etcd has dropped its path from the database', async () => {
  const v2 = new V2Store();
  await v2.put('/a', { value: '1', ttl: 60 });
  const id = ttlLease(2);
  // etcd writes only the fields that it knows.
  const row = Buffer.from(StoredLease.encode(StoredLease.fromPartial({ id, ttl: 60 })).finish());
  entry(v2.store, (txn) => txn.table('leases').put(leaseBytes(id), row));
  await v2.apply((context) => expireNode(context, id));
  expect(await v2.get('/a')).toBe('100 /a @3');
  expect(v2.store.table('leases').get(leaseBytes(id))).toBeUndefined();
});
