import { expect, test } from 'vitest';
import { Permission_Type } from '../../../../src/proto/generated/etcd_auth.ts';
import { RangeRequest, type RequestOp, TxnRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { V2Request } from '../../../../src/proto/generated/member.ts';
import { Accesses } from '../../../../src/store/auth/accesses.ts';
import { KeyPermissions } from '../../../../src/store/auth/permissions.ts';
import type { LeaseAccess } from '../../../../src/store/auth/types.ts';
import { changeAccesses } from '../../../../src/store/v2/accesses.ts';
import { bytes, put, range } from '../../../compat/etcd/rpc.ts';

const accesses = new Accesses((lease, from) => ['/x', '/y'].find((key) => lease === 7n && key >= from));
const read = (key: string, end = '') => ({ key, end, access: 'read' });
const write = (key: string, end = '') => ({ key, end, access: 'write' });

test('a put needs access to its key, to the previous value if requested, and to the keys of its lease', () => {
  expect(accesses.put(put('/a'))).toEqual([write('/a')]);
  const [key, previous, attached] = accesses.put(put('/a', '', { prevKv: true, lease: 7n }));
  expect([key, previous]).toEqual([write('/a'), read('/a')]);
  const { access, next } = attached as LeaseAccess;
  expect([access, next(''), next('/x\0'), next('/z')]).toEqual(['write', '/x', '/y', undefined]);
});

test('a transaction needs the accesses of its comparisons and of both branches, at any depth', () => {
  const inner = TxnRequest.fromPartial({
    failure: [{ request: { $case: 'requestPut', value: put('/c') } }],
  });
  const txn = TxnRequest.fromPartial({
    compare: [{ key: bytes('/a'), rangeEnd: bytes('/b') }],
    success: [{ request: { $case: 'requestRange', value: range('/b') } }],
    failure: [{ request: { $case: 'requestTxn', value: inner } }],
  });
  expect(accesses.txn(txn)).toEqual([read('/a', '/b'), read('/b'), write('/c')]);
});

test('an open-ended range stays open-ended, and an empty range needs access to its key', () => {
  const ranged = (key: string, end: string) =>
    accesses.range(RangeRequest.fromPartial({ key: bytes(key), rangeEnd: bytes(end) }));
  expect(ranged('/b', '\0')).toEqual([read('/b', '\0')]);
  expect(ranged('/b', '/a')).toEqual([read('/b')]);
});

test('a v2 request that may delete a directory needs access to its subtree', () => {
  const change = (fields: Partial<V2Request>) =>
    changeAccesses(V2Request.fromPartial({ path: bytes('/a'), ...fields })).filter(
      ({ access }) => access === 'write',
    );
  expect(change({ value: bytes('1') })).toEqual([write('/a')]);
  const tree = [write('/a'), write('/a/', '/a0')];
  expect(change({ recursive: true })).toEqual(tree);
  expect(change({ prevExist: true, ttl: { seconds: 1, expiresAtMs: 1 } })).toEqual(tree);
});

const keyName = (index: number) => `/web/${String(index).padStart(6, '0')}`;

test('a transaction with many puts reads only a few keys of their lease', () => {
  let lookups = 0;
  const accesses = new Accesses((_lease, from) => {
    lookups++;
    return from <= keyName(0) ? keyName(0) : from <= keyName(99_999) ? from : undefined;
  });
  const puts = Array.from({ length: 400 }, (_, index): RequestOp => {
    const value = put(keyName(index), '', { lease: 7n });
    return { request: { $case: 'requestPut', value } };
  });
  const nested: RequestOp = {
    request: { $case: 'requestTxn', value: TxnRequest.fromPartial({ failure: puts }) },
  };
  const requested = accesses.txn(TxnRequest.fromPartial({ success: [...puts, nested] }));
  const granted = (key: string, rangeEnd: string) =>
    new KeyPermissions([
      { permType: Permission_Type.Readwrite, key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) },
    ]);
  expect(requested.every((access) => granted('/web/', '/web0').allows(access))).toBe(true);
  expect(lookups).toBeLessThan(3);
  expect(requested.every((access) => granted('/web/', '/web/05').allows(access))).toBe(false);
  expect(lookups).toBeLessThan(6);
});
