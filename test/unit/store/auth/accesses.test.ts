import { expect, test } from 'vitest';
import { Permission_Type } from '../../../../src/proto/generated/etcd_auth.js';
import { RangeRequest, type RequestOp, TxnRequest } from '../../../../src/proto/generated/etcd_rpc.js';
import { V2Request } from '../../../../src/proto/generated/member.js';
import { Accesses } from '../../../../src/store/auth/accesses.js';
import { KeyPermissions } from '../../../../src/store/auth/permissions.js';
import type { LeaseAccess } from '../../../../src/store/auth/types.js';
import { changeAccesses } from '../../../../src/store/v2/accesses.js';
import { bytes, put, range } from '../../../compat/etcd/rpc.js';

const accesses = new Accesses((lease, from) => ['/x', '/y'].find((key) => lease === 7n && key >= from));
const read = (key: string, end = '') => ({ key, end, access: 'read' });
const write = (key: string, end = '') => ({ key, end, access: 'write' });

test('a put touches its key, the previous value if it is asked for, and the keys of its lease', () => {
  expect(accesses.put(put('/a'))).toEqual([write('/a')]);
  const [key, previous, attached] = accesses.put(put('/a', '', { prevKv: true, lease: 7n }));
  expect([key, previous]).toEqual([write('/a'), read('/a')]);
  const { access, next } = attached as LeaseAccess;
  expect([access, next(''), next('/x\0'), next('/z')]).toEqual(['write', '/x', '/y', undefined]);
});

test('a transaction touches what its comparisons and both branches touch, at any depth', () => {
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

test('an open-ended range stays one, and a range that selects nothing is its key', () => {
  const ranged = (key: string, end: string) =>
    accesses.range(RangeRequest.fromPartial({ key: bytes(key), rangeEnd: bytes(end) }));
  expect(ranged('/b', '\0')).toEqual([read('/b', '\0')]);
  expect(ranged('/b', '/a')).toEqual([read('/b')]);
});

test('what may end a directory of the v2 API touches everything below it', () => {
  const change = (more: Partial<V2Request>) =>
    changeAccesses(V2Request.fromPartial({ path: bytes('/a'), ...more })).filter(
      ({ access }) => access === 'write',
    );
  expect(change({ value: bytes('1') })).toEqual([write('/a')]);
  const tree = [write('/a'), write('/a/', '/a0')];
  expect(change({ recursive: true })).toEqual(tree);
  expect(change({ prevExist: true, ttl: { seconds: 1, expiresAtMs: 1 } })).toEqual(tree);
});

const nameOf = (index: number) => `/web/${String(index).padStart(6, '0')}`;

test('a transaction that puts many keys looks at few of the keys of their lease', () => {
  let looks = 0;
  const accesses = new Accesses((_lease, from) => {
    looks++;
    return from <= nameOf(0) ? nameOf(0) : from <= nameOf(99_999) ? from : undefined;
  });
  const puts = Array.from({ length: 400 }, (_, index): RequestOp => {
    const value = put(nameOf(index), '', { lease: 7n });
    return { request: { $case: 'requestPut', value } };
  });
  const nested: RequestOp = {
    request: { $case: 'requestTxn', value: TxnRequest.fromPartial({ failure: puts }) },
  };
  const wanted = accesses.txn(TxnRequest.fromPartial({ success: [...puts, nested] }));
  const granted = (key: string, rangeEnd: string) =>
    new KeyPermissions([
      { permType: Permission_Type.Readwrite, key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) },
    ]);
  expect(wanted.every((access) => granted('/web/', '/web0').allows(access))).toBe(true);
  expect(looks).toBeLessThan(3);
  expect(wanted.every((access) => granted('/web/', '/web/05').allows(access))).toBe(false);
  expect(looks).toBeLessThan(6);
});
