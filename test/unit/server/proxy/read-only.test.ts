import { expect, test } from 'vitest';
import { KVService, MaintenanceService, TxnRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { ServerReflectionService } from '../../../../src/proto/generated/grpc_reflection.ts';
import { HistoryService } from '../../../../src/proto/generated/history.ts';
import { RenderService } from '../../../../src/proto/generated/render.ts';
import { methodEffect } from '../../../../src/server/proxy/read-only.ts';

test("a method that isn't known to only read counts as a write", () => {
  expect(methodEffect(KVService.range.path)).toBe('read');
  expect(methodEffect('/etcdserverpb.Auth/UserList')).toBe('read');
  expect(methodEffect('/etcdserverpb.Auth/UserAdd')).toBe('write');
  expect(methodEffect('/v3lockpb.Lock/Lock')).toBe('write');
});

test.each([
  HistoryService.changes.path,
  RenderService.status.path,
  RenderService.host.path,
  RenderService.wait.path,
  RenderService.refresh.path,
  RenderService.why.path,
  ServerReflectionService.serverReflectionInfo.path,
  '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
])('%s only reads', (path) => {
  expect(methodEffect(path)).toBe('read');
});

test('the effect of a transaction depends on its operations, whichever branch is taken', () => {
  const effect = methodEffect(KVService.txn.path);
  const txnEffect = (fields: object) =>
    typeof effect === 'string'
      ? effect
      : effect(Buffer.from(TxnRequest.encode(TxnRequest.fromPartial(fields)).finish()));
  const range = { request: { $case: 'requestRange', value: { key: Buffer.from('a') } } };
  const remove = { request: { $case: 'requestDeleteRange', value: { key: Buffer.from('a') } } };
  const none = { compare: [], success: [], failure: [] };
  expect(txnEffect(none)).toBe('read');
  expect(txnEffect({ ...none, success: [range], failure: [range] })).toBe('read');
  expect(txnEffect({ ...none, success: [range], failure: [remove] })).toBe('write');
  const nested = { request: { $case: 'requestTxn', value: { ...none, success: [remove] } } };
  expect(txnEffect({ ...none, success: [nested] })).toBe('write');
});

test('listing alarms, which an empty request does, is a read', () => {
  const effect = methodEffect(MaintenanceService.alarm.path);
  if (typeof effect === 'string') throw new Error('it depends on the request');
  expect(effect(Buffer.alloc(0))).toBe('read');
  expect(effect(Buffer.from([0x08, 1]))).toBe('write');
  expect(() => effect(Buffer.from([0x08]))).toThrow();
});
