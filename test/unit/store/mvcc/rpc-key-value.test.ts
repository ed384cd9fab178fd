import { expect, test } from 'vitest';
import { toRpcKeyValue } from '../../../../src/store/mvcc/rpc-key-value.ts';
import { ttlLease } from '../../../../src/store/mvcc/ttl-leases.ts';

test("hides the lease behind a TTL of etcd's v2 API", () => {
  const kv = { key: 'k', value: Buffer.from('v'), createRevision: 1, modRevision: 1, version: 1 };
  expect(toRpcKeyValue({ ...kv, lease: ttlLease(7) }).lease).toBe(0n);
  expect(toRpcKeyValue({ ...kv, lease: 7n }).lease).toBe(7n);
});
